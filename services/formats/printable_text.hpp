// Makes bytes from other programs safe to print on a terminal, and keeps them readable.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::formats {

// Writes \xNN for each byte of a control character, of a character that changes the direction of text, and of invalid UTF-8.
// Tabs and line feeds stay. The result is UTF-8, and a second call does not change it.
std::string printable_text(std::string_view bytes);

// The longest end of `text` within `bytes_max` that begins with a whole character. Requires: it is UTF-8.
std::string_view last_characters(std::string_view text, size_t bytes_max);

} // namespace pessoa::formats
