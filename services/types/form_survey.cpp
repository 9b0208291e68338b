#include "services/types/form_survey.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/text.hpp"
#include "services/types/amount_text.hpp"
#include "services/types/date_pattern.hpp"
#include "services/types/number_text.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace pessoa::types {

namespace {

constexpr size_t surveyed_bytes_max = 48, placeholders_max = 3;
constexpr std::string_view survey_digits = "0123456789";

constexpr std::string_view currency_signs[] = {"$",  "€",  "£",   "¥",  "₹",  "₩",  "₽", "₺",   "₪", "₴",
                                               "R$", "A$", "US$", "C$", "zł", "Kč", "kr",  "kr.", "%"};
// With a whole number these may be part of a code.
constexpr std::string_view currency_words[] = {"USD", "EUR", "GBP", "CHF", "JPY", "CNY", "CAD", "AUD", "INR",
                                               "BRL", "SEK", "NOK", "DKK", "PLN", "CZK", "MXN", "Fr."};
constexpr std::string_view null_words[] = {"-",   "--",  "?",    "n/a",  "#n/a", "na",
                                           "nan", "nat", "null", "none", "\\n"};

bool is_survey_digit(char c) { return c >= '0' && c <= '9'; }

struct known_date {
  date_pattern pattern;
  bool is_certain = true;
  bool needs_padding = false; // 1.2.10 is a version
};

const std::vector<known_date>& known_dates() {
  static const auto all = [] {
    std::vector<known_date> out;
    for (const char separator : {'/', '.', '-'})
      for (std::string format :
           {"DD/MM/YYYY", "MM/DD/YYYY", "YYYY/MM/DD", "DD/MM/YY", "MM/DD/YY", "YY/MM/DD"}) {
        const bool is_like_code = separator != '/' && format.size() == 8;
        // Calendar versions are written as 2026.1.10.
        const bool is_like_version = separator == '.' && format.starts_with("YYYY");
        std::ranges::replace(format, '/', separator);
        out.push_back({date_pattern::fragment(format), !is_like_code && !is_like_version, is_like_code});
      }
    for (const auto* format : {"DD. MM. YYYY", "DD-Mon-YYYY", "DD-Mon-YY", "DD Mon YYYY", "DD Month YYYY",
                               "Mon DD, YYYY", "Mon DD YYYY", "Month DD, YYYY", "Day, Month DD, YYYY",
                               "Dy, DD Mon YYYY", "Mon YYYY", "Month YYYY", "Mon-YY"})
      out.push_back({date_pattern::fragment(format)});
    out.push_back({date_pattern::fragment("MM/YYYY"), false});
    return out;
  }();
  return all;
}

// The simplest stand first.
const std::vector<date_pattern>& known_clocks() {
  static const auto all = [] {
    std::vector<date_pattern> out;
    for (const auto* format :
         {"HH24:MI", "HH24:MI:SS", "HH24:MI:SS.US", "HH12:MI AM", "HH12:MI:SS AM", "HH24:MI:SS OF"})
      out.push_back(date_pattern::fragment(format));
    return out;
  }();
  return all;
}

// The `candidates` that pass the test. If none does, all that pass it.
template <class T, class Test>
uint64_t fitting_patterns(const std::vector<T>& all, uint64_t candidates, Test fits) {
  for (const auto tried : {candidates, ~candidates}) {
    uint64_t out = 0;
    for (size_t i = 0; i < all.size(); ++i)
      if ((tried >> i & 1) != 0 && fits(all[i])) out |= uint64_t{1} << i;
    if (out != 0) return out;
  }
  return 0;
}

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

} // namespace

bool local_form::has_short_years() const {
  return std::ranges::any_of(
      date_readings, [](const date_reading& each) { return each.format.find("YYYY") == std::string::npos; });
}

bool is_null_word(std::string_view text) {
  constexpr size_t null_word_bytes_max = 4;
  const auto word = without_spaces(text);
  return !word.empty() && word.size() <= null_word_bytes_max && !is_survey_digit(word.back())
         && std::ranges::count(null_words, lower_case(word)) > 0;
}

void form_survey::variation::add(std::string_view text) {
  if (first.empty()) first = text;
  in_shape = in_shape || text.size() != first.size();
  for (size_t i = 0, run = 0; !in_shape && i < text.size(); ++i) {
    const bool is_digit = is_survey_digit(text[i]);
    if (text[i] != first[i]) {
      in_shape = !is_digit || !is_survey_digit(first[i]);
      in_number |= 1U << run;
    }
    if (is_digit && (i + 1 == text.size() || !is_survey_digit(text[i + 1]))) ++run;
  }
}

