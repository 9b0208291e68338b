#include "services/sql/evaluator/number_format.hpp"

#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/parser/syntax.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

using number_symbol = number_format::symbol;

constexpr std::string_view all_digits = "0123456789";

// All that PostgreSQL has, so that none is taken for literal text. The first match counts, in either case.
constexpr std::pair<std::string_view, number_symbol> number_patterns[] = {
    {"9", number_symbol::digit},          {"0", number_symbol::digit},
    {".", number_symbol::point},          {"D", number_symbol::point},
    {",", number_symbol::comma},          {"G", number_symbol::comma},
    {"L", number_symbol::currency},       {"MI", number_symbol::minus},
    {"PL", number_symbol::plus},          {"SG", number_symbol::minus_or_plus},
    {"SP", number_symbol::unsupported},   {"S", number_symbol::adjacent_sign},
    {"PR", number_symbol::brackets},      {"FM", number_symbol::unpadded},
    {"B", number_symbol::unsupported},    {"C", number_symbol::unsupported},
    {"EEEE", number_symbol::unsupported}, {"RN", number_symbol::unsupported},
    {"TH", number_symbol::unsupported},   {"V", number_symbol::unsupported}};

std::vector<number_format::part> split_number_format(std::string_view rest) {
  std::vector<number_format::part> out;
  const auto add = [&](number_symbol of, size_t bytes) {
    out.push_back({of, std::string{rest.substr(0, bytes)}});
    rest.remove_prefix(bytes);
  };
  for (bool is_quoted = false; !rest.empty();) {
    const auto* pattern = std::ranges::find_if(number_patterns, [rest](const auto& each) {
      return rest.starts_with(each.first) || rest.starts_with(lower_case(each.first));
    });
    if (rest.starts_with('"')) {
      is_quoted = !is_quoted;
      rest.remove_prefix(1);
    } else if (!is_quoted && pattern != std::end(number_patterns)) {
      add(pattern->second, pattern->first.size());
    } else {
      if (rest.size() > 1 && rest[0] == '\\' && (is_quoted || rest[1] == '"')) rest.remove_prefix(1);
      add(number_symbol::literal, first_characters(rest, 1).size());
    }
  }
  return out;
}

// Each place for a digit or the point takes one byte of the text, whatever that is. So the reader keeps a copy of the text
// in which it marks what it has understood, and judges the rest at the end.
class number_reader {
public:
  number_reader(const number_format& format, std::string_view text)
      : format_(format), text_(text), marked_(text) {
    std::ranges::replace_if(
        marked_, [](char c) { return c == digit_mark || c == other_mark; }, '?');
  }

  decimal run() {
    for (const auto& part : format_.parts)
      if (at_ < text_.size()) read_part(part);
    if (whole_.empty() && fraction_.empty()) fail("it has no digit where the format has one");
    check_digits();
    check_gaps();
    check_sign();
    return decimal{types::number_text{.negative = sign_ == '-', .whole = whole_, .fraction = fraction_}};
  }

private:
  static constexpr char digit_mark = '\1', other_mark = '\2';

  [[noreturn]] void fail(const std::string& reason) const {
    throw data_error{describe(std::string{text_}) + " does not fit the format " + describe(format_.text)
                     + ": " + reason};
  }

  [[nodiscard]] bool is_at(std::string_view any_of, size_t ahead = 0) const {
    return at_ + ahead < text_.size() && any_of.find(text_[at_ + ahead]) != any_of.npos;
  }
  [[nodiscard]] bool has_digits() const { return !whole_.empty() || !fraction_.empty(); }
  void skip_character() { at_ += first_characters(text_.substr(at_), 1).size(); }
  void skip_symbol() {
    if (!is_at("0123456789.,+-")) skip_character();
  }
  void note_sign() {
    sign_ = text_[at_] == '+' ? '+' : '-';
    marked_[at_] = other_mark;
  }

  void read_part(const number_format::part& part) {
    switch (part.of) {
    case number_symbol::literal:
      if (text_.substr(at_).starts_with(part.text))
        marked_.replace(at_, part.text.size(), part.text.size(), other_mark);
      return skip_character();
    case number_symbol::digit:
    case number_symbol::point:
      return read_place(part.of == number_symbol::digit);
    case number_symbol::comma:
      if (!is_at(",") || format_.has(number_symbol::unpadded)) return;
      if (has_point_) marked_[at_] = other_mark;
      return skip_character();
    case number_symbol::currency:
      return skip_symbol();
    case number_symbol::minus:
    case number_symbol::plus:
    case number_symbol::minus_or_plus:
      if (!is_at(part.of == number_symbol::minus ? "-" : part.of == number_symbol::plus ? "+" : "+-"))
        return skip_symbol();
      note_sign();
      return skip_character();
    default:
      return;
    }
  }

  void read_place(bool may_have_sign) {
    if (is_at(" ")) ++at_;
    if (may_have_sign && sign_ == 0 && !has_digits()
        && is_at(format_.has(number_symbol::brackets) ? "+-<" : "+-")) {
      note_sign();
      ++at_;
    }
    const bool is_digit = is_at(all_digits);
    const bool is_point = is_at(".") && !has_point_ && format_.has(number_symbol::point);
    if (!is_digit || !has_point_ || fraction_.size() < format_.fraction_digits) {
      if (is_digit) (has_point_ ? fraction_ : whole_) += text_[at_];
      if (is_digit || is_point) marked_[at_] = is_digit ? digit_mark : other_mark;
      if (is_point) point_at_ = at_;
      has_point_ = has_point_ || is_point;
      if (sign_ == 0 && has_digits()) read_trailing_sign(is_digit || is_point);
    }
    ++at_;
  }

