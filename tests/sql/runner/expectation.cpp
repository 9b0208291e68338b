#include "tests/sql/runner/expectation.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace pessoa::sql_cases {

namespace {

constexpr std::array<std::string_view, 6> message_kinds{"refused", "error",  "try",
                                                        "warning", "notice", "skipped"};
constexpr std::string_view any_text = " ... ";
constexpr size_t shown_rows_max = 30;

// Rows are compared as text, because parsed numbers would lose their scales. This leaves out the spaces between tokens.
std::vector<std::string> split_rows(const line& from) {
  const std::string_view text = from.text;
  std::vector<std::string> rows;
  int depth = 0;
  for (size_t at = 0; at < text.size();) {
    const auto token = text.substr(at, text[at] == '"' ? find_string_end(text, at) - at : 1);
    at += token.size();
    if (token == " ") continue;
    if (depth == 0) rows.emplace_back();
    depth += (token == "[" || token == "{") - (token == "]" || token == "}");
    rows.back() += token;
  }
  for (const auto& each : rows)
    if (!json_io::is_valid(each)) from.fail(each + " is no JSON");
  return rows;
}

// An object's values as an array.
std::string drop_names(std::string_view object) {
  std::string out;
  int depth = 0;
  for (size_t at = 0; at < object.size();) {
    const auto token = object.substr(at, object[at] == '"' ? find_string_end(object, at) - at : 1);
    at += token.size();
    depth += (token == "[" || token == "{") - (token == "]" || token == "}");
    if (depth == 1 && object[at] == ':')
      ++at;
    else
      out += token;
  }
  out.front() = '[';
  out.back() = ']';
  return out;
}

std::string show_rows(const std::vector<std::string>& rows) {
  auto out = joined(rows.size(), rows.size() == 1 ? " row" : " rows");
  for (const auto& each : rows | std::views::take(shown_rows_max))
    out += ' ' + each;
  return out;
}

bool matches(std::string_view pattern, std::string_view message) {
  const auto kind = pattern.substr(0, pattern.find(' ') + 1);
  if (!message.starts_with(kind)) return false;
  auto at = kind.size();
  for (const auto each : std::views::split(pattern.substr(kind.size()), any_text)) {
    const std::string_view part{each};
    at = message.find(part, at);
    if (at == std::string_view::npos) return false;
    at += part.size();
  }
  return true;
}

} // namespace

expectation::expectation(const block& query) : statement_(query.head) {
  for (auto each : query.body) {
    if (each.take("|")) {
      statement_.text += '\n' + each.text;
    } else if (each.text.starts_with('[') || each.text.starts_with('{')) {
      rows_.append_range(split_rows(each));
      checks_rows_ = true;
    } else if (each.text == "no rows") {
      checks_rows_ = true;
    } else if (each.text == "unordered") {
      is_ordered_ = false;
    } else {
      const auto kind = each.take_word();
      if (!std::ranges::contains(message_kinds, kind) || each.text.empty())
        each.fail("expected rows, or the kind of a message and a part of it");
      patterns_.push_back(joined(kind, ' ', each.text));
    }
  }
  const bool fails = std::ranges::any_of(patterns_, [](const std::string& each) {
    return each.starts_with("refused ") || each.starts_with("error ");
  });
  if (!checks_rows_ && !fails) statement_.fail("the query expects nothing: add rows, 'no rows' or a failure");
  take_position_mark();
}

void expectation::take_position_mark() {
  constexpr std::string_view kind = "refused ";
  const auto refusal =
      std::ranges::find_if(patterns_, [&](const auto& each) { return each.starts_with(kind); });
  const auto mark = statement_.text.find('^');
  if (refusal == patterns_.end() || mark == std::string::npos) return;
  const auto before = statement_.text.substr(0, mark);
  const auto column = std::ranges::count_if(before.substr(before.rfind('\n') + 1),
                                            [](char each) { return (each & 0xc0) != 0x80; });
  refusal->insert(kind.size(), joined("line ", std::ranges::count(before, '\n') + 1, ", column ", column + 1,
                                      ':', any_text));
  statement_.text.erase(mark, 1);
}

std::vector<std::string> expectation::find_differences(const outcome& found) const {
  std::vector<std::string> differences;
  if (checks_rows_) compare_rows(found.rows, differences);
  compare_messages(found.messages, differences);
  return differences;
}

void expectation::compare_rows(std::vector<std::string> found, std::vector<std::string>& differences) const {
  auto expected = rows_;
  if (expected.empty() || expected.front().starts_with('['))
    std::ranges::transform(found, found.begin(), drop_names);
  if (!is_ordered_) {
    std::ranges::sort(expected);
    std::ranges::sort(found);
  }
  if (found == expected) return;
  differences.push_back("expected " + show_rows(expected));
  differences.push_back("found    " + show_rows(found));
}

void expectation::compare_messages(std::vector<std::string> found,
                                   std::vector<std::string>& differences) const {
  bool lacks_remedy = false;
  for (const auto& pattern : patterns_) {
    const auto match = std::ranges::find_if(found, [&](const auto& each) { return matches(pattern, each); });
    if (match != found.end()) {
      found.erase(match);
      continue;
    }
    differences.push_back("missing: " + pattern);
    lacks_remedy = lacks_remedy || pattern.starts_with("try ");
  }
  for (const auto& each : found)
    if (lacks_remedy || !each.starts_with("try ")) differences.push_back("unexpected: " + each);
}

} // namespace pessoa::sql_cases
