#include "services/connect/connectors/postgres/target_table.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/postgres/table_description.hpp"

namespace pessoa::connect {

namespace {

constexpr const char* version_of_table = R"(c.oid || concat(' ', c.xmin,
  ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
  ARRAY(SELECT oid FROM pg_constraint WHERE conrelid = c.oid ORDER BY oid),
  ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = c.oid AND indisunique AND indisvalid ORDER BY 1),
  ARRAY(SELECT xmin FROM pg_rewrite WHERE ev_class = c.oid ORDER BY oid)))";

// Always one row. to_regclass() would fail for a schema that the user may not use.
std::string target_query() {
  return joined("SELECT c.oid, ", version_of_table, ", wanted.schema, current_user, ", table_origin_sql, R"(,
    n.oid IS NOT NULL, has_schema_privilege(n.oid, 'USAGE'),
    coalesce(has_schema_privilege(n.oid, 'CREATE'), has_database_privilege(current_database(), 'CREATE')),
    c.relkind IN ('r', 'p'), pg_has_role(c.relowner, 'USAGE'), has_table_privilege(c.oid, 'INSERT'),
    has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'UPDATE') AND has_table_privilege(c.oid, 'DELETE'),
    EXISTS (SELECT FROM pg_rewrite WHERE ev_class = c.oid AND ev_enabled IN ('O', 'A') AND ev_type IN ('2', '3')
            AND (k.indrelid IS NOT NULL OR (ev_type = '3' AND is_instead AND ev_qual::text = '<>'))),
    row_security_active(c.oid) AND NOT (SELECT coalesce(bool_or(polcmd IN ('*', 'a')) AND (k.indrelid IS NULL OR bool_or(polcmd IN ('*', 'r'))), false)
                                        FROM )",
                own_policies, R"( AND polpermissive),
    NOT k.indimmediate, EXISTS (SELECT FROM pg_trigger WHERE tgrelid = ANY(tree.oids) AND NOT tgisinternal),
    c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid),
    EXISTS (SELECT FROM pg_index WHERE indrelid = ANY(tree.oids) AND indisunique AND NOT indisprimary)
      OR EXISTS (SELECT FROM pg_constraint WHERE ARRAY[conrelid, confrelid] && tree.oids AND contype IN ('f', 'x')),
    c.relhasrules OR row_security_active(c.oid),
    EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database()),
    has_database_privilege(current_database(), 'TEMPORARY'),
    current_setting('server_version_num'),
    array_to_string(ARRAY(SELECT c.oid UNION SELECT relid::oid FROM pg_partition_ancestors(c.oid)
                          UNION SELECT relid::oid FROM pg_partition_tree(c.oid)), ' ')
  FROM (SELECT coalesce(nullif($1::text, ''),
                        (SELECT nspname::text FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
                         WHERE pg_class.oid = to_regclass(quote_ident($2::text))),
                        current_schema()::text, 'public')::name AS schema) AS wanted
  LEFT JOIN pg_namespace n ON n.nspname = wanted.schema
  LEFT JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = $2::text::name
  LEFT JOIN pg_index k ON k.indrelid = c.oid AND k.indisprimary
  CROSS JOIN LATERAL (SELECT c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid)) AS oids) AS tree)");
}

