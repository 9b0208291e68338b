// The spaces that word processors and web pages put in the place of ASCII's, and that no editor shows.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace pessoa {

// One that the text has, as in "a no-break space (U+00A0)".
inline std::optional<std::string> name_special_space(std::string_view text) {
  for (const auto& [character, name] : {std::pair{"\u00a0", "a no-break space (U+00A0)"},
                                        {"\u202f", "a narrow no-break space (U+202F)"},
                                        {"\u2007", "a figure space (U+2007)"},
                                        {"\u2002", "an en space (U+2002)"},
                                        {"\u2003", "an em space (U+2003)"},
                                        {"\u2009", "a thin space (U+2009)"},
                                        {"\u200b", "a zero-width space (U+200B)"},
                                        {"\u3000", "an ideographic space (U+3000)"}})
    if (text.find(character) != text.npos) return name;
  return std::nullopt;
}

} // namespace pessoa
