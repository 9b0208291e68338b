#include "services/types/binary_decimal.hpp"

#include <fmt/format.h>

#include <charconv>
#include <vector>

namespace pessoa::types {

namespace {

constexpr size_t group_digits = 9;
constexpr uint64_t group_base = 1'000'000'000;
constexpr size_t decimal_bytes_max = 4153; // hold decimal_digits_max digits

bool is_negative(std::string_view bytes) { return !bytes.empty() && static_cast<uint8_t>(bytes[0]) >= 0x80; }

void negate(std::string& bytes) {
  unsigned carry = 1;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    carry += static_cast<uint8_t>(~*byte);
    *byte = static_cast<char>(carry);
    carry >>= 8U;
  }
}

std::string_view without_sign_extension(std::string_view bytes) {
  while (bytes.size() > 1 && bytes[0] == (is_negative(bytes.substr(1)) ? '\xff' : '\0'))
    bytes.remove_prefix(1);
  return bytes;
}

// number = number * factor + addend, where the number's digits in `Base` begin with the lowest.
template <uint64_t Base>
void multiply_add(std::vector<uint32_t>& number, uint64_t factor, uint64_t addend) {
  for (auto& digit : number) {
    addend += digit * factor;
    digit = static_cast<uint32_t>(addend % Base);
    addend /= Base;
  }
  for (; addend != 0; addend /= Base)
    number.push_back(static_cast<uint32_t>(addend % Base));
}

std::string to_digits(std::string_view magnitude) {
  std::vector<uint32_t> groups;
  for (size_t at = 0; at < magnitude.size(); at += 4) {
    uint64_t factor = 1, addend = 0;
    for (const char byte : magnitude.substr(at, 4)) {
      factor <<= 8U;
      addend = addend << 8U | static_cast<uint8_t>(byte);
    }
    multiply_add<group_base>(groups, factor, addend);
  }
  if (groups.empty()) return "0";
  auto digits = std::to_string(groups.back());
  for (auto group = groups.rbegin() + 1; group != groups.rend(); ++group)
    digits += fmt::format("{:09}", *group);
  return digits;
}

} // namespace

result<std::string> format_decimal(std::string_view unscaled, int32_t scale) {
  std::string magnitude{without_sign_extension(unscaled)};
  if (magnitude.size() > decimal_bytes_max)
    return error{ec::invalid_record,
                 "the decimal has more than " + std::to_string(decimal_digits_max) + " digits"};
  if (is_negative(unscaled)) negate(magnitude);
  auto text = to_digits(magnitude);
  if (scale < 0 || scale > decimal_digits_max) {
    text += "e" + std::to_string(-int64_t{scale});
  } else if (const auto places = static_cast<size_t>(scale); places > 0) {
    if (text.size() <= places) text.insert(0, places + 1 - text.size(), '0');
    text.insert(text.size() - places, 1, '.');
  }
  return is_negative(unscaled) ? "-" + text : text;
}

std::string to_twos_complement(std::string_view digits, bool negative) {
  std::vector<uint32_t> words;
  for (size_t at = 0; at < digits.size(); at += group_digits) {
    const auto group = digits.substr(at, group_digits);
    uint64_t factor = 1, addend = 0;
    for (size_t i = 0; i < group.size(); ++i)
      factor *= 10;
    std::from_chars(group.begin(), group.end(), addend);
    multiply_add<uint64_t{1} << 32U>(words, factor, addend);
  }
  std::string bytes(1, '\0');
  for (auto word = words.rbegin(); word != words.rend(); ++word)
    for (const unsigned shift : {24U, 16U, 8U, 0U})
      bytes += static_cast<char>(*word >> shift);
  if (negative) negate(bytes);
  return std::string{without_sign_extension(bytes)};
}

} // namespace pessoa::types
