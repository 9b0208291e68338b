#include "actors/controller/controller_state.hpp"

#include "actors/events.hpp"
#include "actors/type_ids.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

namespace {

// Whether the record may give the controller work of its own. `before` lacks it.
bool calls_for_a_look(const metadata_record& record, const protocol::metadata_image& before) {
  if (auto* next = std::get_if<partition_changed>(&record)) {
    auto* now = before.find(partition_key{next->topic, next->partition});
    return now != nullptr && (now->target != next->target || now->replicas != next->replicas);
  }
  return std::holds_alternative<node_registered>(record) || std::holds_alternative<node_unfenced>(record)
         || std::holds_alternative<node_marked>(record) || std::holds_alternative<moves_configured>(record)
         || std::holds_alternative<topic_replicas_changed>(record);
}

} // namespace

void controller_state::start(environment* env, metadata_log opened, cluster_created first) {
  env_ = env;
  first_ = std::move(first);
  leases_.emplace(protocol::lease_settings{env->self, env->process, env->replica_lag_max,
                                           env->node_lost_after, env->round_trip});
  recovered_ = std::move(opened.records);
  recovered_end_ = opened.log->log_end();
  recovered_begin_ = recovered_end_ - static_cast<int64_t>(recovered_.size());
  image_ = std::move(opened.state.image);
  reconnect_waits_ = protocol::reconnect_waits{env->leader_return_delay};
  reconnect_waits_.note_snapshot(image_, now());
  loads_ = protocol::load_watch{env->load};
  enforcement_ = protocol::enforcement_watch{env->enforce_after};
  sampled_at_ = now();
  next_sample_ = now() + std::min<duration>(env->load.report_interval(), std::chrono::seconds{1});
  saved_ = {opened.votes->applied().index, opened.votes->applied().nonce};
  for (auto& line : opened.damage)
    env_->log->warn("controller", "a snapshot of the metadata cannot be used: " + line);
  for (const auto& record : recovered_)
    if (const auto* removed = std::get_if<node_removed>(&record)) removed_in_log_.insert(removed->node);
  note_addresses();
  for (auto& record : recovered_)
    note_address(record); // committed or not: the voters are needed to find that out
  consensus_.emplace(
      env, std::move(opened), [me = controller_actor{self}](persistence::commit_outcome outcome) {
        caf::anon_send(me, std::make_shared<metadata_commit_done>(metadata_commit_done{std::move(outcome)}));
      });
  note_size();
  react(consensus_->begin());
}

void controller_state::subscribe(const broker_actor& broker) {
  brokers_.push_back(broker);
  if (image_.last() < metadata_index{0}) return; // it hears the first record when it is committed
  self->send(broker, std::make_shared<metadata_committed>(metadata_committed{
                         {}, image_.last(), std::make_shared<const protocol::metadata_image>(image_)}));
}

void controller_state::hear(const peer_word& word) {
  if (closed_ || removed_.contains(word.from.node)) return;
  if (ending_) {
    auto* answer = std::get_if<peer::controller_answered>(&word.what);
    if (answer != nullptr && answer->id == last_id_) halt();
    return;
  }
  if (auto* m = std::get_if<peer::raft_message>(&word.what); m != nullptr && may_hear(word.from.node, *m))
    return react(consensus_->hear(word.from.node, *m));
  if (auto* m = std::get_if<peer::leader_history>(&word.what)) return check_history(word.from.node, *m);
  if (auto* m = std::get_if<peer::ask_controller>(&word.what)) return hear_request(word.from, *m);
  if (auto* m = std::get_if<peer::controller_answered>(&word.what)) return hear_answer(word.from, *m);
}

void controller_state::on_peer_linked(const peer_linked& linked) {
  if (auto up = peers_.watch(self, linked)) link_changed(*up);
}

// The controller monitors only peers.
void controller_state::on_down(const caf::down_msg& down) {
  if (auto lost = peers_.on_down(down)) link_changed(*lost);
}

