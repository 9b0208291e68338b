// A statement of a case, with what it must give.
#pragma once

#include "tests/sql/runner/outcome.hpp"

namespace pessoa::sql_cases {

class expectation {
public:
  // Throws format_error.
  explicit expectation(const block& query);

  [[nodiscard]] const line& statement() const { return statement_; }
  // One line for each; empty if the outcome is the expected one.
  [[nodiscard]] std::vector<std::string> find_differences(const outcome& found) const;

private:
  void take_position_mark();
  void compare_rows(std::vector<std::string> found, std::vector<std::string>& differences) const;
  void compare_messages(std::vector<std::string> found, std::vector<std::string>& differences) const;

  line statement_;
  std::vector<std::string> rows_; // all arrays, or all objects
  bool checks_rows_ = false;      // the rows before an error depend on the order of the records
  bool is_ordered_ = true;
  std::vector<std::string> patterns_; // of messages, each with its kind
};

} // namespace pessoa::sql_cases
