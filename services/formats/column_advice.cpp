#include "services/formats/column_advice.hpp"

#include "services/formats/input_option_table.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::formats {

namespace {

using date_reading = types::local_form::date_reading;

bool has_amounts(const surveyed_column& column) { return column.form.of == types::local_form::kind::amounts; }
bool has_plain_numbers(const surveyed_column& column) {
  return column.form.is == types::local_form::likelihood::possible;
}

std::string name_with_example(const surveyed_column& column) {
  return fmt::format("{} ({})", quote_cell(column.name), quote_cell(column.form.example));
}

// The flags for one table.
class flag_advice {
public:
  explicit flag_advice(const input_options& given)
      : given_(given), null_text_(given.null_text),
        marks_(given.style.decimal_mark ? std::string{*given.style.decimal_mark} : ".,") {}

  // Returns why no flags convert the column beside the earlier ones; empty if they do.
  std::string add(const surveyed_column& column) {
    const auto& form = column.form;
    if (form.date_readings.empty() && form.decimal_marks.empty())
      return has_amounts(column) ? "they differ in their currency or decimal mark"
                                 : "no one format fits them all";
    if (form.has_other_words || form.placeholders.size() > 1
        || (!form.placeholders.empty() && null_text_ && null_text_ != form.placeholders[0]))
      return "it also has text such as " + quote_cell(form.placeholders.back());
    auto marks = marks_;
    if (has_amounts(column))
      std::erase_if(marks, [&](char mark) { return form.decimal_marks.find(mark) == std::string::npos; });
    if (marks.empty()) return "its decimal mark differs from that of the other columns";
    marks_ = marks;
    if (!form.placeholders.empty()) null_text_ = form.placeholders[0];
    columns_.push_back(column);
    return {};
  }

  [[nodiscard]] const std::string& marks() const { return marks_; }

  [[nodiscard]] const surveyed_column* find_two_readings() const {
    const auto found =
        std::ranges::find_if(columns_, [](const surveyed_column& each) { return each.form.depends_on_mark; });
    return marks_.size() > 1 && found != columns_.end() ? &*found : nullptr;
  }

  [[nodiscard]] std::optional<std::string> warning(const columns_by_text& with_null_words) const {
    if (columns_.empty()) return std::nullopt;
    std::vector<std::string> names;
    for (const auto& column : columns_)
      names.push_back(name_with_example(column));
    const auto amounts = static_cast<size_t>(std::ranges::count_if(columns_, has_amounts));
    const bool is_one = names.size() == 1;
    return fmt::format("{} {} {} to have {}, which are stored unconverted. To convert them, load the table "
                       "into an empty topic, and add{}",
                       is_one ? "column" : "columns", program::join(names, ", "), is_one ? "seems" : "seem",
                       amounts == 0              ? "dates"
                       : amounts == names.size() ? "amounts"
                                                 : "dates and amounts",
                       flag_lines(with_null_words));
  }

  [[nodiscard]] std::string flag_lines(const columns_by_text& with_null_words) const {
    std::vector<std::string_view> orders;
    for (const auto& column : columns_)
      for (const auto& reading : column.form.date_readings)
        if (column.form.date_readings.size() > 1 && std::ranges::count(orders, reading.first) == 0)
          orders.push_back(reading.first);
    if (orders.empty()) orders.emplace_back();
    const auto marks = marks_.substr(0, find_two_readings() != nullptr ? 2 : 1);
    std::string out;
    for (const auto order : orders)
      for (const char mark : marks) {
        std::vector<std::string> conditions;
        if (!order.empty()) conditions.push_back(fmt::format("the {} is first", order));
        if (marks.size() > 1) conditions.push_back(fmt::format("the decimal mark is a {}", mark_name(mark)));
        if (!conditions.empty()) out += "\n  if " + program::join(conditions, " and ") + ":";
        out += "\n    " + flags_for(order, mark);
      }
    if (std::ranges::any_of(columns_,
                            [](const surveyed_column& each) { return each.form.has_short_years(); }))
      out += fmt::format("\n  {}; for other years, save the table with all four digits",
                         types::short_years_note);
    return out + describe_erased_text(with_null_words);
  }

private:
  // -Z applies to all columns.
  [[nodiscard]] std::string describe_erased_text(const columns_by_text& with_null_words) const {
    const auto found =
        null_text_ != given_.null_text ? with_null_words.find(*null_text_) : with_null_words.end();
    if (found == with_null_words.end()) return {};
    std::vector<std::string> others;
    for (const auto& name : found->second)
      if (std::ranges::count(columns_, name, &surveyed_column::name) == 0) others.push_back(quote_cell(name));
    if (others.empty()) return {};
    return fmt::format(
        "\n  {3} also erases {0} in {1} {2}; if it is a value there, leave out {3}, and empty the cells that "
        "lack a date or an amount",
        quote_cell(*null_text_), others.size() == 1 ? "column" : "columns", program::join(others, ", "),
        option_text("-Z", given_.wording));
  }

