// A record as one JSON object per line (services/formats/json_input.hpp reads it):
// {"topic","partition","offset","timestamp","key","value","headers":[{"key","value"}]}
// For a replay, "partitions" follows "partition" if the topic is known to have several.
//
// A null is null; bytes that are not UTF-8 are {"base64":"..."}. The output can be read back byte for byte.
#pragma once

#include "schema/base/text.hpp"
#include "services/formats/record_format.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::formats {

// null, a string, or {"base64":...}.
void append_json_bytes(std::string& out, const std::optional<byte_view>& data);
// With the newline.
void append_json_record(std::string& out, const placed_record& placed, bool embed_json = false);

} // namespace pessoa::formats
