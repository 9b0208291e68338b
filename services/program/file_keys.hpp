// The keys at the top of a pipeline's file, by the command that acts on them. Each command passes over those of the other.
#pragma once

#include <array>
#include <string_view>

namespace pessoa::program {

inline constexpr std::array<std::string_view, 7> keys_of_apply{"name", "topics", "queues", "users",
                                                               "acls", "quotas", "schemas"};
inline constexpr std::array<std::string_view, 7> keys_of_run{"source",    "sink",   "query", "worker",
                                                             "bootstrap", "memory", "client"};

} // namespace pessoa::program
