#include "services/sql/planner/column_registry.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <ranges>

namespace pessoa::sql {

syntax column_registry::add(std::string name, size_t position) {
  const auto id = next_++;
  return {.of = syntax::kind::computed,
          .name = std::move(name),
          .position = position,
          .source = id,
          .column_id = id};
}

column_definition column_registry::define(syntax value, std::string name) {
  auto column = add(std::move(name), value.position);
  return {std::move(column), std::move(value)};
}

void column_registry::number(syntax& node) {
  const auto read = field_of(node);
  const auto [at, is_new] =
      fields_.try_emplace({node.source, joined(static_cast<int>(read.from), ' ', to_text(read.path))}, next_);
  if (is_new) ++next_;
  node.column_id = at->second;
}

void column_registry::note_star(const column_definition& star) {
  stars_.emplace(star.id(), passed_star{star.value});
}

syntax column_registry::member_of(const syntax& star, const syntax& reference) {
  if (field_of(reference).from != field::origin::member)
    throw refusal{reference.position,
                  "behind UNION or DISTINCT, * has only the members of the records' values",
                  "add " + to_text(reference) + " to the subquery's select list"};
  if (star.reads_record()) {
    auto out = star;
    out.of = syntax::kind::column;
    out.path = reference.path;
    out.position = reference.position;
    number(out);
    return out;
  }
  auto& passed = stars_.at(*star.column_id);
  const auto name = to_text(reference.path);
  if (!passed.members.contains(name)) {
    auto value = passed.value;
    value.position = reference.position;
    if (value.is_reference())
      value = member_of(value, reference);
    else
      for (auto& each : value.arguments)
        each = member_of(each, reference);
    auto added = define(std::move(value), name);
    added.column.source = star.source;
    added.is_dependent = true;
    passed.members.emplace(name, std::move(added));
  }
  auto out = passed.members.at(name).column;
  out.position = reference.position;
  return out;
}

syntax column_registry::column_of(const syntax& star, const std::string& name) {
  syntax reference{.of = syntax::kind::column, .position = star.position, .path = {{name}}};
  if (is_record_part(name)) reference.path.insert(reference.path.begin(), path_step{"_value"});
  return member_of(star, reference);
}

column_definitions column_registry::members_of(size_t star) const {
  const auto found = stars_.find(star);
  return found != stars_.end() ? std::ranges::to<std::vector>(found->second.members | std::views::values)
                               : column_definitions{};
}

} // namespace pessoa::sql
