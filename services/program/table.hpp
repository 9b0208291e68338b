// A table for people: columns as wide as their widest cell, two spaces between, numbers to the right. Cells are escaped.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::program {

// The columns that it takes on a terminal. Requires: is_printable_line(text).
size_t display_width(std::string_view text);

class table {
public:
  // A column whose name begins with '>' is aligned to the right.
  explicit table(std::vector<std::string> columns);
  void row(std::vector<std::string> cells); // Requires: as many cells as columns
  [[nodiscard]] std::string text() const;   // with the head, a newline after each line

private:
  std::vector<bool> right_;
  std::vector<std::vector<std::string>> rows_;
};

} // namespace pessoa::program
