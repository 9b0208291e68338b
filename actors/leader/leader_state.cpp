#include "actors/leader/leader_state.hpp"

#include "actors/events.hpp"
#include "actors/leader/archiver_link.hpp"
#include "actors/leader/consumer_read.hpp"
#include "actors/leader/failed_read.hpp"
#include "actors/leader/restore_checks.hpp"
#include "actors/leader/time_search.hpp"
#include "actors/log_status.hpp"
#include "actors/type_ids.hpp"
#include "schema/probes.hpp"
#include "schema/records/compaction_reach.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

using protocol::acks;
using protocol::answer_fetch;
using protocol::answer_produce;
using protocol::append_batch;
using protocol::leader_settings;
using protocol::leader_start;
using protocol::produce_input;
using protocol::read_log;

void leader_state::start(leader_options options) {
  env_ = options.env;
  replica_ = std::move(options.replica);
  log_ = std::move(options.log);
  files_open_ = options.files_open;
  PESSOA_ASSERT(log_->durable_end() == log_->log_end(), log_->durable_end(), log_->log_end());
  leader_start begin;
  begin.key = log_->key();
  begin.epoch = options.epoch;
  begin.log_start = log_->log_start();
  begin.local_start = log_->local_start();
  begin.log_end = log_->log_end();
  config_ = options.config;
  begin.settings = settings(config_);
  for (auto& known : log_->lineage())
    begin.lineage.push_back({known.epoch, known.start});
  begin.self = env_->self;
  begin.committed = std::move(options.partition);
  begin.high_watermark = std::min(options.high_watermark, begin.log_end);
  begin.now = env_->time->now();
  begin.producers = log_->producers();
  begin.follower_delay = options.follower_delay;
  leader_.emplace(std::move(begin));
  leader_->compacted(may_be_in_bucket(*env_, config_, archiver_.get()) ? offset{0} : log_->compacted_end());
  log_->marks().note_high_watermark(leader_->high_watermark());
  compactor_.emplace(compactor_options{
      env_, log_,
      [me = leader_actor{self}](ptr<compaction_done> done) { caf::anon_send(me, std::move(done)); },
      [this](duration pause) { self->delayed_send(self, pause, compact_atom::value); }, replica_, true});
  compactor_->configure(config_);
  late_sync_.emplace(*env_->reads, log_,
                     [me = leader_actor{self}] { caf::anon_send(me, upkeep_atom::value); });
  reporter_.emplace(env_->open_transactions, leader_->key());
  reporter_->update(leader_->transactions());
  publisher_.emplace(env_->offsets_of_leaders, leader_->key());
  meter_ = env_->meters.open(leader_->key());
  publish_offsets();
  start_archiver();
  set_index(std::move(options.index));
  request_retention();
  tell_of_late_syncs();
  env_->counters->leaderships.fetch_add(1, std::memory_order_relaxed);
  record_leadership(*env_, event_kind::elected, leader_->key(), leader_->epoch());
  schedule_tick(); // a follower that never sends anything must also be noticed
}

// Once for a topic.
void leader_state::tell_of_late_syncs() const {
  if (!config_.syncs_later() || log_->key().index != partition_id{0}) return;
  env_->log->info("partition", "topic " + to_string(log_->key().topic)
                                   + " acknowledges records from memory, and syncs them within "
                                   + std::to_string(config_.flush_ms)
                                   + " ms (flush.messages, flush.ms): a power failure may lose them");
}

leader_settings leader_state::settings(const topic_config& config) const {
  leader_settings out;
  out.config = config;
  out.waiting_bytes_max = env_->waiting_bytes_max;
  out.parked_fetches_max = env_->parked_fetches_max;
  out.producers_max = env_->logs.producers_max;
  out.producer_expiry = std::chrono::milliseconds{env_->logs.producer_expiry_ms};
  out.replica_lag_max = env_->replica_lag_max;
  out.round_trip = env_->round_trip;
  return out;
}

// -- requests ---

void leader_state::produce(const ptr<produce_command>& first) {
  for (auto command = first; command != nullptr;) {
    auto next = std::exchange(command->next, nullptr);
    // The front has asked before, but the promotion may have come since.
    if (command->restored && !is_being_restored(*env_, leader_->key().topic)) leader_->end_restore();
    if (command->condition != nullptr)
      begin_conditional(std::move(command));
    else
      submit(std::move(command));
    command = std::move(next);
  }
  carry_out({});
}

