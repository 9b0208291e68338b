// JSON objects that users give, and their members.
#pragma once

#include "schema/base/result.hpp"
#include "services/types/json_parts.hpp"

namespace pessoa::formats {

// The object in `text`, without the spaces and the byte-order mark around it. Error: invalid_record, with the
// position or the likely encoding.
result<std::string_view> validate_json_object(std::string_view text);

using types::json_elements, types::json_member, types::json_members, types::json_text;

} // namespace pessoa::formats
