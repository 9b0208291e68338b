#include "services/sql/planner/pushdown.hpp"

#include "services/sql/planner/join_conditions.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::sql {

namespace {

using condition_list = std::vector<syntax>;

// Removes those that satisfy the predicate, and returns them. Both parts keep their order.
template <class Predicate>
condition_list take_if(condition_list& from, const Predicate& is_wanted) {
  condition_list out;
  for (auto& each : std::exchange(from, {}))
    (is_wanted(each) ? out : from).push_back(std::move(each));
  return out;
}

condition_list take_readers_of(condition_list& from, const producers& columns) {
  return take_if(from, [&columns](const syntax& each) { return reads_only(each, columns); });
}

bool has_one_row_at_most(const logical_plan& node) {
  using enum logical_plan::kind;
  if (node.of == one_row || node.is_keyless_aggregate()) return true;
  if (node.of == top && node.columns.empty() && node.results.empty() && node.rank_max == node.offset + 1)
    return true;
  if (node.is_join(join_kind::mark)) return has_one_row_at_most(node.inputs.front());
  const bool adds_rows = node.inputs.empty() || node.of == unnest || node.of == union_all
                         || !node.window.empty() || node.is_join(join_kind::full);
  return !adds_rows && std::ranges::all_of(node.inputs, has_one_row_at_most);
}

bool has_key(const condition_list& conditions, const producers& left, const producers& right) {
  return std::ranges::any_of(
      conditions, [&](const syntax& each) { return find_key_operand(each, left, right).has_value(); });
}

bool is_same_equality(const syntax& a, const syntax& b) {
  return a.is_operation("=") && b.is_operation("=") && a.arguments.size() == 2
         && std::ranges::is_permutation(a.arguments, b.arguments, are_same);
}

// (a = b AND p) OR (a = b AND q) implies a = b.
void add_common_equalities(condition_list& conditions) {
  for (size_t i = 0, count = conditions.size(); i < count; ++i) {
    if (!conditions[i].is_operation("or")) continue;
    auto common = conjuncts_of(conditions[i].arguments.front());
    for (const auto& branch : conditions[i].arguments)
      std::erase_if(common, [terms = conjuncts_of(branch)](const syntax& each) {
        return producers_of(each).size() < 2 || std::ranges::none_of(terms, [&each](const syntax& term) {
                 return is_same_equality(each, term);
               });
      });
    conditions.append_range(common);
  }
}

// The greatest rank that can satisfy the condition, if it has one.
std::optional<uint64_t> bound_on(const syntax& rank, const syntax& condition) {
  const auto number_at = [&condition](size_t index) -> std::optional<uint64_t> {
    const auto& [of, digits] = std::tie(condition.arguments[index].of, condition.arguments[index].name);
    uint32_t out = 0;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), out);
    if (of != syntax::kind::number || error != std::errc{} || end != digits.data() + digits.size())
      return std::nullopt;
    return out;
  };
  const auto is_rank = [&](size_t index) {
    return condition.arguments.size() > 1 && are_same(condition.arguments[index], rank);
  };
  if (condition.of != syntax::kind::operation) return std::nullopt;
  const auto& name = condition.name;
  if (is_rank(0) && name == "in") {
    std::optional<uint64_t> out = 0;
    for (size_t i = 1; i < condition.arguments.size() && out; ++i)
      out = number_at(i) ? std::max(out, number_at(i)) : std::nullopt;
    return out;
  }
  if (is_rank(0) && (name == "<" || name == "<=" || name == "=" || name == "between"))
    return number_at(condition.arguments.size() - 1);
  return is_rank(1) && (name == ">" || name == ">=" || name == "=") ? number_at(0) : std::nullopt;
}

class condition_placer {
public:
  explicit condition_placer(bool is_view) : is_view_(is_view) {}

  // The rows of `node` that satisfy the conditions, which are tested in their order.
  logical_plan place(logical_plan node, condition_list conditions) const {
    using enum logical_plan::kind;
    if (node.of == filter) {
      node.conditions.append_range(conditions);
      return place(unwrapped(node), std::move(node.conditions));
    }
    if (node.is_join(join_kind::inner)) return order_joins(std::move(node), std::move(conditions));
    if (node.of == join) {
      place_in_outer_join(node, conditions);
    } else if (node.of == scan) {
      node.conditions = take_before_clock(conditions);
    } else {
      if (node.of == top && !node.results.empty()) bound_rank(node, conditions);
      const bool only_sorts = node.of == top && node.results.empty() && !node.rank_max && node.offset == 0;
      const bool keeps_rows = node.of == map || node.of == unnest || only_sorts;
      for (auto& input : node.inputs) {
        auto own = keeps_rows ? take_readers_of(conditions, producers_of(input)) : condition_list{};
        input = place(std::move(input), std::move(own));
      }
    }
    return filtered(std::move(node), std::move(conditions));
  }

private:
  [[nodiscard]] bool follows_clock(const syntax& condition) const {
    return is_view_ && contains(condition, reads_clock);
  }

