// Any bytes as a TOML file give a table within the limits, or one printable line that names the file and the line of the mistake.
// toml++ is compiled into pessoa_toml, so its parser is instrumented too.
#include "schema/base/assert.hpp"
#include "schema/base/printable.hpp"
#include "schema/files/text_decoding.hpp"
#include "schema/files/toml_file.hpp"

#include <algorithm>

namespace {

size_t depth_of(const toml::node& node) {
  size_t deepest = 0;
  if (const auto* table = node.as_table())
    for (const auto& [key, inner] : *table)
      deepest = std::max(deepest, depth_of(inner));
  if (const auto* list = node.as_array())
    for (const auto& inner : *list)
      deepest = std::max(deepest, depth_of(inner));
  return node.is_value() ? 0 : deepest + 1;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto decoded = pessoa::decode_text({reinterpret_cast<const char*>(data), size}, "f");
  if (!decoded) return 0;
  const auto text = pessoa::with_line_feeds(*decoded);
  const auto table = pessoa::parse_toml(text, "f");
  if (table) {
    PESSOA_ASSERT(depth_of(*table) <= pessoa::toml_depth_max + 1); // with the file's own table
    return 0;
  }
  const auto& message = table.error().message;
  PESSOA_ASSERT(message.starts_with("f line ") && pessoa::is_printable_line(message), message);
  const auto line = std::stol(message.substr(7));
  PESSOA_ASSERT(line >= 1 && line <= std::ranges::count(text, '\n') + 1, message);
  // The seeds have this password. No words of ours or of toml++ have a part of it.
  PESSOA_ASSERT(message.find("zq") == message.npos && message.find("7391") == message.npos, message);
  return 0;
}
