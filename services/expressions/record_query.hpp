// SQLite's expressions over one record, with the columns key, value, timestamp and topic. The only user of SQLite.
//
// The database is empty and in memory, and allows nothing but selecting and functions. Records are bound as parameters.
// Expressions run with the checks of expression_rewriter.hpp.
#pragma once

#include "pessoa/error.hpp"
#include "pessoa/record.hpp"
#include "services/expressions/expression_rewriter.hpp"
#include "services/expressions/expression_tokens.hpp"

#include <functional>
#include <variant>

struct sqlite3;
struct sqlite3_stmt;

namespace pessoa::expressions {

struct expression {
  std::string flag; // for messages: "--sum cents"
  std::string text;
  expression_use use = expression_use::any; // of a column
};

struct sql_text {
  std::string_view bytes;
  bool is_json = false; // made by -> or a JSON function
};
// NULL, or a value that is valid until the next evaluation. A blob counts as text.
using sql_value = std::variant<std::monostate, int64_t, double, sql_text>;

// As a key or a value; NULL is null. Throws std::runtime_error for an infinite number.
std::optional<std::string> bytes_of(const sql_value& value, const std::string& flag);
// The same for the new key of a tombstone. Throws also if that cannot be the key that its row has got.
std::string key_of_tombstone(const sql_value& value, const column_uses& uses, const std::string& flag);

class record_query {
public:
  // Error: invalid_argument, naming the flag.
  static client::result<std::shared_ptr<record_query>> prepare(const std::vector<expression>& columns,
                                                               const std::optional<expression>& condition);

  // One for each expression that cannot be checked, and so runs as it was written.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

  // `warn` hears once, from evaluate(), of empty text that has become NULL where SQLite by itself takes it for 0.
  void report_empty_text_to(std::function<void(const std::string&)> warn) {
    warn_of_empty_ = std::move(warn);
  }

  // False if the condition does not hold. Throws std::runtime_error if an expression fails, unless one of the terms that
  // AND joins in the condition excludes the record.
  bool evaluate(const client::received& record);
  [[nodiscard]] sql_value column(size_t index) const;

private:
  struct closer {
    void operator()(sqlite3* database) const;
    void operator()(sqlite3_stmt* statement) const;
  };
  using statement = std::unique_ptr<sqlite3_stmt, closer>;

  client::result<void> open();
  client::result<statement> compile(const std::string& columns, const std::string& condition,
                                    bool keeps_order = true) const;
  client::result<rewritten_expression> add_checks(const expression& given);

  std::unique_ptr<sqlite3, closer> database_;
  statement select_, find_member_;
  std::vector<statement> terms_; // of the condition
  std::vector<std::string> warnings_;
  std::function<void(const std::string&)> warn_of_empty_; // empty after its call
  bool extracts_text_ = false;
  std::string normalised_;
};

} // namespace pessoa::expressions
