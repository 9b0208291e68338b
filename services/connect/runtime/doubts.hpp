// Doubts: findings of a source that only a person can settle, such as lines that may be lost. Each is stored as a position, in
// the transaction that passes it, and blocks its task until `pessoa connect acknowledge` deletes it.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

inline constexpr std::string_view doubt_prefix = "pessoa/doubt/";
// The task writes nothing while it has such a doubt. With any other, it goes on reading.
inline constexpr std::string_view stopping_doubt_prefix = "pessoa/doubt/stop/";

// A later doubt about the same subject replaces the earlier one.
std::string doubt_key(std::string_view subject, bool stops = false);
// The hint, which may be empty, tells what to do before or instead of accepting it.
std::string encode_doubt(const error& why);
// With the command that settles it.
error decode_doubt(const std::string& connector, const std::string& stored);

// Moves them out of `from`.
positions take_doubts(positions& from);
// The first of those whose keys begin so, with the number of the others.
std::optional<error> first_doubt(const std::string& connector, const positions& doubts,
                                 std::string_view prefix = doubt_prefix);

} // namespace pessoa::connect