void controller_state::link_changed(const peer_changed& changed) {
  if (closed_ || ending_) return;
  auto& known = links_[changed.peer.node];
  lose_sent(changed.peer.node); // a new link of the same life has lost them too
  if (leases_->is_linked(changed.peer.node) && changed.up && known.peer.process != changed.peer.process) {
    auto ended = changed; // the `down` of the earlier process is still on its way
    ended.up = false;
    react(consensus_->hear(ended));
  }
  known = {changed.peer, changed.version, std::nullopt, std::nullopt};
  if (changed.up)
    leases_->link_up(changed.peer.node, changed.peer.process, now());
  else
    leases_->link_down(changed.peer.node, now());
  send_history(changed.peer.node);
  if (protocol::contains(image_.removed_nodes(), changed.peer.node)) note_removed(changed.peer.node);
  look_after_ = true;
  react(consensus_->hear(changed));
}

void controller_state::commit_finished(const metadata_commit_done& done) {
  react(consensus_->finished(done.outcome));
}

void controller_state::tick() {
  timer_.fired();
  if (closed_) return;
  check_foreign_leader();
  if (ending_) {
    if (now() >= ending_->deadline) halt();
    return;
  }
  expire();
  if (env_->peers != nullptr) sample_load_if_due();
  if (env_->peers != nullptr) report_quiet_if_due();
  react(consensus_->tick());
}

// -- what is committed ---

void controller_state::react(consensus::news news) {
  if (ending_) return;
  if (news.contradiction) return end_diverged(raft().leader().value_or(env_->self), *news.contradiction);
  auto leader = raft().leader().value_or(node_id{-1});
  if (env_->metadata_leader.exchange(leader) != leader) look_after_ = true;
  env_->metadata_received = metadata_index{raft().log_end().value() - 1};
  if (news.installed) take_installed(*news.installed);
  take_committed(news.committed);
  end_if_cluster_is_older();
  if (news.cut) recovered_end_ = std::min(recovered_end_, *news.cut);
  // Its own registration was made after its start, and committed without it.
  if (auto* own = image_.find_node(env_->self);
      raft().is_recovering() && own != nullptr && own->registration.process == env_->process) {
    env_->log->info("controller", "this node has the metadata log again");
    env_->end_metadata_recovery();
    return react(consensus_->recovered());
  }
  if (news.elected) {
    record_event(*env_, {.kind = event_kind::controller_elected, .node = env_->self, .epoch = raft().term()});
    for (auto& [node, known] : links_)
      send_history(node);
    leases_->elected(now());
    loads_.forget_reports();
    reported_to_.reset();
    next_look_ = now();
    begin_term();
  }
  if (news.withdrawn)
    withdraw(*news.withdrawn);
  else
    go_on();
}

result<controller_state::records> controller_state::records_of(const protocol::raft_entry& entry) const {
  if (entry.end > recovered_end_) return decode_proposal(entry.batch);
  auto at = [&](offset where) { return recovered_.begin() + (where.value() - recovered_begin_.value()); };
  return records{at(entry.base), at(entry.end)};
}

bool controller_state::apply(const metadata_record& record) {
  auto index = image_.last() + 1;
  auto applied = image_.apply(record, index);
  if (!applied)
    env_->fatal("metadata record " + std::to_string(index.value()) + ": " + to_string(applied.error()));
  return applied.ok();
}

// Connects to the address that the node has registered, and shuts out the nodes that a recovery has removed.
void controller_state::note_address(const metadata_record& record) {
  if (env_->peers == nullptr) return;
  if (auto* recovered = std::get_if<cluster_recovered>(&record))
    for (auto node : recovered->removed)
      if (removed_.insert(node).second) env_->peers->set_address(node, "");
  auto* registered = std::get_if<node_registered>(&record);
  if (registered == nullptr || registered->node == env_->self || removed_.contains(registered->node)) return;
  if (removed_in_log_.contains(registered->node)) return;
  if (!registered->peer.empty()) env_->peers->set_address(registered->node, registered->peer);
}

