// The part of the expression compiler that treats members by their described types. All of it throws refusal.
//
// Wherever it declines, the caller goes on with the rules for fields without a description.
#pragma once

#include "services/sql/evaluator/expression.hpp"
#include "services/sql/values/cell_type.hpp"

namespace pessoa::sql {

// type_family::none unless it is a member with a type that decides how it compares.
type_family family_of(const expression& of);

// The description of values that the statement computes.
types::data_type computed_type(type of);
// That of its values as elements of a list. Null unless it decides how they compare.
std::shared_ptr<const types::data_type> element_description(const expression& of);

// Null unless the type has that part.
const types::described_column* find_part(const types::data_type& holder, const path_step& step);

// Whether `more` has all the labels, in their order.
bool keeps_order(const std::vector<std::string>& labels, const std::vector<std::string>& more);

// Compares two operands, of which at least one is described. The other is read by that type, unless it has its own.
class typed_comparison {
public:
  // None if neither is described, or if their types do not go together.
  static std::optional<typed_comparison> find(const expression& left, const expression& right, bool orders,
                                              const types::time_zone& zone);

  // None if one is NULL or a misfit.
  [[nodiscard]] std::optional<int> operator()(const value& left, const value& right) const;
  // For a join of two members: gives those that are equal the same key.
  void make_keys(expression& left, expression& right) const;

private:
  struct operand {
    cell_type type;
    std::optional<value> constant = {}; // as it is read
  };
  typed_comparison(operand left, operand right, bool needs_all_digits)
      : left_(std::move(left)), right_(std::move(right)), needs_all_digits_(needs_all_digits) {}

  operand left_, right_;
  bool needs_all_digits_;
};

// For GROUP BY and DISTINCT: the same values, with the normal spellings by which they match.
expression as_key(expression of, const expression_compiler& compiler);
// For ORDER BY: values for compare().
expression as_sort_key(expression of, const types::time_zone& zone);
// For min, max, greatest and least. None if it is not described.
std::optional<cell_type> order_of(const expression& of, const types::time_zone& zone);

// A described date, timestamp or interval with its SQL type, for arithmetic. Any other expression as it is.
expression with_time_type(expression of, const expression_compiler& compiler);
// A described time of day as the interval since midnight. Any other expression as it is.
expression clock_as_interval(expression of);
// length() of a member. Requires: it is described as bytes.
expression make_byte_count(expression of, const expression_compiler& compiler);
// Its bytes as text, which need not be UTF-8. Requires: it is described as bytes.
expression make_raw_bytes(expression of, const expression_compiler& compiler);
// Padded text without its last spaces, as it is once PostgreSQL has converted it to text.
expression without_padding(expression of);

// Gives the string constants among the alternatives the type of the dates or timestamps beside them, as PostgreSQL does.
void fit_time_constants(expressions& alternatives, const types::time_zone& zone);

// The type of a choice among the alternatives; null unless all are NULL, described alike, or constants of that type.
// A string that is no label makes text of an enum, unless the alternatives are `ordered`. An enum beside fields of other
// types gives a type that decides only their order.
std::shared_ptr<const types::data_type> common_description(const expressions& alternatives, bool ordered);

} // namespace pessoa::sql
