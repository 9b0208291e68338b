// The aggregate functions. Their inputs are computed before they reach a group, so that a record which does not convert
// changes nothing.
#pragma once

#include "services/sql/evaluator/expression.hpp"
#include "services/sql/evaluator/sort_keys.hpp"
#include "services/sql/values/cell_type.hpp"

#include <set>

namespace pessoa::sql {

// The state of one aggregate in one group.
struct accumulator {
  int64_t count = 0;
  value total;                // the sum, or the best value so far
  std::set<std::string> seen; // of count(DISTINCT x), which is never stored
  size_t seen_bytes = 0;      // also of the next
  std::vector<std::pair<std::string, int64_t>> inputs =
      {}; // with their counts, of one that keeps all; never stored either

  [[nodiscard]] size_t heap_bytes() const { return sql::heap_bytes(total) + seen_bytes; }
};

// Any input that is not NULL. Only the planner can spell its name.
inline constexpr const char* any_value_name = ",any value";

bool is_aggregate(const syntax& node);
// Whether the aggregate computes its result from the list of all inputs, as json_agg does.
bool keeps_all_inputs(const syntax& call);
// Whether its state grows with its inputs: it keeps them all, or the distinct ones.
bool keeps_values_of_rows(const syntax& call);

class aggregate {
public:
  // Requires: is_aggregate(node). Throws refusal.
  aggregate(const syntax& node, const expression_compiler& compiler);

  // NULL if the row does not count.
  [[nodiscard]] value input_of(const row& in) const;
  void add(accumulator& state, const value& input) const;
  void merge(accumulator& state, const accumulator& other) const;
  [[nodiscard]] value result_of(const accumulator& state) const;

  [[nodiscard]] type result_type() const;
  // The members whose value the result may be.
  [[nodiscard]] member_uses members() const { return passes_value_on() ? argument_.members : list_members_; }
  // The type of the result, if that is a member, and if it is known.
  [[nodiscard]] std::shared_ptr<const types::data_type> described() const {
    return passes_value_on() ? argument_.described : joined_type_;
  }
  // Of the result; see integer_division.hpp.
  [[nodiscard]] int32_t integer_bits() const { return integer_bits_; }

private:
  friend class retractable_aggregate;
  enum class function : uint8_t { count, sum, avg, min, max, any, list, text };

  static function function_of(const std::string& name);
  void compile_total(const syntax& node, const expression_compiler& compiler);
  void compile_list(const syntax& node, const expression_compiler& compiler);
  void compile_text(const syntax& node, const expression_compiler& compiler);
  void compile_order(const syntax& node, const expression_compiler& compiler);
  [[nodiscard]] bool passes_value_on() const {
    return function_ != function::count && function_ < function::list;
  }
  [[nodiscard]] value listed_input(const value& input, const row& in) const;
  [[nodiscard]] value result_of_inputs(const accumulator& state) const;
  [[nodiscard]] value result_of_total(const accumulator& state) const;

  void add_to_total(accumulator& state, const value& input) const;
  [[nodiscard]] bool is_better(const value& candidate, const value& best) const;
  [[nodiscard]] bool skips_empty_text() const {
    return function_ == function::max && !(order_ && holds_text(order_->type()));
  }
  [[nodiscard]] value sort_key_of(const value& member) const;

  function function_;
  bool is_distinct_, keeps_inputs_, sums_integers_ = false;
  expression argument_;
  std::optional<expression> filter_, separator_;
  sort_keys input_order_;
  std::shared_ptr<const types::data_type> joined_type_; // of a list, or of joined bytes
  member_uses list_members_;
  types::time_zone zone_;
  std::optional<cell_type> order_; // of the min or max of a described member
  int32_t integer_bits_ = 0;
};

} // namespace pessoa::sql
