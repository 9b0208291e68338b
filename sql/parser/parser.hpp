// Parses one statement with PostgreSQL's own parser, and refuses every part of its tree that the subset lacks. The only user
// of libpg_query.
#pragma once

#include "pessoa/error.hpp"
#include "sql/parser/syntax.hpp"

namespace pessoa::sql {

// Error of both: invalid_argument, with the position and a form that works.
client::result<statement> parse_statement(std::string text);
// A condition alone, as the WHERE of a statement that selects nothing from the topic's records.
client::result<statement> parse_condition(std::string text, const std::string& topic);

} // namespace pessoa::sql
