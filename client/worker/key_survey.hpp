// Reads the keys of all partitions for a worker that has only some, as far as split_keys needs them.
// docs/internals/protocols/split-keys.md
#pragma once

#include "client/core/split_keys.hpp"
#include "client/worker/cluster_access.hpp"

#include <map>
#include <memory>
#include <vector>

namespace pessoa::client {

// The tasks of a worker share it.
class key_survey {
public:
  key_survey(key_scope scope, int32_t partitions)
      : keys_(std::make_shared<split_keys>(std::move(scope), partitions)) {}

  [[nodiscard]] const std::shared_ptr<split_keys>& keys() const { return keys_; }
  // Comes between split_keys::use() and the commit of those records' results. Error also: invalid_record (a key is split).
  routine<void> check(cluster_access& cluster);
  // Whether a task without new records must check too, because another worker may have got the key of one of its strays.
  [[nodiscard]] bool is_due(instant now) const;
  // For a task that takes over a partition of a table. It uses the keys before its position again, and checks.
  // Those before the `committed` mark are read only when that is no longer trusted.
  routine<void> recall(cluster_access& cluster, topic_partition at, int64_t position,
                       std::optional<key_mark> committed);
  // To commit with an offset. Requires: the keys before `end` were recalled or used.
  [[nodiscard]] std::optional<key_mark> mark(const topic_partition& at, int64_t end) const;

private:
  struct unread_part {
    topic_info topic; // only its name and id
    int32_t partition = 0;
    offset_range range;
  };
  routine<void> survey(cluster_access& cluster);
  [[nodiscard]] std::optional<topic_partition> find_doubted_mark() const;
  routine<void> use_skipped_keys(cluster_access& cluster, topic_partition at);
  // The committed records of each partition, or of `only` one.
  routine<std::vector<unread_part>> find_parts(cluster_access& cluster, std::string topic,
                                               std::optional<int32_t> only);
  routine<void> read_next(cluster_access& cluster, unread_part& part, uint32_t bytes_max, bool is_used);

  std::shared_ptr<split_keys> keys_;
  std::map<topic_partition, int64_t> positions_, recalled_;
  std::map<topic_partition, key_mark> skipped_;
  instant due_at_{};
  std::weak_ptr<void> running_;        // ends with the survey's routine, also if its task is dropped
  uint64_t begun_ = 0, completed_ = 0; // the number of the last survey
};

} // namespace pessoa::client
