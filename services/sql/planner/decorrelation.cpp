#include "services/sql/planner/decorrelation.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

using conditions = std::vector<syntax>;

class decorrelator {
public:
  decorrelator(const logical_plan& outer, column_registry& registry)
      : outer_(producers_of(outer)), registry_(registry) {}

  // Afterwards the subtree reads no outer column. Its rows that satisfy the returned conditions for an outer row are those
  // that it had for that row.
  conditions lift(logical_plan& node) {
    using enum logical_plan::kind;
    if (!is_correlated(node)) return {};
    if (node.of == union_all || node.is_join(join_kind::full))
      throw refusal{node.position, "a UNION or a full join cannot read columns of an enclosing query",
                    "put it into a subquery in FROM, and write the condition behind that"};
    if (node.is_keyless_aggregate()) return lift_from_one_row(node);
    if (node.of == aggregate || node.of == top) return lift_through_groups(node);
    if (node.of != filter && node.of != clock_filter && node.of != join) return lift_below(node);
    auto lifted = lift(node.inputs.front());
    auto own = node.of == join ? lift(node.inputs.back()) : conditions{};
    for (auto& each : std::exchange(node.conditions, {}))
      (reads_any(each, outer_) ? own : node.conditions).push_back(std::move(each));
    if (node.of != join || node.join == join_kind::inner) {
      lifted.append_range(own);
      return lifted;
    }
    node.conditions.append_range(own);
    return own.empty() ? lifted : join_outer_rows(node, std::move(lifted));
  }

  // An aggregate without keys has a row even without input. So its groups are the right side of a left join, and a missing
  // count is 0. Requires: `totals` had no keys, and has been lifted.
  void join_groups(logical_plan& left, logical_plan totals, conditions lifted) {
    column_definitions counts;
    for (auto& each : totals.results)
      if (each.value.name == "count") {
        const auto position = each.value.position;
        const auto column = std::exchange(each.column, registry_.add(each.column.name, position));
        counts.push_back({column, call_of("coalesce", {each.column, {syntax::kind::number, "0"}}, position)});
      }
    left = make_join(std::move(left), std::move(totals), join_kind::left, std::move(lifted));
    if (!counts.empty()) wrap(left, logical_plan::kind::map).columns = std::move(counts);
  }

  conditions lift_through_groups(logical_plan& node) {
    auto lifted = lift(node.inputs.front());
    const auto inner = producers_of(node.inputs.front());
    const auto can_rise = [&](const syntax& each) {
      return !reads_any(each, inner) || find_own_operand(each, inner);
    };
    if (reads_outer_itself(node) || !std::ranges::all_of(lifted, can_rise))
      lifted = join_outer_rows(node, std::move(lifted));
    const auto grouped = producers_of(node.inputs.front());
    for (auto& each : lifted)
      if (const auto own = find_own_operand(each, grouped)) {
        auto& key =
            node.columns.emplace_back(registry_.define(each.arguments[*own], to_text(each.arguments[*own])));
        key.is_exact = each.is_operation(planned_operation::identical);
        if (!key.is_exact) key.compared_with = each.arguments[1 - *own];
        if (node.of == logical_plan::kind::aggregate) each.arguments[*own] = key.column;
      }
    return lifted;
  }

  // Of the join that must feed the outer_rows; none if there are none.
  [[nodiscard]] std::optional<size_t> subquery() const { return subquery_; }

private:
  [[nodiscard]] bool is_correlated(const logical_plan& node) const {
    return reads_outer_itself(node)
           || std::ranges::any_of(node.inputs, [this](const auto& each) { return is_correlated(each); });
  }

  // The outer_rows that this lifting has added stand for the outer rows, and are not correlated with them.
  [[nodiscard]] bool reads_outer_itself(const logical_plan& node) const {
    bool found = false;
    for_each_expression(node, [&](const syntax& each) { found = found || reads_any(each, outer_); });
    return found && node.of != logical_plan::kind::outer_rows;
  }

