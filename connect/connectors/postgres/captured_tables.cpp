#include "connect/connectors/postgres/captured_tables.hpp"

#include "connect/connectors/names.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "tools/common/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr const char* table_query = R"(
  SELECT c.oid, n.nspname, c.relname, c.relkind = 'p', c.relkind IN ('r', 'p') AND c.relpersistence = 'p',
         has_table_privilege(c.oid, 'SELECT'), row_security_active(c.oid), current_user
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = to_regclass($1))";

constexpr const char* columns_query = "SELECT attname FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 "
                                      "AND NOT attisdropped AND attgenerated = '' ORDER BY attnum";

constexpr const char* key_query = R"(
  SELECT a.attname, i.indimmediate AND a.attgenerated = ''
  FROM pg_index i, unnest(i.indkey::int2[]) WITH ORDINALITY AS k(number, place), pg_attribute a
  WHERE i.indrelid = $1 AND i.indisprimary AND k.place <= i.indnkeyatts AND a.attrelid = i.indrelid AND a.attnum = k.number
  ORDER BY k.place)";

// The table and its partitions: name, identity, and whether values can be stored out of line.
constexpr const char* identity_query = R"(
  SELECT oid::regclass, relreplident, reltoastrelid <> 0 FROM pg_class
  WHERE oid = $1 OR oid IN (SELECT relid FROM pg_partition_tree($1::oid::regclass)) ORDER BY oid)";

result<void> check_identity(pg_connection& server, const captured_table& table) {
  PESSOA_TRY(const auto parts, server.query(identity_query, {std::to_string(table.id)}));
  bool has_large_values = false;
  for (int i = 0; i < parts.size(); ++i)
    has_large_values = has_large_values || parts.flag(i, 2);
  std::string statements;
  for (int i = 0; i < parts.size(); ++i)
    if (parts.view(i, 1) != "f" && (has_large_values || parts.view(i, 1) != "d"))
      statements += joined(" ALTER TABLE ", parts.view(i, 0), " REPLICA IDENTITY FULL;");
  if (statements.empty()) return {};
  return blocked("table " + table.quoted_name()
                     + (has_large_values ? " can have large values, which updates would leave out"
                                         : " has a replica identity other than its primary key"),
                 "as its owner, run:" + statements);
}

result<captured_table> find_table(pg_connection& server, const std::string& name) {
  PESSOA_TRY(const auto found, server.query(table_query, {name}));
  if (found.size() == 0)
    return blocked("there is no table " + pessoa::quoted(name),
                   R"(write it as in SQL: public.orders, or public."Order Items")");
  captured_table table{static_cast<uint32_t>(found.number(0, 0)), found.text(0, 1), found.text(0, 2),
                       found.flag(0, 3)};
  const auto quoted_name = table.quoted_name(), user = quote_identifier(found.view(0, 7));
  if (!found.flag(0, 4))
    return blocked(quoted_name + " is a view, or a table that is not logged",
                   "name an ordinary or a partitioned table");
  if (!found.flag(0, 5))
    return blocked("the user may not read " + quoted_name,
                   "run: GRANT SELECT ON " + quoted_name + " TO " + user);
  if (found.flag(0, 6))
    return blocked("row security hides rows of " + quoted_name + " from the snapshot",
                   "run: ALTER ROLE " + user + " BYPASSRLS");

  PESSOA_TRY(const auto columns, server.query(columns_query, {std::to_string(table.id)}));
  for (int i = 0; i < columns.size(); ++i)
    table.columns.push_back(columns.text(i, 0));
  PESSOA_TRY(const auto key, server.query(key_query, {std::to_string(table.id)}));
  for (int i = 0; i < key.size(); ++i) {
    if (!key.flag(i, 1))
      return blocked("the primary key of " + quoted_name + " is deferrable, or has a generated column",
                     "give it a plain primary key");
    table.key.push_back(key.text(i, 0));
  }
  if (table.key.empty())
    return blocked("table " + quoted_name + " has no primary key",
                   "run: ALTER TABLE " + quoted_name + " ADD PRIMARY KEY (...)");
  PESSOA_CHECK(check_identity(server, table));
  return table;
}

} // namespace

