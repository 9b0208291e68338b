#include "tools/console/http/preconditions.hpp"

#include <algorithm>

namespace pessoa::console {

namespace {

// A tag may have commas.
result<std::optional<tag_list>> parse_tag_list(const request& from, const std::string& header) {
  const auto given = from.headers.find(header);
  if (given == from.headers.end()) return std::optional<tag_list>{};
  if (given->second == "*") return std::optional{tag_list{true}};
  tag_list out;
  for (std::string_view rest = given->second;;) {
    rest.remove_prefix(std::min(rest.find_first_not_of(" \t,"), rest.size()));
    if (rest.empty() && !out.tags.empty()) return std::optional{std::move(out)};
    const bool is_weak = rest.starts_with("W/");
    rest.remove_prefix(is_weak ? 2 : 0);
    const auto end = rest.starts_with('"') ? rest.find('"', 1) : std::string_view::npos;
    if (end == std::string_view::npos)
      return error{ec::invalid_argument, "the header " + header + " must have *, or ETags with their quotes"};
    out.tags.push_back({std::string{rest.substr(0, end + 1)}, is_weak});
    rest.remove_prefix(end + 1);
  }
}

bool has_tag(const tag_list& list, const std::optional<std::string>& current, bool takes_weak) {
  return current && (list.is_any || std::ranges::any_of(list.tags, [&](const tag_list::tag& each) {
                       return each.text == *current && (takes_weak || !each.is_weak);
                     }));
}

} // namespace

result<preconditions> preconditions::parse(const request& from) {
  preconditions out;
  PESSOA_TRY(out.match, parse_tag_list(from, "if-match"));
  PESSOA_TRY(out.none_match, parse_tag_list(from, "if-none-match"));
  return out;
}

bool preconditions::are_in(const request& from) {
  return from.headers.contains("if-match") || from.headers.contains("if-none-match");
}

bool preconditions::passes_match(const std::optional<std::string>& current) const {
  return !match || has_tag(*match, current, false);
}

bool preconditions::passes_none_match(const std::optional<std::string>& current) const {
  return !none_match || !has_tag(*none_match, current, true);
}

} // namespace pessoa::console
