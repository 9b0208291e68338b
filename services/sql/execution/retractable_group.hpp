// One group of a continuous query over a table. A window is one more of its keys. Functions throw data_error.
#pragma once

#include "services/sql/evaluator/retractable_aggregate.hpp"
#include "services/sql/execution/group.hpp"

namespace pessoa::sql {

// Turns a result of make_group_input() into the key and the item for its group, or for each of its windows.
void make_group_items(const plan& of, const values& input,
                      const std::function<void(std::string group, std::string item)>& add);

class retractable_group {
public:
  void add(const grouping_plan& of, std::string_view item, value_entries& entries) {
    apply(of, item, 1, entries);
  }
  // Requires: the item was added.
  void subtract(const grouping_plan& of, std::string_view item, value_entries& entries) {
    apply(of, item, -1, entries);
  }

  // That of a query that ends, over the present items. None if it fails HAVING.
  [[nodiscard]] std::optional<values> result(const plan& of, value_entries& entries) const;
  // A JSON object, with the keys spelt as in the result.
  [[nodiscard]] std::string key_as_json(const grouping_plan& of) const;
  // For a message.
  [[nodiscard]] std::string describe(const grouping_plan& of) const;

  // docs/internals/formats/streams.md has the bytes.
  void encode(std::string& out) const;
  static retractable_group decode(std::string_view bytes);

private:
  void apply(const grouping_plan& of, std::string_view item, int64_t sign, value_entries& entries);
  void take_keys(std::string_view& in);

  values keys_; // as its first item spelt them
  window_bounds window_;
  std::vector<retractable_accumulator> totals_;
};

} // namespace pessoa::sql