std::string captured_table::select_all() const {
  std::vector<std::string> names(columns.size());
  std::ranges::transform(columns, names.begin(), quote_identifier);
  return "SELECT " + cli::join(names, ", ") + " FROM " + own_rows();
}

result<std::vector<captured_table>> find_captured_tables(pg_connection& server,
                                                         const std::vector<std::string>& names,
                                                         const std::string& topic_pattern) {
  std::vector<captured_table> tables;
  for (const auto& name : names) {
    PESSOA_TRY(auto table, find_table(server, name));
    table.topic = fill_name(topic_pattern, {{"schema", table.schema}, {"table", table.name}});
    if (const auto valid = check_topic_name(table.topic); !valid)
      return blocked(valid.error().message, "choose another pattern as topic");
    if (const auto other = std::ranges::find(tables, table.topic, &captured_table::topic);
        other != tables.end())
      return blocked("the keys of " + other->quoted_name() + " and " + table.quoted_name()
                         + " would meet in topic " + table.topic,
                     "put {table} and {schema} into topic, or use a connector for each");
    tables.push_back(std::move(table));
  }
  return tables;
}

std::string create_publication_statement(const std::string& name, const std::vector<captured_table>& tables) {
  std::vector<std::string> names(tables.size());
  std::ranges::transform(tables, names.begin(), &captured_table::own_rows);
  return "CREATE PUBLICATION " + quote_identifier(name) + " FOR TABLE " + cli::join(names, ", ")
         + " WITH (publish_via_partition_root = true)";
}

result<bool> check_publication(pg_connection& server, const std::string& name,
                               const std::vector<captured_table>& tables) {
  PESSOA_TRY(const auto found, server.query("SELECT pubinsert AND pubupdate AND pubdelete AND pubtruncate "
                                            "AND pubviaroot FROM pg_publication WHERE pubname = $1",
                                            {name}));
  if (found.size() == 0) return false;
  if (!found.flag(0, 0))
    return blocked(
        "publication " + name + " leaves changes out",
        "run: ALTER PUBLICATION " + name
            + " SET (publish = 'insert, update, delete, truncate', publish_via_partition_root = true)");
  // Row filters came with version 15.
  PESSOA_TRY(const auto listed, server.query("SELECT schemaname, tablename FROM pg_publication_tables t "
                                             "WHERE pubname = $1 AND to_jsonb(t)->>'rowfilter' IS NULL",
                                             {name}));
  std::set<std::pair<std::string, std::string>> published;
  for (int i = 0; i < listed.size(); ++i)
    published.emplace(listed.view(i, 0), listed.view(i, 1));
  for (const auto& table : tables)
    if (!published.contains({table.schema, table.name}))
      return blocked("publication " + name + " lacks " + table.quoted_name()
                         + ", or filters its rows; the table may have been dropped or renamed",
                     "undo that, or start over with pessoa connect reset");
  return true;
}

result<void> check_may_publish(pg_connection& server, const std::string& name,
                               const std::vector<captured_table>& tables) {
  for (const auto& table : tables) {
    PESSOA_TRY(
        const auto may,
        server.query("SELECT pg_has_role(relowner, 'USAGE') AND has_database_privilege(current_database(), "
                     "'CREATE') FROM pg_class WHERE oid = $1",
                     {std::to_string(table.id)}));
    if (may.size() == 0 || !may.flag(0, 0))
      return blocked("publication " + name + " does not exist, and the user may not create it",
                     "as the tables' owner, run: " + create_publication_statement(name, tables));
  }
  return {};
}

} // namespace pessoa::connect
