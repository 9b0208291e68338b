// The columns of a target table that records have filled, so that a record without the field clears them, also after a restart.
//
// pessoa_offsets has a row for each, unless a description or the column's comment tells that anyway.
#pragma once

#include "services/connect/connectors/postgres/offsets_table.hpp"
#include "services/connect/connectors/postgres/row_parser.hpp"

namespace pessoa::connect {

class column_history {
public:
  // After each look at the catalogue. `offsets` may be missing.
  result<void> load(offsets_table offsets, const target_table& table);
  void note_given(const std::string& column) { given_.insert(column); }
  // Since the worker's start.
  [[nodiscard]] bool was_given(const std::string& column) const { return given_.contains(column); }
  // The columns that a record replaces, also if it lacks them.
  [[nodiscard]] std::vector<size_t> find_replaced(const target_table& table,
                                                  const record_knowledge& known) const;

  // Within a batch: notes the newly filled columns, and empties those that the topic's owner has dropped.
  result<void> write(pg_connection& server, const std::string& connector, const target_table& table,
                     const record_knowledge& known);
  // The batch of the last write() is kept.
  void confirm();

private:
  [[nodiscard]] bool is_filled(const target_table::column& column) const;

  std::set<std::string> given_;
  column_states stored_, written_;
};

} // namespace pessoa::connect
