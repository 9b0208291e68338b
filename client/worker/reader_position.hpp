// The stored position of a reader, and the one check of whether the reader can go on from it. The reader only chooses the remedy.
//
// A position says: "I have the records below this offset of this topic". The check takes the cases in the order of
// `position_fate`, because each needs the earlier ones ruled out: offsets compare only within one lineage of topics, and a
// log's start and marks matter only while it has the reader's history. A part of the position or of the partition's state that
// is not given is not judged.
//
// Two losses do not show here. Older disks use epochs again; write_receipt.hpp finds that by a record. And a restore makes new
// epochs, so it hides a truncation that was filled up before the backup.
//
// Pure. docs/internals/protocols/positions.md
#pragma once

#include "client/core/deletion_watch.hpp"
#include "pessoa/cluster.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::client {

// Each reader stores these in a form of its own.
struct reader_position {
  std::string topic_id = {};
  int64_t offset = -1; // of the next record; -1: the log's start, wherever that is
  int32_t epoch = -1;  // its leader had all records below `offset`; -1: unknown
  deletion_watch deletions = {};
};

// As found after the position was stored.
struct partition_state {
  const topic_info* topic =
      nullptr; // null: the caller knows that it is the position's, and has the partition
  int32_t index = 0;
  std::optional<int64_t> start = {}, end = {};
  std::optional<int64_t> epoch_end = {}; // of the position's epoch, as the leader tells it
  std::optional<deletion_marks> marks = {};
};

enum class position_fate : uint8_t {
  // Another topic has the name. Ids are never used again, and a copy from a cut names its last four origins.
  replaced,
  // A copy without origins, as from a backup without a cut. It may or may not have the reader's records.
  unknown_copy,
  // A mirror of the position's topic. Its ends are recorded at its promotion, so no offset can be judged yet.
  unpromoted,
  // A copy that lacks [from, to). It has an origin's records only below the stable end of each restore since: from there on,
  // it lacks the transactions that were open, and their producers repeat them. A partition that it lacks ends at 0.
  ahead_of_restore,
  partition_missing,
  // The log has lost [from, to), and other records may have those offsets. Each leader begins a new epoch at its log's end, so
  // an epoch that ends below the position shows the loss, however far the log has grown again.
  truncated,
  // Retention or a deletion has removed [from, to) before the reader got there.
  expired,
  // Compaction has removed tombstones in [from, to), surely or possibly. deletion_watch.hpp has the premises.
  deletions_missed,
  deletions_in_doubt,
  // The reader can go on, and stores the new id from now on.
  restored,
  // The reader can go on. A restore from a bucket keeps the id, so a reader whose position is not restored with the cluster
  // must give each such origin an id of its own first.
  same,
};

struct position_verdict {
  position_fate is = position_fate::same;
  int64_t from = 0, to = 0;
  // How many restores lie between the position's topic and the present one. None: that is not known to descend from it.
  std::optional<size_t> restores = 0;
};

[[nodiscard]] position_verdict check_position(const reader_position& stored, const partition_state& now);

// Its first step, which needs only the id: replaced, unknown_copy, unpromoted, restored or same.
[[nodiscard]] position_verdict check_topic(const std::string& stored_id, const topic_info& now);
// Whether it is the topic with that id, or is known to be a copy of it.
[[nodiscard]] inline bool descends_from(const topic_info& topic, const std::string& id) {
  return check_topic(id, topic).restores.has_value();
}

// A mirror whose records are all its source's, up to ends that are not known yet.
[[nodiscard]] inline bool is_unpromoted(const topic_info& topic) {
  return topic.mirror && topic.restoring && !topic.origins.empty();
}

// Of an origin's `ends` or `stable_ends`. A partition that was added after the cut has no records of the origin.
[[nodiscard]] inline int64_t end_in(const std::vector<int64_t>& ends, int32_t partition) {
  return partition < std::ssize(ends) ? ends[static_cast<size_t>(partition)] : 0;
}

} // namespace pessoa::client
