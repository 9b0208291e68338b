// The envelope of a backup's JSON files: a format number, a checksum, and the body. docs/internals/formats/backup.md.
#pragma once

#include "schema/base/result.hpp"
#include "services/program/json.hpp"

#include <functional>

namespace pessoa::backup {

// Names and metadata may be any bytes, and JSON holds only UTF-8.
std::string to_manifest_text(std::string_view bytes);
std::string from_manifest_text(std::string_view text);

// The lowest that can hold the content, because a release would ignore a tail, a queue or a waiting job that it does not know.
enum class backup_format : uint8_t { without_tails = 1, with_tails = 2, with_queues = 3, with_due_times = 4 };

std::string encode_checked_json(const program::json& body,
                                backup_format format = backup_format::without_tails);
// `read` gets the body, and may throw json::exception for a missing field or a wrong type. Errors: corrupt_data,
// unsupported_version, and those of `read`.
result<void> decode_checked_json(std::string_view text,
                                 const std::function<result<void>(const program::json&)>& read);

} // namespace pessoa::backup