void leader_state::submit(ptr<produce_command> command) {
  auto id = next_id_++;
  produce_input input{id,
                      command->facts,
                      command->level,
                      command->deadline,
                      command->known_epoch,
                      command->restored,
                      command->adds_partition};
  input.follows_unacknowledged = command->follows_unacknowledged;
  input.connection = command->connection;
  input.origin = std::move(command->origin);
  input.dead_letters = command->dead_letters;
  if (auto checked = check_for_index(*command); !checked) input.refusal = checked.error();
  open_.emplace(id, open_request{std::move(command)});
  perform(leader_->produce(input, env_->time->now(), env_->time->wall()));
}

void leader_state::fetch(const ptr<fetch_command>& command) {
  auto id = next_id_++;
  command->id = id;
  open_.emplace(id, open_request{command});
  env_->counters->fetches.fetch_add(1, std::memory_order_relaxed);
  if (archiver_ != nullptr) follow_log_start();
  carry_out(leader_->fetch(input_of(*command), env_->time->now()));
}

void leader_state::abandon(const ptr<fetch_command>& command) {
  auto found = open_.find(command->id);
  if (found == open_.end() && archiver_ != nullptr && command->from < leader_->local_start())
    self->send(archiver_->actor(), std::make_shared<fetch_abandoned>(fetch_abandoned{command}));
  if (found == open_.end()) return; // answered, or being read
  auto* open = std::get_if<ptr<fetch_command>>(&found->second.command);
  if (open == nullptr || *open != command) return;
  PESSOA_PROBE("fetch_abandoned");
  leader_->forget_fetch(found->first);
  open_.erase(found);
}

void leader_state::query(const ptr<offset_query>& query) {
  if (auto checked = leader_->check_epoch(query->known_epoch); !checked)
    return query->reply->answer(checked.error());
  using place = offset_query::place;
  const bool start =
      query->at == place::start || query->at == place::local_start || query->at == place::uploaded;
  // A leader that reaches too few replicas can still read, and without a majority no successor will come.
  if (leader_->hands_over() && !(start && leader_->hands_over_for_links()))
    return query->reply->answer(
        error{ec::leader_not_available, to_string(leader_->key()) + " is changing its leader"});
  if (!start) {
    wait_for_offsets(query);
    return carry_out({});
  }
  query->at == place::start&& begin_sweep(query) ? carry_out({}) : tell_start(query);
}

void leader_state::tell_start(const ptr<offset_query>& query) {
  follow_log_start();
  answer(query, {});
}

// The log refuses reads below its new start while the job that moved it is still deleting files. A reader that was
// refused must not be told the old start.
void leader_state::follow_log_start() {
  if (upkeep_running_) follow_both_starts();
}

void leader_state::follow_both_starts() {
  perform(leader_->start_moved(log_->log_start()));
  if (archiver_ != nullptr) perform(leader_->local_start_moved(log_->local_start(), env_->time->now()));
}

void leader_state::answer(const ptr<offset_query>& query, const result<void>& confirmed) {
  if (!confirmed) return query->reply->answer(confirmed.error());
  auto log_end = leader_->log_end();
  const auto limit = query->committed ? leader_->last_stable() : leader_->high_watermark();
  switch (query->at) {
  case offset_query::place::uploaded:
    return answer_uploaded(*query);
  case offset_query::place::local_start:
  case offset_query::place::start: {
    auto start = query->at == offset_query::place::start ? leader_->log_start() : leader_->local_start();
    query->reply->answer(offset_answer{start, no_timestamp, protocol::epoch_at(lineage(), start), log_end});
    return;
  }
  case offset_query::place::end: {
    const auto epoch = limit < leader_->begin() ? protocol::epoch_at(lineage(), limit) : leader_->epoch();
    query->reply->answer(offset_answer{limit, no_timestamp, epoch, log_end});
    return;
  }
  case offset_query::place::time:
    if (query->time != timestamp{compaction_reach_question}) break;
    return query->reply->answer(offset_answer{compactor_->reach(), query->time, no_epoch, log_end});
  case offset_query::place::newest:
    break;
  }
  used_since_upkeep_ = files_open_ = true;
  env_->reads->post([log = log_, query, limit, log_end, env = env_, replica = replica_,
                     archiver = archiver_ != nullptr ? archiver_->actor() : archiver_actor{},
                     no_bucket = no_bucket()] {
    const auto search = search_by_time(*log, *query, limit);
    if (!search) return query->reply->answer(after_failed_read(search.error(), log->key(), *env, replica));
    if (search->needs_bucket)
      return archiver != nullptr ? caf::anon_send(archiver, query) : query->reply->answer(no_bucket);
    offset_answer answer;
    answer.log_end = log_end;
    if (const auto& found = search->found) {
      answer.at = found->at;
      answer.time = found->time;
      answer.epoch = found->epoch;
    }
    query->reply->answer(answer);
  });
}

