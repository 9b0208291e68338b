// The table of a topic, as a PostgreSQL source describes it to sinks. It is committed with the first record that needs it.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

// For the row c of pg_class. A clone of the server has the same ids, but not the same start.
inline constexpr const char* table_origin_sql =
    "concat_ws(' ', (extract(epoch FROM pg_postmaster_start_time()) * 1e6)::bigint, current_database(), "
    "c.oid)";

struct table_description {
  struct column {
    std::string name;
    std::string type;     // as format_type() prints it: "numeric(10,2)", "public.mood"
    std::string fallback; // a built-in type that holds its values: the same, a domain's base type, or text
    friend bool operator==(const column&, const column&) = default;
  };
  std::string schema, name; // not quoted
  std::vector<column> columns;
  std::vector<std::string> key;
  std::set<std::string> former_columns; // dropped or renamed; older records have them
  // The same for two tables only if they are one: see table_origin_sql.
  std::string origin = {};
  // Every row is sent again after this position of the log, so a record whose header lsn is lower has a successor.
  uint64_t superseded_before = 0;

  // Among the source's positions.
  static std::string position_key(const std::string& topic) { return "columns/" + topic; }
  [[nodiscard]] std::string encode() const;
  static std::optional<table_description> decode(const std::string& text);

  friend bool operator==(const table_description&, const table_description&) = default;
};

} // namespace pessoa::connect
