#include "services/streams/core/stage_keys.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

// None for an operator that keeps nothing for a key.
std::optional<int64_t> reach_ms_of(const detail::node& node) {
  using namespace detail;
  constexpr int64_t longest_extra_day_ms = 86'400'000;
  if (const auto* of = std::get_if<aggregate_node>(&node.kind))
    return of->windows == aggregate_node::shape::unwindowed
               ? client::key_scope::endless
               : of->size + (of->calendar ? longest_extra_day_ms : 0);
  if (const auto* of = std::get_if<stream_join_node>(&node.kind)) return std::max<int64_t>(of->within, 1);
  if (std::holds_alternative<process_node>(node.kind) || std::holds_alternative<group_node>(node.kind))
    return client::key_scope::endless;
  if (std::holds_alternative<table_node>(node.kind) || std::holds_alternative<row_node>(node.kind)) return 0;
  return std::nullopt;
}

// One operator's results can enter the next, so their reaches add up.
std::optional<int64_t> reach_ms_of(const plan& of, size_t stage) {
  std::optional<int64_t> sum;
  for (const auto node : of.stages[stage].nodes)
    if (const auto own = reach_ms_of(of.graph.nodes[node]))
      sum = *own + std::min(sum.value_or(0), client::key_scope::endless - *own);
  return sum;
}

// Whether its records reach a compacted topic without state between, where the last of a key wins.
bool copies_into_table(const plan& of, size_t stage, const std::set<std::string>& compacted) {
  if (reach_ms_of(of, stage)) return false;
  if (std::ranges::any_of(of.stages[stage].outputs,
                          [&](const auto& each) { return compacted.contains(each); }))
    return true;
  for (size_t next = 0; next < of.stages.size(); ++next)
    for (const auto& input : of.stages[next].inputs)
      if (next != stage && input.written_by == stage && copies_into_table(of, next, compacted)) return true;
  return false;
}

} // namespace

client::key_scope key_scope_of(const plan& of, size_t stage, const std::set<std::string>& compacted) {
  const auto reach_ms = reach_ms_of(of, stage);
  const bool needs_order = reach_ms || copies_into_table(of, stage, compacted);
  client::key_scope scope{.reach_ms = reach_ms.value_or(0)};
  for (const auto& input : of.stages[stage].inputs) {
    if (input.written_by)
      scope.has_repartitions = true;
    else
      scope.topics.push_back(input.topic);
    if (input.feeds_table || of.stages[stage].has_rows || (needs_order && compacted.contains(input.topic)))
      scope.tables.insert(input.topic);
  }
  return scope;
}

} // namespace pessoa::streams