void leader_state::query(const ptr<epoch_query>& query) {
  if (auto checked = leader_->check_epoch(query->known_epoch); !checked)
    return query->reply->answer(checked.error());
  const auto epochs = lineage();
  const auto epoch = query->of_record == no_offset           ? query->epoch
                     : query->of_record < leader_->log_end() ? protocol::epoch_at(epochs, query->of_record)
                                                             : no_epoch;
  query->reply->answer(protocol::end_of_epoch(epochs, leader_->log_end(), epoch));
}

// Includes this epoch, which may not have written anything yet.
std::vector<protocol::epoch_begin> leader_state::lineage() const {
  std::vector<protocol::epoch_begin> out;
  for (auto& begin : log_->lineage())
    if (begin.epoch < leader_->epoch()) out.push_back({begin.epoch, begin.start});
  out.push_back({leader_->epoch(), leader_->begin()});
  return out;
}

void leader_state::status(const ptr<status_query>& query) {
  if (!query->confirmed) return tell_start(query);
  if (!begin_sweep(query)) tell_start(query);
  carry_out({});
}

void leader_state::tell_start(const ptr<status_query>& query) {
  follow_log_start();
  query->confirmed && leader_->serves() ? wait_for_offsets(query) : answer(query, {});
}

void leader_state::answer(const ptr<status_query>& query, const result<void>& confirmed) {
  // Until its epoch is confirmed, this leader may know a lower high watermark than an earlier leader told.
  auto high_watermark =
      confirmed && leader_->serves() && !leader_->hands_over() ? leader_->high_watermark() : no_offset;
  if (!query->unread.empty()) used_since_upkeep_ = files_open_ = true;
  answer_status(
      query,
      partition_status{
          leader_->key(),
          leader_->epoch(),
          leader_->log_start(),
          high_watermark,
          leader_->log_end(),
          log_->size_bytes(),
          log_->segment_count(),
          log_->failed(),
          {},
          copied_end(),
          0,
          query->with_producers ? std::make_shared<const producer_table>(leader_->producers()) : nullptr,
          query->with_cut && high_watermark != no_offset ? std::optional{leader_->cut()} : std::nullopt,
          leader_->local_start(),
          log_->marks().purged().tombstones_end,
          config_.ownership.owner},
      log_, *env_->reads);
}

void leader_state::apply(const topic_config& config, std::shared_ptr<replica_index> index) {
  leader_->apply(settings(config));
  const bool synced_before = !config_.syncs_later();
  const bool released = config_.held_for_backup && !config.held_for_backup;
  new_config_ = config_ = config;
  compactor_->configure(config_);
  set_index(std::move(index));
  begin_sweep(std::nullopt);
  if (synced_before) tell_of_late_syncs();
  if (archiver_ != nullptr) archiver_->tell();
  carry_out(released ? leader_->tick(env_->time->now(), env_->time->wall()) : protocol::effects{});
  if (released) compact();
}

// -- effects ---

void leader_state::carry_out(protocol::effects effects) {
  perform(std::move(effects));
  if (!sweeps_.empty()) follow_sweeps();
  if (index_ != nullptr || keyed_ != nullptr) follow_index();
  announce_deletions();
  trim_tail();
  log_->marks().note_high_watermark(leader_->high_watermark());
  reporter_->update(leader_->transactions());
  if (archiver_ != nullptr) archiver_->update();
  if (leader_->take_room_request()) make_room();
  next_job();
  // Only a commit leaves records unsynced, and its end has set the deadline.
  if (commits_ == 0 && late_sync_->due()) late_sync_->look(env_->time->now());
  schedule_tick();
}

void leader_state::publish_offsets() {
  if (!leader_->serves() || !leader_->check_epoch(std::nullopt)) return publisher_->publish(std::nullopt);
  publisher_->publish(readable_offsets{leader_->epoch(), leader_->log_start(), leader_->last_stable(),
                                       leader_->high_watermark(), leader_->local_start()});
}

void leader_state::perform(protocol::effects effects) {
  publish_offsets();
  for (auto& next : effects)
    std::visit([this](auto& decided) { perform(decided); }, next);
}

