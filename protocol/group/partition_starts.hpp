// Tells the partitions that are younger than a group's interest in their topic. Pure.
//
// The group begins these at their start, because a consumer with auto.offset.reset=latest would skip their first records. For that, the
// log has the size of each topic at the moment when the group first named it. docs/internals/protocols/groups.md
#pragma once

#include "protocol/group/group_context.hpp"

#include <functional>
#include <map>

namespace pessoa::protocol {

// In which version of the topics this coordinator has first seen each of them. Not stored.
class topic_arrivals {
public:
  void look(const group_topics& topics);
  // Requires: a look at that version, and one since the topic exists.
  [[nodiscard]] bool came_after(const topic_id& id, int64_t version) const;

private:
  std::map<topic_id, int64_t> versions_;
  std::optional<int64_t> version_; // of the last look
};

// The topics that a group reads or waits for.
struct group_interest {
  std::map<std::string, std::vector<std::string>> subscriptions; // by member
  std::set<std::string> newly_matched;                           // by a pattern that is older than they are
  std::set<topic_id> with_offsets;
};

class partition_starts {
public:
  using predicate = std::function<bool(const std::string& name, const topic_id& id)>;

  explicit partition_starts(std::string group) : group_(std::move(group)) {}

  void apply(const group_topic_noted& record) { noted_[record.name] = {record.topic, record.partitions}; }
  // After each change of the interest or of the topics. These two return the records of their changes.
  std::vector<group_record> note(const group_interest& interest, const group_topics& topics,
                                 topic_arrivals& arrivals);
  std::vector<group_record> forget_if(const predicate& matches);

  [[nodiscard]] bool is_younger(const partition_key& partition, const group_topics& topics) const;

private:
  // For each name: since which version of the topics its oldest subscriber is in the group.
  std::map<std::string, int64_t> oldest_subscribers(const group_interest& interest, int64_t version);

  std::string group_;
  std::map<std::string, group_topics::topic> noted_; // a nil id: it does not exist yet
  std::map<std::string, int64_t> members_since_;     // versions of the topics; not stored
};

} // namespace pessoa::protocol
