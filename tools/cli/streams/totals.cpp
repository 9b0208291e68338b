#include "tools/cli/streams/totals.hpp"

#include "services/program/json.hpp"

#include <bit>
#include <charconv>
#include <cmath>

namespace pessoa::cli {

namespace {

using function = aggregate_column::function;

// Holds every int64_t exactly on x86-64 and arm64.
long double widened(const number& value) {
  const auto* whole = std::get_if<int64_t>(&value);
  return whole != nullptr ? static_cast<long double>(*whole) : std::get<double>(value);
}

number sum_of(const number& a, const number& b) {
  int64_t exact = 0;
  if (a.index() == 1 && b.index() == 1
      && !__builtin_add_overflow(std::get<int64_t>(a), std::get<int64_t>(b), &exact))
    return exact;
  return static_cast<double>(widened(a)) + static_cast<double>(widened(b));
}

} // namespace

std::string number_as_json(const number& value) {
  if (const auto* whole = std::get_if<int64_t>(&value)) return std::to_string(*whole);
  const auto* real = std::get_if<double>(&value);
  if (real == nullptr || !std::isfinite(*real)) return "null";
  char text[32];
  return {text, std::to_chars(text, text + sizeof text, *real).ptr};
}

// For each number its kind, and unless it is NULL eight bytes, the lowest first.
std::string numbers::encode() const {
  std::string out;
  for (const auto& value : values) {
    out += static_cast<char>(value.index());
    if (value.index() == 0) continue;
    const auto bits = value.index() == 1 ? static_cast<uint64_t>(std::get<int64_t>(value))
                                         : std::bit_cast<uint64_t>(std::get<double>(value));
    for (int i = 0; i < 8; ++i)
      out += static_cast<char>(bits >> (8 * i));
  }
  return out;
}

numbers numbers::decode(std::string_view bytes) {
  numbers out;
  for (size_t at = 0; at < bytes.size();) {
    const char kind = bytes[at++];
    auto& value = out.values.emplace_back();
    if (kind == 0) continue;
    if ((kind != 1 && kind != 2) || bytes.size() - at < 8)
      throw std::invalid_argument{"these are not the numbers of pessoa streams"};
    uint64_t bits = 0;
    for (int i = 0; i < 8; ++i)
      bits |= uint64_t{static_cast<uint8_t>(bytes[at++])} << (8 * i);
    value = kind == 1 ? number{static_cast<int64_t>(bits)} : number{std::bit_cast<double>(bits)};
  }
  return out;
}

numbers totals::initial() const {
  numbers state;
  for (size_t i = 0; i < columns_.size(); ++i)
    state.values.insert(state.values.end(), {int64_t{0}, std::monostate{}});
  return state;
}

void totals::fold(numbers& state, size_t column, int64_t count, const number& value) const {
  std::get<int64_t>(state.values.at(2 * column)) += count;
  auto& total = state.values.at(2 * column + 1);
  const auto of = columns_[column].of;
  if (value.index() == 0) return;
  if (total.index() != 0 && (of == function::sum || of == function::mean))
    total = sum_of(total, value);
  else if (total.index() == 0
           || (of == function::min ? widened(value) < widened(total) : widened(value) > widened(total)))
    total = value;
}

void totals::add(numbers& state, const numbers& record) const {
  for (size_t i = 0; i < columns_.size(); ++i)
    if (const auto& value = record.values.at(i); value.index() != 0 || columns_[i].of == function::count)
      fold(state, i, 1, value);
}

void totals::merge(numbers& state, const numbers& other) const {
  for (size_t i = 0; i < columns_.size(); ++i)
    fold(state, i, std::get<int64_t>(other.values.at(2 * i)), other.values.at(2 * i + 1));
}

std::string totals::members(const numbers& state) const {
  std::string out;
  for (size_t i = 0; i < columns_.size(); ++i) {
    const auto& count = state.values.at(2 * i);
    auto value = columns_[i].of == function::count ? count : state.values.at(2 * i + 1);
    if (columns_[i].of == function::mean && value.index() != 0)
      value = static_cast<double>(widened(value) / widened(count));
    out += (i == 0 ? "" : ",") + program::print(columns_[i].name) + ":" + number_as_json(value);
  }
  return out;
}

} // namespace pessoa::cli
