#include "services/sql/planner/comma_joins.hpp"

#include "services/sql/planner/names.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace pessoa::sql {

namespace {

// Whether WHERE equates that source with some of the first `count`.
bool has_equality(const statement& of, size_t source, size_t count) {
  return std::ranges::any_of(conjuncts_of(of.where), [&](const syntax& term) {
    if (!term.is_operation("=")) return false;
    const auto left = sources_of(term.arguments.front()), right = sources_of(term.arguments.back()),
               earlier = std::min(left, right);
    return std::max(left, right) == 1U << source && earlier != 0 && earlier < 1U << count;
  });
}

void swap_sources(syntax& node, size_t a, size_t b) {
  if (node.source == a || node.source == b) node.source = a + b - node.source;
  for (auto& each : node.arguments)
    swap_sources(each, a, b);
}

void order_sources(statement& of) {
  for (size_t place = 1; place < of.sources.size(); ++place) {
    auto next = place;
    while (next < of.sources.size() && !has_equality(of, next, place))
      ++next;
    if (next == place || next == of.sources.size()) continue;
    std::swap(of.sources[place], of.sources[next]);
    for_each_clause(of, [&](syntax& clause) { swap_sources(clause, place, next); });
  }
}

} // namespace

void resolve_comma_joins(statement& of) {
  const auto commas = std::ranges::count(of.sources, true, &source_syntax::follows_comma);
  if (commas == 0) return;
  if (commas + 1 == std::ssize(of.sources)) order_sources(of);
  for (auto& term : conjuncts_of(std::exchange(of.where, std::nullopt))) {
    auto& last = of.sources[static_cast<size_t>(std::bit_width(sources_of(term) >> 1U))];
    auto& clause = last.follows_comma ? last.condition : of.where;
    if (!clause) clause = syntax{syntax::kind::operation, "and", {}, term.position};
    clause->arguments.push_back(std::move(term));
  }
}

} // namespace pessoa::sql
