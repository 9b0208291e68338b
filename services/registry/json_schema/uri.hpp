// The URIs of $id and $ref. They are only names: nothing is opened.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::registry::json_schema {

// RFC 3986's resolution, also against a base that is relative or empty. Requires: neither has a fragment.
std::string resolve_uri(std::string_view base, std::string_view reference);

} // namespace pessoa::registry::json_schema
