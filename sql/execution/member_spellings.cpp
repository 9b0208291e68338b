#include "sql/execution/member_spellings.hpp"

#include "schema/base/joined.hpp"
#include "sql/values/comparison.hpp"

namespace pessoa::sql {

member_spellings::member_spellings(const plan& of, size_t source, content_finder find_content)
    : plan_(of), source_(of.sources[source]), find_content_(std::move(find_content)) {
  for (size_t slot = 0; slot < source_.fields.size(); ++slot) {
    const auto& use = source_.fields[slot].use;
    watched_member member{.slot = slot};
    for (const auto& each : use.constants)
      if (const auto normal = normal_number(each)) member.constants.emplace(*normal, each);
    if (use.is_matched || !member.constants.empty()) members_.push_back(std::move(member));
  }
}

void member_spellings::respell(values& columns) {
  for (auto& member : members_) {
    auto& cell = columns[member.slot];
    const auto* text = std::get_if<std::string>(&cell);
    if (text == nullptr) continue;
    const bool is_matched = source_.fields[member.slot].use.is_matched;
    if (const auto number = normal_number(*text)) {
      watch_constants(member, *text, *number);
      if (is_matched && matches_by_value(member, *text, *number))
        cell = make_respelt(*text, std::string{*number});
    } else if (auto time = is_matched ? normal_time(*text, plan_.zone) : std::nullopt) {
      cell = make_respelt(*text, std::move(*time));
    }
  }
}

void member_spellings::watch_constants(watched_member& member, const std::string& text,
                                       std::string_view normal) {
  const auto& watched = source_.fields[member.slot];
  const auto equal = member.constants.find(normal);
  if (equal == member.constants.end() || watched.use.constants.contains(text)) return;
  warnings_.push_back(joined(watched.name, " has the text ", describe(text),
                             ", which differs from the string ", describe(equal->second),
                             "; to compare numbers, write the constant without quotes"));
  member.constants.clear();
}

// False for a normal spelling, which needs no decision.
bool member_spellings::matches_by_value(watched_member& member, const std::string& text,
                                        std::string_view normal) {
  const auto& watched = source_.fields[member.slot];
  const auto scale = scale_of(text);
  member.has_other_scale =
      member.has_other_scale || std::exchange(member.scale, scale).value_or(scale) != scale;
  if (text != normal && !member.has_numbers) {
    member.padded = describe(text);
    // For a matched member, the finder answers for all that are linked with it.
    member.has_numbers = find_content_ ? find_content_(watched) == member_content::numbers_or_times
                                       : plan_.revises_results() || (plan_.ends && watched.use.is_converted);
    if (!*member.has_numbers && !find_content_)
      warnings_.push_back(joined(watched.name, " is matched as text, so ", member.padded, " differs from ",
                                 describe(std::string{normal}),
                                 "; cast it with ::numeric, or with ::text if that is meant"));
  }
  if (!member.has_numbers.value_or(false)) return false;
  // Versions such as 1.1 and 1.10 look the same.
  if (member.has_other_scale && !watched.use.is_converted && !std::exchange(member.has_warned, true))
    warnings_.push_back(joined(watched.name, plan_.ends ? " has only numbers" : " is matched by value",
                               ", so the last zeros of ", member.padded,
                               " do not count; cast it with ::text if they do, or with ::numeric"));
  return text != normal;
}

} // namespace pessoa::sql
