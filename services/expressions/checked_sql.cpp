#include "services/expressions/checked_sql.hpp"

#include "schema/base/utf8.hpp"
#include "services/types/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>

namespace pessoa::expressions {

namespace {

using operand_type = sql_operand::type;

constexpr std::string_view name_characters =
    "0123456789_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr std::string_view index_characters = name_characters.substr(0, 10);

std::string string_literal(std::string_view text) {
  std::string out = "'";
  for (const char c : text)
    out.append(c == '\'' ? 2 : 1, c);
  return out + "'";
}

// Cut short, because operands nest and each of them is quoted.
std::string source_literal(std::string_view source) {
  constexpr size_t size_max = 80;
  auto literal = string_literal(abbreviated(source, size_max));
  std::ranges::replace(literal, '\n', ' ');
  return literal;
}

bool is_string_literal(const sql_operand& operand) {
  return operand.is == operand_type::word || operand.is == operand_type::digits;
}

// Empty unless the operand is a number literal, perhaps with a sign or in parentheses.
std::string_view number_literal(const sql_operand& operand) {
  const auto begin = operand.source.find_first_not_of("( ");
  if (operand.is != operand_type::number || begin == operand.source.npos) return {};
  const auto text = operand.source.substr(begin, operand.source.find_last_not_of(") ") + 1 - begin);
  return types::split_number(text) ? text : std::string_view{};
}

// SQLite may round it to the same double as its neighbours.
bool is_long_literal(const sql_operand& operand) {
  const auto text = number_literal(operand);
  if (text.empty()) return false;
  int64_t integer = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), integer);
  if (problem == std::errc{} && end == text.data() + text.size()) return false;
  const auto number = *types::split_number(text);
  return std::ssize(number.whole) + std::ssize(number.fraction) > std::numeric_limits<double>::digits10;
}

// `rewrite` also learns whether a later choice stands in for NULL.
template <class Rewrite>
std::string with_choices(const sql_operand& operand, Rewrite rewrite) {
  auto sql = operand.around_choices.front();
  for (size_t i = 0; i < operand.choices.size(); ++i)
    sql += rewrite(operand.choices[i], operand.skips_null && i + 1 < operand.choices.size())
           + operand.around_choices[i + 1];
  return sql;
}

// As in coalesce(value->>'a', 0).
bool has_number_default(const sql_operand& operand) {
  return !operand.is_numeric() && std::ranges::any_of(operand.choices, [](auto& each) {
    return !number_literal(each).empty() || has_number_default(each);
  });
}

// For a comparison whose type only the record tells. Empty text takes a default that is a number, and other text stays.
std::string with_default_for_empty(const sql_operand& operand, bool as_scalar) {
  if (!has_number_default(operand)) return as_scalar ? operand.scalar_sql() : operand.sql;
  return with_choices(operand, [as_scalar](const sql_operand& each, bool has_default) {
    const auto sql = with_default_for_empty(each, as_scalar);
    return has_default ? "nullif(" + sql + ", '')" : sql;
  });
}

// In coalesce(value->>'day', 0) >= '2026-01-01', the author relies on SQLite, which puts the 0 before all text.
std::string ordered_by_choice(const sql_operand& left, std::string_view infix, const sql_operand& right) {
  const bool left_chooses = !left.choices.empty();
  return with_choices(left_chooses ? left : right, [&](const sql_operand& each, bool) {
    const auto &a = left_chooses ? each : left, &b = left_chooses ? right : each;
    const auto checked = number_literal(each).empty() ? checked_comparison(a, infix, b) : std::nullopt;
    return checked.value_or(fmt::format("({}) {} ({})", a.sql, infix, b.sql));
  });
}

// Text that is a number meets the digits of a long literal. All other values get the `usual` comparison.
std::string compared_by_digits(const sql_operand& left, std::string_view infix, const sql_operand& right,
                               const std::string& usual) {
  auto side = [](const sql_operand& own) {
    return is_long_literal(own) ? fmt::format("'{}'", number_literal(own)) : own.scalar_sql();
  };
  const std::string_view plain_infix = infix == "is" ? "=" : infix == "is not" ? "<>" : infix;
  return fmt::format("coalesce(pessoa_compare({}, {}, {}, '') {} 0, {})", side(left), side(right),
                     static_cast<int>(comparison::digits), plain_infix, usual);
}

