// Text as a string of JSON.
#pragma once

#include <string>
#include <string_view>

namespace pessoa {

// With the quotation marks. Requires: is_utf8(text).
inline void append_json_string(std::string& json, std::string_view text) {
  constexpr std::string_view short_forms = "\"\\\n\r\t", letters = "\"\\nrt", hex = "0123456789abcdef";
  json += '"';
  size_t copied = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte >= ' ' && byte != '"' && byte != '\\' && byte != 0x7f) continue;
    json += text.substr(copied, at - copied);
    copied = at + 1;
    if (const auto form = short_forms.find(text[at]); form != std::string_view::npos)
      json.append({'\\', letters[form]});
    else
      json.append({'\\', 'u', '0', '0', hex[byte >> 4U], hex[byte & 15U]});
  }
  json += text.substr(copied);
  json += '"';
}

} // namespace pessoa
