#include "schema/base/printable.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <cstdio>
#include <span>
#include <utility>

namespace pessoa {

namespace {

// Inclusive, in UTF-8, whose byte order is that of the code points. Both ends have the same first byte.
using character_range = std::pair<std::string_view, std::string_view>;

// C1 controls, marks of direction, and separators of lines.
// NOLINTBEGIN(misc-misleading-bidirectional)
constexpr character_range obeyed_characters[] = {{"\u0080", "\u009f"},
                                                 {"\u061c", "\u061c"},
                                                 {"\u200e", "\u200f"},
                                                 {"\u2028", "\u202e"},
                                                 {"\u2066", "\u2069"}};
// NOLINTEND(misc-misleading-bidirectional)

// The soft hyphen, fillers, joiners, spaces without width, the byte order mark, annotations and tags.
constexpr character_range unseen_characters[] = {
    {"\u00ad", "\u00ad"}, {"\u034f", "\u034f"}, {"\u115f", "\u1160"},        {"\u180e", "\u180e"},
    {"\u200b", "\u200d"}, {"\u2060", "\u206f"}, {"\u3164", "\u3164"},        {"\ufeff", "\ufeff"},
    {"\uffa0", "\uffa0"}, {"\ufff9", "\ufffb"}, {"\U000e0000", "\U000e007f"}};

bool is_among(std::span<const character_range> ranges, std::string_view character) {
  for (const auto& [first, last] : ranges)
    if (first[0] == character[0] && character >= first && character <= last) return true;
  return false;
}

bool is_joiner(std::string_view rest) { return rest.starts_with("\u200c") || rest.starts_with("\u200d"); }

enum class text_kind { line, message, document };

// The bytes of the first character; 0 if its first byte must be escaped. Requires: `rest` is not empty.
size_t plain_size(std::string_view rest, text_kind kind, std::string_view special) {
  const auto first = static_cast<unsigned char>(rest.front());
  if (first >= ' ' && first < 0x7f) return special.find(rest.front()) == special.npos ? 1 : 0;
  if (first < 0x80) {
    if (kind == text_kind::document) return first == '\n' || first == '\t' ? 1 : 0;
    return kind == text_kind::message && rest.starts_with("\n  ") ? 1 : 0;
  }
  const auto character = rest.substr(0, 2U + (first >= 0xe0 ? 1U : 0U) + (first >= 0xf0 ? 1U : 0U));
  // Persian, the scripts of India and emoji are spelt with joiners between their characters.
  if (const auto next = rest.substr(std::min(rest.size(), character.size()));
      is_joiner(rest) && !next.empty() && static_cast<unsigned char>(next.front()) >= 0x80 && !is_joiner(next)
      && plain_size(next, text_kind::line, {}) > 0)
    return character.size();
  const bool is_plain = is_utf8(character) && !is_among(obeyed_characters, character)
                        && (kind == text_kind::document || !is_among(unseen_characters, character));
  return is_plain ? character.size() : 0;
}

// Moves `size` bytes from `rest` to `out`, or the escape of one byte if `size` is 0.
void move_front(std::string& out, std::string_view& rest, size_t size) {
  constexpr std::string_view digits = "0123456789abcdef";
  const auto byte = static_cast<unsigned char>(rest.front());
  if (size == 0)
    out.append({'\\', 'x', digits[byte >> 4U], digits[byte & 15U]});
  else
    out += rest.substr(0, size);
  rest.remove_prefix(std::max<size_t>(size, 1));
}

std::string escape(std::string_view text, text_kind kind, std::string_view special = {}) {
  std::string out;
  while (!text.empty()) {
    size_t run = 0;
    for (size_t size = 1; size > 0 && run < text.size(); run += size)
      size = plain_size(text.substr(run), kind, special);
    move_front(out, text, run);
  }
  return out;
}

} // namespace

std::string printable(std::string_view text) { return escape(text, text_kind::line); }

std::string printable_message(std::string_view text) { return escape(text, text_kind::message); }

std::string indented(std::string_view text) {
  std::string out;
  for (const auto& line : split_at(text, '\n'))
    out += "\n  " + line;
  return out;
}

void print_to_stderr(std::string_view message) {
  (void)std::fputs((printable_message(message) + '\n').c_str(), stderr);
}

std::string printable_text(std::string_view text) { return escape(text, text_kind::document); }

std::string escape_with(std::string_view text, std::string_view special) {
  return escape(text, text_kind::line, special);
}

std::string quoted(std::string_view text, size_t bytes_max) {
  constexpr std::string_view cut_end = "'...";
  PESSOA_ASSERT(bytes_max >= 9, bytes_max);
  std::string out = "'";
  size_t cut_here = 1; // the last place after which the ellipsis would still fit
  while (!text.empty()) {
    move_front(out, text, plain_size(text, text_kind::line, "'\\"));
    if (out.size() >= bytes_max) return out.replace(cut_here, out.npos, cut_end);
    if (out.size() + cut_end.size() <= bytes_max) cut_here = out.size();
  }
  return out + '\'';
}

} // namespace pessoa
