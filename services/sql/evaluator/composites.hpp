// Compares objects and arrays by value, as PostgreSQL compares jsonb and arrays: neither the order of members nor the
// spelling of a number counts, and described parts compare by their types.
//
// Functions throw data_error.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

// Tests two members, or a member and a string constant.
class composite_comparison {
public:
  // None if their types rule out objects and arrays. An operand without a description is read by the type of the other.
  static std::optional<composite_comparison> find(const expression& left, const expression& right,
                                                  const expression_compiler& compiler);

  // None unless both are objects or arrays.
  [[nodiscard]] std::optional<int> operator()(const value& left, const value& right) const;
  // For a join: gives those that are equal the same key.
  void make_keys(expression& left, expression& right) const;

private:
  struct operand {
    std::shared_ptr<const types::data_type> type;
    std::optional<value> constant = {}; // as it is read
  };
  composite_comparison(operand left, operand right, types::time_zone zone)
      : left_(std::move(left)), right_(std::move(right)), zone_(std::move(zone)) {}

  operand left_, right_;
  types::time_zone zone_;
};

// For GROUP BY and DISTINCT: objects and arrays get the normal spellings by which they match.
expression with_composite_keys(expression of, const expression_compiler& compiler);

// As sort_key(), but objects and arrays get the order of jsonb.
value sort_key_by_value(const value& member, const types::time_zone& zone);

} // namespace pessoa::sql
