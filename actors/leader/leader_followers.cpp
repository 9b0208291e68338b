// Messages between the leader and its followers, and the proposals to the controller that follow from them.
#include "actors/leader/leader_state.hpp"

#include "actors/leader/failed_read.hpp"
#include "actors/type_ids.hpp"
#include "schema/probes.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

// How long a question for offsets waits until they may be told. An election is over long before.
constexpr duration offsets_wait_max = std::chrono::seconds{10};
// A description is useful without its high watermark, too.
constexpr duration status_wait_max = std::chrono::seconds{2};
// The most recently used ones: about 20 MB, which fit one message.
constexpr size_t handed_over_producers_max = 100'000;

peer::replica_data answer_to(const protocol::read_for_follower& read, const persistence::read_batches& data,
                             follower_read_budget::ticket room) {
  auto& asked = read.fetch;
  return {asked.key,
          asked.epoch,
          asked.life,
          asked.from,
          follower_read_budget::attach(data.data, std::move(room)),
          data.append_time,
          read.high_watermark,
          read.log_start,
          read.cleaned_by_all,
          offset{0},
          read.last_stable,
          read.may_use_reserve,
          asked.number,
          read.stays_parked,
          read.consumer_stable,
          read.local_start,
          read.evicted_time};
}

// The log's starts may have moved since this was decided. Its log start is read last: if that is still below the local
// start, then the time and the epochs are those of the evicted records.
void describe_evicted(const persistence::partition_log& log, offset start, peer::replica_diverged& diverged) {
  const auto time = log.evicted_time();
  const auto lineage = log.lineage();
  diverged.log_start = std::min(log.log_start(), start);
  diverged.local_start = diverged.log_start < start ? start : offset{0};
  if (diverged.log_start == start) return;
  diverged.evicted_time = time;
  for (const auto& begun : lineage)
    if (begun.start < start) diverged.epochs.push_back({begun.epoch, begun.start});
}

// The batches of one answer, which the follower takes to be of one age.
result<persistence::read_batches> read_of_one_age(const persistence::partition_log& log,
                                                  const protocol::read_for_follower& read,
                                                  const protocol::key_retention& retention, timestamp wall) {
  PESSOA_TRY(auto data, log.read(read.fetch.from, read.limit, read.bytes_max));
  const auto time_limit = retention.answer_limit(data.first_append_time, wall);
  if (data.append_time < time_limit) return data;
  PESSOA_TRY(const auto end, log.first_appended_within({time_limit}, read.fetch.from, data.next));
  // Compaction may have joined the first batch with a later one since.
  return end > read.fetch.from ? log.read(read.fetch.from, end, read.bytes_max) : std::move(data);
}

protocol::sent_batches extent_of(const persistence::read_batches& data) {
  return {data.next, data.data.size()};
}

} // namespace

void leader_state::hear(const peer_word& word) {
  auto* message = std::get_if<peer::replica_message>(&word.what);
  if (message == nullptr) return;
  auto now = env_->time->now();
  if (auto* fetch = std::get_if<peer::replica_fetch>(message))
    carry_out(leader_->follower_asks(word.from.node, *fetch, now));
  else if (auto* progress = std::get_if<peer::replica_progress>(message))
    carry_out(leader_->follower_reports(word.from.node, *progress, now));
}

void leader_state::learn(const role_command& role) {
  carry_out(leader_->learn({role.state, role.lives, role.full}, env_->time->now()));
}

void leader_state::learn(const links_changed& change) {
  carry_out(leader_->links_changed(change.links, change.may_hand_over, env_->time->now()));
}

void leader_state::read_finished(const follower_read& done) {
  if (auto added = added_.find(done.follower); added != added_.end()) {
    added->second.pacer.settle(done.moved, leader_->high_watermark(), env_->time->now());
    env_->counters->move_bytes_out.fetch_add(done.moved.size(), std::memory_order_relaxed);
  }
  carry_out(leader_->follower_read(done.follower, done.sent, env_->time->now()));
}

