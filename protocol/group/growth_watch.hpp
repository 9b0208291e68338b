// Tells when a stable classic group needs a round, because a subscribed topic has appeared or grown. Pure.
//
// An assignor that has not heard of the newest partitions leaves out the last one. Nothing is stored, so a new coordinator comes to the
// same result. An assignor may also leave it out on purpose, or have old metadata, so each size of a topic causes only a few rounds.
#pragma once

#include "protocol/group/group_context.hpp"

#include <map>

namespace pessoa::protocol {

class growth_watch {
public:
  // `reach`: for each subscribed topic, one past the highest partition that a member has or is giving up.
  void on_assignment(const std::map<std::string, int64_t>& reach);
  // Requires: the group is stable. After true, the caller begins a round.
  bool wants_round(const group_topics& topics, instant now);

private:
  struct watched_topic {
    int64_t reach = 0;
    group_topics::topic seen = {};
    size_t rounds = 0;            // that were begun for `seen`
    instant due = instant::max(); // of the next one
  };

  void look(const group_topics& topics, instant now);

  std::map<std::string, watched_topic> watched_;
  std::optional<int64_t> version_; // of the topics, at the last look
  instant due_ = instant::max();
};

} // namespace pessoa::protocol
