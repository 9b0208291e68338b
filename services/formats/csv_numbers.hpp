// Turns the cells of a table into JSON numbers. The digits are copied, so nothing is rounded.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::formats {

// Whether the cell is a JSON number as it stands, without an exponent: 007, +49 and 12E3 may well be codes.
bool is_plain_number(std::string_view cell);
// Any decimal number in JSON's spelling: +7, 007, .5 and 1.2E+15 too. None for other text, and from 1e308 on, which
// parsers refuse.
std::optional<std::string> to_json_number(std::string_view cell);

} // namespace pessoa::formats
