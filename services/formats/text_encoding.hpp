// Detects the encoding of an input by its byte-order mark, or by its bytes.
#pragma once

#include "schema/remedy_wording.hpp"
#include "services/formats/byte_source.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::formats {

// Of a byte-order mark at the front: "UTF-8", "UTF-16", "UTF-32"; empty: there is none. Four bytes decide.
std::string_view marked_encoding(std::string_view front);

// For a text that is not UTF-8.
inline constexpr const char* iconv_remedy =
    "if it is windows-1252, 'iconv -f WINDOWS-1252 -t UTF-8' converts it ('iconv -l' lists other encodings)";

// For a workbook or an archive, which begins with `front`: its kind and a remedy. Empty for anything else.
std::string describe_binary_file(std::string_view front, remedy_wording wording);

// Text in UTF-8, without a mark, from text in UTF-8 or UTF-16, with or without one. (PowerShell's `>` writes UTF-16. Without a
// mark it is known by the zero beside the first character, which is ASCII in JSON and most tables.) Errors of read(), beside those
// of `from`: invalid_argument, for UTF-32 and for UTF-16 that is damaged.
class utf8_source final : public byte_source {
public:
  explicit utf8_source(byte_source& from) : from_(from) {} // outlives this
  result<size_t> read(char* into, size_t size) override;
  bool ready_within(std::chrono::milliseconds timeout) override;

private:
  enum class encoding { unknown, utf8, utf16_little, utf16_big };
  result<void> find_out();
  result<bool> fill(); // false at the end
  void convert();

  byte_source& from_;
  encoding encoding_ = encoding::unknown;
  std::string raw_;             // read, and not converted yet
  std::string ready_;           // converted, and not taken yet
  size_t taken_ = 0;            // of it
  std::optional<error> damage_; // reported once the text before it is taken
};

} // namespace pessoa::formats
