// Knows which member reads which partition of a topic, and since when. Told of every record that a member of
// a group has read, in any order between members. A partition changes hands with the first record that
// another member reads and no member has read before.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace pessoa::bench {

class group_witness {
public:
  static constexpr int nobody = -1;

  explicit group_witness(int partitions);

  void saw(int member, int partition, int64_t offset);
  // It was told to end, or killed: it reads nothing new, and may not print what it has in hand.
  void ends(int member);

  // The time between two calls of next_span().
  struct span {
    double last_move =
        0; // when the last partition that changed hands was read by its new reader; 0: none did
    int moved = 0;
    double staying_gap = 0; // seconds without a record, the longest of a partition that stayed where it was
    double moving_gap = 0;  // the longest of one that moved
  };
  // Ends a span and begins the next one. For the partitions of the member that is paused it goes on.
  span next_span(int paused = nobody);
  // Since the span began these members alone have read every partition, and share them evenly.
  [[nodiscard]] bool settled(const std::set<int>& members) const;
  // The members' shares as text, for the error when they do not settle.
  [[nodiscard]] std::string explain(const std::set<int>& members) const;

  struct verdict {
    uint64_t read = 0, repeated = 0, skipped = 0;
    uint64_t dropped =
        0; // that a member had in hand when it ended: one at most, behind the last that it printed
  };
  [[nodiscard]] verdict judge() const;

private:
  struct partition {
    int reader = nobody;
    double taken = 0, last = 0; // the reader's first record, and the newest one
    double gap_from = 0, gap = 0;
    bool moved = false;
    int64_t next = -1;
    // Below `next`: their reader may not have reported them yet. With the member that may have dropped the record.
    std::map<int64_t, int> missing;
  };
  [[nodiscard]] std::vector<int> shares(const std::set<int>& members) const; // under guard_

  mutable std::mutex guard_;
  std::vector<partition> partitions_;
  std::set<int> ended_;
  double span_from_ = 0;
  verdict seen_;
};

} // namespace pessoa::bench
