// Builds SQL in which operands pass through checking functions, which record_query.cpp gives to SQLite.
//
// An operand whose type is known gets no check, and a comparison that needs none gives an empty result: the caller
// then keeps the text as it was written.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::expressions {

// pessoa_convert(operand, conversion, source). Each changes only text: a number in it becomes that number, and empty text
// becomes NULL. pessoa_convert_noting is the same, and also reports empty text.
enum class conversion : uint8_t {
  number,       // other text fails
  truth,        // also "true" and "false"; other text fails
  equal_number, // other text stays
  equal_truth,  // also "true" and "false"; other text stays
  cast_integer, // text stays if it begins with a number that CAST reads correctly, and fails otherwise
  cast_real,
};

// SQLite by itself computes with empty text as 0, so a user may not expect NULL.
enum class empty_text : uint8_t { silent, noted };

// pessoa_compare(left, right, comparison, source) is -1, 0, 1 or NULL. pessoa_min and pessoa_max take the same arguments.
enum class comparison : uint8_t {
  equality,
  identity,     // IS: never NULL
  order,        // two texts compare by their bytes
  member_order, // unless both are numbers
  digits,       // exact; NULL unless both are texts that are numbers
};

struct sql_operand {
  enum class type : uint8_t {
    null,
    truth, // 1, 0 or NULL
    number,
    word,   // a string literal that is no number
    digits, // a string literal that is one
    member, // any value that comes from the record as it is
    unknown
  };
  type is = type::unknown;
  std::string_view source; // as it was written, for messages
  std::string sql;
  std::string scalar;    // if it differs from `sql`: with ->> in place of ->
  std::string condition; // if it differs from `sql`: shorter, and good only behind WHERE or WHEN
  std::string silent;    // if it differs from `sql`: a CAST that does not report empty text
  bool has_collation = false;
  // Of coalesce, iif, CASE and nullif: the operands of which it gives one, and the SQL before, between and behind them.
  std::vector<sql_operand> choices;
  std::vector<std::string> around_choices;
  bool skips_null = false; // a choice that is NULL gives way to the next

  [[nodiscard]] bool is_numeric() const { return is == type::truth || is == type::number; }
  [[nodiscard]] const std::string& scalar_sql() const { return scalar.empty() ? sql : scalar; }
};
using sql_operands = std::span<const sql_operand>;

// The type of an expression that gives one of them.
sql_operand::type common_type(sql_operand::type a, sql_operand::type b);

// With ->> in place of -> in each of its choices.
std::string scalar_of_choices(const sql_operand& operand);

// Converts each of its choices, if it has some, so that empty text takes the default of coalesce.
std::string converted(const sql_operand& operand, conversion to, empty_text empty = empty_text::silent);
std::string as_condition(const sql_operand& operand);

// `infix` is a comparison's operator, "is" or "is not".
std::optional<std::string> checked_comparison(const sql_operand& left, std::string_view infix,
                                              const sql_operand& right);
// The others may evaluate their first operand more than once.
std::optional<std::string> checked_between(const sql_operand& subject, const sql_operand& low,
                                           const sql_operand& high);
std::optional<std::string> checked_in(const sql_operand& subject, sql_operands list);
// `function` is min or max.
std::optional<std::string> checked_extreme(std::string_view function, sql_operands arguments,
                                           std::string_view source);

// The path that the right side of an arrow stands for. SQLite 3.40 completes it in this way, and 3.46 differently.
std::string full_json_path(std::string_view name);

// `arrow` is -> or ->>, and `name` the content of a literal path. pessoa_member(json, path, gives_json) looks for the path,
// and then for the member of exactly that name.
std::optional<std::string> checked_member(const sql_operand& json, std::string_view arrow,
                                          const sql_operand& path, std::optional<std::string_view> name);

} // namespace pessoa::expressions
