#include "services/sql/execution/code_watch.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/values/comparison.hpp"

#include <utility>

namespace pessoa::sql {

namespace {

std::string_view without_leading_zeros(std::string_view text) {
  while (text.size() > 1 && (text[0] == '0' || text[0] == '+') && text[1] != '.')
    text.remove_prefix(1);
  return text;
}

// Empty if the text is no number, or has too many digits for one.
std::string normal_value_of(const std::string& text) {
  const auto number = sort_key(text, {});
  return std::holds_alternative<decimal>(number) ? to_text(normalized(number)) : std::string{};
}

} // namespace

code_watch::code_watch(const source_plan& source) : source_(source) {
  for (size_t slot = 0; slot < source.fields.size(); ++slot) {
    watched_member member{slot};
    for (const auto& each : source.fields[slot].use.numbers)
      member.numbers.emplace(each, "");
    for (const auto& each : source.fields[slot].use.codes)
      member.codes.emplace(normal_value_of(each), each);
    if (!member.numbers.empty() || !member.codes.empty()) members_.push_back(std::move(member));
  }
}

void code_watch::watch(watched_member& member, const value& cell) {
  const auto* text = text_in(cell);
  if (text == nullptr) return;
  if (!member.codes.empty()) {
    const auto& watched = source_.fields[member.slot];
    if (!std::holds_alternative<json_number>(cell)) {
      if (watched.use.codes.contains(*text)) member.codes.clear();
    } else if (const auto normal = normal_number(*text);
               normal && member.missed.empty() && member.codes.contains(*normal)) {
      member.missed = *normal;
    }
  }
  const auto equal = member.numbers.find(without_leading_zeros(*text));
  if (equal == member.numbers.end() || equal->second == *text) return;
  const auto earlier = std::exchange(equal->second, *text);
  if (earlier.empty()) return;
  warnings_.push_back(
      joined(source_.fields[member.slot].name, " has ", describe(earlier), " and ", describe(*text),
             ", which both equal the number ", equal->first,
             ", but are different keys in GROUP BY and joins; write the constant in quotes to "
             "compare codes, or cast the field with ::numeric"));
  member.numbers.clear();
}

// A field that has the code itself is no doubt, and that is known only at the end.
std::vector<std::string> code_watch::take_warnings(bool at_end) {
  for (auto& member : members_)
    if (at_end && !member.missed.empty() && !member.codes.empty()) {
      warnings_.push_back(joined(source_.fields[member.slot].name, " has the number ", member.missed,
                                 ", which differs from the string ", describe(member.codes.at(member.missed)),
                                 "; to compare numbers, write the constant without quotes"));
      member.codes.clear();
    }
  return std::exchange(warnings_, {});
}

} // namespace pessoa::sql
