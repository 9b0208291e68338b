// The part of the binder that takes FROM.
#include "schema/base/joined.hpp"
#include "services/sql/planner/binder.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

bool is_true_constant(const syntax& node) { return node.of == syntax::kind::boolean && node.name == "true"; }

// The parts of FROM between its commas. They stay apart as long as possible, so that their joins can take any order.
class comma_list {
public:
  void add(logical_plan part) {
    last_ = parts_.size();
    parts_.push_back(std::move(part));
  }
  [[nodiscard]] bool empty() const { return parts_.empty(); }

  // Joins the parts that the expression reads, and returns the result. The last part counts if `needs_last`, or if no other does.
  logical_plan& gather(const syntax* expression, bool needs_last) {
    if (parts_.empty()) add({});
    std::vector<size_t> wanted;
    for (size_t i = 0; i < parts_.size(); ++i)
      if ((needs_last && i == last_) || (expression != nullptr && may_read(*expression, parts_[i])))
        wanted.push_back(i);
    if (!wanted.empty()) last_ = wanted.front();
    for (size_t i = 1; i < wanted.size(); ++i) {
      const auto next = parts_.begin() + static_cast<ptrdiff_t>(wanted[i] - (i - 1));
      parts_[last_] = make_join(std::move(parts_[last_]), std::move(*next), join_kind::inner, {});
      parts_.erase(next);
    }
    return parts_[last_];
  }

  logical_plan take_all() {
    auto out = parts_.empty() ? logical_plan{} : std::move(parts_.front());
    for (auto& each : parts_ | std::views::drop(1))
      out = make_join(std::move(out), std::move(each), join_kind::inner, {});
    return out;
  }

private:
  static bool may_read(const syntax& expression, const logical_plan& part) {
    return reads_any(expression, producers_of(part)) || contains(expression, has_query);
  }

  std::vector<logical_plan> parts_;
  size_t last_ = 0;
};

} // namespace

logical_plan binder::bind_sources(const std::vector<source_syntax>& sources, name_scope& scope,
                                  const name_scope* outer) {
  comma_list parts;
  auto first = scope.size();
  for (const auto& source : sources) {
    if (source.follows_comma) first = scope.size();
    if (auto call = source.unnested) {
      scope.resolve(*call);
      bind_unnest(parts.gather(&*call, !source.follows_comma), source, *call, scope);
      continue;
    }
    const auto middle = scope.size();
    auto right = bind_source(source, scope, outer);
    right.position = source.position;
    right.follows_comma = source.follows_comma;
    right.may_cross = source.join == join_kind::cross;
    if (parts.empty() || source.follows_comma) {
      parts.add(std::move(right));
      continue;
    }
    auto condition =
        source.using_names.empty() ? source.condition : scope.merge_columns(source, first, middle);
    if (condition) scope.resolve(*condition);
    bind_join(parts.gather(condition ? &*condition : nullptr, true), std::move(right), source,
              conjuncts_of(condition), scope);
  }
  return parts.take_all();
}

logical_plan binder::bind_source(const source_syntax& source, name_scope& scope, const name_scope* outer) {
  if (source.nested) return bind_sources(*source.nested, scope, outer);
  if (source.query) {
    auto [rows, results] = bind(
        *source.query, outer != nullptr ? outer->at_depth(source.visible_depth) : nullptr, use::subquery);
    scope.add_derived(source, std::move(results));
    return std::move(rows);
  }
  const auto index = out_.sources.size();
  if (index == scans_max)
    throw refusal{source.position,
                  joined("the query reads topics in more than ", scans_max,
                         " places, if a name of WITH counts wherever it is used"),
                  "let an INSERT write a part to a topic, and read that topic"};
  scope.add_topic(source, index, out_.sources.emplace_back(plan_source(source, options_)).description.get());
  return {.of = logical_plan::kind::scan, .source = index};
}

void binder::bind_join(logical_plan& left, logical_plan right, const source_syntax& source,
                       std::vector<syntax> conditions, const name_scope& scope) {
  if (source.join == join_kind::inner || source.join == join_kind::cross) {
    left = make_join(std::move(left), std::move(right), join_kind::inner, {});
    return add_conditions(left, std::move(conditions), scope);
  }
  pending_joins joins;
  for (auto& each : conditions)
    take_subqueries(each, scope, true, joins);
  for (auto& each : joins) {
    const auto reads = [free = free_producers_of(each.subquery)](const logical_plan& side) {
      return std::ranges::find_first_of(free, producers_of(side)) != free.end();
    };
    if (reads(left) && reads(right))
      throw refusal{each.subquery.position,
                    "a subquery in the ON of an outer join cannot read both its sides",
                    "join the subquery's topic with one side first, in a subquery in FROM"};
    pending_joins one;
    const bool reads_right = reads(right);
    one.push_back(std::move(each));
    join_all(reads_right ? right : left, std::move(one));
  }
  const auto position = left.position;
  const bool follows_comma = left.follows_comma;
  if (source.join == join_kind::right) std::swap(left, right);
  left = make_join(std::move(left), std::move(right),
                   source.join == join_kind::full ? join_kind::full : join_kind::left, std::move(conditions));
  left.needs_key_at = source.position;
  left.position = position;
  left.follows_comma = follows_comma;
}

void binder::bind_unnest(logical_plan& rows, const source_syntax& source, syntax call, name_scope& scope) {
  auto conditions = conjuncts_of(source.condition);
  std::erase_if(conditions, is_true_constant);
  if (source.join == join_kind::right || source.join == join_kind::full || !source.using_names.empty()
      || (source.is_left_join() && !conditions.empty()))
    throw refusal{source.position, "unnest follows a comma, an inner join, or LEFT JOIN with ON true",
                  "write FROM orders o, unnest(o.tags) AS tag"};
  join_subqueries(rows, call, scope);
  const auto [element, position] =
      add_unnest(rows, call, source.column_names.empty() ? *source.alias : source.column_names.front());
  if (source.is_left_join()) rows.join = join_kind::left;
  result_items columns{{*source.alias, element}};
  if (source.has_ordinality) columns.push_back({"ordinality", position});
  if (call.name != "unnest" && source.column_names.empty())
    columns.push_back({"value", element, false, nullptr, true});
  scope.add_derived(source, std::move(columns));
  for (auto& each : conditions)
    scope.resolve(each);
  add_conditions(rows, std::move(conditions), scope);
}

std::pair<syntax, syntax> binder::add_unnest(logical_plan& rows, syntax call, std::string name) {
  if (call.arguments.size() != 1 || call.argument_count() != 1 || call.is_distinct)
    throw refusal{call.position, call.name + " takes one list", "write " + call.name + "(tags)"};
  auto& added = wrap(rows, logical_plan::kind::unnest);
  added.results.push_back(registry_.define({.position = call.position}, "position"));
  added.columns.push_back(registry_.define(std::move(call), std::move(name)));
  return {added.columns.front().column, added.results.front().column};
}

} // namespace pessoa::sql
