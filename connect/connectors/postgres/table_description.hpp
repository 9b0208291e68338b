// What a PostgreSQL source tells sinks about the table of a topic. It is committed with the first record that needs it.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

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

  // Among the source's positions.
  static std::string position_key(const std::string& topic) { return "columns/" + topic; }
  [[nodiscard]] std::string encode() const;
  static std::optional<table_description> decode(const std::string& text);

  friend bool operator==(const table_description&, const table_description&) = default;
};

} // namespace pessoa::connect
