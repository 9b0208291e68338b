// The table of a PostgreSQL sink, as the catalogue has it, and the user's rights there. The table and its schema may be missing.
#pragma once

#include "services/connect/connectors/postgres/pg_connection.hpp"
#include "services/connect/connectors/postgres/table_pattern.hpp"

namespace pessoa::connect {

struct target_table {
  struct column {
    std::string name, type;
    std::string base_type; // of a domain; else the same
    // If the type can round its input: its name in pg_type, that of a range's bounds and (), or `record`; and [] for an array.
    std::string rounding_type;
    bool is_enum = false, is_generated = false, is_always_identity = false;
    bool is_required = false;      // NOT NULL, without a default
    bool has_spellings = false;    // equal values can have different texts, as 1 and 1.0
    std::string views = {};        // the views that use it, or the tables of such rules
    std::string money_format = {}; // as in table_facts
    bool has_default = false, is_not_null = false;
    bool is_own = false; // a sink has created it for a description: see own_column_comment

    [[nodiscard]] bool is_json() const { return base_type == "json" || base_type == "jsonb"; }
  };
  // The primary key, or a unique index that an upsert can name. One without columns is an index on the constant true.
  struct unique_key {
    std::string name; // quoted
    std::vector<size_t> columns = {};
    bool is_primary = false, is_constraint = false;
    bool has_one_null = false; // NULLS NOT DISTINCT
  };

  static result<target_table> find(pg_connection& server, const table_name& wanted);

  // Within a transaction: keeps the table from being altered. False if that has happened since it was found.
  result<bool> lock(pg_connection& server) const;

  // From now on, rows are found by this key, which has the columns of the topic's.
  void follow(const unique_key& described);

  [[nodiscard]] bool exists() const { return !version.empty(); }
  [[nodiscard]] bool has_key() const { return !key.empty() || follows_described_key; }
  [[nodiscard]] bool takes_null(const unique_key& in, size_t field) const {
    return in.has_one_null && !columns[field].is_not_null;
  }
  // Whether the table with this origin has the same rows: it is this one, a partition of it, or its parent.
  [[nodiscard]] bool shares_rows_with(std::string_view other_origin) const;
  [[nodiscard]] const column* column_named(const std::string& wanted) const;

  table_name place;
  std::string schema, name, user; // quoted; the name is qualified
  std::string version; // differs after a change of its columns, constraints, unique indexes or rules
  std::string origin;  // see table_origin_sql
  std::string family;  // its id, and those of its partitions and their parents, each between spaces
  std::vector<column> columns;
  std::map<std::string, size_t> index_of;
  std::vector<size_t> key; // the primary key, until follow()
  std::vector<unique_key> unique_keys;
  std::set<size_t> nullable_key; // the columns of `key` in which NULL identifies a row
  bool follows_described_key = false, is_key_primary = true;
  int server_version = 0; // 150004

  bool schema_exists = false, may_use_schema = false;
  bool may_create = false; // a table in the schema, or else the schema
  bool is_table = false, may_alter = false, may_insert = false, may_change = false;
  bool rule_replaces_inserts = false, policies_refuse_inserts = false, key_is_deferrable = false;
  bool has_triggers = false, has_child_tables = false; // children by inheritance, not partitions
  bool constrains_across_rows = false; // by another unique index, an exclusion or a foreign key
  bool has_rules_or_policies = false;
  bool is_database_captured = false; // it has a logical slot, which no dump or clone takes along
  bool may_stage = false;            // in a temporary table
};

// Marks the columns that only records fill, so that a record without the field clears them.
inline constexpr const char* own_column_comment = "filled by pessoa connect";

// SQL: the policies of the table `c` that apply to the user.
inline constexpr const char* own_policies = R"(pg_policy WHERE polrelid = c.oid
  AND EXISTS (SELECT FROM unnest(polroles) AS r WHERE CASE WHEN r = 0 THEN true ELSE pg_has_role(r, 'USAGE') END))";

} // namespace pessoa::connect
