#include "services/sql/planner/described_fields.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/similar_names.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

const types::described_column* find_column(const types::record_description& description,
                                           const member_path& path) {
  const auto* out = path.empty() || path.front().index ? nullptr : description.find(path.front().name);
  for (size_t i = 1; i < path.size() && out != nullptr; ++i)
    out = find_part(out->type, path[i]);
  return out;
}

const types::described_column* find_key_column(const types::record_description& description,
                                               const member_path& path) {
  if (!description.key || path.size() != 1 || path.front().index) return nullptr;
  const auto found = std::ranges::find(*description.key, path.front().name, &types::key_member::name);
  return found != description.key->end() && !found->column.empty() ? description.find(found->column)
                                                                   : nullptr;
}

} // namespace

const types::described_column* find_described(const source_plan& source, const field& wanted) {
  if (!source.description || !wanted.is_member()) return nullptr;
  return (wanted.from == field::origin::member ? find_column : find_key_column)(*source.description,
                                                                                wanted.path);
}

bool has_defaults(const std::vector<types::described_column>& columns) {
  return std::ranges::any_of(
      columns, [](const auto& each) { return each.default_json || has_defaults(each.type.parts); });
}

bool has_default(const source_plan& source, const field& member) {
  if (member.from != field::origin::member || source.type_of(member) == nullptr) return false;
  for (auto path = member.path; !path.empty(); path.pop_back())
    if (find_column(*source.description, path)->default_json) return true;
  return false;
}

const types::described_column* find_similar_column(const std::vector<types::described_column>& columns,
                                                   const std::string& name) {
  const auto found =
      std::ranges::find_if(columns, [&name](const auto& each) { return are_similar(each.name, name); });
  return found != columns.end() ? &*found : nullptr;
}

bool is_undescribed(const source_plan& source, const field& member) {
  return source.uses_description && !source.description->is_open && member.from == field::origin::member
         && !member.is_star() && !member.path.empty()
         && find_column(*source.description, {member.path.front()}) == nullptr;
}

std::optional<member_path> find_meant_path(const source_plan& source, const field& member) {
  if (!source.uses_description || source.description->is_open || member.from != field::origin::member
      || member.is_star() || member.described != nullptr)
    return std::nullopt;
  member_path out;
  const auto* columns = &source.description->columns;
  for (const auto& step : member.path) {
    out.push_back(step);
    const auto* column = find_column(*source.description, out);
    if (column == nullptr) {
      column = step.index ? nullptr : find_similar_column(*columns, step.name);
      if (column == nullptr || column->name.empty()) return std::nullopt;
      out.back().name = column->name;
    }
    columns = &column->type.parts;
  }
  return out;
}

bool are_both_described(const source_plan& source, const field& member, const member_path& other) {
  return member.from == field::origin::member && source.type_of(member) != nullptr
         && find_column(*source.description, other) != nullptr;
}

} // namespace pessoa::sql
