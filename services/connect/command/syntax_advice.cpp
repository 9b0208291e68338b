#include "services/connect/command/syntax_advice.hpp"

#include "schema/base/utf8.hpp"
#include "services/formats/special_spaces.hpp"

#include <algorithm>

namespace pessoa::connect {

std::string advise_on_toml(std::string_view text, size_t line, size_t column) {
  for (; line > 1 && text.find('\n') != text.npos; --line)
    text.remove_prefix(text.find('\n') + 1);
  text = text.substr(0, text.find('\n'));
  if (text.ends_with('\r')) text.remove_suffix(1);
  if (text.find('\r') != text.npos)
    return "its lines end with CR alone; save it with LF or CRLF as the line end";
  const auto words = text.substr(std::min(text.size(), text.find_first_not_of(" \t")));
  if (words.starts_with("```") || words.starts_with("~~~"))
    return "that line is a code fence of Markdown; delete the fences before and after the settings";
  // A later one may stand in a string or a comment, where it is allowed.
  if (const auto space = formats::name_special_space(first_characters(text, column + 1)))
    return "that line has " + *space + "; replace it with an ordinary space";
  return "strings need straight quotes; those with backslashes need 'single' ones";
}

} // namespace pessoa::connect
