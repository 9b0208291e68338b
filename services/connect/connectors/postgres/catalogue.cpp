#include "services/connect/connectors/postgres/catalogue.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/result.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/names.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::connect {

using nlohmann::json;

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(column_facts, name, type, modifier, type_name, is_enum, labels,
                                   is_not_null)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_facts::part, name, is_logged, has_full_identity, has_key_identity,
                                   has_large_values)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_facts::entry, publication, level, has_updates, has_generated_columns,
                                   has_column_list, has_row_filter)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(table_facts, is_table, is_owned, may_use_schema, may_read, has_hidden_rows,
                                   has_plain_key, has_stored_columns, has_virtual_columns, has_children,
                                   ancestors, parts, entries, columns, money_format, spelled_key)

namespace {

// While it passes over a large transaction of other tables, the server answers only after half of wal_sender_timeout.
constexpr const char* session_limits = R"(
  SELECT set_config(name, CASE name WHEN 'wal_sender_timeout' THEN '60s' WHEN 'client_encoding' THEN 'SQL_ASCII' ELSE '0' END, false)
  FROM pg_settings
  WHERE name IN ('statement_timeout', 'transaction_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout', 'idle_session_timeout', 'jit')
     OR CASE name WHEN 'wal_sender_timeout' THEN setting::int NOT BETWEEN 1 AND 60000
                  WHEN 'client_encoding' THEN current_setting('server_encoding') = 'SQL_ASCII' END)";

constexpr const char* session_query = R"(
  SELECT current_user, has_database_privilege(current_database(), 'CREATE'), current_setting('server_version_num'),
         current_setting('server_encoding') = 'SQL_ASCII')";

// Schemas can be published from version 15.
constexpr const char* schema_entries = "SELECT oid, pnpubid, pnnspid FROM pg_publication_namespace";
constexpr const char* no_schema_entries =
    "SELECT 0::oid AS oid, 0::oid AS pnpubid, 0::oid AS pnnspid WHERE false";

// to_regclass() fails in a schema that the user may not use. ATTACH PARTITION updates every column's row, so a column that is
// as old as the system columns proves that the table has been a partition from its creation.
constexpr const char* names_query = R"(
  named AS (
    SELECT place, coalesce((SELECT c.oid FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid
                            WHERE NOT has_schema_privilege(n.oid, 'USAGE') AND n.nspname <> 'pg_toast' AND c.relkind IN ('r', 'p')
                              AND given = format('%I.%I', n.nspname, c.relname)), to_regclass(given)::oid) AS id
    FROM json_array_elements_text($1::json) WITH ORDINALITY AS g(given, place)),
  ours AS (SELECT *, xmin AS version FROM pg_publication WHERE pubname = $2))";