void leader_state::perform(append_batch& decided) {
  auto& command = *std::get<ptr<produce_command>>(open_.at(decided.id).command);
  auto size = command.facts.header.size();
  auto records = static_cast<uint64_t>(command.facts.header.record_count);
  auto* batch = command.batch.get();
  stamp_batch(batch, decided.base, decided.epoch);
  if (decided.stamp_append_time)
    stamp_append_time({batch, size}, decided.now);
  else if (decided.stamp_max_timestamp)
    stamp_max_timestamp({batch, size}, *decided.stamp_max_timestamp);
  // The bytes and their place in the budget are shared with the log from here on.
  struct held {
    std::shared_ptr<uint8_t[]> batch;
    std::shared_ptr<void> charge;
  };
  auto owner = std::make_shared<const held>(held{std::move(command.batch), std::move(command.charge)});
  waiting_.push_back({bytes{owner, byte_view{batch, size}}, decided.now});
  waiting_bytes_ += size;
  if (keyed_ != nullptr && command.key_hashes)
    keyed_->rules.recent().appended(*command.key_hashes,
                                    decided.base + command.facts.header.last_offset_delta + 1);
  else if (keyed_ != nullptr)
    keyed_->rules.recent().clear();
  command.reply->mark_begun();
  if (command.reply->answered()) open_.erase(decided.id); // acks=0: nobody waits
  auto& counters = *env_->counters;
  counters.batches_in.fetch_add(1, std::memory_order_relaxed);
  counters.bytes_in.fetch_add(size, std::memory_order_relaxed);
  counters.records_in.fetch_add(records, std::memory_order_relaxed);
  meter_->produced.fetch_add(size, std::memory_order_relaxed);
  meter_->stored.fetch_add(size, std::memory_order_relaxed);
  meter_->last_write.store(env_->time->now(), std::memory_order_relaxed);
  meter_->replicated.fetch_add(size * (leader_->in_sync().size() - 1), std::memory_order_relaxed);
}

void leader_state::perform(answer_produce& answer) {
  auto found = open_.find(answer.id);
  PESSOA_ASSERT(found != open_.end(), answer.id);
  auto& command = std::get<ptr<produce_command>>(found->second.command);
  auto& counters = *env_->counters;
  if (!answer.outcome)
    counters.produce_errors.fetch_add(1, std::memory_order_relaxed);
  else if (answer.outcome->duplicate)
    counters.duplicates.fetch_add(1, std::memory_order_relaxed);
  if (answer.outcome && !std::exchange(acknowledged_any_, true))
    record_leadership(*env_, event_kind::first_ack, leader_->key(), leader_->epoch());
  if (command->restored && answer.outcome && answer.outcome->duplicate) {
    used_since_upkeep_ = files_open_ = true;
    env_->reads->post([log = log_, repeated = command, outcome = answer.outcome,
                       compacted = config_.compacts(), env = env_, replica = replica_,
                       me = leader_actor{self}] {
      const auto same = check_repeated_batch(*log, repeated->facts.header, compacted);
      if (same) return repeated->reply->answer(outcome);
      if (same.error().code == ec::offset_out_of_range)
        return caf::anon_send(me, fetch_to_compare(log->key(), repeated, *outcome, compacted));
      repeated->reply->answer(after_failed_read(same.error(), log->key(), *env, replica));
    });
    open_.erase(found);
    return;
  }
  // With acks=0 the answer may come before the batch is handed on: then append_batch closes the request.
  bool still_needed = command->level == acks::none && answer.outcome && !answer.outcome->duplicate
                      && command->batch != nullptr;
  command->reply->answer(std::move(answer.outcome));
  if (!still_needed) open_.erase(found);
}

// Only the log knows what compaction has removed, which transactions were aborted, and how to skip gaps.
void leader_state::trim_tail() {
  has_tail_readers_ = has_tail_readers_ || leader_->parked_fetches() > 0;
  const bool keeps = has_tail_readers_ && !config_.compacts() && tail_cache::has_spare_memory();
  const auto committed = leader_->high_watermark();
  tail_.drop_below(keeps ? std::min(tail_.plain_from(), committed) : committed);
}

