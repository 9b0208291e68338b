#include "services/connect/connectors/postgres/table_reader.hpp"

#include "schema/base/joined.hpp"
#include "services/program/values.hpp"

namespace pessoa::connect {

namespace {

// Below deadlock_timeout, so that in a deadlock it is not the application that gives up.
constexpr const char* lock_timeout = "SET LOCAL lock_timeout = '200ms'";

// The server prunes partitions by their bounds, and not by tableoid.
constexpr const char* bounds_query = R"(
  SELECT string_agg('(' || coalesce(pg_get_partition_constraintdef(id), 'true') || ')', ' OR ') FROM unnest($1::oid[]) AS id)";

row_encoder encoder_for(const pg_rows& row, const captured_table& table, bool has_partition) {
  row_encoder out{table.forms, table.has_lists};
  for (int i = 0; i < row.columns() - (has_partition ? 1 : 0); ++i)
    out.add_column(row.column_name(i), row.column_type(i));
  for (const auto& name : table.shape.key)
    out.add_key(name);
  return out;
}

} // namespace

result<bool> table_reader::lock(std::span<const captured_table> tables, const pg_login& login) {
  std::vector<std::string> names;
  for (const auto& table : tables)
    names.push_back(table.own_rows());
  const auto locked = server_.query(joined(lock_timeout, "; LOCK TABLE ", program::join(names, ", "),
                                           " IN ACCESS SHARE MODE; SELECT pg_backend_pid()"));
  const auto& state = server_.error_state();
  if (state == "55P03" || state == "40P01" || state == "42P01") return false;
  if (!locked) return locked.error();
  watch_ = std::make_unique<lock_watch>(login, locked->text(0, 0));
  return true;
}

result<std::string> table_reader::partition_condition(const std::set<uint32_t>& parts) {
  std::vector<std::string> ids;
  for (const auto id : parts)
    if (table_->shape.find_part(id) != nullptr) ids.push_back(std::to_string(id));
  if (ids.empty()) return std::string{"false"};
  PESSOA_TRY(const auto bounds, server_.query(bounds_query, {'{' + program::join(ids, ",") + '}'}));
  return bounds.text(0, 0);
}

result<void> table_reader::begin(const captured_table& table, pgoutput::lsn at,
                                 std::optional<std::set<uint32_t>> parts, bool marks_others) {
  table_ = &table;
  lsn_ = pgoutput::lsn_text(at);
  parts_ = std::move(parts);
  encoder_ = {};
  rows_ = 0;
  std::vector<std::string> names;
  for (const auto& column : table.shape.stored_columns())
    names.push_back(quote_identifier(column.name));
  if (parts_) names.emplace_back("tableoid");
  auto query = joined("SELECT ", program::join(names, ", "), " FROM ", table.own_rows());
  if (parts_ && !marks_others) {
    PESSOA_TRY(const auto condition, partition_condition(*parts_));
    query += " WHERE " + condition;
  }
  return server_.begin_rows(query);
}

result<bool> table_reader::read(source_batch& batch, size_t bytes,
                                const std::set<std::string>& changed_keys) {
  batch.origin = "the snapshot of " + table_->quoted_name() + ", row";
  pgoutput::row cells;
  while (batch.bytes < bytes) {
    PESSOA_TRY(const auto row, server_.next_row());
    if (row.size() == 0) return true;
    if (encoder_.columns() == 0) encoder_ = encoder_for(row, *table_, parts_.has_value());
    const auto columns = static_cast<int>(encoder_.columns());
    cells.clear();
    for (int i = 0; i < columns; ++i)
      cells.push_back(
          {row.is_null(0, i) ? pgoutput::cell::kind::null : pgoutput::cell::kind::text, row.view(0, i)});
    ++rows_;
    auto key = encoder_.key(cells);
    if (changed_keys.contains(key)) continue;
    auto made = change_record(*table_, "snapshot", lsn_, std::move(key), encoder_, &cells);
    made.place = rows_;
    made.only_marks = parts_ && !parts_->contains(static_cast<uint32_t>(row.number(0, columns)));
    batch.add(std::move(made));
  }
  return false;
}

result<pg_connection> table_reader::finish() && {
  watch_.reset();
  PESSOA_CHECK(server_.query("COMMIT"));
  return std::move(server_);
}

} // namespace pessoa::connect
