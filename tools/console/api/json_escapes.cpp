#include "tools/console/api/json_escapes.hpp"

#include "schema/base/utf8.hpp"

namespace pessoa::console {

namespace {

// Requires: `text` begins with a backslash. Returns the number of bytes that it has used.
size_t append_escaped(std::string& out, std::string_view text) {
  constexpr std::string_view letters = "\"\\/bfnrt", characters = "\"\\/\b\f\n\r\t";
  if (text.size() > 1)
    if (const auto at = letters.find(text[1]); at != std::string_view::npos) {
      out += characters[at];
      return 2;
    }
  auto rest = text;
  if (const auto code = take_unicode_escape(rest)) {
    append_utf8(out, *code);
    return text.size() - rest.size();
  }
  out += '\\';
  return 1;
}

} // namespace

std::string resolve_json_escapes(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (auto at = text.find('\\'); at != std::string_view::npos; at = text.find('\\')) {
    out += text.substr(0, at);
    text.remove_prefix(at + append_escaped(out, text.substr(at)));
  }
  out += text;
  return out;
}

} // namespace pessoa::console
