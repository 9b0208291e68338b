// The controller on the node that leads the metadata log: it decides.
#include "actors/controller/controller_state.hpp"

#include "actors/type_ids.hpp"
#include "protocol/metadata/balance.hpp"
#include "protocol/metadata/controller_rules.hpp"
#include "protocol/metadata/feature_rules.hpp"
#include "protocol/metadata/maintenance_rules.hpp"
#include "protocol/metadata/unheard_sets.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::actors {

namespace {

constexpr duration look_interval = std::chrono::seconds{1};
constexpr duration candidates_wait = std::chrono::milliseconds{20};
constexpr size_t together_max = 1000; // requests that are considered for one proposal

// Whether the request only asks for validation.
bool only_validates(const controller_request& what) {
  if (auto* create = std::get_if<create_topic_request>(&what)) return create->validate_only;
  if (auto* alter = std::get_if<alter_topic_request>(&what)) return alter->validate_only;
  if (auto* elect = std::get_if<elect_leader_request>(&what)) return elect->validate_only;
  return false;
}

// Empty if the request is not one of those that a node makes about a single partition.
std::optional<partition_key> partition_of(const controller_request& what) {
  if (auto* change = std::get_if<change_in_sync_request>(&what)) return change->key;
  if (auto* failed = std::get_if<replica_failed_request>(&what)) return failed->key;
  if (auto* lost = std::get_if<record_loss_request>(&what)) return lost->loss.key;
  return std::nullopt;
}

} // namespace

void controller_state::begin_term() {
  leases_->forget_progress();
  candidates_ = {};
  timers_ = {};
  hold_leases_ = {};
  // The record with the cluster's id comes first.
  if (raft().log_end() == offset{0}) return propose({first_}, {});
  propose({term_began{env_->self, env_->random->next()}}, {});
}

// This node leads, and everything that was ever proposed is committed and in the image.
bool controller_state::may_decide() const {
  return raft().may_propose() && raft().is_settled() && raft().log_end().value() == image_.last().value() + 1;
}

void controller_state::decide_what_waits() {
  answer_confirmed();
  bool begun = raft().log().last_term() == raft().term();
  if (!begun && raft().may_propose()
      && (!waiting_.empty() || (env_->peers != nullptr && now() >= next_look_)))
    return begin_term(); // it was refused, as the disk was full
  while (may_decide()) {
    if (auto own = own_work(); !own.empty()) return propose(own, {});
    if (waiting_.empty()) return give_up_role();
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    decide(std::move(next));
  }
}

// Below the disk reserve, changes that need more space are refused, unless another node has room; deletions go on.
std::optional<error> controller_state::refused_for_room(const controller_request& what) const {
  bool grows = std::holds_alternative<create_topic_request>(what)
               || std::holds_alternative<allocate_producer_ids_request>(what);
  if (auto* alter = std::get_if<alter_topic_request>(&what)) grows = alter->partitions != -1;
  for (auto& [id, node] : image_.nodes())
    if (id != env_->self && !node.fenced && !node.marks.full) return std::nullopt;
  return grows ? env_->commits->refusing() : std::nullopt;
}

