// The keys of an ORDER BY, as bytes that sort as the rows do. None are a prefix of others.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

class sort_keys {
public:
  // Throws refusal.
  void add(expression key, sort_order order, const types::time_zone& zone);
  [[nodiscard]] bool empty() const { return keys_.empty(); }

  // Throws data_error.
  void append(std::string& out, const row& in) const;

private:
  std::vector<std::pair<expression, sort_order>> keys_;
};

} // namespace pessoa::sql
