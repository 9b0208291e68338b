// Reports of load: each node's controller sends them, and the leading one keeps them.
#include "actors/controller/controller_state.hpp"

#include "schema/feature_level.hpp"

namespace pessoa::actors {

void controller_state::sample_load_if_due() {
  if (now() < next_sample_ || stopping_) return;
  next_sample_ = now() + env_->load.report_interval();
  const auto elapsed = now() - std::exchange(sampled_at_, now());
  const auto space = env_->commits->space();
  env_->meters.publish(std::make_shared<const load_report>(load_averages_.make_report(
      {env_->self, {}, space ? space->free_bytes : 0}, env_->meters.take_samples(), elapsed, env_->load)));
  reported_to_.reset();
}

// A report that is lost is not repeated, since the next one is better.
void controller_state::send_load_report() {
  const auto leader = raft().leader();
  if (reported_to_ == leader || !leader || stopping_ || image_.feature_level() < oldest_feature_level) return;
  const auto report = env_->meters.newest_report();
  if (report == nullptr || (!raft().leads() && !leases_->is_linked(*leader))) return;
  reported_to_ = leader;
  if (raft().leads()) return loads_.note_report(*report, image_, leases_->alive(image_), now());
  env_->peers->send(*leader, peer::message{peer::ask_controller{++last_id_, report_load_request{*report}}});
}

std::vector<moved_for_load> controller_state::newest_load_moves() const {
  constexpr ptrdiff_t count_max = 100;
  const auto& all = loads_.moves();
  return {all.rbegin(), all.rbegin() + std::min(std::ssize(all), count_max)};
}

} // namespace pessoa::actors
