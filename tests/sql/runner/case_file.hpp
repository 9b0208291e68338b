// Cuts a file of cases into blocks and words. tests/sql/README.md has the format.
#pragma once

#include <filesystem>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sql_cases {

// The file does not follow the format.
struct format_error : std::runtime_error {
  format_error(size_t at, const std::string& message) : std::runtime_error(message), line(at) {}
  size_t line;
};

// The rest of a line. Functions throw format_error.
struct line {
  size_t number = 0;
  std::string text; // has no space at either end

  // Up to the next space; empty at the end.
  std::string take_word();
  // A JSON string, which it decodes, or else a word.
  std::string take_text();
  size_t take_count();
  // Whether the text began with the prefix.
  bool take(std::string_view prefix);
  void expect_end() const;
  [[noreturn]] void fail(const std::string& message) const { throw format_error{number, message}; }
};

// A line that begins in the first column, and the indented ones below it.
struct block {
  line head;
  std::vector<line> body = {};
};

// Without comments and empty lines. Throws format_error.
std::vector<block> read_blocks(const std::filesystem::path& file);

// Requires: a quote at `begin`. Returns the index behind the closing quote, or the size if there is none.
size_t find_string_end(std::string_view json, size_t begin);

} // namespace pessoa::sql_cases
