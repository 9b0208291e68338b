#include "services/sql/evaluator/similar_names.hpp"

#include "schema/base/text.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/sql/values/data_error.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr size_t swapped_name_size_min = 3, edited_name_size_min = 4, compared_name_bytes_max = 256;

// A name that is not UTF-8 must not make its record bad.
std::string without_case(std::string_view name) {
  try {
    return to_lower(name);
  } catch (const data_error&) {
    return lower_case(name);
  }
}

// One element for each character, made of its bytes.
std::u32string letters_of(std::string_view name) {
  std::u32string out;
  for (const char c : without_case(name))
    if (const auto byte = static_cast<unsigned char>(c); (byte & 0xc0U) == 0x80 && !out.empty())
      out.back() = out.back() << 8U | byte;
    else if (c != '_' && c != '-' && c != ' ')
      out += byte;
  return out;
}

} // namespace

bool are_similar(std::string_view a, std::string_view b) {
  if (a == b) return true;
  if (std::max(a.size(), b.size()) > compared_name_bytes_max) return false;
  const auto first = letters_of(a), second = letters_of(b);
  std::u32string_view left = first, right = second;
  for (; !left.empty() && right.starts_with(left.front()); left.remove_prefix(1))
    right.remove_prefix(1);
  for (; !left.empty() && right.ends_with(left.back()); left.remove_suffix(1))
    right.remove_suffix(1);
  if (left.empty() && right.empty()) return true;
  const auto is_digit = [](char32_t c) { return c >= '0' && c <= '9'; };
  if (std::ranges::any_of(left, is_digit) || std::ranges::any_of(right, is_digit)) return false;
  const auto size = std::max(first.size(), second.size());
  if (left.size() == 2 && right.size() == 2)
    return size >= swapped_name_size_min && left[0] == right[1] && left[1] == right[0];
  return size >= edited_name_size_min && left.size() <= 1 && right.size() <= 1;
}

bool are_similar(const member_path& a, const member_path& b) {
  return std::ranges::equal(a, b, [](const path_step& one, const path_step& other) {
    return one.index == other.index && are_similar(one.name, other.name);
  });
}

} // namespace pessoa::sql
