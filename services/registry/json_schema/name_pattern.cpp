#include "services/registry/json_schema/name_pattern.hpp"

#include <algorithm>
#include <bitset>
#include <vector>

namespace pessoa::registry::json_schema {

namespace {

using char_set = std::bitset<128>;

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

char_set between(char first, char last) {
  char_set set;
  for (char c = first; c <= last; ++c)
    set.set(static_cast<size_t>(c));
  return set;
}

bool take(std::string_view& pattern, char wanted) {
  if (!pattern.starts_with(wanted)) return false;
  pattern.remove_prefix(1);
  return true;
}

// A character, or an escape.
std::optional<char_set> take_character(std::string_view& pattern) {
  const bool is_escape = take(pattern, '\\');
  if (pattern.empty()) return std::nullopt;
  const char c = pattern.front();
  pattern.remove_prefix(1);
  const auto digits = between('0', '9'),
             word = digits | between('a', 'z') | between('A', 'Z') | between('_', '_');
  if (!is_escape || !word[static_cast<size_t>(c)]) return between(c, c);
  if (c == 'd') return digits;
  if (c == 'w') return word;
  return std::nullopt;
}

// Starts behind the bracket.
std::optional<char_set> take_class(std::string_view& pattern) {
  const bool is_negated = take(pattern, '^');
  char_set set;
  do {
    if (pattern.starts_with('[') || pattern.starts_with(']')) return std::nullopt; // dialects differ
    if (pattern.size() > 2 && pattern[0] != '\\' && pattern[1] == '-' && pattern[2] != ']') {
      if (pattern[2] == '\\') return std::nullopt;
      set |= between(pattern[0], pattern[2]);
      pattern.remove_prefix(3);
      continue;
    }
    const auto next = take_character(pattern);
    if (!next || (pattern.starts_with('-') && !pattern.starts_with("-]"))) return std::nullopt;
    set |= *next;
  } while (!take(pattern, ']'));
  return is_negated ? ~set : set;
}

std::optional<char_set> take_atom(std::string_view& pattern) {
  if (take(pattern, '.')) return ~char_set{};
  if (take(pattern, '[')) return take_class(pattern);
  if (std::string_view{"(){}|^$*+?"}.find(pattern.front()) != std::string_view::npos) return std::nullopt;
  return take_character(pattern);
}

} // namespace

std::optional<bool> matches_pattern(std::string_view pattern, std::string_view name) {
  if (!is_printable(pattern) || !is_printable(name)) return std::nullopt;
  // The places in the name at which the pattern so far can end.
  std::vector<bool> ends(name.size() + 1, !take(pattern, '^'));
  ends[0] = true;
  while (!pattern.empty()) {
    if (pattern == "$") return bool{ends.back()};
    const auto atom = take_atom(pattern);
    if (!atom) return std::nullopt;
    const bool is_star = take(pattern, '*');
    const bool repeats = is_star || take(pattern, '+');
    const bool is_optional = is_star || (!repeats && take(pattern, '?'));
    auto next = is_optional ? ends : std::vector<bool>(ends.size());
    for (size_t at = 0; at < name.size(); ++at)
      if ((ends[at] || (repeats && next[at])) && (*atom)[static_cast<size_t>(name[at])]) next[at + 1] = true;
    ends = std::move(next);
  }
  return std::find(ends.begin(), ends.end(), true) != ends.end();
}

} // namespace pessoa::registry::json_schema
