// The setting `table` of a PostgreSQL sink: a name as in SQL. Outside double quotes it may have {topic} and {table}.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

// Not quoted.
struct table_name {
  std::string schema; // empty: the search path decides
  std::string name;
};

// Errors: blocked, if the pattern is no name, or a placeholder makes the name too long for PostgreSQL.
result<table_name> table_for_topic(std::string_view pattern, const std::string& topic);

} // namespace pessoa::connect