bool leader_state::answer_from_tail(const read_log& read, fetch_command& command) {
  // Only the log knows the aborted ranges.
  if (command.lists_aborted() && !leader_->transactions().entries().empty()) return false;
  auto cached = tail_.read(read.from, read.limit, read.bytes_max);
  if (!cached) return false;
  auto size = cached->data.size();
  std::shared_ptr<void> charge;
  if (command.reserve && !(charge = command.reserve(size))) return false;
  persistence::stored_extent there;
  there.first_bytes = parse_batch_header(cached->data).value().size();
  there.bytes_left = size;
  env_->counters->bytes_out.fetch_add(size, std::memory_order_relaxed);
  meter_->consumed.fetch_add(size, std::memory_order_relaxed);
  fetched answer{std::move(cached->data), cached->next, read.high_watermark, read.log_start,
                 std::move(charge),       there,        read.last_stable};
  answer.purged = log_->marks().purged();
  answer.cleaned_by_all = leader_->cleaned_by_all();
  command.reply->answer(std::move(answer));
  return true;
}

void leader_state::perform(read_log& read) {
  auto found = open_.find(read.id);
  PESSOA_ASSERT(found != open_.end(), read.id);
  auto command = std::get<ptr<fetch_command>>(found->second.command);
  open_.erase(found);
  if (answer_from_tail(read, *command)) return;
  used_since_upkeep_ = files_open_ = true;
  env_->reads->post([log = log_, command, read, env = env_, replica = replica_, me = leader_actor{self},
                     cleaned_by_all = leader_->cleaned_by_all(), meter = meter_] {
    const auto began = env->time->now();
    auto data = read_for_consumer(*log, read, *command, cleaned_by_all);
    // The records were evicted after the read was decided.
    if (!data && log->log_start() <= read.from && read.from < log->local_start())
      return caf::anon_send(me, command);
    if (!data) {
      env->counters->fetch_errors.fetch_add(1, std::memory_order_relaxed);
      return command->reply->answer(after_failed_read(data.error(), log->key(), *env, replica));
    }
    env->counters->bytes_out.fetch_add(data->batches.size(), std::memory_order_relaxed);
    meter->consumed.fetch_add(data->batches.size(), std::memory_order_relaxed);
    const auto due = answer_time(*data, began, *env);
    if (due <= env->time->now()) return command->reply->answer(std::move(data));
    caf::anon_send(me, std::make_shared<paced_fetch>(paced_fetch{command->reply, std::move(*data), due}));
  });
}

void leader_state::hold(const ptr<paced_fetch>& paced) {
  env_->counters->fetches_paced.fetch_add(1, std::memory_order_relaxed);
  paced_fetches_.emplace(paced->due, paced);
  schedule_tick();
}

void leader_state::answer_paced_fetches() {
  while (!paced_fetches_.empty() && paced_fetches_.begin()->first <= env_->time->now()) {
    const auto paced = paced_fetches_.extract(paced_fetches_.begin()).mapped();
    paced->reply->answer(std::move(paced->answer));
  }
}

void leader_state::perform(answer_fetch& answer) {
  auto found = open_.find(answer.id);
  PESSOA_ASSERT(found != open_.end(), answer.id);
  auto command = std::get<ptr<fetch_command>>(found->second.command);
  open_.erase(found);
  if (!answer.outcome) {
    env_->counters->fetch_errors.fetch_add(1, std::memory_order_relaxed);
    return command->reply->answer(answer.outcome.error());
  }
  auto empty = without_records(*log_, *command, *answer.outcome);
  empty.last_stable = leader_->last_stable();
  if (empty.read_replica != node_id{-1})
    env_->counters->fetches_redirected.fetch_add(1, std::memory_order_relaxed);
  command->reply->answer(std::move(empty));
}

// -- the log: one job at a time ---

void leader_state::next_job() {
  compactor_->note_use();
  if (used_since_upkeep_ && !std::exchange(upkeep_requested_, true))
    env_->upkeeps.request(leader_->key(), env_->time->now() + env_->upkeep_interval);
  if (commits_ > 0 && !waiting_.empty() && may_write_on() && env_->commits->extend(*log_, waiting_))
    return void(take_waiting());
  if (commits_ == 1 && waiting_bytes_ >= env_->commit_overlap_bytes && may_write_on()) return write_waiting();
  if (commits_ > 0 || upkeep_running_) return;
  if (new_config_) {
    log_->apply(env_->logs.with(*std::exchange(new_config_, std::nullopt)));
    request_retention();
  }
  // failed() takes the log's lock, so it is asked last.
  if (!waiting_deletes_.empty() && !log_->failed()) delete_waiting();
  if (!upkeep_running_ && retention_ && *retention_ <= leader_->removable() && !log_->failed())
    retire_records();
  if (!upkeep_running_ && is_expiry_due() && !log_->failed())
    move_start(*std::exchange(expiry_, std::nullopt), nullptr);
  if (!upkeep_running_ && has_eviction_work() && !log_->failed()) evict();
  if (!upkeep_running_ && std::exchange(upkeep_due_, false)) look_after();
  if (!upkeep_running_ && compactor_->wants_to_be_alone() && !log_->failed()) compact_alone();
  if (!upkeep_running_) write_waiting();
}

