#include "services/query/flag_totals.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/query/stored_state.hpp"
#include "services/sql/execution/memory_budget.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <regex>

namespace pessoa::query {

namespace {

constexpr std::array<std::string_view, 5> flag_functions{"count", "sum", "min", "max", "mean"};

// The length of the text up to the parenthesis that closes its first one.
size_t length_of_call(std::string_view text) {
  int depth = 0;
  char quote = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (quote != 0)
      quote = c == quote ? '\0' : quote;
    else if (c == '\'' || c == '"')
      quote = c;
    else if (c == '(')
      ++depth;
    else if (c == ')' && --depth == 0)
      return at + 1;
  }
  throw std::invalid_argument{"its definition has an open parenthesis"};
}

// Each has its kind, and unless it is NULL eight bytes, the lowest first.
sql::values decode_numbers(std::string_view bytes, size_t count) {
  static_assert(std::endian::native == std::endian::little);
  sql::values out;
  while (!bytes.empty()) {
    const char kind = bytes.front();
    bytes.remove_prefix(1);
    auto& number = out.emplace_back();
    if (kind == 0) continue;
    int64_t bits = 0;
    if ((kind != 1 && kind != 2) || bytes.size() < sizeof bits)
      throw std::invalid_argument{"a number is damaged"};
    std::memcpy(&bits, bytes.data(), sizeof bits);
    bytes.remove_prefix(sizeof bits);
    number = sql::json_number{kind == 1 ? fmt::to_string(bits) : fmt::to_string(std::bit_cast<double>(bits))};
  }
  if (out.size() != count) throw std::invalid_argument{"a group has other columns than its definition"};
  return out;
}

std::string function_of(const sql::grouping_plan::total& of) {
  const auto name = of.text.substr(0, of.text.find('('));
  return name == "avg" ? "mean" : name;
}

// Only an expression that names one member can be compared with SQL.
bool reads_same_member(const std::string& of_flag, const std::string& in_sql) {
  static const std::regex member{R"(\s*value\s*->>?\s*'(?:\$\.)?(\w+)'\s*)"};
  std::smatch found;
  return !std::regex_match(of_flag, found, member)
         || std::regex_search(in_sql, std::regex{joined("\\b", found.str(1), "\\b"), std::regex::icase});
}

sql::query_failure other_expression(std::string_view flag, std::string_view was, std::string_view is) {
  return {ec::invalid_config,
          joined("the stored groups have ", was, " of ", flag, ", and the statement has ", is),
          "write a statement that does what its flags did"};
}

} // namespace

flag_totals::flag_totals(const sql::plan& of, std::string_view columns)
    : plan_(of), grouping_(of.grouping.value()) {
  if (grouping_.keys.size() > 1)
    throw sql::query_failure{ec::invalid_config,
                             "the stored groups have one key, and the statement has several",
                             "group by the one expression of --key, or by _key if there was none"};
  for (size_t at = columns.find('='); at != std::string_view::npos; at = columns.find('=', at + 1)) {
    const auto call = columns.substr(at + 1), function = call.substr(0, call.find('('));
    if (!std::ranges::contains(flag_functions, function)) continue;
    const auto length = length_of_call(call);
    columns_.push_back({std::string{columns.substr(0, at)}, std::string{function},
                        std::string{call.substr(function.size() + 1, length - function.size() - 2)}});
    columns = call.substr(length);
    if (!columns.starts_with(", ")) break;
    columns.remove_prefix(2);
    at = 0;
  }
}

void flag_totals::check_key(const std::optional<std::string>& expression) const {
  if (grouping_.keys.empty()) {
    if (expression) return; // a constant; several stored groups are refused
    throw other_expression("--from", "the key", "no GROUP BY _key");
  }
  const auto& text = grouping_.key_texts.front();
  if (expression ? !reads_same_member(*expression, text) : !text.contains("_key"))
    throw other_expression(expression ? "--key" : "--from", expression.value_or("the key"),
                           "GROUP BY " + text);
}

void flag_totals::check_spellings(const std::vector<std::string>& stored_keys) const {
  constexpr size_t exact_digits_max = 18;
  static const std::regex column{R"(\(?"?\w+"?\)?(::text)?|cast\("?\w+"?,? (as )?text\))", std::regex::icase};
  if (grouping_.keys.empty()) return;
  const auto& key = grouping_.keys.front();
  const bool is_as_written =
      (is_untyped(key) || key.of == sql::type::text) && std::regex_match(grouping_.key_texts.front(), column);
  bool has_bits = false, has_other_numbers = false;
  for (const auto& stored : stored_keys) {
    if (!sql::normal_number(stored)) continue;
    (stored == "0" || stored == "1" ? has_bits : has_other_numbers) = true;
    const bool is_long = std::cmp_greater(std::ranges::count_if(stored, isdigit), exact_digits_max);
    const bool is_rounded = is_long && fmt::format("{:.0f}", std::strtod(stored.c_str(), nullptr)) == stored
                            && std::abs(std::strtod(stored.c_str(), nullptr)) >= 0x1p63;
    if (is_rounded || (is_as_written && key.of == sql::type::text && stored.contains('.')))
      throw sql::query_failure{
          ec::invalid_config,
          joined("the stored key ", stored, " may be a number that the records spell otherwise"),
          "for numbers of up to 18 digits write GROUP BY x::numeric, and for texts GROUP BY x || ''"};
  }
  if (is_as_written && has_bits && !has_other_numbers)
    throw sql::query_failure{ec::invalid_config, "the stored keys 0 and 1 may be numbers or booleans",
                             "give the key a type: GROUP BY x::int, or GROUP BY x::boolean::int; for texts "
                             "write GROUP BY x || ''"};
}