constexpr const char* target_columns_query = R"(
  SELECT attname, format_type(atttypid, atttypmod), format_type(base.id, base.modifier),
         (WITH RECURSIVE elements(id, modifier, brackets) AS (
            SELECT base.id, base.modifier, ''::text
            UNION ALL SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, CASE typtype WHEN 'd' THEN typtypmod ELSE modifier END,
                             CASE typtype WHEN 'd' THEN brackets ELSE brackets || '[]' END
                      FROM elements JOIN pg_type t ON t.oid = id WHERE typtype = 'd' OR typcategory = 'A')
          SELECT coalesce(
                   (SELECT bound.typname || '()' FROM pg_range r JOIN pg_type bound ON bound.oid = rngsubtype
                    WHERE id IN (rngtypid, (to_jsonb(r)->>'rngmultitypid')::oid) AND rngsubtype = ANY (rounding.types)),
                   CASE typtype WHEN 'c' THEN 'record' ELSE typname::text END) || brackets
          FROM elements JOIN pg_type t ON t.oid = id
          WHERE brackets IN ('', '[]')
            AND (id = ANY (rounding.types) OR (modifier >= 0 AND id = ANY ('{numeric,varchar}'::regtype[]))
                 OR EXISTS (SELECT FROM pg_range r WHERE id IN (rngtypid, (to_jsonb(r)->>'rngmultitypid')::oid)
                                                     AND rngsubtype = ANY (rounding.types))
                 OR (typtype = 'c' AND parts.ids && (rounding.types || '{numeric,varchar}'::regtype[]::oid[])))),
         base.is_enum, attgenerated <> '', attidentity = 'a',
         (attnotnull OR base.is_not_null) AND NOT atthasdef AND attidentity = '' AND own.typdefault IS NULL,
         EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisprimary AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])),
         base.id <> ALL ('{int2,int4,int8,uuid,text,varchar,bytea,bool,date,timestamp,timestamptz}'::regtype[])
           OR EXISTS (SELECT FROM pg_collation WHERE oid = attcollation AND NOT collisdeterministic),
         (SELECT string_agg(DISTINCT ev_class::regclass::text, ', ') FROM pg_depend JOIN pg_rewrite r ON r.oid = objid
          WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum),
         CASE WHEN 'money'::regtype = ANY (parts.ids) THEN (-1234567.891)::money::text END,
         atthasdef OR attidentity <> '' OR own.typdefault IS NOT NULL, attnotnull OR base.is_not_null,
         col_description(attrelid, attnum) = $2
  FROM pg_attribute JOIN pg_type own ON own.oid = atttypid, LATERAL (
    WITH RECURSIVE chain(id, modifier, is_not_null) AS (
      SELECT atttypid, atttypmod, false
      UNION ALL SELECT typbasetype, typtypmod, is_not_null OR typnotnull FROM chain JOIN pg_type ON oid = id WHERE typtype = 'd')
    SELECT chain.*, typtype = 'e' OR EXISTS (SELECT FROM pg_enum WHERE enumtypid = t.typelem) AS is_enum
    FROM chain JOIN pg_type t ON t.oid = id WHERE typtype <> 'd') AS base, LATERAL (
    WITH RECURSIVE types(id) AS (
      SELECT base.id
      UNION SELECT unnest(ARRAY[t.typbasetype, t.typelem] || ARRAY(SELECT a.atttypid FROM pg_attribute a WHERE a.attrelid = t.typrelid)
                          || ARRAY(SELECT rngsubtype FROM pg_range WHERE rngtypid = t.oid))
            FROM types JOIN pg_type t ON t.oid = types.id)
    SELECT array_agg(id) AS ids FROM types) AS parts,
    (SELECT '{float4,float8,money,name,date,time,timetz,timestamp,timestamptz,interval}'::regtype[]::oid[] AS types) AS rounding
  WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum)";

// A row for each column of each key; the primary key comes first. Before PostgreSQL 15 there is no indnullsnotdistinct.
constexpr const char* unique_keys_query = R"(
  SELECT relname, indisprimary, EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND conrelid = indrelid AND contype IN ('p', 'u')),
         to_jsonb(i)->>'indnullsnotdistinct' = 'true', attname
  FROM pg_index i JOIN pg_class ON pg_class.oid = indexrelid
  LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
  WHERE indrelid = $1 AND indisunique AND indisvalid AND (indimmediate OR indisprimary) AND indpred IS NULL
    AND (indexprs IS NULL OR (indnatts = 1 AND pg_get_expr(indexprs, indrelid) = 'true'))
  ORDER BY indisprimary DESC, indexrelid, attnum)";

