// Places a producer's keys in one table as the table's other writers do. It learns their partitioner from samples of the
// partitions, and asks for more only while the partitioners that fit disagree on the key at hand.
// docs/internals/protocols/key-placement.md
//
// Pure and not thread-safe.
#pragma once

#include "schema/partitioners.hpp"
#include "schema/seams/clock.hpp"

#include <optional>
#include <variant>
#include <vector>

namespace pessoa::client {

class key_placement {
public:
  struct needs_samples {};
  struct none_fits {};
  using verdict = std::variant<partition_id, needs_samples, none_fits>;

  struct question {
    partition_id partition;
    offset from = no_offset; // no_offset: the partition's first sample
  };
  struct answer {
    partition_id partition;
    std::optional<sampled_keys> sample; // none: its leader has not given one
  };

  // Requires: partitions > 0.
  explicit key_placement(int32_t partitions);

  // A key that has been placed stays in its partition, unless none fits afterwards.
  verdict place(byte_view key, instant now);

  // The next round, after needs_samples.
  std::vector<question> ask();
  void take(const std::vector<answer>& round, instant now);

  [[nodiscard]] int32_t partitions() const { return static_cast<int32_t>(cursors_.size()); }

private:
  struct cursor {
    offset next = no_offset;
    bool was_asked = false, is_at_end = false;
  };
  [[nodiscard]] bool is_stale(instant now) const;
  verdict give(verdict told);

  partitioner_set fitting_ = partitioner_set::all(); // the sampled keys, and those placed here
  std::vector<cursor> cursors_;
  size_t turn_ = 0; // the partition with which the next round begins
  size_t unasked_;
  uint64_t keys_ = 0;
  instant sampled_at_{};
  bool was_used_ = false; // the last round has led to a verdict
};

} // namespace pessoa::client
