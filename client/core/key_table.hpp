// Remembers where each key lies, in 16 bytes for each of its slots. Keys are told apart by 62 bits of their hashes. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace pessoa::client {

// Where the records of one key lie. Tombstones alone do not contradict each other.
struct key_places {
  int32_t first = -1, other = -1;
  bool has_value = false;

  void add(int32_t partition, bool is_value) {
    if (first < 0) first = partition;
    if (partition != first) other = partition;
    has_value = has_value || is_value;
  }
  [[nodiscard]] bool is_split() const { return other >= 0 && has_value; }
};

class key_table {
public:
  struct entry {
    key_places places = {};
    bool is_used = false; // one of its records counts towards the reader's results

    [[nodiscard]] bool empty() const { return places.first < 0; }
    void add(const entry& more);
  };

  [[nodiscard]] entry find(std::string_view key) const;
  // Returns all that is known of the key. Requires: !more.empty().
  entry add(std::string_view key, const entry& more);
  [[nodiscard]] size_t size() const { return size_; }

private:
  struct slot {
    uint64_t tag = 0; // the hash, with two flags in its lowest bits
    int32_t first = -1, other = -1;

    [[nodiscard]] entry content() const;
  };
  // Of the slot that has this hash, or else of a free one. Requires: there are slots.
  [[nodiscard]] size_t index_of(uint64_t hash) const;
  void grow();

  std::vector<slot> slots_; // a power of two, and at most three quarters full
  size_t size_ = 0;
};

} // namespace pessoa::client
