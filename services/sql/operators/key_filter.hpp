// A Bloom filter of a fixed size. The bits of one key lie in one word, so a test reads the memory once.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace pessoa::sql {

class key_filter {
public:
  // It takes that memory with its first key.
  explicit key_filter(size_t bytes) : word_count_(bytes / sizeof(uint64_t) + 1) {}

  void add(std::string_view key) {
    words_.resize(word_count_);
    const auto [word, bits] = place_of(key);
    words_[word] |= bits;
  }
  // False: it was not added.
  [[nodiscard]] bool may_have(std::string_view key) const {
    const auto [word, bits] = place_of(key);
    return !words_.empty() && (words_[word] & bits) == bits;
  }
  void clear() { words_ = {}; }

private:
  [[nodiscard]] std::pair<size_t, uint64_t> place_of(std::string_view key) const {
    constexpr int bits_per_key = 4, word_bits = 64;
    auto hash = std::hash<std::string_view>{}(key);
    uint64_t bits = 0;
    for (int i = 0; i < bits_per_key; ++i, hash /= word_bits)
      bits |= uint64_t{1} << hash % word_bits;
    return {hash % word_count_, bits};
  }

  size_t word_count_;
  std::vector<uint64_t> words_;
};

} // namespace pessoa::sql