sql::value flag_totals::untyped_key(const std::string& stored) const {
  const auto number = sql::normal_number(stored);
  if (stored.empty() || (number && number != stored) || stored.starts_with('{') || stored.starts_with('[')
      || stored.starts_with('"'))
    throw sql::query_failure{
        ec::invalid_config, joined("the stored key ", sql::describe(stored), " may be text or another value"),
        "give the key a type, as in GROUP BY x::text or GROUP BY x::numeric"};
  return number ? sql::json_number{stored} : respell_time(stored, plan_.zone);
}

sql::values flag_totals::keys_of(const std::string& stored) const {
  if (grouping_.keys.empty()) return {};
  const auto& key = grouping_.keys.front();
  if (is_untyped(key)) return {untyped_key(stored)};
  if (key.of != sql::type::member)
    return {sql::is_typed(key.of) ? sql::convert(stored, key.of, plan_.zone) : sql::value{stored}};
  sql::value cell = stored;
  if (key.described->kind == types::data_kind::boolean)
    cell = sql::convert(cell, sql::type::boolean, plan_.zone);
  if (key.described->kind == types::data_kind::integer) cell = sql::json_number{stored};
  return {as_key(make_column(key.of, 0, 0, {}, {}, key.described), {plan_.zone, {}, {}}).evaluate({&cell})};
}

sql::value flag_totals::total_of(size_t total, const sql::value& number) const {
  const auto& of = grouping_.totals[total];
  const auto function = function_of(of);
  const auto type = function == "min" || function == "max" ? of.of.result_type() : sql::type::numeric;
  return sql::is_typed(type) ? sql::convert(number, type, plan_.zone) : number;
}

// A group with a number of its own for each total shows which results pass those on unchanged.
const std::vector<size_t>& flag_totals::match_columns(const sql::values& keys) {
  if (matches_) return *matches_;
  const auto mark_of = [](size_t total) { return 7919 + static_cast<int64_t>(total); };
  sql::group probe{keys, {}};
  for (size_t i = 0; i < grouping_.totals.size(); ++i) {
    const auto function = function_of(grouping_.totals[i]);
    const auto sum = sql::json_number{std::to_string(mark_of(i) * (function == "mean" ? mark_of(i) : 1))};
    probe.totals.push_back({mark_of(i), function == "count" ? sql::value{} : total_of(i, sum)});
  }
  const auto result = probe.result(plan_, {});
  if (!result)
    throw sql::query_failure{ec::invalid_config,
                             "the stored groups cannot be carried over to a statement with HAVING",
                             "run it once without HAVING"};
  std::vector<size_t> matches;
  for (size_t i = 0; i < grouping_.totals.size(); ++i) {
    const auto found = std::ranges::find_if(columns_, [&](const column& each) {
      const auto at = static_cast<size_t>(
          std::ranges::find(plan_.columns, each.name, &sql::output_column::name) - plan_.columns.begin());
      return each.function == function_of(grouping_.totals[i]) && at < plan_.columns.size()
             && sql::to_text(sql::normalized((*result)[at])) == std::to_string(mark_of(i));
    });
    if (found == columns_.end())
      throw sql::query_failure{ec::invalid_config,
                               joined("the stored groups have no total for ", grouping_.totals[i].text),
                               "select each aggregate as it is, under the name that its flag has given it"};
    const auto& text = grouping_.totals[i].text;
    // An operand such as CASE may have become a FILTER.
    const bool is_plain = found->operand.empty() || !reads_same_member(found->operand, "");
    if ((found->operand.empty() && text != "count(*)") || !reads_same_member(found->operand, text)
        || (is_plain && lower_case(text).contains(") filter")))
      throw other_expression("--" + found->function, joined(found->function, '(', found->operand, ')'), text);
    matches.push_back(static_cast<size_t>(found - columns_.begin()));
  }
  return matches_.emplace(std::move(matches));
}

sql::group flag_totals::group_of(sql::values keys, std::string_view state) {
  const auto numbers = decode_numbers(state, 2 * columns_.size());
  const auto& matches = match_columns(keys);
  sql::group out{std::move(keys), {}};
  for (size_t i = 0; i < matches.size(); ++i)
    out.totals.push_back(
        {std::get<int64_t>(sql::convert(numbers[2 * matches[i]], sql::type::bigint, plan_.zone)),
         total_of(i, numbers[2 * matches[i] + 1])});
  return out;
}

sql::values flag_totals::input_of(sql::values keys, std::string_view operands) {
  const auto numbers = decode_numbers(operands, columns_.size());
  const auto& matches = match_columns(keys);
  for (size_t i = 0; i < matches.size(); ++i)
    keys.push_back(columns_[matches[i]].function == "count" ? sql::value{true}
                                                            : total_of(i, numbers[matches[i]]));
  return keys;
}

} // namespace pessoa::query
