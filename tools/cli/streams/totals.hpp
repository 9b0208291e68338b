// The aggregates of `pessoa streams run`: their numbers, their stored form, and their results as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace pessoa::cli {

// NULL, or exact for as long as it is an integer that fits.
using number = std::variant<std::monostate, int64_t, double>;

// The shortest text that reads back exactly; null for NULL and for an infinity.
std::string number_as_json(const number& value);

struct numbers {
  std::vector<number> values;

  [[nodiscard]] std::string encode() const;
  static numbers decode(std::string_view bytes); // throws
};

struct aggregate_column {
  enum class function { count, sum, min, max, mean };
  function of = function::count;
  std::string name;
  std::string expression; // empty for count
};

// A record has one number for each column; NULL is left out, as in SQL. The state has two: how many there were, and their total.
class totals {
public:
  explicit totals(std::vector<aggregate_column> columns) : columns_(std::move(columns)) {}

  [[nodiscard]] numbers initial() const;
  void add(numbers& state, const numbers& record) const;
  void merge(numbers& state, const numbers& other) const;
  // "orders":3,"cents":500
  [[nodiscard]] std::string members(const numbers& state) const;

private:
  void fold(numbers& state, size_t column, int64_t count, const number& value) const;

  std::vector<aggregate_column> columns_;
};

} // namespace pessoa::cli
