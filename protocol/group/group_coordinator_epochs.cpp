// The coordinator's questions to leaders, about the epochs of committed offsets. A group stays in memory while it has doubts.
#include "protocol/group/group_coordinator.hpp"

namespace pessoa::protocol {

fetched_offset group_coordinator::stored_offset(const epoch_doubts::key& which) {
  const auto* group = find(which.first);
  if (group == nullptr) return {which.second, no_offset, no_epoch, {}};
  return group->offsets().find(std::vector{which.second}).front();
}

void group_coordinator::end_doubt(const epoch_doubts::key& which) {
  doubts_.forget(which);
  if (const auto group = groups_.find(which.first); group != groups_.end()) schedule_eviction(group);
}

std::vector<epoch_question> group_coordinator::take_epoch_questions(instant now) {
  std::vector<epoch_question> out;
  for (const auto& which : doubts_.take_due(now))
    if (auto question = doubts_.question(which, stored_offset(which), topics_))
      out.push_back(std::move(*question));
    else
      end_doubt(which);
  return out;
}

void group_coordinator::on_epoch_found(const found_epoch& found) {
  const auto& asked = found.question;
  const epoch_doubts::key which{asked.group, asked.partition};
  // A later commit gets a question of its own.
  if (const auto stored = stored_offset(which); stored.next != asked.next || stored.epoch != asked.stored)
    return;
  if (const auto epoch = doubts_.judge(found, topics_); epoch != asked.stored)
    decisions_.decide({find(asked.group)->correct_epoch(asked.partition, epoch)});
  end_doubt(which);
}

} // namespace pessoa::protocol
