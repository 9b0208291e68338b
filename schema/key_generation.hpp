// The headers by which a view marks that it has given all its rows other keys. docs/internals/protocols/cuts.md
#pragma once

#include "schema/row_headers.hpp"

#include <charconv>
#include <cstdint>

namespace pessoa::key_generation {

// Each record from such a change on has the first. The tombstones of the former keys have both.
inline constexpr const char *number_header = "key-generation", *former_header = "former-key";

// 0 before the first change.
template <class Record>
int64_t of(const Record& record) {
  const auto text = captured_row::header_of(record, number_header);
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

template <class Record>
bool deletes_former_key(const Record& record) {
  return !record.value && !captured_row::header_of(record, former_header).empty();
}

} // namespace pessoa::key_generation