void controller_state::note_addresses() {
  note_address(image_.recovery());
  for (auto& [id, node] : image_.nodes())
    note_address(node.registration);
  for (auto node : image_.removed_nodes())
    note_removed(node);
}

// A removed node closes its links when it learns of its removal. The others keep theirs until then, so that it does.
void controller_state::note_removed(node_id node) {
  if (env_->peers == nullptr) return;
  auto shut_out = [this](node_id other) {
    if (removed_.insert(other).second) env_->peers->set_address(other, "");
  };
  if (node != env_->self) {
    if (!leases_->is_linked(node)) shut_out(node);
    return;
  }
  if (!removed_.insert(node).second) return;
  env_->log->warn("controller", "this node was removed from the cluster, and is idle: stop it");
  env_->peers->set_address(node, "");
  for (auto& [id, other] : image_.nodes())
    shut_out(id);
  for (auto& [id, known] : links_)
    shut_out(id);
  env_->removed();
}

// A node that loses its metadata log must know whether it can fetch it from others.
void controller_state::note_voters() {
  auto voters = voters_of(image_).voters;
  const bool others =
      std::any_of(voters.begin(), voters.end(), [&](auto& who) { return who.node != env_->self; });
  if (!raft().is_recovering() && std::exchange(other_voters_, others) != others)
    env_->note_other_voters(others);
}

void controller_state::note_size() {
  size_t most = 0;
  for (const auto& [id, node] : image_.nodes())
    most = std::max(most, image_.load(id).replicas);
  consensus_->note_replicas(most);
}

// In place of records that the leader's log no longer has.
void controller_state::take_installed(const protocol::raft_snapshot& snapshot) {
  auto state = decode_state(snapshot.data);
  if (!state) return env_->fatal("a snapshot of the metadata: " + to_string(state.error()));
  image_ = std::move(state->image);
  recovered_ = {};
  recovered_begin_ = recovered_end_ = snapshot.end;
  log_bytes_ = 0;
  look_after_ = true;
  due_.note_snapshot(image_);
  reconnect_waits_.note_snapshot(image_, now());
  note_addresses();
  note_voters();
  note_size();
  tell({{}, image_.last(), std::make_shared<const protocol::metadata_image>(image_)});
  if (proposed_ && proposed_->end <= snapshot.end) give_up_proposed();
}

// In one message: at a start this can be a long log, and the broker publishes its routes after each message.
void controller_state::take_committed(const std::vector<protocol::raft_entry>& entries) {
  if (entries.empty()) return;
  metadata_committed told;
  for (auto& entry : entries) {
    log_bytes_ += entry.batch.size();
    PESSOA_ASSERT(entry.base.value() == image_.last().value() + 1, entry.base, image_.last());
    auto committed = records_of(entry);
    if (!committed)
      return env_->fatal("metadata record " + std::to_string(entry.base.value()) + ": "
                         + to_string(committed.error()));
    if (static_cast<int64_t>(committed->size()) != entry.end - entry.base)
      return env_->fatal("metadata record " + std::to_string(entry.base.value())
                         + ": its batch lacks records");
    for (auto& record : *committed) {
      look_after_ = look_after_ || calls_for_a_look(record, image_);
      due_.note_record(record, image_);
      if (const auto* moved = std::get_if<moved_for_load>(&record)) loads_.note_move(*moved);
      reconnect_waits_.note_record(record, image_, now());
      if (!apply(record)) return;
      note_address(record);
      if (auto* removed = std::get_if<node_removed>(&record)) note_removed(removed->node);
      told.records.push_back(std::move(record));
    }
  }
  if (image_.last().value() + 1 >= recovered_end_.value()) {
    recovered_ = {};
    for (const auto id : std::exchange(removed_in_log_, {}))
      if (const auto* kept = image_.find_node(id)) note_address(kept->registration);
  }
  told.last = image_.last();
  note_voters();
  note_size();
  tell(std::move(told));
  for (auto& entry : entries)
    settle(entry);
  take_snapshot_if_due();
}

// -- snapshots ---

