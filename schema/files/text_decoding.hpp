// Turns the bytes of a file, as editors and shells save them, into UTF-8.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa {

enum class text_encoding : uint8_t { utf8, utf16_little, utf16_big };

// For a text that is not UTF-8.
inline constexpr const char* iconv_remedy =
    "if it is windows-1252, 'iconv -f WINDOWS-1252 -t UTF-8' converts it ('iconv -l' lists other encodings)";

// Of a byte-order mark at the front: "UTF-8", "UTF-16", "UTF-32"; empty: there is none. Four bytes decide.
std::string_view marked_encoding(std::string_view front);

// Removes the mark from the first bytes of an input. Without one, UTF-16 is known by the zero beside the first character, which
// is ASCII in settings, JSON and most tables. Error: invalid_argument, for UTF-32.
result<text_encoding> take_encoding(std::string& front);

// Moves the whole characters of `raw` to `out`. Error: invalid_argument; `out` then has the text before the damage.
result<void> take_utf16(std::string& raw, text_encoding encoding, std::string& out);

// A whole file by those two. Bytes that are not UTF-16 stay as they are, without their mark. Errors begin with `name`.
result<std::string> decode_text(std::string raw, const std::string& name);

// CRLF and CR become LF.
std::string with_line_feeds(std::string_view text);

// Error: invalid_argument, with the line. `text` begins in `first_line` of the file `name`.
result<void> check_utf8(std::string_view text, const std::string& name, size_t first_line = 1);

} // namespace pessoa