  // The operand of an equality that reads the subquery's own rows, if the other reads none of them.
  static std::optional<size_t> find_own_operand(const syntax& condition, const producers& inner) {
    auto others = producers_of(condition);
    std::erase_if(others, [&inner](size_t each) { return inner.contains(each); });
    return find_key_operand(condition, inner, others);
  }

  conditions lift_below(logical_plan& node) {
    auto lifted = lift(node.inputs.front());
    return reads_outer_itself(node) ? join_outer_rows(node, std::move(lifted)) : lifted;
  }

  conditions lift_from_one_row(logical_plan& node) {
    auto lifted = lift_through_groups(node);
    auto rows = make_outer_rows(node.position);
    for (auto& each : lifted)
      read_from(rows, each);
    auto out = identities_of(rows);
    join_groups(rows, std::move(node), std::move(lifted));
    node = std::move(rows);
    return out;
  }

  // Lets the operator and the conditions that were lifted from its first input read outer_rows, which joins that input.
  conditions join_outer_rows(logical_plan& node, conditions lifted) {
    auto rows = make_outer_rows(node.position);
    for (auto& each : lifted)
      read_from(rows, each);
    for_each_expression(node, [&](syntax& each) { read_from(rows, each); });
    auto out = identities_of(rows);
    auto& input = node.inputs.front();
    input = make_join(std::move(input), std::move(rows), join_kind::inner, std::move(lifted));
    return out;
  }

  logical_plan make_outer_rows(size_t position) {
    if (!subquery_) subquery_ = registry_.add({}, position).source;
    return {
        .of = logical_plan::kind::outer_rows, .position = position, .subquery = subquery_, .may_cross = true};
  }

  void read_from(logical_plan& rows, syntax& expression) {
    for_each_part(expression, [&](syntax& part) {
      if (!part.is_reference() || !outer_.contains(part.source)) return;
      auto known = std::ranges::find(rows.columns, part.column_id,
                                     [](const auto& each) { return each.value.column_id; });
      if (known == rows.columns.end())
        known = rows.columns.insert(known, registry_.define(part, to_text(part)));
      const auto position = part.position;
      (part = known->column).position = position;
    });
  }

  static conditions identities_of(const logical_plan& rows) {
    conditions out;
    for (const auto& each : rows.columns)
      out.push_back(operation_of(planned_operation::identical, {each.column, each.value}));
    return out;
  }

  producers outer_;
  column_registry& registry_;
  std::optional<size_t> subquery_;
};

} // namespace

void join_existence(logical_plan& outer, logical_plan subquery, const syntax& mark,
                    column_registry& registry) {
  decorrelator lifter{outer, registry};
  auto lifted = lifter.lift(subquery);
  outer = make_join(std::move(outer), std::move(subquery), join_kind::mark, std::move(lifted));
  outer.results.push_back({mark, {}});
  outer.subquery = lifter.subquery();
}

bool is_one_row_of_totals(const logical_plan& subquery) {
  return subquery.of == logical_plan::kind::map ? is_one_row_of_totals(subquery.inputs.front())
                                                : subquery.is_keyless_aggregate();
}

void join_totals(logical_plan& outer, logical_plan subquery, column_registry& registry) {
  PESSOA_ASSERT(is_one_row_of_totals(subquery));
  if (subquery.of == logical_plan::kind::map) {
    join_totals(outer, std::move(subquery.inputs.front()), registry);
    wrap(outer, logical_plan::kind::map).columns = std::move(subquery.columns);
    return;
  }
  decorrelator lifter{outer, registry};
  auto lifted = lifter.lift_through_groups(subquery);
  lifter.join_groups(outer, std::move(subquery), std::move(lifted));
  (outer.of == logical_plan::kind::map ? outer.inputs.front() : outer).subquery = lifter.subquery();
}

} // namespace pessoa::sql
