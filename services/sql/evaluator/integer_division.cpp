#include "services/sql/evaluator/integer_division.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/parser/parser.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

std::string spell_column(const syntax& node) {
  if (node.qualifier.empty() || node.written_qualifier.empty()) return to_sql(node.path);
  if (node.qualifier.starts_with(node.written_qualifier + ".")) return node.qualifier + to_sql(node.path);
  return to_sql({{node.written_qualifier}}) + "." + to_sql(node.path);
}

// In a form that a cast can follow. None for the operands whose normal form is no SQL.
std::optional<std::string> spell_operand(const syntax& node) {
  if (node.of == syntax::kind::number) return node.name;
  if (node.of == syntax::kind::column) return spell_column(node);
  std::vector<std::string> parts;
  for (const auto& each : node.arguments) {
    auto part = spell_operand(each);
    if (!part) return std::nullopt;
    parts.push_back(std::move(*part));
  }
  if (node.of == syntax::kind::operation && parts.size() == 2 && node.name.size() == 1)
    return joined("(", parts[0], " ", node.name, " ", parts[1], ")");
  if (node.of != syntax::kind::call || node.has_filter || parts.size() > 1) return std::nullopt;
  return joined(node.name, node.is_distinct ? "(DISTINCT " : "(", parts.empty() ? "*" : parts[0], ")");
}

} // namespace

int32_t integer_bits_of(const expression& of) {
  if (of.described && of.described->kind == types::data_kind::integer) return of.described->bits;
  if (of.of != type::bigint) return of.integer_bits;
  const auto constant = of.is_constant ? of.evaluate({}) : value{};
  const auto* whole = std::get_if<int64_t>(&constant);
  return whole != nullptr && *whole >= INT32_MIN && *whole <= INT32_MAX ? 32 : 64;
}

int32_t integer_bits_of(const expressions& operands) {
  int32_t out = 0;
  for (const auto& each : operands) {
    const auto bits = integer_bits_of(each);
    if (bits == 0 && each.of != type::null) return 0;
    out = std::max(out, bits);
  }
  return out;
}

std::string explain_division(const syntax& node) {
  auto left = spell_operand(node.arguments[0]), right = spell_operand(node.arguments[1]);
  const auto subject =
      left && right ? joined(*left, " / ", *right) : std::string{"a division of two integers"};
  if (!left || !right) {
    left = "(a)";
    right = "(b)";
  }
  const bool is_constant = node.arguments[1].of == syntax::kind::number;
  return joined(subject, " keeps its fraction, which PostgreSQL would drop; write ", *left, "::bigint / ",
                *right, is_constant ? "" : "::bigint", " to drop it, or ", *left, "::numeric / ", *right,
                " to keep it");
}

} // namespace pessoa::sql
