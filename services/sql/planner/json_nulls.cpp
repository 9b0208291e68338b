#include "services/sql/planner/json_nulls.hpp"

#include "schema/row_headers.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <ranges>

namespace pessoa::sql {

namespace {

std::vector<std::string> json_columns_of(const source_plan& source) {
  std::vector<std::string> out;
  if (!source.description) return out;
  for (const auto& each : source.description->columns)
    if (each.type.kind == types::data_kind::json) out.push_back(each.name);
  return out;
}

} // namespace

std::map<size_t, syntax> add_json_nulls(logical_plan& rows, column_registry& registry, const plan& of) {
  std::map<size_t, syntax> out;
  for (const auto source : producers_of(rows)) {
    if (source >= of.sources.size() || json_columns_of(of.sources[source]).empty()) continue;
    syntax header{.of = syntax::kind::header,
                  .name = captured_row::json_nulls_header,
                  .source = source,
                  .is_guess = true};
    registry.number(header);
    out[source] =
        wrap(rows, logical_plan::kind::map).columns.emplace_back(registry.define(header, header.name)).column;
  }
  return out;
}

json_results find_json_results(const traced_results& traced, size_t source, const plan& of) {
  json_results out;
  for (const auto& [column, result] : std::views::zip(of.columns, traced.results)) {
    const auto& value = result.value;
    if (!value.reads_record() || value.source != source) continue;
    for (const auto& name : json_columns_of(of.sources[source]))
      if (value.of == syntax::kind::star)
        out.emplace(name, of.name_in_star(column, name));
      else if (const auto read = field_of(value);
               read.from == field::origin::member && read.path.size() == 1 && read.path.front().name == name)
        out.emplace(name, column.name);
  }
  return out;
}

} // namespace pessoa::sql
