// How a client asks a leader how far compaction reaches. docs/internals/protocols/compaction.md
#pragma once

#include <cstdint>

namespace pessoa {

// As the time of an OffsetRequest, it asks for an offset below which lies every record that has replaced another in the log of
// this leader or an earlier one. The answer repeats it as its timestamp. A node of 0.6 answers with its first record instead.
inline constexpr int64_t compaction_reach_question = INT64_MIN / 2;

} // namespace pessoa