void controller_state::decide(request next) {
  PESSOA_ASSERT(image_.feature_level() >= oldest_feature_level, image_.feature_level());
  if (auto why = refused_for_room(next.what)) return next.answer(*why, {});
  auto linked = leases_->alive(image_);
  const auto* own = image_.find_node(env_->self);
  const bool is_starting = own != nullptr && own->registration.process != env_->process;
  auto made = protocol::decide(
      next.what, image_, *env_->random, env_->peers != nullptr ? &linked : nullptr,
      {&candidates_, quorum(), env_->time->wall(), reconnect_waits_.waiting(now()), is_starting});
  if (std::holds_alternative<describe_controller_request>(next.what)) {
    made.outcome.node = env_->self;
    made.outcome.balancing = is_balancing();
    made.outcome.load_moves = newest_load_moves();
  }
  if (std::holds_alternative<describe_load_request>(next.what))
    made.outcome.load = loads_.describe(image_, now());
  if (made.refused.code == ec::none) take_word(next.what);
  if (made.refused.code == ec::unsupported_version
      && std::holds_alternative<register_node_request>(next.what))
    env_->log->warn("controller", "refused a registration: " + made.refused.message);
  if (!made.records.empty() && !only_validates(next.what)) {
    std::vector<decided> answers;
    answers.push_back({std::move(next), std::move(made.outcome), std::move(made.refused)});
    take_with_it(made.records, answers);
    return propose(made.records, std::move(answers));
  }
  // Nothing changes: it is so already, was refused, or was only validated.
  if (only_validates(next.what)) made.outcome.topic.reset();
  made.outcome.index = image_.last();
  auto [round, news] = consensus_->ask_confirmation();
  readings_.push_back({round, {std::move(next), std::move(made.outcome), std::move(made.refused)}});
  take_committed(news.committed);
  answer_confirmed();
}

// Thousands of partitions may have lost their leaders together, and the next look elects for all that have said enough by then.
void controller_state::take_word(const controller_request& of_candidate) {
  auto* change = std::get_if<change_in_sync_request>(&of_candidate);
  if (change == nullptr) return;
  if (!change->candidate) return timers_.note_proposal(*change, image_, now());
  candidates_.hear(*change);
  next_look_ = std::min(next_look_, now() + candidates_wait);
}

// When a node returns or its disk is damaged, there is a request for each of its partitions. Such a decision looks at its own
// partition and at the nodes, so those about different partitions need not wait for each other's commit.
void controller_state::take_with_it(records& changes, std::vector<decided>& answers) {
  const auto first = partition_of(answers.front().asked.what);
  if (!first) return;
  std::set<partition_key> touched{*first};
  protocol::controller_view view;
  view.avoided = reconnect_waits_.waiting(now());
  std::vector<request> skipped; // about a partition that already has a request in this proposal
  while (answers.size() + skipped.size() < together_max && !waiting_.empty()) {
    const auto key = partition_of(waiting_.front().what);
    if (!key) break;
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    if (!touched.insert(*key).second) {
      skipped.push_back(std::move(next));
      continue;
    }
    auto made = protocol::decide(next.what, image_, *env_->random, nullptr, view);
    if (made.refused.code == ec::none) take_word(next.what);
    // A request that changes nothing needs only proof that this node still leads, which the commit gives.
    changes.insert(changes.end(), made.records.begin(), made.records.end());
    answers.push_back({std::move(next), std::move(made.outcome), std::move(made.refused)});
  }
  waiting_.insert(waiting_.begin(), std::move_iterator{skipped.begin()}, std::move_iterator{skipped.end()});
}

void controller_state::propose(const records& proposed, std::vector<decided> answers) {
  auto end = raft().log_end() + static_cast<int64_t>(proposed.size());
  // The controller's own proposals have no request to answer, and a new leader's first may come while an answer is still open.
  if (!answers.empty()) proposed_ = proposal{end, raft().term(), std::move(answers)};
  for (const auto& line : protocol::describe_written_retentions(proposed, image_))
    env_->log->info("controller", line);
  react(consensus_->propose(proposed));
}

// Another entry at this offset means that the proposal was not committed: it can be tried again.
void controller_state::settle(const protocol::raft_entry& committed) {
  if (!proposed_ || committed.end < proposed_->end) return;
  auto done = std::move(*proposed_);
  proposed_.reset();
  if (committed.end == done.end && committed.term == done.term) {
    for (auto& one : done.answers) {
      one.outcome.index = image_.last();
      one.asked.answer(one.refused, one.outcome);
    }
    return;
  }
  std::vector<request> again;
  for (auto& one : done.answers)
    if (one.asked.from)
      one.asked.answer({ec::not_leader, "another node leads the metadata log now, and nothing was done"}, {});
    else
      again.push_back(std::move(one.asked));
  waiting_.insert(waiting_.begin(), std::move_iterator{again.begin()}, std::move_iterator{again.end()});
}

