#include "schema/base/text.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace pessoa {

namespace {

bool is_unreserved(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.'
         || c == '_' || c == '~';
}

// The length of the multibyte character at the front; 0 if it is not valid.
size_t utf8_sequence_size(std::string_view text) {
  const auto byte = [text](size_t index) { return static_cast<uint8_t>(text[index]); };
  const uint8_t lead = byte(0);
  if (lead < 0xc2 || lead > 0xf4) return 0;
  size_t size = 2;
  if (lead >= 0xe0) size = lead >= 0xf0 ? 4 : 3;
  if (text.size() < size) return 0;
  for (size_t i = 1; i < size; ++i)
    if ((byte(i) & 0xc0U) != 0x80) return 0;
  const bool is_overlong = (lead == 0xe0 && byte(1) < 0xa0) || (lead == 0xf0 && byte(1) < 0x90);
  const bool is_surrogate = lead == 0xed && byte(1) > 0x9f;
  const bool is_too_high = lead == 0xf4 && byte(1) > 0x8f;
  return is_overlong || is_surrogate || is_too_high ? 0 : size;
}

} // namespace

std::string lower_case(std::string_view text) {
  std::string out{text};
  for (auto& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return out;
}

std::vector<std::string> split_at(std::string_view text, char separator) {
  std::vector<std::string> parts;
  for (size_t begin = 0; begin <= text.size();) {
    const auto end = std::min(text.find(separator, begin), text.size());
    parts.emplace_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

bool is_utf8(std::string_view text) {
  while (true) {
    // Eight ASCII characters at a time: most records are nothing else.
    for (uint64_t word = 0; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
      std::memcpy(&word, text.data(), sizeof word);
      if ((word & 0x8080808080808080ULL) != 0) break;
    }
    if (text.empty()) return true;
    const size_t size = static_cast<uint8_t>(text.front()) < 0x80 ? 1 : utf8_sequence_size(text);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
}

std::string percent_encode(std::string_view text, std::string_view kept) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if (is_unreserved(c) || kept.find(c) != std::string_view::npos)
      out += c;
    else
      out.append({'%', digits[byte / 16], digits[byte % 16]});
  }
  return out;
}

std::optional<std::string> percent_decode(std::string_view text, bad_escape policy) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    uint8_t byte = 0;
    const char* digits = text.data() + i + 1;
    if (text[i] == '%' && text.size() - i >= 3
        && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      out += static_cast<char>(byte);
      i += 2;
    } else if (text[i] == '%' && policy == bad_escape::reject) {
      return std::nullopt;
    } else {
      out += text[i];
    }
  }
  return out;
}

} // namespace pessoa