constexpr const char* tables_query = R"(
  c.oid IS NOT NULL, described.*,
         (SELECT json_build_array(pg_has_role(pubowner, 'USAGE'), pubinsert AND pubupdate AND pubdelete AND pubtruncate AND pubviaroot,
                   to_jsonb(ours)->>'pubgencols' IS NOT DISTINCT FROM 's',
                   puballtables OR EXISTS (SELECT FROM schemas WHERE pnpubid = ours.oid)
                     OR EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = ours.oid AND NOT EXISTS (SELECT FROM named WHERE id = prrelid)))
          FROM ours)
  FROM named LEFT JOIN pg_class c ON c.oid = named.id LEFT JOIN LATERAL (
    WITH RECURSIVE
    tree(id, level, attached_by) AS (
      SELECT c.oid, 0, '{}'::bigint[]
      UNION ALL
      SELECT i.inhrelid, level + 1,
             CASE WHEN EXISTS (SELECT FROM pg_attribute a, pg_attribute s
                               WHERE a.attrelid = i.inhrelid AND a.attnum > 0 AND s.attrelid = i.inhrelid AND s.attnum = -1
                                 AND a.xmin = s.xmin AND a.cmin = s.cmin)
                  THEN attached_by ELSE attached_by || i.xmin::text::bigint END
      FROM tree JOIN pg_inherits i ON i.inhparent = tree.id WHERE c.relkind = 'p'),
    above(id) AS (
      SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid AND c.relispartition
      UNION ALL SELECT inhparent FROM above JOIN pg_inherits ON inhrelid = above.id),
    family AS (SELECT f.*, r.relnamespace FROM (SELECT id, level FROM tree UNION ALL SELECT id, -1 FROM above) f JOIN pg_class r ON r.oid = f.id),
    memberships AS (
      SELECT prpubid AS publication, level, 'table ' || r.oid AS version,
             to_jsonb(r)->>'prattrs' IS NOT NULL AS has_list, to_jsonb(r)->>'prqual' IS NOT NULL AS has_filter
      FROM family JOIN pg_publication_rel r ON prrelid = family.id
      UNION ALL
      SELECT pnpubid, level, 'schema ' || schemas.oid || ' ' || d.xmin::text, false, false
      FROM family JOIN schemas ON pnnspid = relnamespace
           JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = family.id AND d.refclassid = 'pg_namespace'::regclass
      UNION ALL
      SELECT p.oid, level, 'all', false, false FROM family, pg_publication p WHERE puballtables AND level <= 0),
    fields AS (SELECT *, xmin AS version FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
    filled AS (SELECT DISTINCT attname FROM tree JOIN pg_attribute ON attrelid = tree.id AND atthasmissing),
    key AS (
      SELECT p.oid, attname, k.place, NOT p.condeferrable AND attgenerated = '' AS is_plain
      FROM pg_constraint p, unnest(p.conkey) WITH ORDINALITY AS k(number, place), fields
      WHERE p.conrelid = c.oid AND p.contype = 'p' AND attnum = k.number),
    bases(attnum, type, modifier) AS (
      SELECT attnum, atttypid, atttypmod FROM fields
      UNION ALL SELECT attnum, typbasetype, typtypmod FROM bases JOIN pg_type t ON t.oid = bases.type AND typtype = 'd'),
    types(id) AS (
      SELECT atttypid FROM fields WHERE attgenerated = ''
      UNION
      SELECT inside.id FROM types JOIN pg_type t ON t.oid = types.id, LATERAL (
        VALUES (typbasetype), (typelem)
        UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0
        UNION ALL SELECT rngsubtype FROM pg_range WHERE rngtypid = t.oid) AS inside(id))
    SELECT
      json_build_object(
        'id', c.oid::bigint, 'is_partitioned', c.relkind = 'p', 'last_column', c.relnatts,
        'columns', (SELECT coalesce(json_agg(json_build_object('number', attnum, 'name', attname, 'type', atttypid::bigint, 'modifier', atttypmod,
                      'is_generated', attgenerated <> '', 'fills_rows', attname IN (TABLE filled)) ORDER BY attnum), '[]') FROM fields),
        'column_versions', (SELECT coalesce(string_agg(version::text, ' ' ORDER BY attnum), '') FROM fields),
        'key', ARRAY(SELECT attname FROM key ORDER BY place), 'key_constraint', coalesce((SELECT min(oid::bigint) FROM key), 0),
        'parts', (SELECT json_agg(json_build_array(id::bigint, relfilenode::bigint, attached_by) ORDER BY id) FROM tree JOIN pg_class r ON r.oid = id),
        'spelling', (SELECT coalesce(json_object_agg(id, spelled), '{}') FROM (
                       SELECT e.oid AS id, enumlabel::text AS spelled FROM types JOIN pg_enum e ON enumtypid = types.id
                       UNION ALL
                       SELECT t.oid, ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped ORDER BY 1)::text
                       FROM types JOIN pg_type t ON t.oid = types.id AND typrelid <> 0) s),
        'membership', coalesce((SELECT min(ours.oid || ' ' || ours.version::text || ' ' || m.version)
                                FROM ours JOIN memberships m ON publication = ours.oid AND level = 0), ''),
        'is_listed', EXISTS (SELECT FROM ours JOIN pg_publication_rel ON prpubid = ours.oid AND prrelid = c.oid)),
      json_build_object(
        'schema', (SELECT nspname FROM pg_namespace WHERE oid = c.relnamespace), 'name', c.relname,
        'columns', (SELECT coalesce(json_agg(json_build_object('name', attname, 'type', format_type(atttypid, atttypmod),
                      'fallback', coalesce((SELECT format_type(type, modifier) FROM bases JOIN pg_type t ON t.oid = type
                                            WHERE bases.attnum = fields.attnum AND typtype <> 'd' AND typnamespace = 'pg_catalog'::regnamespace),
                                           'text')) ORDER BY attnum), '[]') FROM fields WHERE attgenerated = ''),
        'key', ARRAY(SELECT attname FROM key ORDER BY place), 'former_columns', '[]'::json, 'origin', '', 'superseded_before', 0),
      json_build_object(
        'is_table', c.relkind IN ('r', 'p') AND c.relpersistence = 'p', 'is_owned', pg_has_role(c.relowner, 'USAGE'),
        'may_use_schema', has_schema_privilege(c.relnamespace, 'USAGE'), 'may_read', coalesce(has_table_privilege(c.oid, 'SELECT'), true),
        'has_hidden_rows', row_security_active(c.oid), 'has_plain_key', coalesce((SELECT bool_and(is_plain) FROM key), false),
        'has_stored_columns', EXISTS (SELECT FROM fields WHERE attgenerated = 's'),
        'has_virtual_columns', EXISTS (SELECT FROM fields WHERE attgenerated = 'v'),
        'has_children', c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid),
        'money_format', coalesce((SELECT (-1234567.891)::money::text FROM types WHERE id = 'money'::regtype), ''),
        'columns', (SELECT coalesce(json_agg(json_build_object('name', attname, 'type', type::bigint, 'modifier', modifier,
                      'type_name', format_type(type, modifier), 'is_enum', typtype = 'e',
                      'labels', ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = type ORDER BY enumsortorder),
                      'is_not_null', attnotnull AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'n'
                                                                  AND conkey = ARRAY[attnum] AND NOT convalidated)) ORDER BY attnum), '[]')
                    FROM fields JOIN bases USING (attnum) JOIN pg_type t ON t.oid = type AND typtype <> 'd' WHERE attgenerated = ''),
        'spelled_key', coalesce((SELECT format('%I (%s)', attname, format_type(atttypid, atttypmod))
                                 FROM key JOIN fields USING (attname) JOIN bases USING (attnum) JOIN pg_type t ON t.oid = type AND typtype <> 'd'
                                 WHERE EXISTS (SELECT FROM pg_collation l WHERE l.oid = attcollation AND NOT collisdeterministic)
                                    OR NOT (typtype = 'e' OR (modifier >= 0 AND type = ANY ('{numeric,bpchar}'::regtype[]))
                                            OR type = ANY ('{int2,int4,int8,oid,uuid,text,varchar,name,bytea,bool,date,time,timetz,timestamp,
                                                             timestamptz,money,inet,cidr,macaddr,macaddr8,bit,varbit}'::regtype[]))
                                 ORDER BY key.place LIMIT 1), ''),
        'ancestors', ARRAY(SELECT id::bigint FROM above),
        'parts', (SELECT json_agg(json_build_object('name', CASE WHEN relnamespace = to_regnamespace('public') THEN id::regclass::text
                      ELSE format('%s.%I', relnamespace::regnamespace, relname) END,
                    'is_logged', relkind <> 'f' AND relpersistence = 'p',
                    'has_full_identity', relreplident = 'f', 'has_large_values', reltoastrelid <> 0,
                    'has_key_identity', relreplident = 'd' OR EXISTS (SELECT FROM pg_index WHERE indrelid = id AND indisprimary AND indisreplident))
                    ORDER BY id) FROM tree JOIN pg_class r ON r.oid = id),
        'entries', (SELECT coalesce(json_agg(DISTINCT jsonb_build_object('publication', pubname, 'level', level, 'has_updates', pubupdate OR pubdelete,
                      'has_generated_columns', to_jsonb(p)->>'pubgencols' IS NOT DISTINCT FROM 's',
                      'has_column_list', has_list, 'has_row_filter', has_filter)), '[]')
                    FROM memberships JOIN pg_publication p ON p.oid = publication))
    WHERE c.oid IS NOT NULL) AS described ON true
  ORDER BY place)";

