#include "services/connect/runtime/cut_steps.hpp"

#include "schema/base/joined.hpp"
#include "services/connect/runtime/stepping_sink.hpp"

#include <algorithm>

namespace pessoa::connect {

cut_steps::cut_steps(context& shared, std::shared_ptr<sink_share> share, std::string owner,
                     partition_set partitions)
    : staging(shared), share_(std::move(share)), gate_(make_gate(std::move(owner))),
      partitions_(std::move(partitions)) {}

// -- the tasks ---

uint64_t cut_steps::join(const client::topic_info& topic, const client::topic_partition& at, int64_t offset) {
  PESSOA_ASSERT(partitions_.contains(at) && !progress_.contains(at) && !is_step_open(), to_string(at));
  gate_.join(topic, at, offset);
  return generation_;
}

void cut_steps::leave(const client::topic_partition& at) {
  if (!gate_.leave(at)) return;
  progress_.erase(at);
  is_sound_ = false;
  if (is_step_open()) start_again("task " + to_string(at) + " has left the step");
}

// Ends the sessions of all tasks, with the error that it returns.
error cut_steps::start_again(std::string why) {
  auto outcome = starts_again(std::move(why));
  gate_.drop_cut();
  gate_.clear_readers();
  is_committing_ = false;
  end_generation(outcome);
  context_.calls.post(
      [to = share_->destination, name = owner()] { dynamic_cast<stepping_sink&>(*to).drop_step(name); });
  return outcome;
}

std::string cut_steps::describe_wait() const {
  if (failed_task_.empty()) return gate_.awaited();
  return joined("the tables of ", owner(), " are written together, and task ", failed_task_, " has failed");
}

// -- steps ---

routine<void> cut_steps::advance() {
  if (!is_complete() || gate_.is_under_way()) co_return result<void>{};
  if (gate_.is_at_cut()) {
    PESSOA_AWAIT_CHECK(commit());
  } else if (!gate_.has_cut() && !gate_.has_news()) {
    if (gate_.is_at_end()) note_soundness();
  } else if (gate_.may_ask()) {
    PESSOA_AWAIT_CHECK(aim_at_newest_cut());
  }
  co_return result<void>{};
}

bool cut_steps::fits_partitions(const client::table_cuts& cut) const {
  return std::ranges::all_of(gate_.topics(), [&](const auto& entry) {
    const auto& [name, topic] = entry;
    const auto table = cut.find(name);
    return topic.owner == owner() && table != cut.end()
           && partitions_.contains({name, static_cast<int32_t>(table->second.ends.size()) - 1});
  });
}

// None: the owner's cuts now cover other partitions of the sink. A table enters them no later than the cut that has its rows.
routine<std::optional<client::table_cuts>> cut_steps::find_cut() {
  auto& cluster = context_.cluster;
  PESSOA_AWAIT_TRY(auto cut, gate_.ask_for_newest());
  PESSOA_AWAIT_TRY(const auto further, find_partitions_with_cuts(cluster, share_->topics_without_cuts));
  const bool fits = fits_partitions(cut) && !further.contains(owner());
  co_return fits ? std::optional{std::move(cut)} : std::nullopt;
}

routine<void> cut_steps::aim_at_newest_cut() {
  auto& cluster = context_.cluster;
  const auto generation = generation_;
  PESSOA_AWAIT_TRY(auto newest, find_cut());
  PESSOA_CO_CHECK(check(generation));
  cluster.step_within(duration::zero());
  if (!newest) {
    share_->is_placement_outdated = true;
    gate_.pause_asking();
    co_return start_again(owner() + " has other tables");
  }
  const bool exists = is_complete_cut(*newest);
  if (gate_.has_cut() && !exists) co_return start_again(owner() + " has begun anew");
  if (!is_complete()) co_return result<void>{};
  if (gate_.has_cut() || (exists && gate_.is_short_of(*newest))) {
    gate_.aim_at(std::move(*newest));
  } else {
    gate_.await_later_cut(*newest);
    note_soundness();
  }
  co_return result<void>{};
}

routine<void> cut_steps::commit() {
  PESSOA_ASSERT(gate_.is_at_cut(), owner());
  gate_.drop_cut();
  const auto generation = generation_;
  is_committing_ = true;
  const auto content = begin_commit();
  const std::function<result<void>()> store = [to = share_->destination, name = owner()] {
    return dynamic_cast<stepping_sink&>(*to).commit_step(name);
  };
  PESSOA_AWAIT_CHECK(context_.call<void>(store));
  PESSOA_CO_CHECK(check(generation));
  end_commit(content);
  is_committing_ = false;
  note_soundness();
  context_.cluster.step_within(duration::zero());
  co_return result<void>{};
}

void cut_steps::note_soundness() {
  is_sound_ = true;
  failed_task_.clear();
}

} // namespace pessoa::connect
