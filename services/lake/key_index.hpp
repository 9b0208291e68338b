// The index from a key to its row. It is a cache, which is built from the data files.
#pragma once

#include "services/lake/spill_file.hpp"

#include <memory>
#include <string_view>
#include <vector>

namespace pessoa::lake {

// 128 bits, so that no two keys of a table have the same.
struct key_hash {
  uint64_t high = 0, low = 0;

  static key_hash of(std::string_view key);
  friend auto operator<=>(const key_hash&, const key_hash&) = default;
};

// A version of a key.
struct key_entry {
  key_hash key;
  int64_t timestamp_ms = 0;
  int32_t partition = 0;
  uint32_t position = 0; // of its row

  // The order of a partition counts. A topic that has replaced the row's may have other partitions, and then the timestamp does.
  [[nodiscard]] bool replaces(const key_entry& earlier) const {
    return partition == earlier.partition || timestamp_ms >= earlier.timestamp_ms;
  }
};

// Some entries of one data file, sorted by key, in a temporary file. Memory has only the first key of each block.
class key_run {
public:
  // `in` outlives it.
  static result<std::unique_ptr<key_run>> write(spill_file& in, std::vector<key_entry>& entries);
  key_run(const key_run&) = delete;
  key_run& operator=(const key_run&) = delete;
  ~key_run() { file_.discard(position_, count_ * sizeof(key_entry)); }

  // Reads each block at most once. Keys must be asked for in ascending order.
  class cursor {
  public:
    explicit cursor(const key_run& of) : run_(of) {}
    // Null if it has none.
    result<const key_entry*> find(const key_hash& key);

  private:
    const key_run& run_;
    size_t next_block_ = 0, next_entry_ = 0;
    std::vector<key_entry> block_;
  };

private:
  key_run(const spill_file& in, size_t count) : file_(in), position_(in.size()), count_(count) {}

  const spill_file& file_;
  size_t position_, count_;
  std::vector<key_hash> first_keys_;
};

} // namespace pessoa::lake
