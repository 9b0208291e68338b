#include "services/sql/evaluator/integer_division.hpp"

#include <algorithm>

namespace pessoa::sql {

int32_t integer_bits_of(const expression& of) {
  if (of.described && of.described->kind == types::data_kind::integer) return of.described->bits;
  if (of.of != type::bigint || of.integer_bits > 0) return of.integer_bits;
  const auto constant = of.is_constant ? of.evaluate({}) : value{};
  const auto* whole = std::get_if<int64_t>(&constant);
  return whole != nullptr && *whole >= INT32_MIN && *whole <= INT32_MAX ? 32 : 64;
}

int32_t integer_bits_of(const expressions& operands) {
  int32_t out = 0;
  for (const auto& each : operands) {
    const auto bits = integer_bits_of(each);
    // A string takes the type of the others.
    const bool fits = each.of == type::literal
                          ? to_text(each.evaluate({})).find_first_not_of("+-0123456789") == std::string::npos
                          : bits > 0 || each.of == type::null;
    if (!fits) return 0;
    out = std::max(out, bits);
  }
  return out;
}

} // namespace pessoa::sql
