#include "services/connect/connectors/postgres/offsets_table.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/runtime/restored_topics.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr const char* offset_row = " WHERE connector = $1 AND topic_id = $2 AND partition = $3";
constexpr const char* offsets_tables =
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = 'pessoa_offsets'";

std::string column_row_id(const target_table& of, const std::string& column) {
  return joined("column ", quote_identifier(of.place.name), '.', quote_identifier(column));
}

} // namespace

offsets_table::offsets_table(pg_connection& server, const std::string& schema, std::string connector)
    : server_(server), name_(quote_identifier(schema) + ".pessoa_offsets"), connector_(std::move(connector)) {
}

std::string offsets_table::create_statement() const {
  return "CREATE TABLE IF NOT EXISTS " + name_
         + " (connector text, topic_id text, partition int, next_offset bigint NOT NULL, PRIMARY KEY "
           "(connector, topic_id, partition))";
}

result<bool> offsets_table::exists() {
  PESSOA_TRY(const auto found, server_.query("SELECT to_regclass($1) IS NOT NULL", {name_}));
  return found.flag(0, 0);
}

result<bool> offsets_table::check(const target_table& beside, const table_rules& rules, table_plan& plan) {
  PESSOA_TRY(
      const auto found,
      server_.query(
          joined("SELECT has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'INSERT') "
                 "AND has_table_privilege(c.oid, 'UPDATE')",
                 offsets_tables, " AND nspname = $1"),
          {beside.place.schema}));
  const auto grant = joined("GRANT SELECT, INSERT, UPDATE, DELETE ON ", name_, " TO ", beside.user);
  if (found.size() > 0) {
    if (!found.flag(0, 0)) plan.require("the user may not use " + name_, {grant});
    return found.flag(0, 0) && beside.may_use_schema;
  }
  // The right to create the target table covers this one.
  const bool may_create = (rules.creates && !beside.exists()) || (beside.schema_exists && beside.may_create);
  if (!may_create) plan.require("the user may not create " + name_, {create_statement(), grant});
  return false;
}

result<bool> offsets_table::has_written(const client::topic_info& topic) {
  std::vector<std::string> ids{topic.id};
  for (const auto& origin : topic.origins)
    ids.push_back(origin.id);
  for (const auto& id : ids) {
    PESSOA_TRY(
        const auto rows,
        server_.query("SELECT FROM " + name_ + " WHERE connector = $1 AND topic_id = $2 AND next_offset > 0",
                      {connector_, id}));
    if (rows.size() > 0) return true;
  }
  return false;
}

result<int64_t> offsets_table::open(const sink_partition& partition) {
  PESSOA_TRY(const bool is_there, exists());
  if (const auto made = is_there ? pg_rows{} : server_.query(create_statement()); !made) {
    const auto& state = server_.error_state(); // another worker creates it too
    return state == "23505" || state == "42P07" || state == "42710" ? unavailable(made.error().message)
                                                                    : made.error();
  }
  const auto index = std::to_string(partition.index);
  PESSOA_TRY(const auto present, stored_offset(partition.topic.id, partition.index));
  PESSOA_TRY(const auto known, present ? present : former_offset(partition));
  const auto first = std::to_string(known.value_or(partition.group_offset));
  // A row FORMER>NEW keeps the offset at which the new id began.
  if (!present)
    for (const auto& origin : partition.topic.origins)
      PESSOA_CHECK(server_.query("INSERT INTO " + name_ + " VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
                                 {connector_, origin.id + '>' + partition.topic.id, index, first}));
  PESSOA_TRY(
      const auto stored,
      server_.query("INSERT INTO " + name_
                        + " AS stored VALUES ($1, $2, $3, $4) ON CONFLICT (connector, topic_id, partition)"
                          " DO UPDATE SET next_offset = stored.next_offset RETURNING next_offset",
                    {connector_, partition.topic.id, index, first}));
  return stored.number(0, 0);
}

result<void> offsets_table::advance(const sink_batch& batch) {
  PESSOA_TRY(const auto moved, server_.query("UPDATE " + name_ + " SET next_offset = $5" + offset_row
                                                 + " AND next_offset = $4 RETURNING 1",
                                             {connector_, batch.of.topic.id, std::to_string(batch.of.index),
                                              std::to_string(batch.from), std::to_string(batch.next)}));
  if (moved.size() == 0)
    return unavailable(
        joined("another worker has moved the partition's row of ", name_, " from offset ", batch.from));
  return {};
}

result<void> offsets_table::forget() {
  PESSOA_TRY(const bool is_there, exists());
  if (is_there)
    PESSOA_CHECK(
        server_.query("DELETE FROM " + name_ + " WHERE connector = $1 AND partition >= 0", {connector_}));
  return {};
}

result<column_states> offsets_table::read_columns(const target_table& of) {
  column_states out;
  PESSOA_TRY(const bool is_there, exists());
  if (!is_there) return out;
  PESSOA_TRY(const auto rows, server_.query("SELECT topic_id, next_offset FROM " + name_
                                                + " WHERE connector = $1 AND partition = -1",
                                            {connector_}));
  std::map<std::string_view, int64_t> states;
  for (int i = 0; i < rows.size(); ++i)
    states[rows.view(i, 0)] = rows.number(i, 1);
  for (const auto& column : of.columns)
    if (const auto state = states.find(column_row_id(of, column.name)); state != states.end())
      out[column.name] = state->second < 0 ? column_state::emptied : column_state::filled;
  return out;
}

result<void> offsets_table::write_columns(const target_table& of, const column_states& changed) {
  for (const auto& [column, state] : changed)
    PESSOA_CHECK(
        server_.query("INSERT INTO " + name_
                          + " VALUES ($1, $2, -1, $3) ON CONFLICT (connector, topic_id, partition) DO UPDATE "
                            "SET next_offset = $3",
                      {connector_, column_row_id(of, column), std::to_string(static_cast<int>(state))}));
  return {};
}

