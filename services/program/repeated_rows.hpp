// The policy of a reader that counts or appends, for rows that a new snapshot has sent again.
//
// Compaction may have removed the earlier record before the reader saw it, so only earlier_rows skips by default.
#pragma once

#include "pessoa/error.hpp"
#include "pessoa/record.hpp"
#include "schema/base/result.hpp"

namespace pessoa::program {

enum class repeat_policy : uint8_t { stop, skip, keep };

result<repeat_policy> parse_repeat_policy(const std::string& text);
inline constexpr const char* repeated_rows_flag = "--repeated-rows";

// False: the record is skipped. Error: invalid_config, whose remedy names `setting`.
client::result<bool> passes_repeat_policy(const client::received& record, repeat_policy policy,
                                          std::string_view setting);

} // namespace pessoa::program
