// The leader's part in a bucket: its archiver's requests, fetches of evicted records, and eviction.
#include "actors/leader/leader_state.hpp"

#include "actors/leader/archiver_link.hpp"
#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"
#include "schema/probes.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

void leader_state::start_archiver() {
  if (env_->bucket == nullptr || config_.is_internal) return;
  self->set_down_handler([this](const caf::down_msg& down) {
    if (down.reason) report_lost_child(*env_, "the archiver of " + to_string(leader_->key()), down);
  });
  archiver_ =
      std::make_shared<archiver_link>(*self, leader_actor{self}, replica_, *env_, *leader_, config_, log_);
}

error leader_state::no_bucket() const {
  return {ec::leader_not_available, "the older records of " + to_string(leader_->key())
                                        + " are in the bucket, and node " + std::to_string(env_->self.value())
                                        + " was started without --bucket"};
}

void leader_state::serve(archive_request& request) {
  follow_log_start();
  const auto wanted_before = archiver_->wanted_log_start();
  if (archiver_->serve(request, lineage())) used_since_upkeep_ = files_open_ = true;
  if (const auto start = archiver_->wanted_log_start();
      start > std::max(wanted_before, leader_->log_start()) && limit_by_due_times(start) == start) {
    retention_ = std::max(retention_.value_or(start), start);
    perform(leader_->remove_before(start, env_->time->now()));
  }
  carry_out({});
}

void leader_state::perform(protocol::read_evicted& read) {
  auto command = std::get<ptr<fetch_command>>(open_.extract(read.id).mapped().command);
  if (archiver_ == nullptr) return command->reply->answer(no_bucket());
  self->send(archiver_->actor(), std::make_shared<evicted_fetch>(
                                     evicted_fetch{std::move(command), read, log_->marks().purged()}));
}

void leader_state::answer_uploaded(const offset_query& query) {
  const auto end = archiver_ != nullptr ? archiver_->uploaded_end() : leader_->local_start();
  if (!end) return query.reply->answer(error{ec::leader_not_available, "the bucket has not been listed yet"});
  const auto last = *end > leader_->log_start() ? *end - 1 : no_offset;
  query.reply->answer(
      offset_answer{last, no_timestamp, protocol::epoch_at(lineage(), last), leader_->log_end()});
}

void leader_state::make_room() {
  if (archiver_ != nullptr && archiver_->make_room()) roll_due_ = true;
  next_job();
}

bool leader_state::has_eviction_work() const {
  return archiver_ != nullptr && (roll_due_ || archiver_->has_eviction());
}

void leader_state::evict() {
  used_since_upkeep_ = files_open_ = true;
  const auto eviction = archiver_->has_eviction() ? std::optional{archiver_->take_eviction()} : std::nullopt;
  run_upkeep(
      [log = log_, eviction, roll = std::exchange(roll_due_, false)]() -> result<uint64_t> {
        if (eviction) {
          PESSOA_CHECK(log->evict_before(eviction->before, eviction->max_time));
          PESSOA_PROBE("leader_evicted");
        }
        if (roll) PESSOA_CHECK(log->roll());
        return uint64_t{0};
      },
      nullptr);
}

} // namespace pessoa::actors
