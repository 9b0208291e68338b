#include "services/sql/execution/field_checks.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/values/cell_type.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/types/form_survey.hpp"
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
  if (!use.is_ordered && !text.empty() && text.front() > '9') return out;
  const auto raise = [&out](form_doubt::kind of, const std::string* constant) {
    if (of > out.of) out = {of, constant};
  };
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
      if (!orders && is_like_date(each) && !is_placeholder_date(each) && types::parse_calendar_time(text))
        raise(unread_date, &each);
      if (((is_time_of_day(text) && !is_time_of_day(each)) || (is_interval && orders))
          && compares_otherwise(use, text, each, orders))
        raise(miscompared, &each);
      if (is_clock && orders && compares_otherwise(use, text, each, orders)) raise(short_clock, nullptr);
    }
  return out;
}

std::string describe_doubt(const field& member, const std::string& described_text, form_doubt doubt) {
  const auto subject = joined(member.name, " has the text ", described_text);
  if (doubt.constant == nullptr) return subject + ", which is ordered as text";
  if (doubt.of == form_doubt::kind::unread_date)
    return joined(subject, ", which is a time, and ", describe(*doubt.constant), " is not");
  return joined(subject, ", which is compared with ", describe(*doubt.constant), " as text");
}

std::string remedy_for(form_doubt doubt) {
  return doubt.of == form_doubt::kind::unread_date
             ? "write one like it, or cast the field with ::text if that is meant"
             : "cast it with ::interval, or with ::text if that is meant";
}

// No sample has shown what the field holds, so each value must speak for itself.
void check_form(const field& member, const std::string& text) {
  if (const auto doubt = doubt_form(member.use, text); doubt.of != form_doubt::kind::none)
    throw data_error{joined(describe_doubt(member, describe(text), doubt), "; ", remedy_for(doubt))};
  if (types::form_survey survey;
      member.use.is_ordered && survey.add(text) && survey.bytes_misorder(member.use.bounds, true))
    if (const auto form = survey.form(); form && form->is == types::local_form::likelihood::certain)
      throw data_error{
          joined(member.name, " has the text ", describe(text),
                 ", whose order as text is wrong; convert it with to_date or to_number, or cast it with "
                 "::text if that order is meant")};
}

// Empty if the text is no number, or has too many digits for one.
std::string normal_value_of(const std::string& text) {
  const auto number = sort_key(text, {});
  return std::holds_alternative<decimal>(number) ? to_text(normalized(number)) : std::string{};
}

} // namespace

field_checks::field_checks(const source_plan& source, content_finder find_content, bool is_sample)
    : source_(source), find_content_(std::move(find_content)), is_sample_(is_sample) {
  for (size_t slot = 0; slot < source.fields.size(); ++slot) {
    const auto& each = source.fields[slot];
    const bool is_settled = !is_sample && each.sample && each.sample->content != member_content::nothing;
    checked_member member{.slot = slot,
                          .type = source.type_of(each),
                          .has_forms = !is_settled && (each.use.is_ordered || !each.use.constants.empty())};
    for (const auto& constant : each.use.constants)
      if (auto normal = normal_value_of(constant); !normal.empty())
        member.numbers.emplace(std::move(normal), constant);
    if (member.type != nullptr || member.has_forms || !member.numbers.empty() || each.takes_only_values)
      members_.push_back(std::move(member));
  }
}

void field_checks::check(checked_member& member, const value& cell) {
  if (is_null(cell)) return;
  const auto& checked = source_.fields[member.slot];
  if (member.type != nullptr && !fits(cell, *member.type))
    throw data_error{joined(checked.name, " is ", describe(cell), ", which does not fit its described type ",
                            types::name_of(member.type->kind))};
  if (!member.numbers.empty()) check_number(member, cell);
  const auto* text = std::get_if<std::string>(&cell);
  if (text == nullptr) return;
  if (checked.takes_only_values && content_in(cell) == member_content::other
      && !checked.use.constants.contains(*text))
    throw data_error{joined(checked.name, " is ", describe(cell),
                            ", but had only numbers or times when the query began; cast it with ::text")};
  if (member.has_forms) is_sample_ ? note_form(member, *text) : check_form(checked, *text);
}

// Quotes ask for that very text, which is in doubt if the field has numbers.
void field_checks::check_number(const checked_member& member, const value& cell) const {
  const auto& checked = source_.fields[member.slot];
  const auto* text = text_in(cell);
  const auto normal =
      text != nullptr && !checked.use.constants.contains(*text) ? normal_number(*text) : std::nullopt;
  const auto equal = normal ? member.numbers.find(*normal) : member.numbers.end();
  if (equal == member.numbers.end()) return;
  // A JSON number equals each spelling that JSON could have, and text equals no code.
  const bool is_number = std::holds_alternative<json_number>(cell);
  if (is_number != checked.use.codes.contains(equal->second)) return;
  if (!is_number
      && (find_content_ ? find_content_({checked.from, checked.path, checked.name})
                        : checked.sample.value_or(field_sample{}).content)
             != member_content::numbers_or_times)
    return;
  throw data_error{
      joined(checked.name, is_number ? " has the number " + *text : " has the text " + describe(cell),
             ", which equals ", describe(equal->second),
             " only as a number; write the constant without quotes, or cast the field with ::text")};
}

void field_checks::note_form(checked_member& member, const std::string& text) const {
  const auto& use = source_.fields[member.slot].use;
  const auto doubt = doubt_form(use, text);
  if (doubt.of == form_doubt::kind::none) {
    member.has_other_text =
        member.has_other_text || (!text.empty() && !is_time_of_day(text) && !is_short_clock(text));
    member.has_unread_date =
        member.has_unread_date
        || (begins_with_digit(text) && use.constants.contains(text) && is_like_date(text));
  } else if (doubt.of > member.doubt.of) {
    member.doubt = doubt;
    member.doubted_text = describe(text);
    member.has_forms = doubt.of != form_doubt::kind::miscompared;
  }
}

// A field with other text is text, as when a statement sorts notes of which one is "2 days".
void field_checks::finish() const {
  using enum form_doubt::kind;
  for (const auto& member : members_)
    if (const auto of = member.doubt.of;
        of == miscompared
        || (of == unread_date ? !member.has_unread_date : of != none && !member.has_other_text))
      throw query_failure{ec::invalid_argument,
                          describe_doubt(source_.fields[member.slot], member.doubted_text, member.doubt),
                          remedy_for(member.doubt)};
}

} // namespace pessoa::sql
