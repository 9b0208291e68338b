// A Bloom filter of all keys of a table. It answers most lookups of absent keys with one cache miss, whereas LevelDB searches its
// write buffers, and an index and a filter in each file of level 0 and in each other level.
//
// It is built from a scan once enough lookups have missed to pay for that, and again when it is too small or has many deleted keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace pessoa::persistence {

class key_filter {
public:
  // With 0 it is never built.
  explicit key_filter(size_t bytes_max = 0) : words_max_(bytes_max / sizeof(uint64_t)) {}

  [[nodiscard]] bool may_contain(std::string_view key) const;
  void add(std::string_view key);
  // A key that may_contain() has let through was absent.
  void count_miss() { ++misses_; }

  [[nodiscard]] bool needs_rebuild(uint64_t entries) const;
  // Begins a rebuild: the caller adds every key next.
  void clear(uint64_t entries);
  [[nodiscard]] size_t bytes() const { return words_.size() * sizeof(uint64_t); }

private:
  [[nodiscard]] size_t words_for(uint64_t entries) const;

  size_t words_max_;
  std::vector<uint64_t> words_; // all bits of a key lie in one
  uint64_t keys_ = 0, misses_ = 0;
};

} // namespace pessoa::persistence
