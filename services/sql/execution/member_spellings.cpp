#include "services/sql/execution/member_spellings.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

bool begins_with_digit(std::string_view text) { return !text.empty() && text[0] >= '0' && text[0] <= '9'; }

// 09:30:00, which sorts rightly among its like.
bool is_time_of_day(std::string_view text) {
  return text.size() >= 8 && text[2] == ':' && text[5] == ':' && types::parse_interval(text);
}

// 6:22, 10:15 or 6:22:10, as spreadsheets save a time of day.
bool is_short_clock(std::string_view text) {
  const auto colon = text.size() <= 8 ? text.find(':') : text.npos;
  return (colon == 1 || (colon == 2 && text.size() == 5)) && text.size() >= colon + 3
         && text.find_first_not_of("0123456789:") == text.npos && types::parse_interval(text);
}

// As PostgreSQL writes one: not "5m", which may be anything, nor "09:30" or "2 year warranty".
bool is_printed_interval(std::string_view text) {
  constexpr size_t bytes_max = 80;
  if (text.size() > bytes_max || !begins_with_digit(text.substr(text.starts_with('-') ? 1 : 0))) return false;
  for (const std::string_view unit : {" years", " year", " mons", " mon"})
    if (const auto rest = text.substr(std::min(text.size(), text.find(' '))); rest.starts_with(unit))
      return rest == unit || (rest[unit.size()] == ' ' && is_printed_interval(rest.substr(unit.size() + 1)));
  return (text.find(" day") != text.npos || std::count(text.begin(), text.end(), ':') == 2)
         && types::parse_interval(text);
}

// '2026/01/05', '5 Jan 2026' or '20260105'. Requires: it begins with a digit.
bool is_like_date(std::string_view constant) {
  constexpr std::string_view digits = "0123456789";
  const auto gap = constant.find_first_not_of(digits);
  if (gap == constant.npos) return constant.size() == 8;
  return !types::split_number(constant) && constant.find_first_of(digits, gap) != constant.npos;
}

// Some databases write '0000-00-00' or '9999-99-99' for a date that they lack.
bool is_placeholder_date(std::string_view constant) {
  return constant.starts_with("0000-00") || constant.starts_with("9999-99");
}

// Whether one of the statement's tests against that constant has another result for the texts than for their values.
bool compares_otherwise(const member_use& use, const std::string& text, const std::string& constant,
                        bool orders) {
  const auto left = types::parse_interval(text), right = types::parse_interval(constant);
  if (!left || !right) return false;
  if (!orders) return left->length() == right->length() && text != constant;
  return (use.range_starts.contains(constant) && (left->length() < right->length()) != (text < constant))
         || (use.range_ends.contains(constant) && (left->length() > right->length()) != (text > constant));
}

form_doubt doubt_form(const member_use& use, const std::string& text) {
  using enum form_doubt::kind;
  form_doubt out;
  const auto raise = [&out](form_doubt::kind of, const std::string* constant) {
    if (of > out.of) out = {of, constant};
  };
  if (text.ends_with(' ') && !use.constants.contains(text)
      && use.constants.contains(text.substr(0, text.find_last_not_of(' ') + 1)))
    raise(last_spaces, nullptr);
  const bool is_interval = use.is_ordered && is_printed_interval(text) && !is_time_of_day(text);
  if (is_interval && use.is_sorted) raise(ordered_interval, nullptr);
  const bool is_clock = use.is_ordered && is_short_clock(text);
  if (is_clock && use.is_sorted && text[1] == ':') raise(short_clock, nullptr);
  for (const auto* constants : {&use.constants, &use.bounds})
    for (const auto& each : *constants) {
      const bool orders = constants == &use.bounds;
      if (is_interval && orders && (!types::parse_interval(text) || !types::parse_interval(each)))
        raise(ordered_interval, nullptr);
      if (!begins_with_digit(each) && !(is_interval && orders)) continue;
      if (!orders && types::parse_calendar_time(text) && !is_placeholder_date(each))
        raise(is_like_date(each) ? unread_date : unlike_time, &each);
      if ((is_time_of_day(text) && !is_time_of_day(each)) || (is_interval && orders))
        raise(compares_otherwise(use, text, each, orders) ? miscompared : unlike_clock, &each);
      if (is_clock && orders && compares_otherwise(use, text, each, orders)) raise(short_clock, nullptr);
    }
  return out;
}

std::string remedy_for(form_doubt::kind doubt) {
  using enum form_doubt::kind;
  if (doubt == last_spaces) return "remove them with trim()";
  if (doubt == unlike_time || doubt == unread_date)
    return "write one like it, or cast the field with ::text if that is meant";
  return "cast it with ::interval, or with ::text if that is meant";
}

} // namespace