bool form_survey::add(std::string_view text) {
  const auto value = without_spaces(text);
  if (is_ordinary_ || value.empty()) return false;
  const auto is_of = [this](local_form::kind found) {
    is_ordinary_ = is_ordinary_ || kind_.value_or(found) != found;
    kind_ = found;
    return !is_ordinary_;
  };
  if (kind_ != local_form::kind::dates && add_plain_number(value)) {
    is_of(local_form::kind::amounts);
  } else if (parse_calendar_time(value)) {
    if (is_of(local_form::kind::dates) && standard_.empty()) standard_ = value;
  } else if (text.size() > surveyed_bytes_max) {
    is_ordinary_ = true;
  } else if (std::ranges::none_of(value, is_survey_digit)) {
    is_ordinary_ = !add_placeholder(text);
  } else if ((kind_ != local_form::kind::amounts && add_date(value) && is_of(local_form::kind::dates))
             || (add_amount(value) && is_of(local_form::kind::amounts))) {
    if (example_.empty()) example_ = value;
    variation_.add(text);
    return true;
  } else {
    is_ordinary_ = true;
  }
  return false;
}

bool form_survey::add_placeholder(std::string_view text) {
  if (std::ranges::count(placeholders_, text) == 0) placeholders_.emplace_back(text);
  return placeholders_.size() <= placeholders_max;
}

bool form_survey::add_plain_number(std::string_view text) {
  const auto number = split_number(text);
  if (!number || (number->whole.size() > 1 && number->whole[0] == '0')) return false;
  if (!number->fraction.empty() && !bytes_['.']) standard_.clear();
  if (standard_.empty()) standard_ = text;
  group_counts_ |= 1;
  if (number->fraction.empty()) return true;
  bytes_['.'] = true;
  if (number->fraction.size() != 3 || number->whole.empty() || number->whole.size() > 3
      || number->whole == "0")
    marks_ &= point_mark;
  return true;
}

bool form_survey::add_date(std::string_view text) {
  auto date = text;
  std::string_view separator, clock;
  if (const auto colon = text.find(':'); colon != std::string_view::npos) {
    clock = text.substr(text.substr(0, colon).find_last_not_of(survey_digits) + 1);
    date.remove_suffix(clock.size());
    separator = date.substr(date.find_last_not_of(" ,T") + 1);
    date.remove_suffix(separator.size());
  }
  bool is_certain = !clock.empty();
  const auto dates = fitting_patterns(known_dates(), dates_, [&](const known_date& known) {
    if (known.needs_padding && clock.empty() && date.size() != known.pattern.format().size()) return false;
    if (known.pattern.format().starts_with("YY/") && date.size() != known.pattern.format().size())
      return false;
    if (!known.pattern.read(date)) return false;
    is_certain = is_certain || known.is_certain;
    return true;
  });
  if (dates == 0) return false;
  if (!clock.empty()) {
    const auto clocks = fitting_patterns(
        known_clocks(), clocks_, [&](const date_pattern& known) { return known.read(clock).has_value(); });
    if (clocks == 0 || separator.empty()) return false;
    if (clock_separator_.empty()) clock_separator_ = separator;
    is_mixed_ = is_mixed_ || (clocks & clocks_) == 0 || separator != clock_separator_;
    clocks_ = clocks;
  }
  is_mixed_ = is_mixed_ || (dates & dates_) == 0;
  dates_ = dates;
  is_certain_ = is_certain_ || is_certain;
  return true;
}

bool form_survey::add_amount(std::string_view text) {
  const auto amount = split_amount(text);
  if (!amount) return false;
  const auto digits = amount->digits;
  const bool has_sign = std::ranges::count(currency_signs, amount->currency) > 0;
  if (!has_sign && !amount->currency.empty() && std::ranges::count(currency_words, amount->currency) == 0)
    return false;
  if (digits.size() > 1 && digits[0] == '0' && is_survey_digit(digits[1])) return false;
  const auto with_point = plain_digits(digits, '.'), with_comma = plain_digits(digits, ',');
  if (!with_point && !with_comma) return false;
  marks_ &= static_cast<uint8_t>((with_point ? point_mark : 0) | (with_comma ? comma_mark : 0));
  if (currency_.empty()) currency_ = amount->currency;
  is_mixed_ = is_mixed_ || (!amount->currency.empty() && amount->currency != currency_);
  has_trailing_minus_ = has_trailing_minus_ || amount->has_trailing_minus;
  for (const char c : text)
    bytes_[static_cast<unsigned char>(c)] = true;
  const auto separators = digits.size() - static_cast<size_t>(std::ranges::count_if(digits, is_survey_digit));
  group_counts_ |= 1U << std::min<size_t>(separators, 31);
  // Addresses and telephone numbers have groups too, but neither a comma nor a fraction.
  is_certain_ = is_certain_ || has_sign || digits.find(',') != std::string_view::npos || !with_comma;
  return true;
}