// Not while other work waits for the log, or that would never get its turn.
bool leader_state::may_write_on() const {
  return !refusal_ && !new_config_ && waiting_deletes_.empty() && !retention_ && !is_expiry_due()
         && !upkeep_due_ && !compactor_->wants_to_be_alone() && !has_eviction_work();
}

std::vector<persistence::frame_input> leader_state::take_waiting() {
  used_since_upkeep_ = files_open_ = true;
  if (!leader_->in_sync().followers().empty() || has_tail_readers_)
    tail_.add(waiting_, leader_->high_watermark());
  waiting_bytes_ = 0;
  return std::exchange(waiting_, {});
}

void leader_state::write_waiting() {
  if (waiting_.empty()) return;
  ++commits_;
  const leader_actor me{self};
  std::function<void(offset)> written;
  if (!leader_->in_sync().followers().empty())
    written = [me, env = env_](offset end) {
      env->direct.send(me, std::make_shared<commit_written>(commit_written{end}));
    };
  env_->commits->commit_in_steps(
      log_, take_waiting(), std::move(written), [me, env = env_](persistence::commit_outcome outcome) {
        env->direct.send(me, std::make_shared<commit_done>(commit_done{std::move(outcome)}));
      });
}

void leader_state::on_written(offset end) { carry_out(leader_->written(end, env_->time->now())); }

void leader_state::commit_finished(const commit_done& done) {
  --commits_;
  late_sync_->look(env_->time->now());
  auto& outcome = done.outcome;
  // A stale generation speaks of a log that was truncated since (failures R25).
  if (outcome.generation != log_->generation()) return carry_out({});
  // A commit behind a refused one fails with `internal`, as it does not fit the end of the log.
  if (!outcome.durable_end && (!refusal_ || refusal_->code == ec::internal))
    refusal_ = outcome.durable_end.error();
  if (outcome.durable_end) perform(leader_->committed(*outcome.durable_end, env_->time->now()));
  if (!refusal_ || commits_ > 0) return carry_out({});
  auto why = *std::exchange(refusal_, std::nullopt);
  if (auto failure = log_->failed(); failure && why.code == ec::disk_full) why = *failure;
  // Batches behind the refused write were never passed to the log.
  waiting_.clear();
  waiting_bytes_ = 0;
  tail_.clear();
  if (keyed_ != nullptr) {
    keyed_->rules.recent().clear();
    keyed_->checked_from = std::min(keyed_->checked_from, log_->log_end());
  }
  if (why.code == ec::disk_full) env_->disk_refused();
  if (why.code == ec::disk_full && !log_->failed())
    return carry_out(leader_->refused(why, log_->log_end(), log_->producers()));
  log_failed(why);
}

void leader_state::log_failed(const error& why) {
  env_->log->fail("partition", to_string(leader_->key()) + " is offline: " + to_string(why));
  for (auto& waiting : std::exchange(waiting_deletes_, {}))
    waiting.command->reply->answer(why);
  carry_out(leader_->failed(why));
  caf::anon_send(replica_, std::make_shared<epoch_failed>(epoch_failed{why}));
}

// -- upkeep ---

void leader_state::upkeep() {
  // Only a sync beside the writer can have failed unseen.
  if (auto why = log_->failed(); why && commits_ == 0 && !upkeep_running_ && !leader_->failure())
    return log_failed(*why);
  upkeep_due_ = true;
  upkeep_requested_ = false;
  has_tail_readers_ = false;
  examined_start_ = no_offset;
  if (sweeps_.empty()) begin_sweep(std::nullopt);
  tail_.drop_below(leader_->high_watermark());
  if (archiver_ != nullptr) {
    archiver_->retry_eviction();
    archiver_->tell();
  }
  carry_out(leader_->tick(env_->time->now(), env_->time->wall()));
  compact();
}

// -- compaction ---

void leader_state::compact() {
  leader_->compacted(may_be_in_bucket(*env_, config_, archiver_.get()) ? offset{0} : log_->compacted_end());
  compactor_->note_bucket(may_be_in_bucket(*env_, config_, archiver_.get())
                          || (archiver_ != nullptr && archiver_->may_keep_records())
                          || log_->local_start() > log_->log_start());
  compactor_->go_on(config_, compactable_end(), leader_->cleaned_by_all());
  next_job();
}

