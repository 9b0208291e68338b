#include "services/connect/connectors/postgres/column_history.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::connect {

result<void> column_history::load(offsets_table offsets, const target_table& table) {
  PESSOA_TRY(stored_, offsets.read_columns(table));
  return {};
}

bool column_history::is_filled(const target_table::column& column) const {
  const auto state = stored_.find(column.name);
  return column.is_own || given_.contains(column.name)
         || (state != stored_.end() && state->second == column_state::filled);
}

std::vector<size_t> column_history::find_replaced(const target_table& table,
                                                  const record_knowledge& known) const {
  std::vector<size_t> out;
  for (size_t field = 0; field < table.columns.size(); ++field)
    if (const auto& column = table.columns[field];
        !known.is_dropped(column.name)
        && (is_filled(column) || (known.layout && known.layout->find(column.name) != nullptr)))
      out.push_back(field);
  return out;
}

result<void> column_history::write(pg_connection& server, const std::string& connector,
                                   const target_table& table, const record_knowledge& known) {
  written_.clear();
  for (size_t field = 0; field < table.columns.size(); ++field) {
    const auto& column = table.columns[field];
    if (column.is_generated || column.is_always_identity || std::ranges::contains(table.key, field)) continue;
    const auto state = stored_.find(column.name);
    const bool is_emptied = state != stored_.end() && state->second == column_state::emptied;
    if (!known.is_dropped(column.name)) {
      const bool is_unknown = state == stored_.end() && table.has_key() && !known.source && !column.is_own;
      if (given_.contains(column.name) && (is_emptied || is_unknown))
        written_[column.name] = column_state::filled;
    } else if (!is_emptied && (known.source || (table.has_key() && is_filled(column)))) {
      const auto name = quote_identifier(column.name);
      PESSOA_CHECK(server.query(joined("UPDATE ", table.name, " SET ", name, " = ",
                                       column.is_not_null ? "DEFAULT" : "NULL", " WHERE num_nonnulls(", name,
                                       ") > 0")));
      written_[column.name] = column_state::emptied;
    }
  }
  return offsets_table{server, table.place.schema, connector}.write_columns(table, written_);
}

void column_history::confirm() {
  for (const auto& [name, state] : std::exchange(written_, {}))
    stored_[name] = state;
}

} // namespace pessoa::connect
