#include "services/sql/execution/empty_cells.hpp"

#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>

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
    rules_.push_back(each.empty_is == empty_text::by_other_values && !find_content_ ? empty_text::text
                                                                                    : each.empty_is);
  for (size_t slot = 0; slot < rules_.size(); ++slot)
    if (const auto& each = source.fields[slot]; rules_[slot] != each.empty_is && !each.is_star())
      undecided_.push_back({slot});
}

void empty_cells::watch_undecided(const values& columns) {
  for (auto& member : undecided_) {
    const auto& cell = columns[member.slot];
    member.has_empty_text = member.has_empty_text || is_empty_text(cell);
    member.content = std::max(member.content, content_in(cell));
  }
  std::erase_if(undecided_, [this](const undecided_member& member) {
    if (!member.has_empty_text || member.content != member_content::numbers_or_times)
      return member.content == member_content::other;
    warnings_.push_back(
        source_.fields[member.slot].name
        + " has empty text beside numbers or times. It stays text here, and is NULL in a SELECT "
          "that ends; cast the member, as with ::numeric, to make it NULL");
    return true;
  });
}

void empty_cells::replace(values& columns) {
  if (!undecided_.empty()) watch_undecided(columns);
  bool has_replaced = false;
  for (size_t slot = 0; slot < columns.size(); ++slot)
    if (is_empty_text(columns[slot])) {
      if (means_null(slot)) {
        columns[slot] = {};
        has_replaced = true;
      }
      warn_of_text_use(slot);
    }
  for (size_t slot = 0; slot < columns.size(); ++slot)
    if (auto* object = std::get_if<json_tree>(&columns[slot]);
        object != nullptr && source_.fields[slot].is_star()
        && (has_replaced
            || ((rules_[slot] != empty_text::text
                 || (source_.fields[slot].empty_is != empty_text::text && !warned_slots_.contains(slot)))
                && object->text.find("\"\"") != std::string::npos)))
      replace_in_star(object->text, slot);
}

bool empty_cells::means_null(size_t slot) {
  if (rules_[slot] == empty_text::by_other_values) {
    const auto& member = source_.fields[slot];
    // Without its use, so that the members with which it is matched have no say.
    const auto content = find_content_({member.from, member.path, member.name});
    rules_[slot] = content == member_content::numbers_or_times ? empty_text::null : empty_text::text;
    if (content == member_content::nothing && !member.is_guess)
      warnings_.push_back(member.name
                          + " has no value but empty text, which is not NULL; if it stands for missing "
                            "numbers, cast it with ::numeric");
  }
  return rules_[slot] == empty_text::null;
}

void empty_cells::warn_of_text_use(size_t slot) {
  const auto& member = source_.fields[slot];
  if (const auto* type = source_.type_of(member); type != nullptr && holds_text(*type)) return;
  if (rules_[slot] != empty_text::null) {
    if (member.is_member() && member.use.is_converted && !member.use.constants.contains("")
        && warned_slots_.insert(slot).second)
      warnings_.push_back(
          member.name
          + " has empty text that a test singles out, so it is not NULL for count, IS NULL, keys and "
            "sorting; "
            "write IS NULL in place of that test, or compare the member with '' if text is meant");
  } else if (member.use.is_read_as_text && !member.is_tested_for_null && warned_slots_.insert(slot).second) {
    warnings_.push_back(
        member.name
        + " has empty text that counts as NULL, also for patterns and functions of text; find it "
          "with IS NULL, or compare the member with '' to keep it as text");
  }
}

void empty_cells::replace_in_star(std::string& object, size_t slot) {
  auto members = members_of(object);
  bool has_changed = false;
  for (auto& [name, cell] : members) {
    if (!is_empty_text(cell)) continue;
    if (const auto* column = source_.uses_description ? source_.description->find(name) : nullptr;
        column != nullptr && holds_text(column->type))
      continue;
    const field member{field::origin::member, {{name}}, {}};
    const auto named = source_.slot_of(member);
    if (!named && rules_[slot] != source_.fields[slot].empty_is && warned_slots_.insert(slot).second)
      warnings_.push_back("* has empty text in " + describe(name)
                          + ". It stays text here; a SELECT that ends makes it NULL if the member's other "
                            "values are all numbers or times");
    if (named
            ? means_null(*named)
            : rules_[slot] != empty_text::text && find_content_(member) == member_content::numbers_or_times) {
      cell = {};
      has_changed = true;
    }
  }
  if (has_changed) object = object_of(members);
}

} // namespace pessoa::sql
