// Turns the bytes of a file, as editors and shells save them, into UTF-8.
#pragma once

#include "schema/base/result.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace pessoa {

// For a text that is not UTF-8.
inline constexpr const char* iconv_remedy =
    "if it is windows-1252, 'iconv -f WINDOWS-1252 -t UTF-8' converts it ('iconv -l' lists other encodings)";

// Of a byte-order mark at the front: "UTF-8", "UTF-16", "UTF-32"; empty: there is none. Four bytes decide.
std::string_view marked_encoding(std::string_view front);

// Converts a text to UTF-8 piece by piece, by iconv(3).
class text_decoder {
public:
  // Error: invalid_argument, for an unknown encoding.
  static result<text_decoder> open(const std::string& encoding);
  // Moves the whole characters of `raw` to `out`. `is_last`: no bytes follow. Error: invalid_argument; `out` then has the
  // text before the damage.
  result<void> take(std::string& raw, std::string& out, bool is_last);

private:
  using conversion = std::unique_ptr<void, int (*)(void*)>;
  text_decoder(conversion opened, std::string encoding)
      : conversion_(std::move(opened)), encoding_(std::move(encoding)) {}

  conversion conversion_;
  std::string encoding_;
};

// A whole file, in the encoding of its mark. Without a mark the bytes stay as they are. Errors begin with `name`.
result<std::string> decode_text(std::string raw, const std::string& name);

// CRLF and CR become LF.
std::string with_line_feeds(std::string_view text);

// Error: invalid_argument, with the line. `text` begins in `first_line` of the file `name`.
result<void> check_utf8(std::string_view text, const std::string& name, size_t first_line = 1);

} // namespace pessoa