std::optional<local_form::kind> form_survey::local_kind() const {
  return is_ordinary_ || example_.empty() ? std::nullopt : kind_;
}

std::optional<local_form> form_survey::form() const {
  if (is_ordinary_ || !kind_) return std::nullopt;
  const bool lacks_only_values = std::ranges::all_of(placeholders_, is_null_word);
  local_form out{*kind_,
                 is_certain_ && lacks_only_values ? local_form::likelihood::certain
                                                  : local_form::likelihood::likely,
                 example_};
  out.placeholders = placeholders_;
  out.has_other_words = !lacks_only_values;
  if (*kind_ == local_form::kind::amounts) return describe_amounts(out) ? std::optional{out} : std::nullopt;
  if (example_.empty()) return std::nullopt;
  describe_dates(out);
  return out;
}

void form_survey::describe_dates(local_form& out) const {
  if (is_mixed_) return;
  auto all = *this;
  if (!standard_.empty() && (!all.add_date(standard_) || all.is_mixed_)) return;
  const bool has_time = !all.clock_separator_.empty();
  const auto clock = !has_time
                         ? ""
                         : (all.clock_separator_ == "T" ? "\"T\"" : all.clock_separator_)
                               + known_clocks()[static_cast<size_t>(std::countr_zero(all.clocks_))].format();
  for (size_t i = 0; i < known_dates().size(); ++i) {
    const auto& format = known_dates()[i].pattern.format();
    const std::string_view first = format[0] == 'Y' ? "year" : format[0] == 'M' ? "month" : "day";
    // May is both a short name and a full one.
    const bool is_new = std::ranges::count(out.date_readings, first, &local_form::date_reading::first) == 0;
    if ((all.dates_ >> i & 1) != 0 && is_new) out.date_readings.push_back({format + clock, first, has_time});
  }
}

bool form_survey::describe_amounts(local_form& out) const {
  out.depends_on_mark = bytes_['.'] || bytes_[','];
  if (example_.empty()) {
    if (marks_ == point_mark || !out.depends_on_mark) return false;
    out.is = local_form::likelihood::possible;
    out.example = standard_;
  } else if (!is_certain_ && currency_.empty() && std::has_single_bit(group_counts_)) {
    return false;
  }
  if (!is_mixed_ && (marks_ & point_mark) != 0) out.decimal_marks += '.';
  if (!is_mixed_ && (marks_ & comma_mark) != 0) out.decimal_marks += ',';
  out.currency = currency_;
  out.has_trailing_minus = has_trailing_minus_;
  return true;
}

bool form_survey::may_have_seen(std::string_view part) const {
  return std::ranges::all_of(part, [this](char c) { return bytes_[static_cast<unsigned char>(c)]; });
}

bool form_survey::bytes_misorder(const std::set<std::string, std::less<>>& bounds, bool meets_others) const {
  PESSOA_ASSERT(local_kind().has_value(), example_);
  const bool has_dates = kind_ == local_form::kind::dates;
  auto all = variation_;
  for (const auto& bound : bounds) {
    // The beginning of a date is a bound too, as 2026/02 is.
    const auto rest = has_dates ? all.first.substr(std::min(bound.size(), all.first.size())) : "";
    if (!bound.empty()) all.add(rest.empty() || !is_survey_digit(rest[0]) ? bound + rest : bound);
  }
  if (all.in_shape || is_mixed_ || !standard_.empty()) return true;
  if (!has_dates)
    return meets_others || marks_ == 0 || (all.in_number != 0 && split_amount(all.first)->negative);
  if (meets_others) {
    constexpr size_t padded_date_bytes = 10;
    const auto date = std::string_view{all.first}.substr(0, all.first.find_first_of(" ,T"));
    if (date.size() != padded_date_bytes || std::ranges::count_if(date, is_survey_digit) != 8) return true;
    all.in_number = UINT32_MAX;
  }
  if (all.in_number != 0 && !clock_separator_.empty()
      && known_clocks()[static_cast<size_t>(std::countr_zero(clocks_))].has(date_pattern::field::meridiem))
    return true;
  for (size_t i = 0; i < known_dates().size(); ++i) {
    if ((dates_ >> i & 1) == 0) continue;
    auto previous = date_pattern::field::year;
    for (uint32_t varying = all.in_number; const auto each : known_dates()[i].pattern.numeric_fields()) {
      if ((varying & 1) != 0 && each < std::exchange(previous, each)) return true;
      varying >>= 1;
    }
  }
  return false;
}

} // namespace pessoa::types
