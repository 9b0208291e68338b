// The headers in which a record may name the schema of its key or value, for the tools that read or rewrite records.
#pragma once

#include <string_view>
#include <vector>

namespace pessoa {

constexpr std::string_view id_header_name(bool is_key) {
  return is_key ? "__key_schema_id" : "__value_schema_id";
}

// For a part that has got new bytes, which the header's schema would misread.
template <class Header>
void drop_id_header(std::vector<Header>& headers, bool is_key) {
  std::erase_if(headers, [is_key](const Header& each) { return each.key == id_header_name(is_key); });
}

} // namespace pessoa
