// Lines of files and objects, in and out.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

// A caller feeds pieces of this size, so that a batch of short lines stays near its limit.
inline constexpr size_t line_piece_bytes = 32 << 10;
inline constexpr size_t default_line_bytes_max = 8 << 20;

// Makes a record of each line: without LF or CR LF, and without a UTF-8 byte-order mark at the very front. The record's place is the
// offset of the line. An oversized line is a bad record that has the line's beginning. So is a line with a NUL.
class line_splitter {
public:
  // `after_unfinished`: the line before `offset` was taken without its line break, which may still come.
  explicit line_splitter(int64_t offset, bool after_unfinished = false,
                         size_t line_bytes_max = default_line_bytes_max)
      : taken_(offset), fed_(offset), after_unfinished_(after_unfinished), line_bytes_max_(line_bytes_max) {}

  using emit = std::function<void(source_record)>;
  void feed(std::string_view bytes, const emit& each);
  // Emits the unfinished line, if there is one.
  void finish(const emit& each);

  [[nodiscard]] int64_t taken() const { return taken_; } // behind the last line
  [[nodiscard]] int64_t fed() const { return fed_; }
  [[nodiscard]] bool has_unfinished() const { return fed_ > taken_; }
  [[nodiscard]] bool after_unfinished() const { return after_unfinished_; }

private:
  void end_line(const emit& each);

  int64_t taken_, fed_;
  bool after_unfinished_;
  size_t line_bytes_max_;
  std::string line_;
};

// Error: blocked, if a text that begins so is UTF-16 or UTF-32, whose line breaks are others.
result<void> check_line_encoding(std::string_view front, const std::string& subject);

// The setting `format` of a sink.
enum class line_format : uint8_t { json, values };
line_format read_line_format(settings& given);
// Each record as `consume -f json` prints it, or its value. Returns the records that cannot be a line.
rejections append_lines(std::string& out, const sink_batch& batch, line_format format);

// Replaces a line of `consume -f json` by the record that it describes, or marks it as bad.
void decode_json_line(source_record& line, bool keep_partition);

} // namespace pessoa::connect
