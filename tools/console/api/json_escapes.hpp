// JSON has several spellings of one text. A search compares with the plain one.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::console {

// Replaces each escape, such as \u00fc or \/, by its character in UTF-8. The text need not be JSON: other backslashes and
// lone surrogates stay as they are.
std::string resolve_json_escapes(std::string_view text);

} // namespace pessoa::console
