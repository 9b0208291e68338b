#include "protocol/group/epoch_doubts.hpp"

#include "schema/cut_offsets.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::protocol {

namespace {

// Commits that follow each other share one question, and this node hears of a new leader meanwhile.
constexpr duration epoch_question_delay = std::chrono::milliseconds{200};
constexpr int32_t epoch_attempts_max = 300; // ten minutes without a leader
constexpr size_t epoch_doubts_max = 100'000;

bool lacks_present_epoch(const offset_committed& record, const group_topics& topics) {
  return record.next > offset{0} && record.epoch < topics.epoch_of(record.partition)
         && topics.feature_level() >= level_with_safe_defaults && !is_cut_note(record.metadata);
}

} // namespace

void epoch_doubts::complete(offset_committed& record, bool by_hand, const group_topics& topics, instant now) {
  if (!lacks_present_epoch(record, topics)) return;
  const bool guesses = record.epoch <= no_epoch;
  if (guesses) record.epoch = topics.epoch_of(record.partition);
  add(record, guesses && by_hand, now);
}

void epoch_doubts::note(const offset_committed& record, const group_topics& topics, instant now) {
  if (lacks_present_epoch(record, topics)) add(record, false, now);
}

void epoch_doubts::add(const offset_committed& record, bool may_be_ahead, instant now) {
  const key which{record.group, record.partition};
  if (doubts_.size() >= epoch_doubts_max && !doubts_.contains(which)) return;
  const auto [found, is_new] = doubts_.try_emplace(which);
  auto& entry = found->second;
  entry.may_be_ahead = may_be_ahead;
  if (std::exchange(entry.attempts, 0) > 0 || is_new) schedule(which, entry, now + epoch_question_delay);
}

void epoch_doubts::schedule(const key& which, doubt& entry, instant due) {
  due_.erase({std::exchange(entry.due, due), which});
  due_.insert({due, which});
}

std::vector<epoch_doubts::key> epoch_doubts::take_due(instant now) {
  std::vector<key> out;
  while (next_deadline() <= now) {
    const auto& which = out.emplace_back(due_.begin()->second);
    auto& entry = doubts_.at(which);
    ++entry.attempts;
    schedule(which, entry, now + answer_wait);
  }
  return out;
}

std::optional<epoch_question> epoch_doubts::question(const key& which, const fetched_offset& stored,
                                                     const group_topics& topics) const {
  const auto present = topics.epoch_of(which.second);
  if (stored.next <= offset{0} || present == no_epoch || doubts_.at(which).attempts > epoch_attempts_max
      || (stored.epoch >= present && !may_be_ahead(which)))
    return std::nullopt;
  return epoch_question{which.first, which.second, stored.next, stored.epoch, present};
}

leader_epoch epoch_doubts::judge(const found_epoch& found, const group_topics& topics) const {
  const auto& [group, partition, next, stored, present] = found.question;
  // Under the same leader nothing was lost, so the offset was set beyond the end. Its epoch would look like a loss later.
  if (found.epoch == no_epoch)
    return stored == present && may_be_ahead({group, partition}) ? no_epoch : stored;
  // After a loss, the older epoch is the only sign that the consumer has read other records.
  if (stored > no_epoch && topics.may_have_lost_records(partition, next)) return stored;
  return std::max(stored, found.epoch);
}

void epoch_doubts::forget(const key& which) {
  if (const auto entry = doubts_.extract(which)) due_.erase({entry.mapped().due, which});
}

bool epoch_doubts::may_be_ahead(const key& which) const {
  const auto found = doubts_.find(which);
  return found != doubts_.end() && found->second.may_be_ahead;
}

bool epoch_doubts::has_any_of(const std::string& group) const {
  if (doubts_.empty()) return false;
  const auto first = doubts_.lower_bound({group, {topic_id{}, partition_id{0}}});
  return first != doubts_.end() && first->first.first == group;
}

} // namespace pessoa::protocol
