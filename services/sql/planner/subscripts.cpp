#include "services/sql/planner/subscripts.hpp"

#include "services/sql/evaluator/array_cells.hpp"

namespace pessoa::sql {

void resolve_subscripts(syntax& node, const std::vector<source_plan>& sources) {
  for (auto& each : node.arguments)
    resolve_subscripts(each, sources);
  if (node.of != syntax::kind::column || node.path.size() < 2 || !sources[node.source].uses_description)
    return;
  const auto* column = sources[node.source].description->find(node.path.front().name);
  if (column == nullptr || !array_element_type(column->type)) return;
  syntax out{syntax::kind::operation, "[]", {node}, node.position};
  out.arguments.front().path.resize(1);
  for (const auto& step : std::span{node.path}.subspan(1)) {
    if (!step.index)
      throw refusal{node.position, "an array has only subscripts",
                    "write tags[1], or docs[1]->'name' for a part of JSON"};
    out.arguments.push_back({syntax::kind::number, std::to_string(*step.index), {}, node.position});
  }
  node = std::move(out);
}

} // namespace pessoa::sql
