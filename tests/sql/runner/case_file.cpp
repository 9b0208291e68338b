#include "tests/sql/runner/case_file.hpp"

#include "schema/base/json_io.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>

namespace pessoa::sql_cases {

namespace {

std::string cut_front(std::string& text, size_t size) {
  auto front = text.substr(0, size);
  text.erase(0, text.find_first_not_of(' ', front.size()));
  return front;
}

} // namespace

std::string line::take_word() { return cut_front(text, text.find(' ')); }

std::string line::take_text() {
  if (!text.starts_with('"')) return take_word();
  const auto spelt = cut_front(text, find_string_end(text, 0));
  const auto parsed = json_io::try_parse<nlohmann::json>(spelt);
  if (!parsed.is_string()) fail(spelt + " is no JSON string");
  return parsed.get<std::string>();
}

size_t line::take_count() {
  const auto word = take_word();
  size_t count = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), count);
  if (error != std::errc{} || end != word.data() + word.size()) fail("'" + word + "' is no count");
  return count;
}

bool line::take(std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  cut_front(text, prefix.size());
  return true;
}

void line::expect_end() const {
  if (!text.empty()) fail("unexpected '" + text + "'");
}

std::vector<block> read_blocks(const std::filesystem::path& file) {
  std::ifstream in{file};
  if (!in) throw format_error{0, "cannot open the file"};
  std::vector<block> blocks;
  std::string text;
  for (size_t number = 1; std::getline(in, text); ++number) {
    const auto begin = text.find_first_not_of(' ');
    if (begin == std::string::npos || text[begin] == '#') continue;
    line next{number, text.substr(begin, text.find_last_not_of(' ') + 1 - begin)};
    if (begin == 0)
      blocks.push_back({std::move(next)});
    else if (blocks.empty())
      next.fail("the first line is indented");
    else
      blocks.back().body.push_back(std::move(next));
  }
  return blocks;
}

size_t find_string_end(std::string_view json, size_t begin) {
  auto at = begin + 1;
  while (at < json.size() && json[at] != '"')
    at += json[at] == '\\' ? 2 : 1;
  return std::min(at + 1, json.size());
}

} // namespace pessoa::sql_cases
