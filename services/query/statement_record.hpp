// How the topology's record of a continuous query names its statement. docs/internals/formats/streams.md
#pragma once

#include <string>
#include <string_view>

namespace pessoa::query {

// Release 0.4 has recorded no number, which counts as 1, and release 0.5 has recorded 2.
inline constexpr int present_rules = 3;

// It ignores spaces.
std::string statement_checksum(std::string_view text);
// Workers of one application must all have the same. `types_digest` may be empty.
std::string record_of_statement(std::string_view text, const std::string& types_digest);

std::string_view recorded_checksum(std::string_view recorded);
// The number of the rules by which the query has computed its state.
int recorded_rules(std::string_view recorded);

} // namespace pessoa::query
