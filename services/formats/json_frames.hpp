// Finds the JSON objects in a text that comes in pieces: one per line with any line end, several per line,
// one over many lines, or an array of objects.
//
// It finds only their ends: anything that is no object goes up to the end of its line, and the parser reports
// the error.
#pragma once

#include "schema/base/result.hpp"

#include <optional>
#include <string_view>

namespace pessoa::formats {

class json_frames {
public:
  struct frame {
    std::string_view text;
    size_t consumed = 0; // up to its end, with what stood before it
  };
  // The next object of `text`, which begins where the last frame ended, and has grown at its end since the last call that found
  // none. `last`: it will not grow any more. Error: invalid_argument, an array that is not one.
  result<std::optional<frame>> next(std::string_view text, bool last);
  // A lower bound for the size of the record whose end next() has not found yet. Escapes and base64 count as the
  // bytes that they stand for.
  [[nodiscard]] size_t pending_record_bytes() const;
  [[nodiscard]] bool is_in_array() const { return in_array_; }

private:
  frame take(std::string_view text, size_t end);
  [[nodiscard]] std::optional<size_t> end_of_object(std::string_view text);

  void scan_string(std::string_view text);

  bool in_array_ = false;
  bool after_value_ = false; // in an array: a comma or its end is next
  size_t at_ = 0;            // how far it has looked
  // -- of the value at hand ---
  std::optional<size_t> from_;
  int depth_ = 0;
  bool in_string_ = false;
  bool escaped_ = false;
  char before_ = 0; // the last character that is no space
  size_t string_begin_ = 0;
  bool after_base64_name_ = false; // the last string was "base64"
  bool in_headers_ = false;
  size_t escape_overhead_ = 0; // bytes of the text that decoding removes
  size_t base64_bytes_ = 0;
};

} // namespace pessoa::formats
