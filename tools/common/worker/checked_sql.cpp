#include "tools/common/worker/checked_sql.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace pessoa::cli {

namespace {

using operand_type = sql_operand::type;

constexpr std::string_view name_characters =
    "0123456789_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr std::string_view index_characters = name_characters.substr(0, 10);

// Cut short, because operands nest and each of them is quoted.
std::string source_literal(std::string_view source) {
  constexpr size_t size_max = 80;
  auto size = std::min(source.size(), size_max);
  while (size > 0 && size < source.size() && (source[size] & 0xc0) == 0x80)
    --size;
  std::string out = "'";
  for (const char c : source.substr(0, size))
    out.append(c == '\'' ? 2 : 1, c == '\n' ? ' ' : c);
  return out + (size < source.size() ? "...'" : "'");
}

bool is_string_literal(const sql_operand& operand) {
  return operand.is == operand_type::word || operand.is == operand_type::digits;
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

// SQLite completes a path without $ in the same way. It fails on a malformed one, but only when it gets that far.
bool is_well_formed_path(std::string_view name) {
  if (name.empty()) return false;
  const std::string full = name.front() == '$'                                ? std::string{name.substr(1)}
                           : index_characters.find(name.front()) != name.npos ? fmt::format("[{}]", name)
                           : name.front() == '['                              ? std::string{name}
                                                                              : fmt::format(".{}", name);
  for (std::string_view rest = full; !rest.empty();) {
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

std::string converted(const sql_operand& operand, conversion to) {
  if (operand.is_numeric() || operand.is == operand_type::null) return operand.sql;
  return fmt::format("pessoa_convert({}, {}, {})", operand.scalar_sql(), static_cast<int>(to),
                     source_literal(operand.source));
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
    return fmt::format("(({}) {} ({}))", side(left, right), infix, side(right, left));
  }
  if (left.has_collation || right.has_collation) return std::nullopt;
  const bool of_members = orders && left.is == operand_type::member && right.is == operand_type::member;
  const auto how = of_members                ? comparison::member_order
                   : orders                  ? comparison::order
                   : infix.starts_with("is") ? comparison::identity
                                             : comparison::equality;
  return fmt::format("(pessoa_compare({}, {}, {}, {}) {} 0)", of_members ? left.scalar_sql() : left.sql,
                     of_members ? right.scalar_sql() : right.sql, static_cast<int>(how),
                     source_literal(fmt::format("{} {} {}", left.source, infix, right.source)), infix);
}

std::optional<std::string> checked_between(const sql_operand& subject, const sql_operand& low,
                                           const sql_operand& high) {
  const auto above = checked_comparison(subject, ">=", low), below = checked_comparison(subject, "<=", high);
  if (!above && !below) return std::nullopt;
  if (subject.is_numeric() || (low.is_numeric() && high.is_numeric()))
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
    if (subject.is_numeric()) {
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
  auto sql = arguments.front().sql;
  for (const auto& each : arguments.subspan(1))
    sql = fmt::format("pessoa_{}({}, {}, {}, {})", function, sql, each.sql,
                      static_cast<int>(of_members ? comparison::member_order : comparison::order),
                      source_literal(source));
  return sql;
}

std::optional<std::string> checked_member(const sql_operand& json, std::string_view arrow,
                                          const sql_operand& path, std::optional<std::string_view> name) {
  if (name && is_plain_name(*name)) return std::nullopt;
  const auto search = fmt::format("pessoa_member({}, {}, {})", json.sql, path.sql, arrow == "->" ? 1 : 0);
  if (!name || !is_well_formed_path(*name) || !is_plain_name(json.source)) return search;
  // The function parses the JSON again, so it is called only if the name may be there, literally or with escapes.
  return fmt::format("coalesce({0} {1} {2}, CASE WHEN instr({0}, {2}) OR instr({0}, '\\') THEN {3} END)",
                     json.sql, arrow, path.sql, search);
}

} // namespace pessoa::cli