void leader_state::compact_again() {
  compactor_->woken();
  compact();
}

void leader_state::compacted(const compaction_done& done) {
  used_since_upkeep_ = files_open_ = true;
  compactor_->finished(done);
  next_job();
}

void leader_state::compact_alone() {
  used_since_upkeep_ = files_open_ = true;
  run_upkeep(
      [work = compactor_->work_alone()]() -> result<uint64_t> {
        PESSOA_CHECK(work());
        return uint64_t{0};
      },
      nullptr);
}

// -- what is due ---

// Each upkeep halves the wait for the next expiry. Later ones are found by the broker's round, which takes less than the horizon.
void leader_state::request_retention() {
  constexpr duration horizon = std::chrono::hours{1};
  const auto expires_within = [this](duration span) {
    const timestamp then{env_->time->wall().value() + span / std::chrono::milliseconds{1}};
    return log_->retention_start(then, log_->log_end()).has_value();
  };
  if (log_->failed() || !expires_within(horizon)) return;
  auto wait = env_->upkeep_interval;
  while (2 * wait < horizon && !expires_within(2 * wait))
    wait *= 2;
  env_->upkeeps.request(leader_->key(), env_->time->now() + wait);
}

void leader_state::look_after() {
  request_retention();
  auto start =
      log_->failed() ? std::nullopt : log_->retention_start(env_->time->wall(), leader_->last_stable());
  if (archiver_ != nullptr && !log_->failed()
      && archiver_->wanted_log_start() > start.value_or(log_->log_start()))
    start = archiver_->wanted_log_start();
  if (start && config_.index_due) {
    const auto by_size = log_->retention_start(timestamp{0}, leader_->last_stable());
    if (const auto limit = limit_by_due_times(*start); limit < *start)
      start = std::max(by_size,
                       log_->retention_start(env_->time->wall(), std::min(limit, leader_->last_stable())));
  }
  if (start) {
    // A replica that cannot remove them (its disk is full) holds the others up for one round.
    const bool waited = retention_.has_value();
    retention_ = start;
    perform(leader_->remove_before(*start, env_->time->now()));
    if (waited || leader_->removable() >= *start) return retire_records();
  }
  // Closes the files of an idle log, once.
  if (std::exchange(used_since_upkeep_, false) || !std::exchange(files_open_, false)) return;
  run_upkeep([log = log_]() -> result<uint64_t> { return log->release_files(), uint64_t{0}; }, nullptr);
}

void leader_state::retire_records() { move_start(*std::exchange(retention_, std::nullopt), nullptr); }

void leader_state::delete_records(const ptr<delete_records_command>& command) {
  constexpr size_t waiting_max = 1000;
  constexpr duration patience = std::chrono::seconds{20}; // less than clients have
  if (!leader_->serves())
    return command->reply->answer(
        error{ec::leader_not_available, "the in-sync replicas have not confirmed this leader's log yet"});
  auto before = command->before;
  if (before < offset{-1} || before > leader_->high_watermark()) {
    std::ostringstream text;
    text << "offset " << before << " is not between 0 and the high watermark " << leader_->high_watermark();
    return command->reply->answer(error{ec::offset_out_of_range, text.str()});
  }
  if (auto failed = log_->failed()) return command->reply->answer(*failed);
  if (auto enough = leader_->check_in_sync(); !enough) return command->reply->answer(enough.error());
  if (waiting_deletes_.size() >= waiting_max)
    return command->reply->answer(
        error{ec::overloaded, "too many deletions of records wait for this partition"});
  if (before == offset{-1}) before = leader_->last_stable();
  auto now = env_->time->now();
  command->reply->mark_begun();
  waiting_deletes_.push_back({command, before, now + patience});
  carry_out({});
}

void leader_state::announce_deletions() {
  for (auto& waiting : waiting_deletes_)
    if (leader_->may_delete_before(waiting.before) && !std::exchange(waiting.announced, true))
      perform(leader_->remove_before(waiting.before, env_->time->now()));
}

void leader_state::delete_waiting() {
  while (!upkeep_running_ && !waiting_deletes_.empty()) {
    auto& [command, before, deadline, announced] = waiting_deletes_.front();
    // The log's own start is the durable one; the leader's may be ahead of it.
    if (before <= leader_->removable() && before <= log_->log_start())
      command->reply->answer(log_->log_start());
    else if (before <= leader_->removable())
      move_start(before, command->reply);
    else if (deadline <= env_->time->now() && !announced)
      command->reply->answer(
          error{ec::timed_out, config_.held_for_backup
                                   ? "a running backup is still to copy these records, so nothing was deleted"
                                   : "an open transaction begins below that offset, so nothing was deleted"});
    else if (deadline <= env_->time->now())
      command->reply->answer(error{ec::timed_out,
                                   "not every in-sync replica has removed the records in time; "
                                   "they may still be deleted"});
    else
      return;
    waiting_deletes_.pop_front();
  }
}

