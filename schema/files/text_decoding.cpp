#include "schema/files/text_decoding.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <iconv.h>
#include <utility>

namespace pessoa {

std::string_view marked_encoding(std::string_view front) {
  using namespace std::string_view_literals;
  if (front.starts_with("\xff\xfe\0\0"sv) || front.starts_with("\0\0\xfe\xff"sv)) return "UTF-32";
  if (front.starts_with("\xff\xfe"sv) || front.starts_with("\xfe\xff"sv)) return "UTF-16";
  if (front.starts_with("\xef\xbb\xbf"sv)) return "UTF-8";
  return {};
}

result<text_decoder> text_decoder::open(const std::string& encoding) {
  const error unknown{
      ec::invalid_argument,
      "the encoding is unknown: give one such as windows-1252, or another that 'iconv -l' lists"};
  // For iconv an empty name is the locale's encoding, and a suffix such as //IGNORE drops characters.
  if (encoding.empty() || encoding.find_first_of(std::string_view{"/\0", 2}) != std::string::npos)
    return unknown;
  auto* opened = ::iconv_open("UTF-8", encoding.c_str());
  if (reinterpret_cast<intptr_t>(opened) == -1) return unknown;
  return text_decoder{conversion{opened, ::iconv_close}, encoding};
}

result<void> text_decoder::take(std::string& raw, std::string& out, bool is_last) {
  char* from = raw.data();
  size_t left = raw.size();
  const auto convert = [&](char** input) {
    std::array<char, 16 << 10> piece{};
    char* to = piece.data();
    size_t room = piece.size();
    const int failure = ::iconv(conversion_.get(), input, &left, &to, &room) == SIZE_MAX ? errno : 0;
    out.append(piece.data(), to);
    return failure;
  };
  int failure = E2BIG;
  while (failure == E2BIG)
    failure = convert(&from);
  raw.erase(0, raw.size() - left);
  if (failure == EILSEQ)
    return {ec::invalid_argument, joined("the input is not ", encoding_, ", or is damaged")};
  if (is_last && left > 0)
    return {ec::invalid_argument, joined("the input ends within a character of ", encoding_)};
  if (is_last) convert(nullptr); // some encodings hold back a letter until they know its accents
  return {};
}

result<std::string> decode_text(std::string raw, const std::string& name) {
  const auto mark = marked_encoding(raw);
  if (mark == "UTF-8") return raw.substr(3);
  if (mark.empty() && raw.find('\0') > 1) return raw;
  if (mark.empty())
    return {ec::invalid_argument,
            name + " is no text, or is UTF-16 without a byte-order mark: save it as UTF-8"};
  PESSOA_TRY(auto decoder, text_decoder::open(std::string{mark}));
  std::string text;
  if (decoder.take(raw, text, true)) return text;
  return {ec::invalid_argument, joined(name, " is no text, or is ", mark, " and damaged: save it as UTF-8")};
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
