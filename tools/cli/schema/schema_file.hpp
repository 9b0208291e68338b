// A schema as people give it, in flags and in files: its format, its references and its text.
#pragma once

#include "schema/base/result.hpp"
#include "services/registry/store/change.hpp"

namespace pessoa::cli {

inline constexpr std::string_view level_names =
    "BACKWARD, BACKWARD_TRANSITIVE, FORWARD, FORWARD_TRANSITIVE, FULL, FULL_TRANSITIVE, NONE";

result<registry::schema_format> parse_schema_type(const std::string& text);
// By the extension; none if that does not tell.
std::optional<registry::schema_format> format_of_extension(const std::string& file);
// A number, or "latest".
result<int32_t> parse_schema_version(std::string_view text);
// NAME=SUBJECT[:VERSION]
result<registry::reference> parse_reference(const std::string& text);
// With line ends that the format's parser knows.
std::string normalize_schema_text(registry::schema_format format, std::string text);

} // namespace pessoa::cli
