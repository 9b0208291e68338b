#include "services/sql/planner/result_tracer.hpp"

#include "services/sql/planner/operator_plan.hpp"

#include <ranges>

namespace pessoa::sql {

namespace {

// Each name of WITH can double an expression.
constexpr int traced_columns_max = 1000;

class result_tracer {
public:
  result_tracer(const logical_plan& tree, const plan& of) {
    learn(tree, false);
    learn_windows(of.tree->root);
  }

  traced_results run(const result_items& results, const expressions& compiled,
                     const std::optional<syntax>& key) {
    for (const auto& [result, typed] : std::views::zip(results, compiled))
      out_.results.push_back({traced(result.value), &typed, result.description});
    for (auto& each : out_.conditions)
      each = traced(each);
    if (key && key->reads_record()) out_.key_source = key->source;
    if (key && key->is_operation(planned_operation::object)) {
      auto& parts = out_.key_parts.emplace();
      for (const auto& [step, value] : std::views::zip(key->path, key->arguments)) {
        auto& added = parts.emplace_back(step.name, traced(value));
        if (const auto window = windows_.find(value.column_id.value_or(SIZE_MAX)); window != windows_.end())
          std::tie(added.window, added.window_end) = window->second;
      }
    }
    return std::move(out_);
  }

private:
  // An outer join can replace any column of an optional input by NULL.
  void learn(const logical_plan& node, bool is_optional) {
    using enum logical_plan::kind;
    for (size_t side = 0; side < node.inputs.size(); ++side)
      learn(node.inputs[side], is_optional || node.is_join(join_kind::full)
                                   || (node.of == join && node.join != join_kind::inner && side > 0));
    if (node.of == scan && is_optional) out_.optional_sources.insert(node.source);
    for (const auto& each : node.columns)
      if ((node.of == map || node.of == aggregate) && (!is_optional || each.value.is_reference()))
        definitions_[each.id()] = each.value;
    if (is_optional) return;
    if (node.is_join(join_kind::inner)) out_.conditions.append_range(node.conditions);
    if (node.of != aggregate) return;
    for (const auto& each : node.results)
      (definitions_[each.id()] = each.column).arguments = {each.value};
    for (const auto& each : node.window)
      (definitions_[each.id()] = each.column).arguments = {syntax{syntax::kind::window_bound}};
    if (!node.window.empty()) windows_[node.window.front().id()].second = node.window.back().column;
  }

  void learn_windows(const operator_plan& node) {
    for (const auto& each : node.inputs)
      learn_windows(each);
    if (const auto* groups = std::get_if<aggregate_plan>(&node.of); groups != nullptr && groups->window)
      windows_[groups->window_start].first = &*groups->window;
  }

  syntax traced(syntax node) {
    int left = traced_columns_max;
    trace(node, left);
    return node;
  }

  void trace(syntax& node, int& left) const {
    if (node.is_operation(planned_operation::result)) {
      node = syntax{node.arguments.front()};
      return trace(node, left);
    }
    if (node.of == syntax::kind::computed && node.arguments.empty()) {
      const auto found = definitions_.find(node.column_id.value_or(SIZE_MAX));
      if (found == definitions_.end() || --left < 0) return;
      node = found->second;
      return trace(node, left);
    }
    for (auto& each : node.arguments)
      trace(each, left);
  }

  std::map<size_t, syntax> definitions_; // by column
  std::map<size_t, std::pair<const window_plan*, syntax>>
      windows_; // with their ends, by the columns of their starts
  traced_results out_;
};

} // namespace

traced_results trace_results(const logical_plan& tree, const result_items& results,
                             const expressions& compiled, const std::optional<syntax>& key, const plan& of) {
  return result_tracer{tree, of}.run(results, compiled, key);
}

} // namespace pessoa::sql
