// Zigzag varints, and bytes after their length, in stored values. Taking throws std::invalid_argument if they are cut off.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/varint.hpp"

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace pessoa::streams {

inline void append_number(std::string& out, int64_t number) {
  uint8_t bytes[varlong_bytes_max];
  out.append(as_text(byte_view{bytes, write_varlong(bytes, number)}));
}

inline int64_t take_number(std::string_view& in) {
  const auto bytes = as_bytes(in);
  int64_t number = 0;
  const auto* next = read_varlong(bytes.data(), bytes.data() + bytes.size(), number);
  if (next == nullptr) throw std::invalid_argument{"a number is cut off"};
  in.remove_prefix(static_cast<size_t>(next - bytes.data()));
  return number;
}

inline void append_sized(std::string& out, std::string_view bytes) {
  append_number(out, static_cast<int64_t>(bytes.size()));
  out += bytes;
}

inline std::string_view take_sized(std::string_view& in) {
  const auto size = static_cast<size_t>(take_number(in));
  if (size > in.size()) throw std::invalid_argument{"a value is cut off"};
  const auto bytes = in.substr(0, size);
  in.remove_prefix(size);
  return bytes;
}

} // namespace pessoa::streams
