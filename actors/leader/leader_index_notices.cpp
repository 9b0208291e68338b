// Tells the operator of records that keep a partition's index from answering.
#include "actors/index/replica_index.hpp"
#include "actors/leader/leader_state.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "schema/index_errors.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

std::string leader_state::topic_name() const {
  const auto& id = leader_->key().topic;
  const auto routes = env_->routes != nullptr ? env_->routes->load() : nullptr;
  const auto* topic = routes != nullptr ? routes->find(id) : nullptr;
  return topic != nullptr ? topic->name : to_string(id);
}

// Only the records from before index.keys, and those of a mirror, can be misplaced.
void leader_state::examine_index() {
  if (!leader_->serves() || examined_start_ == leader_->log_start()) return;
  if (leader_->local_start() > leader_->log_start()) {
    note_index_obstacle(
        joined("its records below offset ", leader_->local_start(), " are only in the bucket"));
  } else if (!config_.index_keys || config_.index_keys_unchecked < 0) {
    note_index_obstacle({});
  } else if (placement_question_ != 0 || leader_->high_watermark() < keyed_->checked_from) {
    return;
  } else {
    note_log_used();
    placement_question_ = next_id_++;
    index_->ask(
        {find_misplaced{},
         {},
         leader_->high_watermark(),
         instant::max(),
         [me = leader_actor{self}, id = placement_question_](result<index_answer> answer, offset position) {
           caf::anon_send(me,
                          std::make_shared<index_answered>(index_answered{id, std::move(answer), position}));
         }});
  }
  examined_start_ = leader_->log_start();
}

void leader_state::placement_answered(const result<index_answer>& answer) {
  placement_question_ = 0;
  if (!answer) return; // the next upkeep asks again
  const auto at = std::get<misplaced_record>(*answer).at;
  note_index_obstacle(at == no_offset
                          ? std::string{}
                          : joined("its record at offset ", at, " has a key of another partition"));
}

void leader_state::note_index_obstacle(const std::string& obstacle) {
  constexpr duration lasts = std::chrono::hours{2}; // each upkeep renews it
  if (!std::exchange(has_index_notice_, !obstacle.empty()) && obstacle.empty()) return;
  auto subject = "index/" + to_string(leader_->key());
  if (obstacle.empty()) return env_->notices.clear(subject);
  const auto name = topic_name();
  env_->notices.note(
      {.subject = std::move(subject),
       .message = joined("the index of ", name, '[', leader_->key().index, "] cannot be used: ", obstacle),
       .remedy = std::string{copy_remedy}},
      env_->time->now(), lasts);
}

} // namespace pessoa::actors