  // The first input takes the place of its operator in FROM.
  static logical_plan unwrapped(logical_plan& node) {
    auto out = std::move(node.inputs.front());
    out.position = node.position;
    out.follows_comma = node.follows_comma;
    out.may_cross = out.may_cross || node.may_cross;
    return out;
  }

  // A comparison with now() protects the conditions behind it.
  condition_list take_before_clock(condition_list& from) const {
    bool is_before = true;
    return take_if(from, [&](const syntax& each) { return is_before = is_before && !follows_clock(each); });
  }

  logical_plan filtered(logical_plan node, condition_list conditions) const {
    for (add_filter(node, take_before_clock(conditions)); !conditions.empty();
         add_filter(node, take_before_clock(conditions))) {
      auto timed = std::move(conditions.front());
      conditions.erase(conditions.begin());
      if (const auto& operands = timed.arguments; timed.is_operation("between"))
        conditions.insert(conditions.begin(), {operation_of(">=", {operands[0], operands[1]}),
                                               operation_of("<=", {operands[0], operands[2]})});
      else
        wrap(node, logical_plan::kind::clock_filter).conditions = {std::move(timed)};
    }
    return node;
  }

  static void bound_rank(logical_plan& top, const condition_list& conditions) {
    for (const auto& each : conditions)
      if (const auto bound = bound_on(top.results.front().column, each))
        top.rank_max = std::min(*bound, top.rank_max.value_or(*bound));
  }

  // A side whose rows are kept without a match takes the conditions from above; the other takes those of ON.
  void place_in_outer_join(logical_plan& node, condition_list& above) const {
    auto &left = node.inputs.front(), &right = node.inputs.back();
    const auto left_columns = producers_of(left), right_columns = producers_of(right);
    add_common_equalities(node.conditions);
    if (node.needs_key_at && !has_key(node.conditions, left_columns, right_columns)
        && !has_one_row_at_most(left) && !has_one_row_at_most(right))
      refuse_cross_product(*node.needs_key_at, false);
    const bool is_full = node.join == join_kind::full;
    left = place(std::move(left), is_full ? condition_list{} : take_readers_of(above, left_columns));
    right =
        place(std::move(right), is_full ? condition_list{} : take_readers_of(node.conditions, right_columns));
  }

  static void flatten(logical_plan node, std::vector<logical_plan>& inputs, condition_list& conditions) {
    if (node.of != logical_plan::kind::filter && !node.is_join(join_kind::inner))
      return inputs.push_back(std::move(node));
    // A key may bring in the right side of a CROSS JOIN first, and then the left side is the one that crosses.
    if (node.inputs.size() > 1 && node.inputs.back().may_cross) node.may_cross = true;
    flatten(unwrapped(node), inputs, conditions);
    if (node.inputs.size() > 1) flatten(std::move(node.inputs.back()), inputs, conditions);
    conditions.append_range(node.conditions);
  }

  logical_plan order_joins(logical_plan node, condition_list above) const {
    std::vector<logical_plan> inputs;
    condition_list conditions;
    flatten(std::move(node), inputs, conditions);
    conditions.append_range(above);
    add_common_equalities(conditions);
    const auto take_input = [&](std::vector<logical_plan>::iterator at) {
      auto own = take_readers_of(conditions, producers_of(*at));
      auto out = place(std::move(*at), std::move(own));
      inputs.erase(at);
      return out;
    };
    auto out = take_input(inputs.begin());
    while (!inputs.empty()) {
      auto right = take_input(choose_next(out, inputs, conditions));
      out = make_join(std::move(out), std::move(right), join_kind::inner, {});
      auto own = take_readers_of(conditions, producers_of(out));
      out.conditions = take_if(own, [this](const syntax& each) { return !follows_clock(each); });
      out = filtered(std::move(out), std::move(own));
    }
    return filtered(std::move(out), std::move(conditions));
  }

  static std::vector<logical_plan>::iterator choose_next(const logical_plan& joined,
                                                         std::vector<logical_plan>& inputs,
                                                         const condition_list& conditions) {
    const auto columns = producers_of(joined);
    auto next = std::ranges::find_if(
        inputs, [&](const auto& each) { return has_key(conditions, columns, producers_of(each)); });
    if (next == inputs.end()) next = std::ranges::find_if(inputs, has_one_row_at_most);
    if (next == inputs.end()) next = std::ranges::find_if(inputs, &logical_plan::may_cross);
    if (next != inputs.end()) return next;
    if (!has_one_row_at_most(joined))
      refuse_cross_product(inputs.front().position, inputs.front().follows_comma);
    return inputs.begin();
  }

  bool is_view_;
};

} // namespace

logical_plan push_down(logical_plan tree, bool is_view) {
  return condition_placer{is_view}.place(std::move(tree), {});
}

} // namespace pessoa::sql