enum result_column : uint8_t {
  origin_column,
  exists_column,
  shape_column,
  description_column,
  facts_column,
  publication_column
};

error unreadable(const std::string& table) {
  return blocked("the catalogue's entries of table " + pessoa::quoted(table) + " cannot be read",
                 "give its columns and types names in UTF-8");
}

result<table_facts> parse_table(const pg_rows& rows, int row, const capture_scope& scope) {
  table_facts out;
  out.given = scope.tables[static_cast<size_t>(row)];
  out.exists = rows.flag(row, exists_column);
  if (!out.exists) return out;
  auto shape = table_shape::decode(rows.text(row, shape_column));
  auto description = table_description::decode(rows.text(row, description_column));
  const auto facts = json_io::try_parse<json>(rows.view(row, facts_column));
  if (!shape || !description || facts.is_discarded()) return unreadable(out.given);
  facts.get_to(out);
  out.shape = std::move(*shape);
  out.description = std::move(*description);
  out.description.origin = rows.text(row, origin_column);
  out.topic =
      fill_name(scope.topic_pattern, {{"schema", out.description.schema}, {"table", out.description.name}});
  return out;
}

publication_facts parse_publication(const pg_rows& rows, const std::string& name) {
  if (rows.size() == 0 || rows.is_null(0, publication_column)) return {name};
  const auto flags = json_io::parse<json>(rows.view(0, publication_column)).get<std::array<bool, 4>>();
  return {name, true, flags[0], flags[1], flags[2], flags[3]};
}

} // namespace

result<pg_connection> open_for_capture(const pg_login& login, bool replication) {
  PESSOA_TRY(auto server, pg_connection::open(login, replication));
  PESSOA_CHECK(server.query(session_limits));
  return server;
}

result<catalogue> read_catalogue(pg_connection& server, const capture_scope& scope) {
  PESSOA_TRY(const auto about, server.query(session_query));
  const auto version = about.number(0, 2);
  const auto query = joined("WITH schemas AS (", version >= 150'000 ? schema_entries : no_schema_entries,
                            "),", names_query, " SELECT ", table_origin_sql, ',', tables_query);
  PESSOA_TRY(const auto rows, server.query(query, {json_io::print(json(scope.tables)), scope.name}));
  catalogue out{.publication = parse_publication(rows, scope.name),
                .user = quote_identifier(about.view(0, 0)),
                .may_create = about.flag(0, 1),
                .checks_generated_columns = version >= 180'000,
                .has_raw_text = about.flag(0, 3)};
  for (int row = 0; row < rows.size(); ++row) {
    PESSOA_TRY(auto table, parse_table(rows, row, scope));
    out.tables.push_back(std::move(table));
  }
  return out;
}

} // namespace pessoa::connect
