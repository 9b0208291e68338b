// The members of a queue at its coordinator. Each is assigned all partitions of its topics, so members need no fencing and
// are not stored: they come back to a new coordinator by themselves. Pure.
#pragma once

#include "protocol/group/group_context.hpp"

#include <map>

namespace pessoa::protocol {

class share_members {
public:
  consumer_group_heard heartbeat(const share_heartbeat& asked, const group_context& at);
  // Removes those whose sessions have ended.
  void expire(instant now);

  [[nodiscard]] bool empty() const { return members_.empty(); }
  [[nodiscard]] size_t size() const { return members_.size(); }
  [[nodiscard]] int32_t epoch() const { return epoch_; }
  [[nodiscard]] std::set<std::string> subscribed_topics() const;
  [[nodiscard]] std::vector<group_description::member> describe(const group_topics& topics) const;

private:
  struct member {
    std::optional<std::string> rack;
    std::string client_id, client_host;
    std::vector<std::string> topics;
    std::vector<group_topics::topic> assigned; // as it was last told
    int32_t epoch = 0;
    instant expires_at = {};

    [[nodiscard]] size_t bytes(const std::string& id) const;
    [[nodiscard]] std::set<partition_key> partitions() const;
  };

  // Returns false if the group is full.
  bool update(const share_heartbeat& asked, const group_context& at);

  std::map<std::string, member> members_;
  size_t bytes_ = 0;
  int32_t epoch_ = 0;
};

} // namespace pessoa::protocol
