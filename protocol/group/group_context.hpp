// The inputs that the rules of a group get with each call.
#pragma once

#include "protocol/group/decision_queue.hpp"
#include "protocol/group/group_settings.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

// Ids for members: each is given once, in all lives of a coordinator.
class member_ids {
public:
  explicit member_ids(leader_epoch life) : life_(life) {}
  std::string next(std::string_view client_id);
  // For queues and their claims. Never 0.
  int64_t next_claim() { return (int64_t{life_.value()} << 32U) + static_cast<int64_t>(++count_); }

private:
  leader_epoch life_;
  uint64_t count_ = 0;
};

// The topics of the cluster, as far as the coordinator's node has heard of them. They do not change within a call.
class group_topics {
public:
  struct topic {
    topic_id id;
    int32_t partitions = 0;
    friend bool operator==(const topic&, const topic&) = default;
  };
  virtual ~group_topics() = default;
  // Another one after each change.
  [[nodiscard]] virtual int64_t version() const = 0;
  [[nodiscard]] virtual std::optional<topic> find(const std::string& name) const = 0;
  [[nodiscard]] virtual std::string name_of(const topic_id& id) const = 0;  // empty: there is none
  [[nodiscard]] virtual std::string owner_of(const topic_id& id) const = 0; // likewise
  [[nodiscard]] virtual std::vector<std::string> names() const = 0;
  // In which racks it has replicas.
  [[nodiscard]] virtual std::set<std::string> racks_of(const partition_key& partition) const = 0;
  [[nodiscard]] virtual leader_epoch
  epoch_of(const partition_key& partition) const = 0; // no_epoch: there is none
  // Whether the topic exists, and compaction removes its records.
  [[nodiscard]] virtual bool is_compacted(const std::string& name) const = 0;
  [[nodiscard]] virtual int32_t feature_level() const = 0;                // of the cluster
  [[nodiscard]] virtual bool has_due_times(const topic_id& id) const = 0; // index.due
  // Whether records below this offset may have been lost after consumers had read them.
  [[nodiscard]] virtual bool may_have_lost_records(const partition_key& partition, offset end) const = 0;
};

// As members of the classic protocol are told. Topics that are gone are left out.
std::string assignment_of(const std::set<partition_key>& partitions, const group_topics& topics);

class epoch_doubts;

struct group_context {
  decision_queue& out;
  const group_settings& settings;
  member_ids& ids;
  const group_topics& topics;
  epoch_doubts& doubts;
  instant now;
  timestamp wall;
  uint64_t connection = 0; // that the request came on; later ones have higher numbers
};

} // namespace pessoa::protocol
