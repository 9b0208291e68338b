// A node follows only a leader whose log has the records that it has acted on (protocol/metadata/term_history.hpp).
#include "actors/controller/controller_state.hpp"

#include "actors/type_ids.hpp"
#include "protocol/metadata/feature_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/probes.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

namespace {

// The voters of this node's history may still elect a leader: longer than a first election takes.
constexpr duration own_leader_wait = std::chrono::seconds{8};
// For the leader's answer to the report that this node has diverged.
constexpr duration report_wait = std::chrono::seconds{2};

} // namespace

// -- the position ---

void controller_state::tell(metadata_committed news) {
  untold_.push_back({std::make_shared<metadata_committed>(std::move(news)), brokers_});
  save_position();
}

void controller_state::save_position() {
  if (saving_ > 0 || untold_.empty()) return;
  auto position = acted_on();
  if (position == saved_ || image_.nodes().size() < 2) return release_told(untold_.size());
  saving_ = untold_.size();
  env_->reads->post([me = controller_actor{self}, votes = consensus_->votes(), position] {
    auto written = votes->write_applied({position.index, position.nonce});
    caf::anon_send(me, std::make_shared<metadata_position_saved>(metadata_position_saved{position, written}));
  });
}

void controller_state::position_saved(const metadata_position_saved& done) {
  if (!done.outcome) return env_->fatal("the metadata log failed: vote: " + to_string(done.outcome.error()));
  saved_ = done.position;
  release_told(std::exchange(saving_, 0));
  save_position();
  go_on();
}

void controller_state::release_told(size_t count) {
  for (; count > 0; --count, untold_.pop_front())
    for (auto& broker : untold_.front().to)
      self->send(broker, untold_.front().news);
}

protocol::log_position controller_state::acted_on() const {
  auto applied = image_.history().position_of(image_.last());
  return applied.index > saved_.index ? applied : saved_;
}

// -- the comparison ---

// After a start the image lacks the records that are not known to be committed yet.
protocol::term_history controller_state::history_of_log() const {
  auto history = image_.history();
  auto level = image_.feature_level();
  for (auto& entry : raft().log().entries(offset{image_.last().value() + 1}, raft().log_end())) {
    auto proposed = records_of(entry);
    if (!proposed) break;
    metadata_index index{entry.base.value()};
    for (auto& record : *proposed) {
      if (auto* raised = std::get_if<feature_level_raised>(&record)) level = raised->level;
      if (auto* began = std::get_if<term_began>(&record); began != nullptr && level >= level_with_history)
        history.add({index, began->nonce});
      ++index;
    }
  }
  return history;
}

void controller_state::send_history(node_id to) {
  if (!raft().leads() || !leases_->is_linked(to)) return;
  auto committed = std::max(metadata_index{raft().committed_end().value() - 1}, saved_.index);
  env_->peers->send(to, peer::leader_history{raft().term(), history_of_log().terms(),
                                             metadata_index{raft().log_end().value() - 1}, committed});
}

void controller_state::check_history(node_id from, const peer::leader_history& m) {
  auto& known = links_[from];
  if (!protocol::has_diverged({raft().term(), acted_on(), history_of_log()}, m)) {
    known.checked_term = m.term;
    known.log_last = m.last;
    return;
  }
  known.checked_term.reset();
  if (foreign_) return;
  env_->log->warn("controller",
                  joined("node ", from, " leads a metadata log with another history, and is not followed"));
  // A sole voter that meets another leader is a backup from before the cluster grew.
  const bool alone = raft().leads() && raft().voters().voters.size() == 1;
  foreign_ = {from, alone ? now() : now() + own_leader_wait};
  check_foreign_leader();
  go_on();
}

bool controller_state::may_hear(node_id from, const peer::raft_message& m) const {
  auto known = links_.find(from);
  if (known == links_.end()) return true;
  if (auto* append = std::get_if<peer::append_request>(&m)) return known->second.checked_term == append->term;
  if (auto* part = std::get_if<peer::snapshot_part>(&m)) return known->second.checked_term == part->term;
  return true;
}

void controller_state::check_foreign_leader() {
  if (!foreign_ || now() < foreign_->deadline) return;
  auto leader = std::exchange(foreign_, std::nullopt)->node;
  if (raft().leader() && !(raft().leads() && raft().voters().voters.size() == 1)) return;
  if (leases_->is_linked(leader))
    end_diverged(leader, joined("this node has applied metadata record ", acted_on().index,
                                ", and the log of node ", leader, " lacks it"));
}

// -- the end ---

// Only a node without metadata of its own links to such a leader. Its log shows the level that the cluster has now.
void controller_state::end_if_cluster_is_older() {
  if (image_.feature_level() >= oldest_feature_level || !raft().leader() || raft().leads()) return;
  const auto& leader = links_[*raft().leader()];
  if (leader.version >= peer::version_with_gate || !leader.log_last || image_.last() < *leader.log_last)
    return;
  ending_ = {protocol::refuse_older_cluster(image_), now()};
  halt();
}

void controller_state::end_diverged(node_id leader, const std::string& why) {
  PESSOA_PROBE("history_diverged");
  const auto& voters = raft().voters().voters; // after a start, the image may lack them
  const bool is_voter = std::ranges::find(voters, env_->self, &voter::node) != voters.end();
  ending_ = {{ec::directory_foreign, protocol::explain_divergence(why, is_voter)}, now() + report_wait};
  env_->peers->send(leader, peer::ask_controller{++last_id_, mark_diverged_request{env_->self}});
  self->delayed_send(self, report_wait, tick_atom::value);
}

void controller_state::halt() {
  if (env_->halt) return env_->halt(ending_->why);
  env_->fatal(ending_->why.message);
}

} // namespace pessoa::actors
