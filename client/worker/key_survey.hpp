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
  key_survey(std::vector<std::string> topics, int32_t partitions)
      : keys_(std::make_shared<split_keys>(std::move(topics), partitions)) {}

  [[nodiscard]] const std::shared_ptr<split_keys>& keys() const { return keys_; }
  // Comes between split_keys::use() and the commit of those records' results. Error also: invalid_record (a key is split).
  routine<void> check(cluster_access& cluster);

private:
  struct unread_part {
    topic_info topic; // only its name and id
    int32_t partition = 0;
    offset_range range;
  };
  routine<void> survey(cluster_access& cluster);
  routine<void> find_unread(cluster_access& cluster, std::string topic, std::vector<unread_part>& parts);
  routine<void> read_next(cluster_access& cluster, unread_part& part, uint32_t bytes_max);

  std::shared_ptr<split_keys> keys_;
  std::map<topic_partition, int64_t> positions_;
  std::weak_ptr<void> running_;        // ends with the survey's routine, also if its task is dropped
  uint64_t begun_ = 0, completed_ = 0; // the number of the last survey
};

} // namespace pessoa::client
