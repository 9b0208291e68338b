#include "actors/controller/consensus.hpp"

namespace pessoa::actors {

namespace {

// An error says that it is not known what is on disk; disk_full, that the old state is.
result<void> prepare(const protocol::raft_write& what, persistence::vote_file& votes,
                     persistence::snapshot_files* snapshots, persistence::partition_log& log) {
  auto failed = [](const char* step, const error& why) {
    return error{ec::storage_failed, std::string{step} + ": " + to_string(why)};
  };
  if (what.vote)
    if (auto kept = votes.write({what.vote->term, what.vote->given}); !kept)
      return failed("vote", kept.error());
  if (auto kept = what.truncate ? log.truncate(*what.truncate) : result<void>{}; !kept) {
    const bool is_retried = kept.error().code == ec::disk_full && (what.install || !what.append.empty());
    return is_retried ? kept.error() : failed("truncation", kept.error());
  }
  if (what.install) {
    auto kept = install(*what.install, *snapshots, log);
    if (!kept) return kept.error().code == ec::disk_full ? kept.error() : failed("snapshot", kept.error());
  }
  if (what.forget) { // on a full disk it stays, until the next snapshot
    auto freed = log.remove_before(*what.forget);
    if (!freed && freed.error().code != ec::disk_full) return failed("removal", freed.error());
  }
  return {};
}

} // namespace

consensus::consensus(environment* env, metadata_log opened,
                     std::function<void(persistence::commit_outcome)> written)
    : env_(env), log_(std::move(opened.log)), votes_(std::move(opened.votes)),
      snapshots_(std::move(opened.snapshots)), cut_(opened.cut), written_(std::move(written)) {
  protocol::raft_start start;
  start.self = {env_->self, env_->directory};
  start.first_voters = voters_of({});
  start.vote = {votes_->last().term, votes_->last().given};
  start.snapshot = std::move(opened.state.snapshot);
  start.log = std::move(opened.entries);
  start.seed = env_->random->next();
  start.settings.ask_again += env_->round_trip;
  start.recovering = opened.recovering;
  start.voters_in = [](byte_view batch) { return voters_in(batch); };
  start.read_snapshot = [](bytes data) -> result<protocol::raft_snapshot> {
    PESSOA_TRY(auto state, decode_state(std::move(data)));
    return std::move(state.snapshot);
  };
  raft_.emplace(std::move(start), now());
  note_replicas(0);
}

// The links report a dead or paused leader without these timeouts.
void consensus::note_replicas(size_t count) {
  constexpr size_t step = 1000;
  constexpr duration per_step = std::chrono::milliseconds{100};
  const protocol::raft_settings usual;
  raft_->set_election_timeouts(usual.election_min + 4 * env_->round_trip,
                               usual.election_max + 4 * env_->round_trip,
                               per_step * static_cast<int64_t>(count / step));
}

consensus::news consensus::begin() { return carry_out(raft_->begin(now())); }
consensus::news consensus::hear(node_id from, const peer::raft_message& what) {
  return carry_out(raft_->step(from, what, now()));
}
consensus::news consensus::hear(const peer_changed& changed) {
  return carry_out(raft_->peer_changed(changed.peer.node, changed.directory, changed.up, now()));
}
consensus::news consensus::tick() { return carry_out(raft_->tick(now())); }
consensus::news consensus::hand_over(const std::set<node_id>& excluded) {
  return carry_out(raft_->hand_over(now(), excluded));
}
consensus::news consensus::recovered() { return carry_out(raft_->recovered(now())); }

consensus::news consensus::snapshot_taken(protocol::raft_snapshot taken) {
  return carry_out(raft_->snapshot_taken(std::move(taken)));
}

consensus::news consensus::propose(const std::vector<metadata_record>& records) {
  auto batch = encode_proposal(records, raft_->log_end(), raft_->term(), env_->time->wall());
  return carry_out(raft_->propose(batch, now()));
}

std::pair<uint64_t, consensus::news> consensus::ask_confirmation() {
  auto [asked, effects] = raft_->ask_confirmation(now());
  return {asked, carry_out(std::move(effects))};
}

consensus::news consensus::carry_out(protocol::raft_effects effects) {
  for (auto& line : effects.story)
    env_->log->info("controller", line);
  for (auto& m : effects.send)
    if (env_->peers != nullptr) env_->peers->send(m.to, peer::message{std::move(m.what)});
  news out{
      std::move(effects.installed), std::move(effects.committed), effects.elected, std::nullopt, std::nullopt,
      std::move(effects.fatal)};
  if (effects.write) {
    out.cut = effects.write->truncate;
    write(std::move(*effects.write));
  }
  if (effects.withdrawn) out.withdrawn = refusal_;
  return out;
}

// First the vote, then what the log loses, then the new entries: each is synced before the next begins.
void consensus::write(protocol::raft_write what) {
  writing_ = true;
  if (!cut_) what.forget.reset();
  if (what.truncate) truncation_ = std::min(truncation_.value_or(*what.truncate), *what.truncate);
  // A vote needs no space, and does not wait for a truncation that has found none.
  if (what.install || !what.append.empty() || what.truncate) what.truncate = truncation_;
  truncating_ = what.truncate.has_value();
  if (truncation_ && !truncating_) what.forget.reset();
  std::vector<persistence::frame_input> frames;
  for (auto& entry : what.append)
    frames.push_back(frame_of(entry.batch));
  auto append = [commits = env_->commits, log = log_, frames = std::move(frames),
                 written = written_]() mutable {
    if (!frames.empty()) return commits->commit(std::move(log), std::move(frames), std::move(written));
    persistence::commit_outcome done{log->durable_end(), log->generation()};
    log.reset();
    written(std::move(done));
  };
  if (!what.vote && !what.install && !what.truncate && !what.forget) return append();
  env_->reads->post([votes = votes_, snapshots = snapshots_, log = log_, what = std::move(what),
                     append = std::move(append), written = written_]() mutable {
    auto prepared = prepare(what, *votes, snapshots.get(), *log);
    auto generation = log->generation();
    log.reset();
    if (prepared) return append();
    written({prepared.error(), generation});
  });
}

consensus::news consensus::finished(const persistence::commit_outcome& outcome) {
  PESSOA_ASSERT(writing_);
  writing_ = false;
  if (outcome.durable_end && truncating_) truncation_.reset();
  if (outcome.durable_end) return carry_out(raft_->persisted(now()));
  auto& why = outcome.durable_end.error();
  if (why.code != ec::disk_full || log_->failed()) {
    env_->fatal("the metadata log failed: " + to_string(why));
    return {};
  }
  refusal_ = why;
  env_->keep_ballast(false);
  env_->disk_refused();
  return carry_out(raft_->refused(now()));
}

} // namespace pessoa::actors
