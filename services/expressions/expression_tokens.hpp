// The tokens of an SQLite expression, and the uses of the record's columns that they show.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::expressions {

struct expression_token {
  enum class form : uint8_t { word, quoted_name, number, string, blob, symbol };
  form is = form::symbol;
  std::string text;          // without quotes; words and names in lower case
  size_t begin = 0, end = 0; // in the expression
};

// Leaves out spaces and comments. Any text has tokens: validating it is SQLite's job.
std::vector<expression_token> split_expression(std::string_view text);

struct column_uses {
  bool reads_key = false, reads_value = false;
  bool tests_value = false; // for NULL

  // Such an expression has no answer for a tombstone.
  [[nodiscard]] bool needs_value() const { return reads_value && !tests_value; }
};

// Needs no parser, so it knows every valid expression.
column_uses find_column_uses(std::string_view text);

// Holds unless `condition` fails whatever the deleted value was: under AND, OR and NOT, each term that needs a value is
// decided in the tombstone's favour. Requires: SQLite accepts `condition`.
std::string condition_for_tombstones(std::string_view condition);

// The fields of key and value that have literal names, each as an expression that is NULL only if the field is missing.
std::vector<std::string> find_named_fields(std::string_view text);

} // namespace pessoa::expressions
