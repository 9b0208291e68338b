#include "schema/files/text_decoding.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/endian.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <kj/encoding.h>

#include <algorithm>
#include <utility>

namespace pessoa {

std::string_view marked_encoding(std::string_view front) {
  using namespace std::string_view_literals;
  if (front.starts_with("\xff\xfe\0\0"sv) || front.starts_with("\0\0\xfe\xff"sv)) return "UTF-32";
  if (front.starts_with("\xff\xfe"sv) || front.starts_with("\xfe\xff"sv)) return "UTF-16";
  if (front.starts_with("\xef\xbb\xbf"sv)) return "UTF-8";
  return {};
}

result<text_encoding> take_encoding(std::string& front) {
  const auto is_zero = [&](size_t i) { return i < front.size() && front[i] == 0; };
  const auto mark = marked_encoding(front);
  if (mark == "UTF-32" || (is_zero(1) && (is_zero(0) || is_zero(2))))
    return {ec::invalid_argument, "the input is UTF-32: 'iconv -f UTF-32 -t UTF-8' converts it"};
  auto encoding = text_encoding::utf8;
  if (front.starts_with("\xff\xfe") || is_zero(1)) encoding = text_encoding::utf16_little;
  if (front.starts_with("\xfe\xff") || is_zero(0)) encoding = text_encoding::utf16_big;
  front.erase(0, mark == "UTF-8" ? 3 : mark == "UTF-16" ? 2 : 0);
  return encoding;
}

result<void> take_utf16(std::string& raw, text_encoding encoding, std::string& out) {
  const auto load = encoding == text_encoding::utf16_little ? load_le<uint16_t> : load_be<uint16_t>;
  std::u16string units(raw.size() / 2, u'\0');
  for (size_t i = 0; i < units.size(); ++i)
    units[i] = load(as_bytes(raw).data() + 2 * i);
  if (!units.empty() && (units.back() & 0xfc00) == 0xd800) units.pop_back(); // its pair is still to come
  raw.erase(0, 2 * units.size());
  const auto text = kj::decodeUtf16(kj::arrayPtr(std::as_const(units).data(), units.size()));
  // KJ writes a surrogate without its pair as if it were a character.
  const auto is_surrogate = [](uint8_t first, uint8_t second) { return first == 0xed && second >= 0xa0; };
  out.append(text.begin(), std::adjacent_find(text.begin(), text.end(), is_surrogate));
  if (!text.hadErrors) return {};
  return {ec::invalid_argument, "the input is UTF-16 and damaged: a surrogate is not part of a pair"};
}

result<std::string> decode_text(std::string raw, const std::string& name) {
  const auto encoding = take_encoding(raw);
  if (!encoding) return {ec::invalid_argument, name + ": " + encoding.error().message};
  if (*encoding == text_encoding::utf8) return raw;
  std::string text;
  if (take_utf16(raw, *encoding, text) && raw.empty()) return text;
  return {ec::invalid_argument, name + " is no text, or is UTF-16 and damaged: save it as UTF-8"};
}

std::string with_line_feeds(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i)
    if (!text.substr(i).starts_with("\r\n")) out += text[i] == '\r' ? '\n' : text[i];
  return out;
}

result<void> check_utf8(std::string_view text, const std::string& name, size_t first_line) {
  for (size_t at = 0, line = first_line; at < text.size(); ++line) {
    const auto end = std::min(text.find('\n', at), text.size());
    if (!is_utf8(text.substr(at, end - at)))
      return {ec::invalid_argument, joined(name, " line ", line, " is not UTF-8; ", iconv_remedy)};
    at = end + 1;
  }
  return {};
}

} // namespace pessoa
