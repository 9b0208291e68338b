// Takes a row of the first source through the joins and WHERE. It serves the plans without a tree.
#pragma once

#include "services/sql/execution/row_table.hpp"

#include <utility>

namespace pessoa::sql {

// The outcome of a joined row: a result (result_row.hpp), or if the query groups, a group's input (group.hpp).
// Throws data_error.
values make_item(const plan& of, const row& in);

// For an error behind an aggregate or a join of streams, where no single record can be skipped.
query_failure fail_result(const std::string& subject, const data_error& cause);

class row_mapper {
public:
  using item_sink = std::function<void(values)>;

  // `joined` has an entry for each source behind the first.
  row_mapper(const plan& of, std::vector<const row_table*> joined) : plan_(of), joined_(std::move(joined)) {}

  // Throws data_error for a bad record, possibly after some of its items, and query_failure.
  void map(const source_row& first, const item_sink& add);

  // A source in which the last map() has looked up a key, and found no row, whatever the conditions on that source are.
  [[nodiscard]] std::optional<size_t> unmatched_source() const { return unmatched_source_; }

  // For a join of streams whose rows are kept elsewhere. `second` is null where a left join has no match. Both throw
  // query_failure.
  [[nodiscard]] bool matches(const source_row& first, const source_row& second);
  void map_pair(const source_row& first, const source_row* second, const item_sink& add);

private:
  void join_from(size_t source, const item_sink& add);
  void place(size_t source, const source_row* at);
  template <class Work>
  auto naming_records(Work work);

  const plan& plan_;
  std::vector<const row_table*> joined_;
  row row_{};
  std::array<std::optional<record_origin>, sources_max> origins_;
  std::optional<size_t> unmatched_source_;
};

} // namespace pessoa::sql
