// Paths in the outline of a schema, and the differences between two outlines.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry {

// "PARENT/NAME". A long path ends in a digest, because each part of a schema has a copy of its parent's.
std::string outline_path(const std::string& parent, std::string_view name);

// A sentence for each part that differs.
std::vector<std::string> outline_differences(const schema_outline& registered, const schema_outline& given);

} // namespace pessoa::registry
