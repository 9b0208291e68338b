#include "services/sql/execution/order_watch.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/sql/evaluator/time_format.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/types/date_pattern.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

using date_samples = std::map<std::string, std::string>;
constexpr size_t date_samples_max = 256;

// The same for dates that differ only in their names, and in their numbers of up to two digits.
std::string date_shape(std::string_view text) {
  std::string out;
  size_t digits = 0;
  for (const char c : text) {
    digits = c >= '0' && c <= '9' ? digits + 1 : 0;
    const bool is_letter = (c | ' ') >= 'a' && (c | ' ') <= 'z';
    if (digits != 2 && !(is_letter && out.ends_with('a'))) out += digits > 0 ? '0' : is_letter ? 'a' : c;
  }
  return out;
}

void sample_date(date_samples& samples, const std::string& text, bool is_local) {
  constexpr size_t standard_bytes_min = 10, standard_bytes_max = 48;
  const bool may_be_standard =
      text.size() >= standard_bytes_min && text.size() <= standard_bytes_max && text[4] == '-';
  // Dates in RFC 3339 are common, and their length tells them apart at less cost.
  if ((is_local || may_be_standard) && samples.size() < date_samples_max)
    samples.try_emplace(is_local ? date_shape(text) : std::to_string(text.size()), text);
}

bool reads_samples(const std::string& format, const types::date_pattern& meant, const date_samples& samples) {
  try {
    const auto tried = reading_format(format, 0);
    return std::ranges::all_of(samples, [&](const auto& sample) {
      const std::string_view text = sample.second;
      const auto begin = text.find_first_not_of(" \t");
      const auto expected = meant.read(text.substr(begin, text.find_last_not_of(" \t") + 1 - begin));
      const auto read = read_time(tried, text);
      return expected && expected->micros == read.local_micros - read.offset_micros.value_or(0);
    });
  } catch (const data_error&) {
    return false;
  }
}

// The format with which to_timestamp reads the samples as that of date_pattern does. It has no OF, and no optional seconds.
std::optional<std::string> format_for_sql(const std::string& format, const date_samples& samples) {
  constexpr std::string_view offset = " OF";
  std::vector<std::string> candidates;
  if (!format.ends_with(offset))
    candidates.push_back(format);
  else
    for (const auto* each : {" TZH:TZM", " TZHTZM", "TZH:TZM", "TZHTZM"})
      candidates.push_back(format.substr(0, format.size() - offset.size()) + each);
  for (const auto& each : candidates)
    if (samples.size() < date_samples_max
        && reads_samples(each, types::date_pattern::fragment(format), samples))
      return each;
  return std::nullopt;
}

std::string string_constant(std::string_view text) {
  std::string out = "'";
  for (const char c : text)
    out.append(c == '\'' ? 2 : 1, c);
  return out + "'";
}

std::string amount_conversion(std::string text, const types::form_survey& survey,
                              const types::local_form& form, char mark) {
  const auto replace = [&](std::string_view from, std::string_view to) {
    if (!from.empty() && survey.may_have_seen(from))
      text = joined("replace(", text, ", ", string_constant(from), ", ", string_constant(to), ")");
  };
  replace(form.currency, "");
  for (const std::string_view dropped :
       {mark == '.' ? "," : ".", " ", "\u00a0", "\u202f", "'", "\u2019", ")"})
    replace(dropped, "");
  replace("(", "-");
  replace("\u2212", "-");
  if (mark == ',') replace(",", ".");
  return text + "::numeric";
}

// An expression for each reading, with its condition if there are several. Empty if no expression fits all values.
std::string list_conversions(std::string text, const types::form_survey& survey,
                             const types::local_form& form, const date_samples& samples) {
  if (form.has_trailing_minus) return {};
  for (const auto& each : form.placeholders) {
    if (!is_printable_line(each)) return {};
    text = joined("nullif(", text, ", ", string_constant(each), ")");
  }
  std::string out;
  for (const auto& reading : form.date_readings) {
    const auto format = format_for_sql(reading.format, samples);
    if (!format) return {};
    out += joined(out.empty() ? "" : ", or ", reading.has_time ? "to_timestamp(" : "to_date(", text, ", ",
                  string_constant(*format), ")");
    if (form.date_readings.size() > 1) out += joined(" if the ", reading.first, " is first");
  }
  const auto marks = form.decimal_marks.substr(0, form.depends_on_mark ? 2 : 1);
  for (const char mark : marks) {
    out += (out.empty() ? "" : ", or ") + amount_conversion(text, survey, form, mark);
    if (marks.size() > 1) out += joined(" if the decimal mark is a ", mark == '.' ? "point" : "comma");
  }
  return out;
}

} // namespace

