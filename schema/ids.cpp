#include "schema/ids.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/seams/random.hpp"

#include <kj/encoding.h>

#include <algorithm>

namespace pessoa {

namespace {

std::optional<std::string> parse_short_uuid(std::string text) {
  if (text.find_first_of("+/") != std::string::npos) return std::nullopt;
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  return parse_base64(text + "==");
}

std::optional<std::string> parse_hyphenated_uuid(std::string text) {
  for (const size_t at : {23U, 18U, 13U, 8U}) {
    if (text[at] != '-') return std::nullopt;
    text.erase(at, 1);
  }
  return parse_hex(text);
}

} // namespace

std::array<uint8_t, 16> draw_uuid(random_source& random) {
  std::array<uint8_t, 16> raw{};
  do {
    for (size_t half = 0; half < 2; ++half) {
      uint64_t word = random.next();
      for (size_t i = 0; i < 8; ++i)
        raw[half * 8 + i] = static_cast<uint8_t>(word >> (8 * i));
    }
    raw[6] = static_cast<uint8_t>((raw[6] & 0x0f) | 0x40);
    raw[8] = static_cast<uint8_t>((raw[8] & 0x3f) | 0x80);
  } while (uuid_text(raw).front() == '-');
  return raw;
}

std::string uuid_text(const std::array<uint8_t, 16>& raw) {
  return kj::encodeBase64Url(kj::arrayPtr(raw.data(), raw.size())).cStr();
}

std::optional<std::array<uint8_t, 16>> parse_uuid(std::string_view text) {
  constexpr size_t short_size = 22, hyphenated_size = 36;
  std::optional<std::string> bytes;
  if (text.size() == short_size) bytes = parse_short_uuid(std::string{text});
  if (text.size() == hyphenated_size) bytes = parse_hyphenated_uuid(std::string{text});
  if (!bytes) return std::nullopt;
  std::array<uint8_t, 16> raw{};
  PESSOA_ASSERT(bytes->size() == raw.size(), bytes->size());
  std::ranges::copy(*bytes, raw.begin());
  return raw;
}

std::string to_string(const partition_key& key) {
  return to_string(key.topic) + "-" + std::to_string(key.index.value());
}

std::string node_names(const std::vector<node_id>& nodes) {
  std::string out = nodes.size() == 1 ? "node " : "nodes ";
  for (size_t i = 0; i < nodes.size(); ++i)
    out += joined(i > 0 ? ", " : "", nodes[i]);
  return out;
}

} // namespace pessoa
