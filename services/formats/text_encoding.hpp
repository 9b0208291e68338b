// Decodes an input while it is read, and recognises one that is no text.
#pragma once

#include "schema/files/text_decoding.hpp"
#include "schema/remedy_wording.hpp"
#include "services/formats/byte_source.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::formats {

// For a workbook or an archive, which begins with `front`: its kind and a remedy. Empty for anything else.
std::string describe_binary_file(std::string_view front, remedy_wording wording);

// Text in UTF-8, without a mark, from text in UTF-8 or UTF-16, with or without one. Errors of read(), beside those of
// `from`: those of take_encoding() and take_utf16().
class utf8_source final : public byte_source {
public:
  explicit utf8_source(byte_source& from) : from_(from) {} // outlives this
  result<size_t> read(char* into, size_t size) override;
  bool ready_within(std::chrono::milliseconds timeout) override;

private:
  result<void> find_out();
  result<bool> fill(); // false at the end
  void convert();

  byte_source& from_;
  std::optional<text_encoding> encoding_;
  std::string raw_;             // read, and not converted yet
  std::string ready_;           // converted, and not taken yet
  size_t taken_ = 0;            // of it
  std::optional<error> damage_; // reported once the text before it is taken
};

} // namespace pessoa::formats