void leader_state::answered(const proposal_answered& answer) {
  const auto committed = answer.outcome ? answer.outcome->partition : std::nullopt;
  const auto now = env_->time->now();
  carry_out(answer.query_round ? leader_->epoch_query_answered(*answer.query_round, committed, now)
                               : leader_->proposal_answered(committed, now));
}

// The caller ends with carry_out().
void leader_state::wait_for_offsets(waiting_query query) {
  auto patience = std::holds_alternative<ptr<status_query>>(query) ? status_wait_max : offsets_wait_max;
  auto id = next_id_++;
  waiting_queries_.emplace(id, std::move(query));
  auto now = env_->time->now();
  perform(leader_->await_offsets(id, now + patience, now));
}

void leader_state::perform(protocol::tell_offsets& told) {
  auto found = waiting_queries_.find(told.id);
  PESSOA_ASSERT(found != waiting_queries_.end(), told.id);
  auto waiting = std::move(found->second);
  waiting_queries_.erase(found);
  std::visit([&](auto& query) { answer(query, told.outcome); }, waiting);
}

void leader_state::perform(protocol::read_for_follower& read) {
  if (read.local_start > offset{0}) read.evicted_time = log_->evicted_time();
  if (!protocol::contains(leader_->in_sync().committed().state.adding, read.to))
    return send_to_follower(read, false);
  auto& added =
      added_.try_emplace(read.to, added_replica{protocol::move_pacer{env_->moves_out}}).first->second;
  read.bytes_max = std::min(read.bytes_max, added.pacer.chunk_bytes());
  added.held = read;
  added.due = added.pacer.reserve(env_->time->now());
  release_held_reads();
}

void leader_state::release_held_reads() {
  for (auto& [node, added] : added_)
    if (added.held && added.due <= env_->time->now())
      send_to_follower(*std::exchange(added.held, std::nullopt), true);
}

offset leader_state::copied_end() const {
  const auto& set = leader_->in_sync();
  const auto& adding = set.committed().state.adding;
  return adding.empty() ? no_offset : set.followers().at(adding.front()).durable_end;
}

void leader_state::send_to_follower(const protocol::read_for_follower& read, bool moves) {
  const auto cached = moves ? std::nullopt : tail_.read(read.fetch.from, read.limit, read.bytes_max);
  if (cached && retention_of_keys().is_one_age(cached->first_append_time, cached->append_time)) {
    if (auto room = env_->follower_reads.try_take_first(read.to, cached->data.size())) {
      env_->peers->send(read.to, answer_to(read, *cached, std::move(room)));
      return perform(leader_->follower_read(read.to, extent_of(*cached), env_->time->now()));
    }
  }
  if (auto room = env_->follower_reads.try_take(read.to, read.bytes_max))
    return read_for_follower({read, moves, std::move(room)});
  PESSOA_PROBE("follower_read_waited");
  env_->follower_reads.take(read.to, read.bytes_max,
                            [read, moves, me = leader_actor{self}](follower_read_budget::ticket room) {
                              caf::anon_send(me, std::make_shared<follower_read_admitted>(
                                                     follower_read_admitted{read, moves, std::move(room)}));
                            });
}

