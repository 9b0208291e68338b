// Between a JSON value and the cell of a primitive field. Pure.
#pragma once

#include "services/lake/fields.hpp"
#include "services/registry/formats/json_value.hpp"

#include <string>

namespace pessoa::lake {

using pessoa::registry::json_kind;
using pessoa::registry::json_value;

// Of the decimals whose scale no description gives.
inline constexpr int32_t precision_max = 38, inferred_scale = 9, quotient_scale = 20;

enum class fit : uint8_t {
  none,
  rounded, // a time with digits beyond the microsecond, or a number with more decimals than quotient_scale
  exact
};

// Text that is a number fits a number's field and the reverse, if no digit changes. Requires: `value` is not null, and the
// field is not nested. `into` changes only if it fits.
fit read_scalar(const field& of, const json_value& value, cell& into);
// In a form that read_scalar() takes. Requires: the same.
[[nodiscard]] json_value scalar_to_json(const field& of, const cell& value);

void append_json(std::string& out, const json_value& value);

} // namespace pessoa::lake
