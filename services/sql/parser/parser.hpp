// Parses one statement with PostgreSQL's own parser, and refuses every part of its tree that the subset lacks.
#pragma once

#include "pessoa/error.hpp"
#include "services/sql/parser/syntax.hpp"
#include "services/types/time_zone.hpp"

namespace pessoa::sql {

// Error of both: invalid_argument, with the position and a form that works.
// `zone` goes into the command that hands the statement to DuckDB.
client::result<statement> parse_statement(std::string text, const types::time_zone& zone = {});
// A condition alone, as the WHERE of a statement that selects nothing from the topic's records.
client::result<statement> parse_condition(std::string text, const std::string& topic);
// A statement that may leave out its first word, SELECT, and that no other engine could run in our place.
client::result<statement> parse_selection(const std::string& text);

// Its tokens, without comments and semicolons, and with one space behind each. Requires: the statement was parsed.
std::string join_tokens(const std::string& text);

// For advice: as a statement must spell it. Unlike to_text(), it quotes a keyword.
std::string to_sql(const member_path& path);

} // namespace pessoa::sql