  static std::string_view mark_name(char mark) { return mark == '.' ? "point" : "comma"; }

  [[nodiscard]] std::string flags_for(std::string_view order, char mark) const {
    std::vector<std::string> flags;
    const auto add_flag = [&](std::string_view flag, std::string_view value) {
      flags.push_back(option_text(flag, given_.wording, value));
    };
    for (const auto& [name, form] : columns_) {
      const auto& readings = form.date_readings;
      const auto found = std::ranges::find(readings, order, &date_reading::first);
      if (readings.empty())
        add_flag("--number-column", name);
      else
        add_flag("--date-column", name + "=" + (found == readings.end() ? readings[0] : *found).format);
    }
    if (!given_.style.decimal_mark && std::ranges::any_of(columns_, has_amounts))
      add_flag("--decimal-mark", mark_name(mark));
    auto currencies = given_.style.currencies;
    for (const auto& [name, form] : columns_)
      if (!form.currency.empty() && std::ranges::count(currencies, form.currency) == 0)
        add_flag("--currency", currencies.emplace_back(form.currency));
    if (null_text_ != given_.null_text) add_flag("-Z", *null_text_);
    return program::join(flags, " ");
  }

  const input_options& given_;
  std::optional<std::string> null_text_;
  std::string marks_; // that fit all amounts
  std::vector<surveyed_column> columns_;
};

} // namespace

column_advice advise_on_columns(std::vector<surveyed_column> columns, const columns_by_text& with_null_words,
                                char delimiter, const input_options& given) {
  // The other columns tell whether the point of 1.234 may separate thousands.
  std::ranges::stable_sort(columns, {}, has_plain_numbers);
  flag_advice advice{given};
  column_advice out;
  const surveyed_column* doubtful = nullptr;
  std::string way_to_convert;
  for (const auto& column : columns) {
    const bool suggests_comma = advice.marks() == "," || (advice.marks() != "." && delimiter == ';');
    if (has_plain_numbers(column) && !suggests_comma) continue;
    const auto obstacle = advice.add(column);
    if (has_plain_numbers(column) && (doubtful == nullptr || !obstacle.empty())) doubtful = &column;
    if (obstacle.empty()) continue;
    const auto no_way = fmt::format("No flag can convert them, because {}; correct the table", obstacle);
    if (doubtful == &column) way_to_convert = no_way;
    out.warnings.push_back(fmt::format("column {} seems to have {}, which are stored unconverted. {}",
                                       name_with_example(column), has_amounts(column) ? "amounts" : "dates",
                                       no_way));
  }
  if (auto warning = advice.warning(with_null_words)) out.warnings.push_back(std::move(*warning));
  // A schema takes 1,234 as text or refuses it, but would take 1.234 for a fraction.
  if (doubtful == nullptr && !given.is_typed_later) doubtful = advice.find_two_readings();
  if (doubtful == nullptr || given.style.decimal_mark) return out;
  if (way_to_convert.empty()) way_to_convert = "To convert them, add" + advice.flag_lines(with_null_words);
  out.refusal = fmt::format(
      "the numbers in column {} may be fractions or thousands. {}\n  {} {} leaves them as they are",
      name_with_example(*doubtful), way_to_convert, option_text("--decimal-mark", given.wording, "point"),
      given.numbers ? "without " + option_text("--numbers", given.wording) : "alone");
  return out;
}

} // namespace pessoa::formats
