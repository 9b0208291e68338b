// Writes the cells of CSV (RFC 4180). Commas and line ends are the caller's.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa::formats {

enum class csv_cells : uint8_t {
  guarded, // text that a spreadsheet would take for a formula gets an apostrophe in front; numbers stay as they are
  exact
};

// Empty text is written as "", so that it differs from a null, for which the caller writes nothing.
void append_csv_cell(std::string& out, std::string_view text, csv_cells style);

// The text that a guarded cell was written for: it lacks exactly the apostrophes that the guard adds.
std::string without_guards(std::string_view cell);

} // namespace pessoa::formats
