#include "services/formats/printable_text.hpp"

#include "schema/base/printable.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::formats {

std::string printable_text(std::string_view bytes) {
  std::string out;
  while (!bytes.empty()) {
    const auto length = printable_length(bytes);
    if (length == 0)
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes.front()));
    else
      out += bytes.substr(0, length);
    bytes.remove_prefix(std::max<size_t>(length, 1));
  }
  return out;
}

std::string_view last_characters(std::string_view text, size_t bytes_max) {
  text.remove_prefix(text.size() - std::min(text.size(), bytes_max));
  while (!text.empty() && (static_cast<unsigned char>(text.front()) & 0xc0U) == 0x80U)
    text.remove_prefix(1);
  return text;
}

} // namespace pessoa::formats
