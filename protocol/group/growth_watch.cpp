#include "protocol/group/growth_watch.hpp"

#include <algorithm>
#include <array>

namespace pessoa::protocol {

namespace {

// Before each round. The first lets clients that watch their topics go first, the second outlasts a node that is behind, and the
// third the five minutes for which Kafka's clients keep their metadata.
constexpr std::array<duration, 3> growth_round_pauses{std::chrono::seconds{1}, std::chrono::seconds{10},
                                                      std::chrono::minutes{6}};

} // namespace

void growth_watch::on_assignment(const std::map<std::string, int64_t>& reach) {
  auto before = std::exchange(watched_, {});
  for (const auto& [name, partitions] : reach) {
    auto& topic = watched_[name] = before[name];
    topic.reach = partitions;
    topic.due = instant::max();
  }
  version_.reset();
}

void growth_watch::look(const group_topics& topics, instant now) {
  version_ = topics.version();
  due_ = instant::max();
  for (auto& [name, topic] : watched_) {
    const auto present = topics.find(name).value_or(group_topics::topic{});
    if (present != topic.seen || present.partitions <= topic.reach) topic = {topic.reach, present};
    if (present.partitions > topic.reach && topic.rounds < growth_round_pauses.size())
      topic.due = std::min(topic.due, now + growth_round_pauses.at(topic.rounds));
    due_ = std::min(due_, topic.due);
  }
}

bool growth_watch::wants_round(const group_topics& topics, instant now) {
  if (version_ != topics.version()) look(topics, now);
  if (now < due_) return false;
  due_ = instant::max();
  for (auto& [name, topic] : watched_)
    if (topic.due <= now) ++topic.rounds;
  return true;
}

} // namespace pessoa::protocol