member_spellings::member_spellings(const plan& of, size_t source, content_finder find_content)
    : plan_(of), source_(of.sources[source]), find_content_(std::move(find_content)) {
  for (size_t slot = 0; slot < source_.fields.size(); ++slot) {
    const auto& use = source_.fields[slot].use;
    watched_member member{.slot = slot, .watches_form = use.is_ordered || !use.constants.empty()};
    for (const auto& each : of.links)
      if (of.is_view() && use.is_matched && !use.is_converted
          && std::count(each.places.begin(), each.places.end(), std::pair{source, slot}) > 0)
        member.linked_kinds = each.kinds.get();
    for (const auto& each : use.constants)
      if (const auto normal = normal_number(each)) member.constants.emplace(*normal, each);
    if (use.is_matched || member.watches_form) members_.push_back(std::move(member));
  }
}

void member_spellings::respell(values& columns) {
  for (auto& member : members_) {
    auto& cell = columns[member.slot];
    const auto* text = std::get_if<std::string>(&cell);
    if (text == nullptr) continue;
    if (member.watches_form) watch_form(member, *text);
    if (member.linked_kinds != nullptr) watch_kinds(member, *text);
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

void member_spellings::watch_form(watched_member& member, const std::string& text) {
  const auto& use = source_.fields[member.slot].use;
  const auto doubt = doubt_form(use, text);
  member.has_other_text =
      member.has_other_text
      || (doubt.of < form_doubt::kind::ordered_interval && !text.empty() && !is_time_of_day(text));
  if (doubt.of == form_doubt::kind::none) {
    member.has_unread_date =
        member.has_unread_date
        || (begins_with_digit(text) && use.constants.contains(text) && is_like_date(text));
  } else if (doubt.of > member.doubt.of) {
    member.doubt = doubt;
    member.doubted_text = describe(text);
    member.watches_form = plan_.ends && doubt.of != form_doubt::kind::miscompared;
  }
}

// A correct statement can raise the weaker doubts, as when it sorts notes of which one is "2 days".
bool member_spellings::is_mistaken(const watched_member& member) const {
  using enum form_doubt::kind;
  if (!plan_.ends || member.doubt.of < ordered_interval) return false;
  if (member.doubt.of == miscompared) return true;
  return member.doubt.of == unread_date ? !member.has_unread_date : !member.has_other_text;
}

std::string member_spellings::describe_doubt(const watched_member& member) const {
  using enum form_doubt::kind;
  const auto& [of, constant] = member.doubt;
  const auto subject = joined(source_.fields[member.slot].name, " has the text ", member.doubted_text);
  if (of == last_spaces) return subject + ", whose last spaces count";
  if (of == ordered_interval || of == short_clock) return subject + ", which is ordered as text";
  if (of == unlike_time || of == unread_date)
    return joined(subject, ", which is a time, and ", describe(*constant), " is not");
  return joined(subject, ", which is compared with ", describe(*constant), " as text");
}

std::vector<std::string> member_spellings::take_warnings(bool at_end) {
  for (auto& member : members_)
    if (member.doubt.of != form_doubt::kind::none && (at_end || !plan_.ends) && !is_mistaken(member)) {
      warnings_.push_back(describe_doubt(member) + "; " + remedy_for(member.doubt.of));
      member.doubt = {};
    }
  return std::exchange(warnings_, {});
}

void member_spellings::check_forms() const {
  for (const auto& member : members_)
    if (is_mistaken(member))
      throw query_failure{ec::invalid_argument, describe_doubt(member), remedy_for(member.doubt.of)};
}

// A query that ends matches padded numbers as text if a linked member has other text too.
void member_spellings::watch_kinds(const watched_member& member, const std::string& text) {
  constexpr int padded = 1, other = 2;
  const auto number = normal_number(text);
  const int kind = number ? (*number != text ? padded : 0) : other;
  if ((*member.linked_kinds & kind) == kind
      || (kind == other && (text.empty() || types::split_number(text) || types::parse_calendar_time(text))))
    return;
  if (member.linked_kinds->fetch_or(kind) == ((padded | other) ^ kind))
    warnings_.push_back(
        joined(source_.fields[member.slot].name,
               " is matched by value, so that '1.10' equals '1.1', although not all such text is a "
               "number; cast it with ::text if the last zeros count"));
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
                                       : plan_.is_view() || (plan_.ends && watched.use.is_converted);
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
