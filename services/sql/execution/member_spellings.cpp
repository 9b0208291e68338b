#include "services/sql/execution/member_spellings.hpp"

#include "services/sql/values/comparison.hpp"

namespace pessoa::sql {

member_spellings::member_spellings(const plan& of, size_t source, content_finder find_content)
    : plan_(of), source_(of.sources[source]), find_content_(std::move(find_content)) {
  for (const auto& linked : of.links)
    for (const auto& [linked_source, slot] : linked.places)
      if (linked_source == source) members_.push_back({slot, linked.root->has_numbers});
}

void member_spellings::respell(values& columns) {
  for (auto& member : members_) {
    auto& cell = columns[member.slot];
    const auto* text = std::get_if<std::string>(&cell);
    if (text == nullptr) continue;
    if (const auto number = normal_number(*text)) {
      if (*number == *text) continue;
      // The finder answers for all members that are linked with this one.
      if (!member.has_numbers)
        member.has_numbers =
            find_content_ ? find_content_(source_.fields[member.slot]) == member_content::numbers_or_times
                          : source_.fields[member.slot].use.is_converted;
      if (*member.has_numbers) cell = make_respelt(*text, std::string{*number});
    } else if (auto time = normal_time(*text, plan_.zone)) {
      cell = make_respelt(*text, std::move(*time));
    }
  }
}

} // namespace pessoa::sql
