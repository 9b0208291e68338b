#include "simulations/check/quorum_checks.hpp"

#include "actors/controller/metadata_log.hpp"
#include "persistence/vote_file.hpp"
#include "schema/seams/io_loop.hpp"
#include "simulations/check/durability.hpp"

#include <algorithm>
#include <iterator>
#include <string>

namespace pessoa::sim {

namespace {

constexpr int32_t lost_terms_max = 6; // in a row; votes are split now and then
// A controller that lives speaks several times a second. After a longer silence it has been standing still.
constexpr world_time looks_apart_max = 500 * millisecond;
// Until then a leader without a majority has ended, and a silent node is known to be down (docs/internals/protocols/links.md).
constexpr world_time deposed_max = 2 * second, silence_max = 3 * second;
// Both consist of a lease or an election timeout, and a grace: --round-trip adds 4 and 6 of itself to them.
constexpr int64_t round_trips_waited = 10;
constexpr uint64_t room_min = 1 << 20; // for the record that says so

std::string text(leader_epoch term) { return std::to_string(term.value()); }

// Opening a vote file writes to it, so this opens a copy.
leader_epoch term_on_disk(const node_place& node) {
  auto content = node.disk().content(node.settings().data + "/metadata/vote");
  if (!content) return no_epoch;
  seeded_random random{0};
  sim_disk copy{random};
  persistence::replace_file(copy.env(), "vote", *content).value();
  auto file = persistence::vote_file::open(copy.env(), "vote");
  return file ? (*file)->last().term : no_epoch;
}

void check_votes_are_written(world& in, const protocol::raft& elected) {
  auto written = std::count_if(in.nodes().begin(), in.nodes().end(),
                               [&](auto& node) { return term_on_disk(node) >= elected.term(); });
  if (2 * static_cast<size_t>(written) <= elected.voters().voters.size())
    in.fail("votes_are_written", "term " + text(elected.term())
                                     + " has a leader, and is in the vote files of only "
                                     + std::to_string(written) + " nodes");
}

} // namespace

void quorum_checks::look_at(const protocol::raft& raft, const protocol::metadata_image& image,
                            const node_place& of) {
  for (auto& node : world_.nodes())
    if (node.life() != nullptr && !node.life()->paused())
      silent_.erase(&node);
    else
      silent_.try_emplace(&node, world_.now());
  look_at_term(raft, of);
  look_at_election(raft, of);
  look_at_reign(raft, image, of);
  look_at_commit(raft, of);
  look_for_deposed();
}

// A term has one leader, and hardly any has none: a node asks whether it could win before it begins one.
void quorum_checks::look_at_term(const protocol::raft& raft, const node_place& of) {
  auto won = terms_.empty() ? leader_epoch{0} : std::prev(terms_.end())->first;
  if (raft.term() > won + lost_terms_max)
    return world_.fail("terms_are_won", "node " + of.on().address() + " has begun term " + text(raft.term())
                                            + ", and nobody was elected after term " + text(won));
  if (!raft.leads()) return;
  auto [known, fresh] = terms_.try_emplace(raft.term(), &of);
  if (fresh) {
    check_votes_are_written(world_, raft);
    tell_(moment::controller, of);
  }
  auto* first = known->second;
  if (first != &of)
    world_.fail("one_controller_a_term", "nodes " + first->on().address() + " and " + of.on().address()
                                             + " both lead the metadata log in term " + text(raft.term()));
}

void quorum_checks::look_at_election(const protocol::raft& raft, const node_place& of) {
  if (raft.now_is() == protocol::raft::role::candidate && raft.term() > stands_) {
    stands_ = raft.term();
    candidate_ = &of;
  }
  if (raft.term() == stands_ && candidate_ != &of && heard_ < stands_) {
    heard_ = stands_;
    tell_(moment::candidacy, *candidate_);
  }
  if (raft.leads() && !raft.voters().leaving.empty() && raft.log().voters_end() > voters_told_) {
    voters_told_ = raft.log().voters_end();
    tell_(moment::voters, of);
  }
}

void quorum_checks::look_at_reign(const protocol::raft& raft, const protocol::metadata_image& image,
                                  const node_place& of) {
  auto now = world_.now();
  auto& known = reigns_[&of];
  if (known.term != raft.term() || known.life != of.lives()) known = {raft.term(), of.lives()};
  if (now - std::exchange(known.looked, now) > looks_apart_max) known.begun = now;
  known.leads = raft.leads();
  // Its decisions are committed now, or there are none.
  if (known.leads && raft.is_settled() && raft.committed_end() == raft.log_end()
      && of.disk().free_bytes() >= room_min)
    look_for_silent(image, known.begun, of);
}

// The largest end that a node has ever synced counts, because a later truncation or restore is no fault of the commit.
void quorum_checks::look_at_commit(const protocol::raft& raft, const node_place& of) {
  auto& synced = synced_[of.environment() != nullptr ? of.environment()->self : of.id()];
  synced = std::max(synced, raft.durable_end());
  if (!raft.is_settled() || raft.committed_end() <= committed_) return;
  committed_ = raft.committed_end();
  // A joint change may have been proposed in the same step.
  const auto& voters = raft.voters().leaving.empty() ? raft.voters().voters : raft.voters().leaving;
  auto was_seen = [&](const voter& who) { return synced_[who.node] >= committed_; };
  // A controller that stops may sync, answer and end in one step, after which only its disk can tell.
  auto has_synced = [&](const voter& who) {
    return was_seen(who) || std::ranges::any_of(world_.nodes(), [&](const node_place& node) {
             return node.id() == who.node
                    && !durability_check{node.disk(), node.settings().data}.look(actors::metadata_key(),
                                                                                 committed_);
           });
  };
  if (!protocol::is_majority(voters, was_seen) && !protocol::is_majority(voters, has_synced))
    world_.fail("committed_metadata_is_synced", "the metadata log is committed up to "
                                                    + std::to_string(committed_.value())
                                                    + ", and no majority of the voters has synced it");
}

// Such a node may hear nothing and do nothing, so the steps of the others are the time to look.
void quorum_checks::look_for_deposed() {
  for (auto& [node, known] : reigns_) {
    bool lives = !silent_.contains(node) && node->lives() == known.life;
    if (!known.leads || !lives || std::prev(terms_.end())->first <= known.term)
      known.outlived.reset();
    else if (!known.outlived)
      known.outlived = world_.now();
    else if (world_.now() - *known.outlived
             > deposed_max + round_trips_waited * node->settings().round_trip.count())
      return world_.fail("the_deposed_step_down",
                         "node " + node->on().address() + " still leads the metadata log in term "
                             + text(known.term) + ", and another one was elected since");
  }
}

void quorum_checks::look_for_silent(const protocol::metadata_image& image, world_time since,
                                    const node_place& of) {
  for (auto& [node, began] : silent_) {
    if (world_.now() - std::max(began, since)
        < silence_max + round_trips_waited * of.settings().round_trip.count())
      continue;
    for (auto& [id, known] : image.nodes()) {
      auto at = parse_host_port(known.registration.rpc);
      if (known.fenced || !at.ok() || at->host != node->on().address()) continue;
      return world_.fail("the_silent_are_replaced",
                         "node " + node->on().address() + " has been silent for seconds, and node "
                             + of.on().address() + ", which leads the metadata log, still counts on it");
    }
  }
}

} // namespace pessoa::sim
