#include "protocol/group/idle_groups.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

namespace {

// The time from which the group's retention counts. None: it has offsets, and they never expire.
std::optional<timestamp> retained_since(timestamp emptied, timestamp oldest_commit,
                                        const group_settings& settings) {
  if (!settings.offsets_retention && oldest_commit != no_timestamp) return std::nullopt;
  return std::max(emptied, oldest_commit);
}

} // namespace

void idle_groups::add(const consumer_group& group, const group_settings& settings) {
  ++count_;
  note_retention(retained_since(group.emptied(), group.offsets().oldest_commit(), settings));
  topics_.merge(group.offsets().topics());
}

void idle_groups::note_retention(std::optional<timestamp> since) {
  if (since) retained_since_ = std::min(*since, retained_since_.value_or(*since));
}

bool idle_groups::needs_survey(timestamp cutoff, const std::set<topic_id>& deleted) const {
  if (!due_.empty()) return false;
  if (!surveyed_ || (retained_since_ && *retained_since_ <= cutoff)) return true;
  return std::any_of(deleted.begin(), deleted.end(), [&](auto& topic) { return topics_.contains(topic); });
}

void idle_groups::on_survey(const stored_groups& found,
                            const std::map<std::string, consumer_group>& in_memory, timestamp cutoff,
                            const group_settings& settings) {
  *this = {};
  surveyed_ = true;
  topics_ = found.topics;
  for (auto& [name, group] : found.summaries) {
    if (in_memory.contains(name)) continue;
    ++count_;
    const auto since = retained_since(group.emptied, group.oldest_commit, settings);
    if (group.has_surveyed_topic || (since && *since <= cutoff))
      due_.push_back(name); // add() notes what is left of it
    else
      note_retention(since);
  }
}

std::vector<std::string> idle_groups::take_due(size_t count_max) {
  if (due_.size() <= count_max) return std::exchange(due_, {});
  auto first = due_.end() - static_cast<std::ptrdiff_t>(count_max);
  std::vector<std::string> out{first, due_.end()};
  due_.erase(first, due_.end());
  return out;
}

} // namespace pessoa::protocol
