// Reads a table from a stream, with memory for one row and a sample of the first ones.
//
// The sample decides the layout, and is checked as a whole before the first record is returned. So a wrong guess
// or an error in a small file is reported before anything is written.
#pragma once

#include "services/formats/byte_source.hpp"
#include "services/formats/csv_table.hpp"

namespace pessoa::formats {

class csv_input {
public:
  // Requires: `source` gives UTF-8 without a byte-order mark, and outlives this.
  csv_input(byte_source& source, input_options options) : source_(source), options_(std::move(options)) {}

  // The next record; nullopt at the end. Errors: those of csv_table, of the layout's detection and of the source.
  result<std::optional<json_record>> next();
  // The line on which the last record began. Requires: next() has returned one.
  [[nodiscard]] uint64_t line() const { return table_->record_line(); }
  // Requires the same.
  [[nodiscard]] const std::vector<std::string>& names() const { return table_->names(); }
  std::vector<std::string> take_warnings() {
    return table_ ? table_->take_warnings() : std::vector<std::string>{};
  }

private:
  result<void> read_more();
  result<void> open_table();
  result<bool> try_sample();

  byte_source& source_;
  input_options options_;
  std::optional<csv_table> table_;
  std::string buffer_;
  size_t consumed_ = 0; // of buffer_
  bool ended_ = false;
  std::optional<std::chrono::steady_clock::time_point> advice_due_;
};

} // namespace pessoa::formats