void controller_state::withdraw(const error& why) {
  if (auto refused = std::exchange(proposed_, std::nullopt))
    for (auto& one : refused->answers) {
      one.outcome.index = image_.last();
      one.asked.answer(why, one.outcome);
    }
  next_look_ = now() + look_interval;
  // The term, or the cluster, has not begun: waiting requests are answered with the reason, and the next one
  // tries again.
  if (raft().log().last_term() != raft().term())
    for (auto& one : std::exchange(waiting_, {}))
      one.answer(why, {});
  go_on();
}

void controller_state::answer_confirmed() {
  while (!readings_.empty() && raft().leads() && readings_.front().round <= raft().confirmed()) {
    auto done = std::move(readings_.front());
    readings_.pop_front();
    done.answer.asked.answer(done.answer.refused, done.answer.outcome);
  }
}

// -- without being asked ---

controller_state::records controller_state::own_work() {
  // Whatever the absent nodes run: this node's majority speaks peer::version_with_gate, or the cluster is new.
  if (image_.feature_level() < oldest_feature_level) return {feature_level_raised{oldest_feature_level}};
  if (!raft().voters().leaving.empty()) return {voters_changed{raft().voters().voters, {}}};
  // The level was raised within this term, whose first record is not in the history.
  if (env_->peers != nullptr && image_.history().terms().empty())
    return {term_began{env_->self, env_->random->next()}};
  if (env_->peers != nullptr)
    if (auto out = fence_and_unfence(); !out.empty()) return out;
  if (auto out = hold_leases_.expire(image_, now()); !out.empty()) return out;
  bool due = env_->peers != nullptr && now() >= next_look_;
  if (!due && !look_after_) return {};
  if (due) next_look_ = now() + look_interval;
  balance_due_ = balance_due_ || (due && now() >= next_balance_);
  look_after_ = false;
  candidates_.look(image_, now(), leases_->linked());
  timers_.look(image_, now());
  if (auto out =
          protocol::look_after(image_, leases_->alive(image_), *env_->random, candidates_, lost_nodes(),
                               timers_.flapping(now()), reconnect_waits_.waiting(now()), &due_);
      !out.empty()) {
    look_after_ = true; // in portions
    return out;
  }
  if (env_->peers == nullptr) return {};
  auto out = change_voters();
  if (out.empty()) out = protocol::release_nodes(image_, timers_.emptied(now()));
  if (out.empty()) out = enforce_if_quiet();
  // Balancing costs more than the rest, so it runs once per interval.
  if (out.empty() && std::exchange(balance_due_, false)) {
    out = balance();
    if (out.empty()) out = balance_load();
    look_after_ = !out.empty();
    if (out.empty()) next_balance_ = now() + protocol::pause_after_balancing(image_);
  }
  return out;
}

controller_state::records controller_state::fence_and_unfence() {
  using cause = protocol::fencing_decision::cause;
  for (auto& [id, node] : image_.nodes())
    leases_->note_progress(id, raft().known_end(id), raft().committed_end(), now());
  auto decided = leases_->decide(image_, now());
  if (!decided) return {};
  auto name = "node " + std::to_string(decided->node.value());
  if (decided->why != cause::returned) {
    if (auto first = protocol::empty_unheard_sets(decided->node, image_, leases_->alive(image_));
        !first.empty())
      return first;
    timers_.note_fenced(decided->node, now());
    if (const auto avoided = reconnect_waits_.waiting(now()); !avoided.empty())
      decided->records = protocol::fence(decided->node, image_, avoided);
  }
  if (decided->why == cause::returned)
    env_->log->info("controller", name + " is back");
  else
    env_->log->warn("controller", name + (decided->why == cause::stalled ? " stores no metadata" : " is down")
                                      + ": its partitions get new leaders, "
                                      + std::to_string(protocol::count_changed_partitions(decided->records))
                                      + " partitions change");
  return std::move(decided->records);
}

} // namespace pessoa::actors
