// Runs a query that ends, in memory. The caller brings the records: all of the last source, then all of the one before,
// and so on.
#pragma once

#include "services/sql/execution/group_table.hpp"
#include "services/sql/execution/result_sorter.hpp"
#include "services/sql/execution/row_mapper.hpp"

namespace pessoa::sql {

// Functions throw query_failure, and whatever the callbacks throw.
class finite_query {
public:
  struct callbacks {
    result_sorter::result_sink emit;
    bad_record_handler on_bad_record; // the record is skipped if it returns
    std::function<void()> on_step;    // between small pieces of work
    part_decoder decode = {};
    content_finder find_content = {}; // for the source whose record is being added
  };

  // `of` and `memory` outlive it.
  finite_query(const plan& of, memory_budget& memory, callbacks given);
  finite_query(const finite_query&) = delete;
  finite_query& operator=(const finite_query&) = delete;

  void add(size_t source, const client::received& record);
  // After a source's last record, or when the query is satisfied.
  void end_source(size_t source);
  // Its LIMIT is reached, so the remaining records do not matter.
  [[nodiscard]] bool is_satisfied() const { return sorter_.is_full(); }
  void finish();

  std::vector<std::string> take_warnings(size_t source, bool at_end);
  [[nodiscard]] std::vector<misspelling> misspellings(size_t source) const {
    return (tables_[source] ? tables_[source]->reader() : *stream_).misspellings();
  }
  [[nodiscard]] uint64_t skipped_tombstones() const { return tombstones_; }

private:
  void map(const source_row& first);

  const plan& plan_;
  callbacks callbacks_;
  std::vector<std::unique_ptr<row_table>> tables_; // by source; null for a first source that is a stream
  std::optional<row_reader> stream_;
  std::optional<row_mapper> mapper_;
  std::optional<group_table> groups_;
  result_sorter sorter_;
  memory_budget::account& item_memory_;
  std::deque<std::pair<std::string, values>> items_; // of one record, each with its group's key
  source_row scratch_;
  uint64_t tombstones_ = 0;
};

} // namespace pessoa::sql