// As often as the log has grown by the configured size, or by that of a snapshot if that is larger: so writing them costs no more
// than writing the log. Only the copy of the image is made here; it is encoded and written by a job.
void controller_state::take_snapshot_if_due() {
  auto& files = consensus_->snapshots();
  auto interval = std::max<uint64_t>(env_->metadata_snapshot_bytes, raft().snapshot().data.size());
  if (snapshot_ || closed_ || files == nullptr || log_bytes_ < interval) return;
  log_bytes_ = 0;
  snapshot_ = voters_of(image_);
  offset end{image_.last().value() + 1};
  env_->reads->post([me = controller_actor{self}, files, end, term = raft().log().term_before(end),
                     image = std::make_shared<const protocol::metadata_image>(image_)] {
    auto content = encode_state(*image, term);
    auto written = files->write(end, content);
    caf::anon_send(me, std::make_shared<metadata_snapshot_written>(metadata_snapshot_written{
                           end, term, written ? result<bytes>{content} : result<bytes>{written.error()}}));
  });
}

// Without it the log stays as long as it is, and the next one is tried after the usual interval.
void controller_state::snapshot_written(const metadata_snapshot_written& done) {
  auto voters = *std::exchange(snapshot_, std::nullopt);
  if (done.content)
    return react(consensus_->snapshot_taken({done.end, done.last_term, std::move(voters), *done.content}));
  env_->log->warn("controller",
                  "no snapshot of the metadata could be written: " + to_string(done.content.error()));
  go_on();
}

void controller_state::go_on() {
  if (closed_ || ending_) return;
  send_load_report();
  if (raft().leads())
    decide_what_waits();
  else
    hand_on();
  close_if_done();
  if (!closed_) schedule_tick();
}

// -- time ---

std::optional<instant> controller_state::next_deadline() const {
  auto next = raft().next_deadline();
  auto also = [&](instant at) { next = next ? std::min(*next, at) : at; };
  if (raft().leads()) {
    // Work that is overdue because of a proposal under way is done when that is committed.
    if (env_->peers != nullptr && (next_look_ > now() || may_decide())) also(next_look_);
    if (const auto due = hold_leases_.next_deadline(); due && (*due > now() || may_decide())) also(*due);
  } else if (!waiting_.empty() && hand_on_from_ > now()) {
    also(hand_on_from_);
  }
  if (env_->peers != nullptr && !stopping_) also(next_sample_);
  if (env_->peers != nullptr && (enforcement_.time_left() || protocol::awaits_enforcement(image_)))
    also(std::max(next_quiet_report_, now()));
  if (foreign_) also(foreign_->deadline);
  if (!sent_.empty() || (!raft().leads() && (proposed_ || !waiting_.empty()))) also(next_expiry_);
  return next;
}

void controller_state::schedule_tick() {
  auto due = next_deadline();
  timer_.schedule(self, due, *env_->time);
}

// -- the end ---

void controller_state::stop(const ptr<controller_stop>& command) {
  stopping_ = command;
  go_on();
}

// Waiting requests are decided first; then leadership is transferred, if another voter can take it.
void controller_state::close_if_done() {
  if (!stopping_ || closed_) return;
  if (raft().leads()) {
    if (proposed_ || !waiting_.empty() || !readings_.empty()) return;
    if (!std::exchange(handed_over_, true)) return react(consensus_->hand_over());
    if (raft().hands_over()) return;
  }
  if (!consensus_->is_writing() && !snapshot_ && saving_ == 0) close();
}

void controller_state::close() {
  closed_ = true;
  waiting_.clear(); // their responders answer that this node has ended
  sent_.clear();
  proposed_.reset();
  // The job owns the log: closing is file work.
  env_->reads->post([env = env_, log = consensus_->release(), command = stopping_]() mutable {
    auto detached = env->commits->detach(*log);
    auto saved = log->checkpoint();
    log.reset();
    if (!detached) return command->reply->answer(detached.error());
    if (!saved) return command->reply->answer(saved.error());
    command->reply->answer(true);
  });
  self->quit();
}

} // namespace pessoa::actors