result<std::set<std::string>> schemas_with_offsets(pg_connection& server) {
  PESSOA_TRY(
      const auto rows,
      server.query(joined("SELECT nspname", offsets_tables,
                          " AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')"
                          " AND has_table_privilege(c.oid, 'DELETE')")));
  std::set<std::string> schemas;
  for (int i = 0; i < rows.size(); ++i)
    schemas.insert(rows.text(i, 0));
  return schemas;
}

// -- stalled workers ---

result<bool> offsets_table::take_over(const sink_partition& partition) {
  PESSOA_TRY(const bool is_there, exists());
  if (!is_there) return false;
  const auto row =
      joined(name_, " WHERE connector = ", quote_literal(connector_),
             " AND topic_id = ", quote_literal(partition.topic.id), " AND partition = ", partition.index);
  const auto locked = server_.query(
      joined("SET LOCAL lock_timeout = ", sink_stall_time_max, "; SELECT FROM ", row, " FOR NO KEY UPDATE"));
  if (locked) return false;
  // The user's statement_timeout may expire first.
  if (server_.error_state() != "55P03" && server_.error_state() != "57014") return locked.error();
  PESSOA_TRY(const bool has_terminated, terminate_stalled_holder(row));
  if (has_terminated) return true;
  return unavailable("another session has locked the partition's row of " + name_);
}

// PostgreSQL has no timeout for a session whose client stops in the middle of a statement or of its result. The caller may
// have lost the partition by now, so a session that makes progress is left alone.
result<bool> offsets_table::terminate_stalled_holder(const std::string& row) {
  // A row's xmax is the transaction that has locked it.
  const auto holder =
      joined(" FROM pg_stat_activity WHERE application_name = current_setting('application_name')"
             " AND backend_xid = (SELECT xmax FROM ",
             row, ")");
  PESSOA_TRY(const auto found, server_.query("SELECT pid, state IS NULL OR state = 'disabled'" + holder));
  if (found.size() == 0) return false;
  if (const bool is_state_hidden = found.flag(0, 1); !is_state_hidden) {
    const auto ended = server_.query(joined("SELECT pg_terminate_backend(pid)", holder,
                                            " AND state = 'active' AND wait_event_type = 'Client'"
                                            " AND state_change < now() - interval ",
                                            sink_stall_time_max));
    if (ended) return ended->size() > 0;
    if (server_.error_state() != "42501") return ended.error();
  }
  return blocked(
      joined("another worker's session has locked the partition's row of ", name_,
             ", and the user may not inspect or terminate it"),
      joined("end that worker, or run as a superuser: SELECT pg_terminate_backend(", found.view(0, 0), ")"));
}

// -- restored topics ---

result<std::optional<int64_t>> offsets_table::stored_offset(const std::string& topic_id, int32_t partition) {
  PESSOA_TRY(const auto rows, server_.query("SELECT next_offset FROM " + name_ + offset_row,
                                            {connector_, topic_id, std::to_string(partition)}));
  return rows.size() == 0 ? std::nullopt : std::optional{rows.number(0, 0)};
}

result<void> offsets_table::check_restore(const sink_partition& partition) {
  PESSOA_TRY(const auto present, stored_offset(partition.topic.id, partition.index));
  if (!present) PESSOA_CHECK(former_offset(partition));
  return {};
}

result<std::optional<int64_t>> offsets_table::former_offset(const sink_partition& partition) {
  for (const auto& origin : partition.topic.origins)
    PESSOA_CHECK(check_later_rows(partition, origin.id));
  const auto stored_for = [&](const std::string& id) { return stored_offset(id, partition.index); };
  return find_origin_offset(partition, stored_for, [&](const std::string& id, int64_t offset) {
    return joined("undo the later changes of the table, or accept them; then set next_offset to ", offset,
                  " in the row of ", name_, " for connector ", connector_, ", topic_id ", id,
                  " and partition ", partition.index);
  });
}

// Rows that another restore of the topic has moved, and those of partitions that were added after the backup.
result<void> offsets_table::check_later_rows(const sink_partition& partition, const std::string& former_id) {
  const auto& topic = partition.topic;
  PESSOA_TRY(const auto rows, server_.query("SELECT topic_id, partition FROM " + name_
                                                + " AS stored WHERE connector = $1 AND ("
                                                  "(topic_id = $2 AND partition >= $4 AND next_offset > "
                                                  "0) OR (partition = $3 AND next_offset > ("
                                                  "SELECT next_offset FROM "
                                                + name_
                                                + " WHERE connector = $1 AND partition = $3"
                                                  " AND topic_id = $2 || '>' || stored.topic_id)))",
                                            {connector_, former_id, std::to_string(partition.index),
                                             std::to_string(topic.partitions.size())}));
  for (int i = 0; i < rows.size(); ++i) {
    const auto id = rows.view(i, 0);
    if (id != former_id && descends_from(topic, std::string{id})) continue;
    const auto if_shared = id == former_id ? ""
                                           : joined(if_records_are_shared, "give that row the topic_id ",
                                                    former_id, ", in place of any row that has it");
    return blocked("the destination is ahead of the restored cluster: it has records of topic " + topic.name
                       + (id == former_id ? " from a partition that was added after the backup"
                                          : " from another restore"),
                   joined("undo those changes of the table, or accept them; then delete the row of ", name_,
                          " for connector ", connector_, ", topic_id ", id, " and partition ",
                          rows.view(i, 1), if_shared));
  }
  return {};
}

} // namespace pessoa::connect