// For = and IS with a number on the other side. Such a literal as '' or 'n/a' equals no number as it is.
std::string equated(const sql_operand& operand, operand_type with) {
  if (operand.is == operand_type::word) return operand.sql;
  return converted(operand, with == operand_type::truth ? conversion::equal_truth : conversion::equal_number);
}

// It asks for a comparison of text, which the functions would not follow.
bool any_has_collation(sql_operands operands) {
  return std::ranges::any_of(operands, &sql_operand::has_collation);
}

bool is_plain_name(std::string_view name) {
  return !name.empty() && index_characters.find(name.front()) == name.npos
         && name.find_first_not_of(name_characters) == name.npos;
}

// The size of .name, ."name", [7] or [#-7] at the front; 0 for anything else.
size_t path_step_size(std::string_view path) {
  if (path.starts_with(".\"")) return path.find('"', 2) + 1;
  if (path.starts_with('.')) {
    const auto size = std::min(path.find_first_of(".[", 1), path.size());
    return size > 1 ? size : 0;
  }
  const size_t begin = path.starts_with("[#-") ? 3 : 1, end = path.find_first_not_of(index_characters, begin);
  return path.starts_with('[') && end != path.npos && end > begin && path[end] == ']' ? end + 1 : 0;
}

// SQLite fails on a malformed one, but only when it gets that far.
bool is_well_formed_path(std::string_view path) {
  for (auto rest = path.substr(1); !rest.empty();) {
    const auto size = path_step_size(rest);
    if (size == 0) return false;
    rest.remove_prefix(size);
  }
  return true;
}

} // namespace

sql_operand::type common_type(sql_operand::type a, sql_operand::type b) {
  if (a == operand_type::null) std::swap(a, b);
  if (b == operand_type::null) b = a;
  if (a == operand_type::member || b == operand_type::member) return operand_type::member;
  return std::max(a, b) <= operand_type::number ? std::max(a, b) : operand_type::unknown;
}

std::string scalar_of_choices(const sql_operand& operand) {
  return with_choices(operand, [](const sql_operand& each, bool) { return each.scalar_sql(); });
}

std::string converted(const sql_operand& operand, conversion to, empty_text empty) {
  if (operand.is_numeric() || operand.is == operand_type::null) return operand.sql;
  if (!operand.choices.empty())
    return with_choices(operand, [=](const sql_operand& each, bool has_default) {
      return converted(each, to, has_default ? empty_text::silent : empty);
    });
  return fmt::format("pessoa_convert{}({}, {}, {})", empty == empty_text::noted ? "_noting" : "",
                     operand.scalar_sql(), static_cast<int>(to), source_literal(operand.source));
}

std::string as_condition(const sql_operand& operand) {
  return operand.condition.empty() ? converted(operand, conversion::truth) : operand.condition;
}

std::optional<std::string> checked_comparison(const sql_operand& left, std::string_view infix,
                                              const sql_operand& right) {
  const bool orders = infix != "<>" && (infix.starts_with('<') || infix.starts_with('>'));
  auto either = [&](operand_type is) { return left.is == is || right.is == is; };
  if (either(operand_type::null) || (left.is_numeric() && right.is_numeric())
      || (is_string_literal(left) && is_string_literal(right)) || (!orders && either(operand_type::word)))
    return std::nullopt;
  if (left.is_numeric() || right.is_numeric()) {
    auto side = [orders](const sql_operand& own, const sql_operand& other) {
      return orders ? converted(own, conversion::number) : equated(own, other.is);
    };
    const auto usual = fmt::format("(({}) {} ({}))", side(left, right), infix, side(right, left));
    return is_long_literal(left) || is_long_literal(right) ? compared_by_digits(left, infix, right, usual)
                                                           : usual;
  }
  if (left.has_collation || right.has_collation) return std::nullopt;
  if (either(operand_type::word) && (has_number_default(left) || has_number_default(right)))
    return ordered_by_choice(left, infix, right);
  const bool of_members = orders && left.is == operand_type::member && right.is == operand_type::member;
  const auto how = of_members                ? comparison::member_order
                   : orders                  ? comparison::order
                   : infix.starts_with("is") ? comparison::identity
                                             : comparison::equality;
  // Two empty texts must stay equal.
  const bool takes_defaults = orders || (has_number_default(left) && has_number_default(right));
  auto side = [&](const sql_operand& own) {
    return takes_defaults ? with_default_for_empty(own, of_members) : own.sql;
  };
  return fmt::format("(pessoa_compare({}, {}, {}, {}) {} 0)", side(left), side(right), static_cast<int>(how),
                     source_literal(fmt::format("{} {} {}", left.source, infix, right.source)), infix);
}

