#include "persistence/table/key_filter.hpp"

#include <algorithm>
#include <functional>

namespace pessoa::persistence {

namespace {

constexpr uint64_t filter_misses_min = 1000, scanned_entries_per_miss = 32;

struct filter_position {
  size_t word;
  uint64_t bits;
};

filter_position filter_position_of(std::string_view key, size_t words) {
  const uint64_t hash = std::hash<std::string_view>{}(key);
  const auto bit = [hash](unsigned shift) { return uint64_t{1} << (hash >> shift & 63U); };
  return {static_cast<size_t>((hash >> 32U) * words >> 32U), bit(0) | bit(6) | bit(12)};
}

} // namespace

bool key_filter::may_contain(std::string_view key) const {
  if (words_.empty()) return true;
  const auto at = filter_position_of(key, words_.size());
  return (words_[at.word] & at.bits) == at.bits;
}

void key_filter::add(std::string_view key) {
  if (words_.empty()) return;
  const auto at = filter_position_of(key, words_.size());
  keys_ += (words_[at.word] & at.bits) == at.bits ? 0 : 1;
  words_[at.word] |= at.bits;
}

// 32 bits for each key, so that the table can grow.
size_t key_filter::words_for(uint64_t entries) const { return std::min<size_t>(entries / 2 + 1, words_max_); }

bool key_filter::needs_rebuild(uint64_t entries) const {
  if (misses_ < filter_misses_min + entries / scanned_entries_per_miss) return false;
  return words_for(entries) > words_.size() || keys_ > 2 * entries;
}

void key_filter::clear(uint64_t entries) {
  words_ = std::vector<uint64_t>{}; // freed first
  words_.resize(words_for(entries));
  keys_ = misses_ = 0;
}

} // namespace pessoa::persistence
