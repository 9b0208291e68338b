// The way out for a SELECT beyond the subset: a shell command that exports its topics and runs it in DuckDB.
//
// It goes by tokens, since such a statement has no syntax tree of ours. The export is CSV, from which DuckDB infers types;
// from JSON it would sort quoted numbers as text.
#pragma once

#include "services/sql/parser/statement_text.hpp"
#include "services/types/time_zone.hpp"

namespace pessoa::sql {

// Requires: PostgreSQL's parser accepts the text. Empty if DuckDB would give the statement another meaning.
std::string make_duckdb_command(const statement_text& text, const types::time_zone& zone);

} // namespace pessoa::sql
