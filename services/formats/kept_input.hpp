// The records of a JSON or CSV input that has been checked whole, so that they are sent without being parsed again.
#pragma once

#include "services/formats/record_input.hpp"

#include <deque>

namespace pessoa::formats {

class kept_input {
public:
  // Takes the record that `from` has returned last, whose views then no longer hold. Requires: the format is no text format.
  void add(record_input& from);
  // After the last record.
  void finish(record_input& from);
  [[nodiscard]] size_t bytes() const { return bytes_; }

  // As those of record_input. Each record is returned once.
  std::optional<input_record> next();
  [[nodiscard]] uint64_t count() const { return count_; }
  [[nodiscard]] std::string position() const { return describe_position(current_.line, count_); }
  [[nodiscard]] const std::vector<std::string>& column_names() const { return column_names_; }
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

private:
  struct entry {
    json_record record;
    uint64_t line = 0;
  };

  std::deque<entry> entries_;
  entry current_;
  size_t bytes_ = 0;
  uint64_t count_ = 0;
  std::vector<std::string> column_names_, warnings_;
};

} // namespace pessoa::formats
