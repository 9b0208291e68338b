#include "services/sql/execution/empty_cells.hpp"

#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/planner/settled_types.hpp"
#include "services/sql/values/cell_type.hpp"

namespace pessoa::sql {

member_content content_in(const value& cell) {
  if (is_null(cell) || is_empty_text(cell)) return member_content::nothing;
  const auto* text = text_in(cell);
  return text != nullptr && (types::split_number(*text) || types::parse_calendar_time(*text))
             ? member_content::numbers_or_times
             : member_content::other;
}

empty_cells::empty_cells(const source_plan& source, content_finder find_content)
    : source_(source), find_content_(std::move(find_content)) {
  for (const auto& each : source.fields)
    rules_.push_back(each.empty_is);
}

void empty_cells::replace(values& columns) {
  bool has_replaced = false;
  for (size_t slot = 0; slot < columns.size(); ++slot)
    if (is_empty_text(columns[slot]) && means_null(slot)) {
      columns[slot] = {};
      has_replaced = true;
    }
  for (size_t slot = 0; slot < columns.size(); ++slot)
    if (auto* object = std::get_if<json_tree>(&columns[slot]);
        object != nullptr && source_.fields[slot].is_star()
        && (has_replaced || (rules_[slot] != empty_text::text && object->text.contains(R"("")"))))
      replace_in_star(object->text, slot);
}

bool empty_cells::means_null(size_t slot) {
  if (rules_[slot] == empty_text::by_other_values && find_content_) {
    const auto& member = source_.fields[slot];
    // Without its use, so that the members with which it is matched have no say.
    const auto content = find_content_({member.from, member.path, member.name});
    rules_[slot] = content == member_content::numbers_or_times ? empty_text::null : empty_text::text;
  }
  return rules_[slot] == empty_text::null;
}

bool empty_cells::means_null_in_star(const std::string& name, size_t slot) {
  if (const auto* column = source_.uses_description ? source_.description->find(name) : nullptr;
      column != nullptr && holds_text(column->type))
    return false;
  const auto member = star_member(name);
  if (const auto named = source_.slot_of(member)) return means_null(*named);
  if (rules_[slot] == empty_text::text) return false;
  return find_content_ ? find_content_(member) == member_content::numbers_or_times
                       : source_.value_members.contains(name);
}

void empty_cells::replace_in_star(std::string& object, size_t slot) {
  auto members = members_of(object);
  bool has_changed = false;
  for (auto& [name, cell] : members)
    if (is_empty_text(cell) && means_null_in_star(name, slot)) {
      cell = {};
      has_changed = true;
    }
  if (has_changed) object = object_of(members);
}

} // namespace pessoa::sql
