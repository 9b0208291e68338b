// Matches a property's name against a pattern of patternProperties, in time that is bounded by their sizes.
#pragma once

#include <optional>
#include <string_view>

namespace pessoa::registry::json_schema {

// None if that is unknown: it knows ASCII, classes, anchors, * + and ?, but no groups, alternatives or counts.
std::optional<bool> matches_pattern(std::string_view pattern, std::string_view name);

} // namespace pessoa::registry::json_schema
