// The parser of each format. Only parse_schema() calls them, after it has checked the size, the encoding and the number of
// all texts, and the nesting of those that are JSON. Their error is invalid_argument.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry {

result<schema_ptr> parse_avro(std::string_view text, const std::vector<dependency>& dependencies);
result<schema_ptr> parse_protobuf(std::string_view text, const std::vector<dependency>& dependencies);
result<schema_ptr> parse_json_schema(std::string_view text, const std::vector<dependency>& dependencies);

} // namespace pessoa::registry
