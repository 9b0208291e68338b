// The order in which `topic copy` writes the records of several partitions. Pure.
#pragma once

#include "pessoa/record.hpp"

#include <deque>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace pessoa::cli {

// Keeps the order within each partition, and takes the oldest of their next records first.
class partition_merge {
public:
  struct entry {
    int32_t partition = 0;
    int64_t offset = 0;
    client::record record;
  };

  // For each partition, the offset at which it begins.
  explicit partition_merge(std::vector<int64_t> positions);

  void add(const client::received& record);
  // Whether further records of the partition will be added. At first they will.
  void expect(int32_t partition, bool more);
  // None while a partition that expects records has none, because its next one may be the oldest.
  std::optional<entry> take();

  // For each partition, the offset behind the last record that was taken.
  [[nodiscard]] const std::vector<int64_t>& positions() const { return positions_; }
  [[nodiscard]] size_t waiting_bytes(int32_t partition) const {
    return lanes_.at(static_cast<size_t>(partition)).bytes;
  }

private:
  struct lane {
    std::deque<entry> waiting;
    size_t bytes = 0;
    bool expects_more = true;
  };
  // Brings `heads_` and `awaited_` up to date with one lane, whose former head is no longer in `heads_`.
  void line_up(int32_t partition);

  std::vector<int64_t> positions_;
  std::vector<lane> lanes_;
  std::set<std::pair<int64_t, int32_t>> heads_; // time and partition of each lane's next record
  std::set<int32_t> awaited_;
};

// The keys of a table that lie in several partitions. Of the last record in each, the one with the latest time is the key's
// newest version. Times need not rise within a partition, so the merge alone could put an older version behind it.
class newest_versions {
public:
  // Every record of the table, in the order of each partition. It keeps each key in memory.
  void note(const client::received& record);
  // After the last note(). Returns their number.
  size_t drop_whole_keys();

  // Keys whose newest version the records do not tell.
  struct doubts {
    size_t count = 0;
    std::string example; // the least
  };
  // A tombstone that is later than another partition's value has deleted the row, or has only cleared the partition from which
  // the row was moved with its old time. Of two values with the same time either may be newer; the higher partition's wins.
  doubts settle_doubts(bool keeps_rows);

  // Whether the key's newest version lies before these positions, and this record would replace it.
  [[nodiscard]] bool is_outdated(const partition_merge::entry& taken,
                                 const std::vector<int64_t>& positions) const;

private:
  struct version {
    int64_t time_ms = 0;
    bool is_value = false; // a tombstone of the same time has only moved the row out of its partition
    int32_t partition = 0;
    int64_t offset = 0;
    size_t value_hash = 0;
    // Of a tombstone: a row that it has moved out has at least this time. None if its partition had no row to move.
    std::optional<int64_t> moved_time_ms = {};
    friend auto operator<=>(const version&, const version&) = default;
  };
  struct passage {
    int64_t next = 0;
    bool has_gap = false; // compaction may have removed a row before its tombstone
  };
  static bool settle(std::vector<version>& versions, bool keeps_row);

  std::map<int32_t, passage> passages_;                        // by partition
  std::unordered_map<std::string, std::vector<version>> last_; // one for each of the key's partitions
};

} // namespace pessoa::cli