void leader_state::move_start(offset before, responder_ptr<offset> reply) {
  upkeep_running_ = true;
  used_since_upkeep_ = files_open_ = true; // a new segment may be opened
  // The log moves its start first, durably: a start that clients have seen must not go back after a crash.
  // Until the leader knows the new one, the log refuses reads below it.
  run_upkeep([log = log_, before] { return log->remove_before(before); }, std::move(reply));
}

void leader_state::run_upkeep(std::function<result<uint64_t>()> job, responder_ptr<offset> reply) {
  upkeep_running_ = true;
  env_->reads->post([job = std::move(job), reply = std::move(reply), me = leader_actor{self}]() mutable {
    auto freed = job();
    job = nullptr; // the loan ends before anybody hears of it
    caf::anon_send(me, std::make_shared<upkeep_done>(upkeep_done{std::move(freed), std::move(reply)}));
  });
}

void leader_state::upkeep_finished(const upkeep_done& done) {
  upkeep_running_ = false;
  if (compactor_->is_alone()) {
    compactor_->finished_alone(done.freed_bytes ? result<void>{} : done.freed_bytes.error());
    if (auto why = log_->failed(); why && !done.freed_bytes) return log_failed(*why);
    return carry_out({});
  }
  // Also after a failure halfway: the log start may have moved, and clients must be told the true one.
  follow_both_starts();
  if (!done.freed_bytes) {
    auto& why = done.freed_bytes.error();
    if (done.reply) done.reply->answer(why);
    // A full disk is not a failure: the next upkeep tries again.
    if (why.code != ec::disk_full || log_->failed()) return log_failed(why);
    env_->keep_ballast(false);
    env_->log->warn("partition",
                    to_string(leader_->key()) + ": the log start cannot be moved: " + to_string(why));
    return carry_out({});
  }
  if (*done.freed_bytes > 0 && !done.reply) PESSOA_PROBE("segment_removed_by_retention");
  if (*done.freed_bytes > 0 && done.reply) PESSOA_PROBE("segment_removed_by_request");
  env_->counters->retention_bytes.fetch_add(*done.freed_bytes, std::memory_order_relaxed);
  if (done.reply) done.reply->answer(log_->log_start());
  carry_out({});
}

// -- time and end ---

void leader_state::tick() {
  timer_.fired();
  release_held_reads();
  answer_paced_fetches();
  if (auto due = late_sync_->due(); due && *due <= env_->time->now()) late_sync_->look(env_->time->now());
  if (leader_->is_hand_over_due(env_->time->now())) {
    const auto disk = env_->commits->condition();
    if (disk.has_backlog && disk.oldest_write < env_->replica_lag_max)
      leader_->disk_is_working(env_->time->now());
  }
  carry_out(leader_->tick(env_->time->now(), env_->time->wall()));
}

void leader_state::schedule_tick() {
  auto due = leader_->next_deadline();
  if (auto sync = late_sync_->due(); sync && (!due || *sync < *due)) due = sync;
  for (auto& [node, added] : added_)
    if (added.held && (!due || added.due < *due)) due = added.due;
  if (const auto keys = keyed_ != nullptr ? keyed_->rules.next_deadline() : std::nullopt)
    due = std::min(due.value_or(instant::max()), *keys);
  for (const auto& [id, each] : sweeps_)
    if (each.query) due = std::min(due.value_or(instant::max()), each.deadline);
  if (!paced_fetches_.empty()) due = std::min(due.value_or(instant::max()), paced_fetches_.begin()->first);
  // While a job runs, its end looks at them.
  if (!waiting_deletes_.empty() && !upkeep_running_ && commits_ == 0 && !log_->failed())
    due = due ? std::min(*due, waiting_deletes_.front().deadline) : waiting_deletes_.front().deadline;
  timer_.schedule(self, due, *env_->time);
}

void leader_state::retire() {
  perform(leader_->end());
  note_index_obstacle({});
  if (archiver_ != nullptr) self->send(archiver_->actor(), retire_atom::value);
  self->quit();
}

} // namespace pessoa::actors
