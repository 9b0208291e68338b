#include "services/sql/execution/member_defaults.hpp"

#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/planner/described_fields.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

value default_of(const types::described_column& column) {
  return part_of("[" + column.default_json.value_or("null") + "]", {{}, 0}, "a default");
}

// Each of these returns whether it has added a default.
bool complete_cell(value& cell, const types::data_type& type);

bool complete_record(std::string& object, const std::vector<types::described_column>& columns) {
  auto members = members_of(object);
  bool has_changed = false;
  size_t next = 0; // records mostly have the order of their schema
  for (const auto& column : columns) {
    if (next >= members.size() || members[next].first != column.name)
      next = static_cast<size_t>(std::ranges::find(members, column.name, &named_values::value_type::first)
                                 - members.begin());
    if (next == members.size()) {
      if (!column.default_json) continue;
      members.emplace_back(column.name, default_of(column));
      has_changed = true;
    }
    has_changed = complete_cell(members[next++].second, column.type) || has_changed;
  }
  if (has_changed) object = object_of(members);
  return has_changed;
}

bool complete_list(std::string& array, const types::data_type& type) {
  auto elements = elements_of(array);
  bool has_changed = false;
  for (auto& each : elements)
    has_changed = complete_cell(each, type) || has_changed;
  if (has_changed) array = array_of(elements);
  return has_changed;
}

bool complete_map(std::string& object, const types::data_type& type) {
  auto members = members_of(object);
  bool has_changed = false;
  for (auto& [name, cell] : members)
    has_changed = complete_cell(cell, type) || has_changed;
  if (has_changed) object = object_of(members);
  return has_changed;
}

bool complete_cell(value& cell, const types::data_type& type) {
  auto* tree = std::get_if<json_tree>(&cell);
  if (tree == nullptr || tree->text.starts_with('[') != (type.kind == types::data_kind::list)
      || !has_defaults(type.parts))
    return false;
  if (type.kind == types::data_kind::record) return complete_record(tree->text, type.parts);
  return (type.kind == types::data_kind::list ? complete_list : complete_map)(tree->text,
                                                                              type.parts.front().type);
}

} // namespace

member_defaults::member_defaults(const source_plan& source) : source_(source) {
  for (size_t slot = 0; slot < source.fields.size() && source.uses_description; ++slot) {
    const auto& each = source.fields[slot];
    if (each.is_star()) completes_text_ = completes_text_ || has_defaults(source.description->columns);
    if (each.from != field::origin::member || each.described == nullptr) continue;
    if (has_defaults(each.described->type.parts) || (each.path.size() > 1 && has_default(source, each)))
      completes_text_ = true;
    else if (each.described->default_json)
      presets_.emplace_back(slot, default_of(*each.described));
  }
}

std::string_view member_defaults::complete(std::string_view value) {
  const auto first = completes_text_ ? value.find_first_not_of(" \t\r\n") : value.npos;
  if (first == value.npos || value[first] != '{') return value;
  text_ = value;
  complete_record(text_, source_.description->columns);
  return text_;
}

} // namespace pessoa::sql
