// Tells whether the values of a column look like dates or amounts in a local form, such as 15.12.2026 or $4,196.00.
//
// It reports every reading that fits all values, and chooses none. It gives up at the first values of ordinary text, and
// its memory is constant.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::types {

struct local_form {
  enum class kind : uint8_t { dates, amounts };
  enum class likelihood : uint8_t {
    possible, // plain numbers such as 1.234, whose point may separate thousands
    likely,   // they could also be versions or codes, as 10.11.12 could
    certain
  };
  struct date_reading {
    std::string format;     // of date_pattern
    std::string_view first; // "day", "month" or "year"
    bool has_time = false;
  };

  kind of = kind::dates;
  likelihood is = likelihood::certain;
  std::string example;
  // Both are empty if the values have several forms, so that no reading fits them all.
  std::vector<date_reading> date_readings = {};
  std::string decimal_marks = {};
  bool depends_on_mark = false; // an amount has a point or a comma
  bool has_trailing_minus = false;
  std::string currency = {};
  std::vector<std::string> placeholders = {}; // values without digits, such as n/a
  bool has_other_words = false;               // a placeholder is not among the usual ones for a missing value

  // A reading has YY.
  [[nodiscard]] bool has_short_years() const;
};

inline constexpr std::string_view short_years_note = "YY reads the years 1970 to 2069, so 65 is 2065";

// One of the usual marks for a missing value, such as n/a.
bool is_null_word(std::string_view text);

class form_survey {
public:
  // True for a date or an amount in a local form. Blank text is ignored.
  bool add(std::string_view text);
  // For a value that is neither text nor a number.
  void give_up() { is_ordinary_ = true; }

  // No further value can change the outcome.
  [[nodiscard]] bool is_ordinary() const { return is_ordinary_; }
  // Some value is neither a date nor a number.
  [[nodiscard]] bool has_words() const { return is_ordinary_ || !placeholders_.empty(); }
  // Empty until a value has a local form.
  [[nodiscard]] std::optional<local_form::kind> local_kind() const;
  // None for ordinary text, and for plain numbers and RFC 3339.
  [[nodiscard]] std::optional<local_form> form() const;
  // Whether an amount may have had this text in it.
  [[nodiscard]] bool may_have_seen(std::string_view part) const;

  // False only if the bytes of the values, and of the `bounds` that they are compared with, are in the order of what they
  // mean. `meets_others`: they may also be compared with another column. Requires: local_kind().
  [[nodiscard]] bool bytes_misorder(const std::set<std::string, std::less<>>& bounds,
                                    bool meets_others) const;

private:
  // How texts differ from the first one.
  struct variation {
    std::string first;
    bool in_shape = false;  // in more than the values of their digits
    uint32_t in_number = 0; // a bit for each run of digits
    void add(std::string_view text);
  };
  static constexpr uint8_t point_mark = 1, comma_mark = 2;

  bool add_placeholder(std::string_view text);
  bool add_plain_number(std::string_view text);
  bool add_date(std::string_view text);
  bool add_amount(std::string_view text);
  void describe_dates(local_form& out) const;
  [[nodiscard]] bool describe_amounts(local_form& out) const;

  bool is_ordinary_ = false;
  std::optional<local_form::kind> kind_;
  std::string example_;  // the first value in a local form
  std::string standard_; // the first plain number or RFC 3339; a number with a point is preferred
  bool is_certain_ = false, is_mixed_ = false;
  std::vector<std::string> placeholders_;
  variation variation_;
  // -- of dates: a bit for each known pattern that fits all so far ---
  uint64_t dates_ = UINT64_MAX, clocks_ = UINT64_MAX;
  std::string clock_separator_; // empty while no value has a time of day
  // -- of amounts ---
  uint8_t marks_ = point_mark | comma_mark;
  std::string currency_;
  std::bitset<256> bytes_;
  uint32_t group_counts_ = 0; // a bit for each number of separators that a value has had
  bool has_trailing_minus_ = false;
};

} // namespace pessoa::types