result<void> find_unique_keys(pg_connection& server, const std::string& table_id, target_table& into) {
  PESSOA_TRY(const auto rows, server.query(unique_keys_query, {table_id}));
  auto& keys = into.unique_keys;
  for (int i = 0; i < rows.size(); ++i) {
    if (auto name = quote_identifier(rows.view(i, 0)); keys.empty() || keys.back().name != name)
      keys.push_back({std::move(name), {}, rows.flag(i, 1), rows.flag(i, 2), rows.flag(i, 3)});
    if (rows.is_null(i, 4)) continue;
    const auto field = into.index_of.find(rows.text(i, 4));
    if (field == into.index_of.end()) return unavailable(into.name + " keeps changing");
    keys.back().columns.push_back(field->second);
  }
  return {};
}

} // namespace

result<target_table> target_table::find(pg_connection& server, const table_name& wanted) {
  PESSOA_TRY(const auto found, server.query(target_query(), {wanted.schema, wanted.name}));
  target_table out;
  out.version = found.text(0, 1);
  out.place = {found.text(0, 2), wanted.name};
  out.schema = quote_identifier(out.place.schema);
  out.name = out.schema + '.' + quote_identifier(wanted.name);
  out.user = quote_identifier(found.view(0, 3));
  out.origin = found.text(0, 4);
  int next = 5;
  for (auto* flag :
       {&out.schema_exists, &out.may_use_schema, &out.may_create, &out.is_table, &out.may_alter,
        &out.may_insert, &out.may_change, &out.rule_replaces_inserts, &out.policies_refuse_inserts,
        &out.key_is_deferrable, &out.has_triggers, &out.has_child_tables, &out.constrains_across_rows,
        &out.has_rules_or_policies, &out.is_database_captured, &out.may_stage})
    *flag = found.flag(0, next++);
  out.server_version = static_cast<int>(found.number(0, next++));
  out.family = joined(' ', found.view(0, next++), ' ');
  PESSOA_ASSERT(next == found.columns(), next);
  if (!out.exists()) return out;
  PESSOA_TRY(const auto columns, server.query(target_columns_query, {found.text(0, 0), own_column_comment}));
  for (int i = 0; i < columns.size(); ++i) {
    if (columns.flag(i, 8)) out.key.push_back(out.columns.size());
    out.index_of[columns.text(i, 0)] = out.columns.size();
    out.columns.push_back({columns.text(i, 0), columns.text(i, 1), columns.text(i, 2), columns.text(i, 3),
                           columns.flag(i, 4), columns.flag(i, 5), columns.flag(i, 6), columns.flag(i, 7),
                           columns.flag(i, 9), columns.text(i, 10), columns.text(i, 11), columns.flag(i, 12),
                           columns.flag(i, 13), columns.flag(i, 14)});
  }
  PESSOA_CHECK(find_unique_keys(server, found.text(0, 0), out));
  return out;
}

void target_table::follow(const unique_key& described) {
  key = described.columns;
  follows_described_key = true;
  is_key_primary = described.is_primary;
  for (const auto field : key)
    if (takes_null(described, field)) nullable_key.insert(field);
}

result<bool> target_table::lock(pg_connection& server) const {
  PESSOA_CHECK(server.query("LOCK TABLE ONLY " + name + " IN ROW EXCLUSIVE MODE"));
  PESSOA_TRY(const auto now, server.query(joined("SELECT ", version_of_table,
                                                 " FROM pg_class c WHERE c.oid = to_regclass($1)"),
                                          {name}));
  return now.size() == 1 && now.view(0, 0) == version;
}

// An origin is the server's start, the database and the id. After a restart, only a slot tells the server from its clones.
bool target_table::shares_rows_with(std::string_view other_origin) const {
  if (!other_origin.contains(' ')) return false;
  const auto place_of = [this](std::string_view of) {
    const auto start = is_database_captured ? of.find(' ') : 0;
    return of.substr(start, of.rfind(' ') - start);
  };
  return place_of(origin) == place_of(other_origin)
         && family.contains(joined(other_origin.substr(other_origin.rfind(' ')), ' '));
}

const target_table::column* target_table::column_named(const std::string& wanted) const {
  const auto found = index_of.find(wanted);
  return found == index_of.end() ? nullptr : &columns[found->second];
}

} // namespace pessoa::connect
