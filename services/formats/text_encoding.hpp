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

// For text that is not UTF-8, or has NUL bytes: its likely encoding, and the option for that.
std::string suggest_encoding(std::string_view text, remedy_wording wording);

// Text in UTF-8, without a mark. The input is in the encoding of its mark, else in the given one, else in UTF-8. Errors of
// read(), beside those of `from`: those of text_decoder.
class utf8_source final : public byte_source {
public:
  // Requires: `from` outlives this.
  explicit utf8_source(byte_source& from, std::string encoding = {})
      : from_(from), encoding_(std::move(encoding)) {}
  result<size_t> read(char* into, size_t size) override;
  bool ready_within(std::chrono::milliseconds timeout) override;

private:
  result<void> read_mark();
  result<void> fill();
  void convert();

  byte_source& from_;
  std::string encoding_;
  std::optional<text_decoder> decoder_; // none for UTF-8
  bool has_begun_ = false, has_ended_ = false;
  std::string raw_;             // read, and not converted yet
  std::string ready_;           // converted, and not taken yet
  size_t taken_ = 0;            // of it
  std::optional<error> damage_; // reported once the text before it is taken
};

} // namespace pessoa::formats