order_watch::order_watch(const plan& of, size_t source, bool is_sample)
    : plan_(of), source_(of.sources[source]), follows_rows_(source_.is_table) {
  for (size_t slot = 0; slot < source_.fields.size(); ++slot)
    if (is_sample && source_.fields[slot].use.is_ordered) members_.push_back({slot});
}

void order_watch::add(const std::optional<std::string_view>& key, const values& columns) {
  bool has_ordinary = false;
  for (auto& member : members_) {
    const auto& cell = columns[member.slot];
    const auto* text = text_in(cell);
    if (text == nullptr && !is_null(cell)) member.survey.give_up();
    const bool is_local = text != nullptr && member.survey.add(*text);
    if (text != nullptr && member.survey.local_kind() != types::local_form::kind::amounts)
      sample_date(member.samples, *text, is_local);
    if (follows_rows_ && key && is_local) member.local_rows.insert(std::hash<std::string_view>{}(*key));
    has_ordinary = has_ordinary || member.survey.is_ordinary();
  }
  if (has_ordinary) std::erase_if(members_, [](const auto& member) { return member.survey.is_ordinary(); });
}

void order_watch::remove(std::string_view key) {
  for (auto& member : members_)
    if (!member.local_rows.empty()) member.local_rows.erase(std::hash<std::string_view>{}(key));
}

std::optional<types::local_form>
order_watch::find_misordered(const watched_member& member,
                             std::span<const order_watch* const> watches) const {
  const auto kind = member.survey.local_kind();
  if (!kind || (follows_rows_ && member.local_rows.empty())) return std::nullopt;
  bool meets_others = false;
  for (const auto* watch : watches)
    for (const auto& other : watch->members_)
      meets_others = meets_others || (&other != &member && other.survey.local_kind() == kind);
  if (!member.survey.bytes_misorder(source_.fields[member.slot].use.bounds, meets_others))
    return std::nullopt;
  return member.survey.form();
}

std::string order_watch::name_in_statement(const watched_member& member) const {
  const auto& watched = source_.fields[member.slot];
  if (!watched.written.empty()) return watched.written;
  if (watched.from != field::origin::member) return watched.name;
  if (plan_.sources.size() <= 1 || source_.qualifiers.empty()) return to_sql(watched.path);
  return to_sql({{*source_.qualifiers.begin()}}) + "." + to_sql(watched.path);
}

std::string order_watch::describe_fault(const watched_member& member, const types::local_form& form) const {
  return joined(name_in_statement(member),
                form.is == types::local_form::likelihood::certain ? " has " : " seems to have ",
                form.of == types::local_form::kind::dates ? "dates" : "amounts", " such as ",
                is_printable_line(form.example) ? string_constant(form.example) : describe(form.example),
                ", whose order as text is wrong");
}

std::string order_watch::describe_remedy(const watched_member& member, const types::local_form& form) const {
  const auto name = name_in_statement(member);
  const auto conversions = list_conversions(name, member.survey, form, member.samples);
  const auto keeps_bytes = joined("; ", name, "::text keeps the order of bytes");
  if (conversions.empty())
    return joined("no one conversion fits all values of ", name,
                  ", so load them into an empty topic with the flags that 'pessoa produce -f csv' prints",
                  keeps_bytes);
  const bool has_bounds = !source_.fields[member.slot].use.bounds.empty();
  return joined("write ", conversions,
                !has_bounds                                 ? ""
                : form.of == types::local_form::kind::dates ? ", with constants such as '2026-12-31'"
                                                            : ", with constants such as 1234.5",
                form.has_short_years() ? joined("; ", types::short_years_note) : "", keeps_bytes);
}

void order_watch::check(std::span<const order_watch* const> watches) {
  std::string faults, remedies;
  for (const auto* watch : watches)
    for (const auto& member : watch->members_)
      if (const auto form = watch->find_misordered(member, watches);
          form && form->is != types::local_form::likelihood::possible) {
        faults += (faults.empty() ? "" : "; ") + watch->describe_fault(member, *form);
        remedies += (remedies.empty() ? "" : ". Also ") + watch->describe_remedy(member, *form);
      }
  if (!faults.empty()) throw query_failure{ec::invalid_argument, faults, remedies};
}

} // namespace pessoa::sql
