// How the records of a described topic become rows: their columns, and the column that has each member of their keys. No I/O.
#pragma once

#include "services/connect/connectors/postgres/table_description.hpp"
#include "services/types/description.hpp"

namespace pessoa::connect {

// The remedy for records with a key that the description no longer has.
std::string advise_new_topic(const std::string& topic);

struct row_layout {
  struct column {
    std::string name;
    std::string type; // from a closed list or from the server, so it may stand in a statement
    std::vector<std::string> labels = {}; // of an enum that PostgreSQL can have, in ascending order
    bool is_nullable = true;
    bool has_known_type = false;
    std::optional<std::string> default_json = {};
    bool is_in_values = true;  // otherwise only keys have it
    std::string fallback = {}; // of a copy: see table_description
  };

  // A member of the key that no column has gets a column of its own. Error: blocked, for a name that no column can have.
  static result<row_layout> make(const types::record_description& described);
  // Requires: the source's table has local types.
  static row_layout of_copy(const table_description& source);

  [[nodiscard]] const column* find(std::string_view name) const;
  // Without repeats. Requires: there is a key.
  [[nodiscard]] std::vector<std::string> key_columns() const;
  [[nodiscard]] bool is_key_nullable() const;

  // A record's key as a JSON object of its columns. None if it is not the described key.
  [[nodiscard]] std::optional<std::string> key_as_columns(std::string_view record_key) const;

  std::vector<column> columns;
  std::optional<std::vector<types::key_member>> key; // each member has a column
  bool is_open = false;
  // The target has the exact types and the primary key of the table with this origin: see table_origin_sql.
  std::optional<std::string> copied_origin = {};
};

// Whether PostgreSQL keeps the whole of this name or label, and a message can show it.
bool is_usable_name(std::string_view name);
// Also, no system column has it.
bool is_usable_column_name(std::string_view name);

} // namespace pessoa::connect
