// Records out of a stream of bytes, in the format language read backwards ("%k\t%v\n"), as JSON or as CSV.
//
// In a text format, separators are literal text; a record ends at the last literal, or at the end of the input.
// Bytes are kept exactly: a carriage return is data, an empty line is an empty value, a last line without newline
// is a record. Gigabytes flow through one buffer: large reads, memchr for the ends, no copy of a record.
#pragma once

#include "services/formats/csv_input.hpp"
#include "services/formats/input_format.hpp"
#include "services/formats/json_frames.hpp"
#include "services/formats/json_input.hpp"
#include "services/formats/record_format.hpp"
#include "services/formats/text_encoding.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::formats {

// One record of the input: views that hold until the next call.
struct input_record {
  record_view record;
  std::optional<int32_t> partition;
  bool has_string_key = false, has_string_value = false; // as in json_record
  std::optional<int32_t> exported_partitions = {};       // likewise
};

input_record view_of(const json_record& record);

// For messages about a record: "line 9" of a table, or "record 7" if `line` is 0.
std::string describe_position(uint64_t line, uint64_t number);

class record_input {
public:
  // Requires: `source` outlives this.
  record_input(input_format format, byte_source& source, input_options options = {});

  // The next record; nullopt at the end. Errors: invalid_argument (with the record's number: a separator is
  // missing, a number is none, JSON that is no record), message_too_large, and those of the source.
  result<std::optional<input_record>> next();
  // Records returned so far.
  [[nodiscard]] uint64_t count() const { return count_; }
  // The line on which the last record of a table begins; 0 in other formats, and before the first record.
  [[nodiscard]] uint64_t line() const { return csv_ && count_ > 0 ? csv_->line() : 0; }
  // Of the last record. Requires: count() > 0.
  [[nodiscard]] std::string position() const { return describe_position(line(), count_); }
  // The bytes of the last record. Requires: JSON or CSV.
  json_record take_record() { return std::move(json_); }
  // The names of a table's columns. Requires: the format is csv, and count() > 0.
  [[nodiscard]] const std::vector<std::string>& column_names() const { return csv_->names(); }
  // Warnings about a table's layout, since the last call.
  std::vector<std::string> take_warnings() {
    return csv_ ? csv_->take_warnings() : std::vector<std::string>{};
  }
  // The encoding that a byte-order mark at the front names, which a text format keeps as data; known once next() has returned.
  [[nodiscard]] std::string_view kept_mark() const { return kept_mark_; }
  // How lines end where that is not what a text format says, as far as they have been read: their ends are kept as data.
  enum class line_end : uint8_t { as_told, newline, windows, old_mac };
  struct unexpected_end {
    line_end is = line_end::as_told;
    bool everywhere = false; // what the format says comes nowhere: the input is one record
    friend bool operator==(const unexpected_end&, const unexpected_end&) = default;
  };
  [[nodiscard]] unexpected_end kept_line_end() const { return kept_line_end_; }
  [[nodiscard]] bool keeps_unusual_bytes() const {
    return !kept_mark_.empty() || kept_line_end_.is != line_end::as_told;
  }
  // The text that has arrived behind the last record. Requires: a text format.
  [[nodiscard]] std::string_view unread_text() const { return {buffer_.get() + begin_, end_ - begin_}; }
  // The end of a record. Requires: a text format.
  [[nodiscard]] std::string_view told_end() const { return format_.fields_.back().end; }

private:
  void look_at_line_end(std::string_view text, bool ended_as_told);
  result<std::optional<std::string_view>> next_frame();
  result<std::optional<std::string_view>> next_json_text();
  result<std::optional<std::string_view>> take_until(std::string_view end, bool at_end_ok);
  result<bool> refill();
  result<input_record> split(std::string_view frame);
  result<std::optional<input_record>> next_in_order();
  result<void> assign(input_record& out, char verb, std::string_view text);
  [[nodiscard]] result<json_record> parse_json(std::string_view text) const;
  std::optional<json_record> take_json_line();
  result<std::optional<json_record>> next_json();
  result<std::optional<input_record>> next_owned();
  [[nodiscard]] error too_large() const;
  [[nodiscard]] error refused(std::string why) const;

  input_format format_;
  std::optional<utf8_source> utf8_; // of JSON, CSV, and text in a given encoding
  byte_source& source_;
  input_options options_;
  size_t record_bytes_max_;
  std::unique_ptr<char[]> buffer_;
  size_t capacity_;
  size_t begin_ = 0; // of what is not taken yet
  size_t end_ = 0;
  bool ended_ = false;
  uint64_t count_ = 0;
  std::string_view kept_mark_;
  unexpected_end kept_line_end_;
  json_frames frames_;
  bool has_json_lines_ = true; // as far as is known
  std::optional<csv_input> csv_;
  json_record json_; // owns the bytes of the last record from JSON or CSV
};

// As people write it in a format: "\\r\\n".
std::string_view show(record_input::line_end end);

} // namespace pessoa::formats