std::optional<std::string> checked_between(const sql_operand& subject, const sql_operand& low,
                                           const sql_operand& high) {
  const auto above = checked_comparison(subject, ">=", low), below = checked_comparison(subject, "<=", high);
  if (!above && !below) return std::nullopt;
  const bool has_long_literal = is_long_literal(subject) || is_long_literal(low) || is_long_literal(high);
  if (!has_long_literal && (subject.is_numeric() || (low.is_numeric() && high.is_numeric())))
    return fmt::format("(({}) BETWEEN ({}) AND ({}))", converted(subject, conversion::number),
                       converted(low, conversion::number), converted(high, conversion::number));
  return fmt::format("({} AND {})", above.value_or(fmt::format("({}) >= ({})", subject.sql, low.sql)),
                     below.value_or(fmt::format("({}) <= ({})", subject.sql, high.sql)));
}

// Literals stay in lists, which SQLite indexes once.
std::optional<std::string> checked_in(const sql_operand& subject, sql_operands list) {
  if (std::ranges::none_of(list,
                           [&](auto& each) { return checked_comparison(subject, "=", each).has_value(); }))
    return std::nullopt;
  std::vector<std::string> as_is, numeric, tests;
  auto numeric_type = operand_type::truth;
  for (const auto& each : list) {
    const bool has_long_literal = is_long_literal(subject) || is_long_literal(each);
    if (const auto exact = has_long_literal ? checked_comparison(subject, "=", each) : std::nullopt) {
      tests.push_back(*exact);
    } else if (subject.is_numeric()) {
      as_is.push_back(equated(each, subject.is));
    } else if (each.is_numeric()) {
      numeric.push_back(each.sql);
      numeric_type = common_type(numeric_type, each.is);
    } else if (const auto test = checked_comparison(subject, "=", each); test && !is_string_literal(each)) {
      tests.push_back(*test);
    } else {
      as_is.push_back(each.sql);
      if (test) as_is.push_back(converted(each, conversion::number));
    }
  }
  if (!as_is.empty()) tests.push_back(fmt::format("({}) IN ({})", subject.sql, fmt::join(as_is, ", ")));
  if (!numeric.empty())
    tests.push_back(fmt::format("({}) IN ({})", equated(subject, numeric_type), fmt::join(numeric, ", ")));
  return fmt::format("({})", fmt::join(tests, " OR "));
}

std::optional<std::string> checked_extreme(std::string_view function, sql_operands arguments,
                                           std::string_view source) {
  if (std::ranges::any_of(arguments, &sql_operand::is_numeric)) {
    std::vector<std::string> numbers;
    for (const auto& each : arguments)
      numbers.push_back(converted(each, conversion::number));
    return fmt::format("{}({})", function, fmt::join(numbers, ", "));
  }
  if (any_has_collation(arguments)) return std::nullopt;
  const bool of_members =
      std::ranges::all_of(arguments, [](auto& each) { return each.is == operand_type::member; });
  auto sql = with_default_for_empty(arguments.front(), false);
  for (const auto& each : arguments.subspan(1))
    sql = fmt::format("pessoa_{}({}, {}, {}, {})", function, sql, with_default_for_empty(each, false),
                      static_cast<int>(of_members ? comparison::member_order : comparison::order),
                      source_literal(source));
  return sql;
}

std::string full_json_path(std::string_view name) {
  if (name.starts_with('$')) return std::string{name};
  if (name.find_first_of(index_characters) == 0) return fmt::format("$[{}]", name);
  return fmt::format("${}{}", name.starts_with('[') ? "" : ".", name);
}

std::optional<std::string> checked_member(const sql_operand& json, std::string_view arrow,
                                          const sql_operand& path, std::optional<std::string_view> name) {
  if (name && is_plain_name(*name)) return std::nullopt;
  const auto search = fmt::format("pessoa_member({}, {}, {})", json.sql, path.sql, arrow == "->" ? 1 : 0);
  if (!name || !is_well_formed_path(full_json_path(*name)) || !is_plain_name(json.source)) return search;
  // The function parses the JSON again, so it is called only if the name may be there, literally or with escapes.
  return fmt::format("coalesce({0} {1} {4}, CASE WHEN instr({0}, {2}) OR instr({0}, '\\') THEN {3} END)",
                     json.sql, arrow, path.sql, search, string_literal(full_json_path(*name)));
}

} // namespace pessoa::expressions