void leader_state::read_for_follower(follower_read_admitted admitted) {
  used_since_upkeep_ = files_open_ = true;
  env_->reads->post([log = log_, read = admitted.read, moves = admitted.moves,
                     room = std::move(admitted.room), env = env_, replica = replica_,
                     retention = retention_of_keys(), me = leader_actor{self}]() mutable {
    auto data = read_of_one_age(*log, read, retention, env->time->wall());
    auto& asked = read.fetch;
    if (data) {
      auto answer = answer_to(read, *data, std::move(room));
      // After the read: compaction raises them before it replaces a segment.
      const auto purged = log->marks().purged();
      answer.purged_end = purged.end;
      answer.tombstones_end = purged.tombstones_end;
      answer.unclassified_end = purged.unclassified_end;
      env->peers->send(read.to, std::move(answer));
    } else {
      auto why = after_failed_read(data.error(), asked.key, *env, replica);
      // The log may have lost its beginning since this was decided. The follower asks again.
      if (why.code != ec::offset_out_of_range)
        env->log->warn("partition",
                       to_string(asked.key) + " cannot be read for a follower: " + to_string(why));
      env->peers->send(read.to, peer::replica_refused{asked.key, asked.epoch, asked.life, why.code});
    }
    log = nullptr; // the loan ends before anybody hears of it
    env->direct.send(me, std::make_shared<follower_read>(
                             follower_read{read.to, moves && data ? data->data : bytes{},
                                           data ? std::optional{extent_of(*data)} : std::nullopt}));
  });
}

void leader_state::perform(protocol::tell_follower& word) {
  const auto* diverged = std::get_if<peer::replica_diverged>(&word.what);
  if (diverged != nullptr && word.begins_anew) return send_with_producers(word.to, *diverged);
  if (auto* news = std::get_if<peer::replica_data>(&word.what);
      news != nullptr && news->local_start > offset{0})
    news->evicted_time = log_->evicted_time();
  env_->peers->send(word.to, std::move(word.what));
}

void leader_state::send_with_producers(node_id follower, peer::replica_diverged diverged) {
  used_since_upkeep_ = files_open_ = true;
  env_->reads->post([log = log_, follower, diverged, env = env_, replica = replica_]() mutable {
    auto begin = std::max(diverged.log_start, diverged.local_start);
    if (log->has_transactions()) {
      const auto start = log->start_with_markers();
      if (!start)
        return static_cast<void>(
            after_failed_read(start.error(), diverged.key, *env, replica)); // the follower asks again
      PESSOA_PROBE("last_markers_handed_over");
      begin = start->first;
      diverged.last_markers = bytes::take(start->second.encode());
    }
    describe_evicted(*log, begin, diverged);
    auto producers = log->producers().below(begin);
    producers.crop(handed_over_producers_max);
    if (producers.size() > 0) {
      PESSOA_PROBE("producers_handed_over");
      diverged.producers = bytes::take(producers.encode());
    }
    env->peers->send(follower, peer::replica_message{std::move(diverged)});
  });
}

void leader_state::perform(protocol::propose_in_sync& proposal) {
  // A proposal is repeated until the controller answers.
  const bool is_new =
      std::exchange(last_proposed_, proposal.request.partition_epoch) != proposal.request.partition_epoch;
  if (is_new && leader_->hands_over_for_links())
    env_->log->warn("partition",
                    to_string(leader_->key())
                        + ": this node reaches too few replicas to commit, so another replica is "
                          "asked to lead; check the network between the nodes");
  else if (is_new && leader_->hands_over())
    env_->log->warn("partition", to_string(leader_->key())
                                     + ": the disk has finished no write within replica-lag-max, so another "
                                       "replica is asked to lead; check the disk");
  ask_controller(std::move(proposal.request), std::nullopt);
}

void leader_state::perform(protocol::query_epoch& query) {
  ask_controller(std::move(query.request), query.round);
}

void leader_state::ask_controller(change_in_sync_request request, std::optional<int64_t> query_round) {
  auto command = std::make_shared<controller_command>();
  command->what = std::move(request);
  command->reply = make_responder<controller_outcome>(
      [me = leader_actor{self}, query_round](result<controller_outcome> outcome) {
        caf::anon_send(
            me, std::make_shared<proposal_answered>(proposal_answered{std::move(outcome), query_round}));
      },
      {ec::unknown_result, "the request was lost on its way to the controller"});
  if (env_->ask_controller) env_->ask_controller(std::move(command));
}

} // namespace pessoa::actors