  // S follows a digit at once. The other signs can stand in a place that a short number leaves free.
  void read_trailing_sign(bool is_place_taken) {
    if (format_.has(number_symbol::adjacent_sign)) {
      if (!is_place_taken || !is_at("+-", 1)) return;
      ++at_;
      note_sign();
    } else if (is_at("+-")
               && (format_.has(number_symbol::minus) || format_.has(number_symbol::plus)
                   || format_.has(number_symbol::minus_or_plus))) {
      note_sign();
    }
  }

  // Only the end of a fraction may be cut off.
  void check_digits() const {
    auto cut = marked_.rfind(digit_mark) + 1;
    const bool follows_point = cut < text_.size() && text_[cut] == '.' && fraction_.empty();
    if (follows_point) ++cut;
    const auto cut_end = (has_point_ || follows_point) && fraction_.size() == format_.fraction_digits
                             ? marked_.find_first_not_of(all_digits, cut)
                             : cut;
    if (marked_.find_first_of(all_digits) < cut || marked_.find_first_of(all_digits, cut_end) != marked_.npos)
      fail(has_decimal_comma() ? comma_advice : "some of its digits would be lost; give the format more 9s");
    if (whole_.size() - std::min(whole_.size(), whole_.find_first_not_of('0')) > format_.whole_digits)
      fail("it has more digits before the point; give the format more 9s");
  }

  // Between digits, only the thousands may be set apart.
  void check_gaps() const {
    const auto first = marked_.find(digit_mark), last = marked_.rfind(digit_mark);
    const auto whole_end = has_point_ ? point_at_ : last + 1;
    bool fits = first == 0 || (marked_[first - 1] != '.' && marked_[first - 1] != ',');
    if (has_point_ && point_at_ < last) fits = fits && marked_.find_first_not_of("\1\2", point_at_) > last;
    if (first < whole_end) {
      const auto whole = std::string_view{marked_}.substr(first, whole_end - first);
      const auto gap = whole.find_last_not_of("\1\2");
      fits = fits && whole.find_first_not_of("\1\2, '\u00a0\u202f\u2019") == whole.npos
             && (gap == whole.npos || std::ranges::count(whole.substr(gap), digit_mark) == 3);
    }
    if (!fits) fail(has_decimal_comma() ? comma_advice : "the format lacks a character between its digits");
  }

  void check_sign() const {
    if (sign_ != '-'
        && (marked_.find('-') != marked_.npos || marked_.find("\u2212") != marked_.npos
            || marked_.find_first_of("(<") < marked_.find(digit_mark)))
      fail("its sign would be lost; write S or MI where the format has a minus, or use replace()");
  }

  [[nodiscard]] bool has_decimal_comma() const {
    const auto mark = text_.find_last_of(".,");
    return mark != text_.npos && text_[mark] == ','
           && std::min(text_.size(), text_.find_first_not_of(all_digits, mark + 1)) - mark != 4;
  }

  static constexpr const char* comma_advice =
      "G is a comma and D a point; read a decimal comma with replace(replace(x, '.', ''), ',', '.')";

  const number_format& format_;
  std::string_view text_;
  std::string marked_, whole_, fraction_;
  size_t at_ = 0, point_at_ = 0;
  bool has_point_ = false;
  char sign_ = 0;
};

} // namespace

number_format::number_format(const std::string& format, size_t position)
    : text(format), parts(split_number_format(format)) {
  const auto refuse_if = [&](bool is_wrong, const std::string& message) {
    if (is_wrong)
      throw refusal{position, message,
                    "write a format such as 'L9G999D99', with one of S, MI, PL, SG or PR for a sign, and "
                    "put other letters in double quotes"};
  };
  for (const auto& [of, name] : parts) {
    const bool has_placed_sign = has(symbol::minus) || has(symbol::plus) || has(symbol::minus_or_plus);
    const bool is_sign = of >= symbol::minus && of <= symbol::brackets;
    const bool is_sole_sign = of == symbol::adjacent_sign || of == symbol::brackets;
    refuse_if(of == symbol::unsupported, "the pattern " + name + " is not supported");
    refuse_if(of == symbol::point && has(of), "the format has two decimal points");
    refuse_if(of == symbol::digit && has(symbol::brackets), "PR stands behind all digits");
    refuse_if((is_sign && (has(symbol::adjacent_sign) || has(symbol::brackets)))
                  || (is_sole_sign && has_placed_sign),
              "the pattern " + name + " is a second sign");
    if (of == symbol::digit) ++(has(symbol::point) ? fraction_digits : whole_digits);
    symbols |= 1U << static_cast<unsigned>(of);
  }
  refuse_if(!has(symbol::digit), "the format " + describe(format) + " has no 9 or 0");
}

decimal read_number(const number_format& format, std::string_view text) {
  return number_reader{format, text}.run();
}

} // namespace pessoa::sql
