#include "actors/replica/following.hpp"

#include "actors/archive/follower_check.hpp"
#include "actors/events.hpp"
#include "actors/index/replica_index.hpp"
#include "actors/replica/setting_aside.hpp"
#include "actors/type_ids.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

std::vector<protocol::epoch_begin> lineage_of(const persistence::partition_log& log) {
  std::vector<protocol::epoch_begin> out;
  for (auto& known : log.lineage())
    out.push_back({known.epoch, known.start});
  return out;
}

protocol::follower_start start_of(const following_options& options) {
  auto& log = *options.log;
  PESSOA_ASSERT(log.durable_end() == log.log_end(), log.durable_end(), log.log_end());
  protocol::follower_start start;
  start.key = log.key();
  start.epoch = options.epoch;
  start.leader = options.leader;
  start.life = options.life;
  start.log_start = log.log_start();
  start.local_start = log.local_start();
  start.log_end = log.log_end();
  start.lineage = lineage_of(log);
  start.high_watermark = options.high_watermark;
  start.in_sync = options.in_sync;
  start.syncs_later = options.config.syncs_later();
  start.committed_end = log.marks().high_watermark();
  start.compacted_end = log.compacted_end();
  start.purged_end = log.marks().purged_end();
  start.removed = options.removed;
  start.doubt = options.doubt;
  start.settings.first_answer_max += 4 * options.env->round_trip;
  return start;
}

result<void> begin_log(persistence::partition_log& log, const protocol::begin_log_at& how) {
  if (!how.evicted) return log.begin_anew(how.at, how.producers);
  persistence::evicted_records evicted{how.evicted->log_start, how.evicted->max_time, {}};
  for (const auto& begun : how.evicted->lineage)
    evicted.lineage.push_back({begun.epoch, begun.start});
  return log.begin_evicted(how.at, how.producers, evicted);
}

} // namespace

following::following(following_options options)
    : options_(std::move(options)), rules_(start_of(options_)),
      reader_(*options_.env, options_.replica, options_.log, rules_),
      compactor_({options_.env, options_.log,
                  [me = options_.replica](ptr<compaction_done> done) { caf::anon_send(me, std::move(done)); },
                  options_.wake, options_.replica}),
      late_sync_(*options_.env->reads, options_.log,
                 [me = options_.replica] { caf::anon_send(me, upkeep_atom::value); }),
      meter_(options_.env->meters.open(options_.log->key())), files_open_(options_.files_open),
      holds_reports_(options_.added && options_.index != nullptr) {
  if (options_.added) pacer_.emplace(options_.env->moves_in);
}

void following::begin() {
  compactor_.configure(options_.config);
  carry_out(rules_.begin(options_.env->time->now()));
}

void following::hear(const peer::replica_message& word) {
  auto now = options_.env->time->now();
  auto* data = std::get_if<peer::replica_data>(&word);
  if (data != nullptr && pacer_) {
    pacer_->settle(data->batches, data->high_watermark, now);
    options_.env->counters->move_bytes_in.fetch_add(data->batches.size(), std::memory_order_relaxed);
  }
  if (data != nullptr)
    carry_out(rules_.hear(*data, now));
  else if (auto* diverged = std::get_if<peer::replica_diverged>(&word))
    carry_out(rules_.hear(*diverged, now));
  else if (auto* refused = std::get_if<peer::replica_refused>(&word))
    carry_out(rules_.hear(*refused, now));
  else if (auto* confirm = std::get_if<peer::replica_confirm>(&word))
    carry_out(rules_.hear(*confirm, now));
}

void following::ask_again() { carry_out(rules_.ask_again(options_.env->time->now())); }
void following::learn(bool in_sync) { carry_out(rules_.learn(in_sync, options_.env->time->now())); }

void following::fetch(const ptr<fetch_command>& command) {
  reader_.fetch(command);
  carry_out(rules_.note_consumers(reader_.rules().has_consumers(options_.env->time->now())));
}

void following::prepare_stop() { carry_out(rules_.prepare_stop()); }

void following::bucket_answered() {
  const auto passed = check_ != nullptr ? check_->take_passed() : std::nullopt;
  carry_out(passed ? rules_.bucket_has(*passed) : protocol::follower_effects{});
}

void following::tick() {
  auto now = options_.env->time->now();
  if (auto due = late_sync_.due(); due && *due <= now) late_sync_.look(now);
  release_held_fetch();
  carry_out(rules_.tick(now));
}

std::optional<instant> following::next_deadline() const {
  auto rules = rules_.next_deadline(), sync = late_sync_.due();
  if (const auto reads = reader_.rules().next_deadline()) rules = std::min(rules.value_or(*reads), *reads);
  if (held_fetch_) rules = std::min(rules.value_or(fetch_due_), fetch_due_);
  if (check_ != nullptr) rules = earlier_of(rules, check_->next_deadline());
  return rules && sync ? std::min(*rules, *sync) : rules ? rules : sync;
}

void following::upkeep() {
  // Only a sync beside the writer can have failed unseen.
  if (running_ == job::none && !failure_) failure_ = log().failed();
  rest_due_ = true;
  upkeep_requested_ = false;
  carry_out(rules_.note_consumers(reader_.rules().has_consumers(options_.env->time->now())));
  carry_out(rules_.look_after());
  compact();
}

// The leader can evict only whole segments from this disk.
void following::make_room() {
  roll_due_ = true;
  carry_out(rules_.look_after());
  carry_out(rules_.ask_for_room(options_.env->time->now()));
}

void following::compact() {
  const auto indexed = options_.index != nullptr ? options_.index->position() : rules_.last_stable();
  compactor_.note_behind(log().log_end() < rules_.leader_high_watermark());
  compactor_.go_on(options_.config, std::min(rules_.last_stable(), indexed), rules_.cleaned_by_all());
  next_job();
}

void following::compact_again() {
  compactor_.woken();
  compact();
}

void following::compacted(const compaction_done& done) {
  used_since_upkeep_ = files_open_ = true;
  compactor_.finished(done);
  next_job();
}

bool following::is_index_behind() const {
  constexpr int64_t lag_max = 10'000; // of offsets: a failover to this replica then waits some milliseconds
  return options_.index != nullptr && !options_.index->failure()
         && options_.index->position() + lag_max < rules_.leader_high_watermark();
}

void following::index_moved() {
  used_since_upkeep_ = files_open_ = true;
  if (!holds_reports_ || !rules_.matched() || is_index_behind()) return;
  holds_reports_ = false;
  ask_again();
}

void following::apply(const topic_config& config, std::shared_ptr<replica_index> index) {
  options_.index = std::move(index);
  if (options_.index != nullptr && rules_.matched())
    options_.index->advance(options_.log, rules_.high_watermark());
  if (options_.index == nullptr && std::exchange(holds_reports_, false)) ask_again();
  const bool released = options_.config.held_for_backup && !config.held_for_backup;
  new_config_ = options_.config = config;
  compactor_.configure(config);
  released ? compact() : next_job();
  if (running_ == job::none) late_sync_.look(options_.env->time->now());
}

// -- effects ---

void following::carry_out(protocol::follower_effects effects) {
  for (auto& next : effects)
    std::visit([this](auto& decided) { perform(decided); }, next);
  log().marks().note_high_watermark(rules_.high_watermark());
  if (options_.index != nullptr && rules_.matched() && !rules_.removed())
    options_.index->advance(options_.log, rules_.high_watermark());
  reader_.update();
  if (reader_.take_used()) used_since_upkeep_ = files_open_ = true;
  check_bucket();
  next_job();
}

// A node without --bucket cannot check, so it keeps its records.
void following::check_bucket() {
  const auto wanted = rules_.wanted_check();
  if (wanted && check_ == nullptr && options_.env->bucket != nullptr)
    check_ = std::make_shared<follower_check>(*options_.env, log().key(), executor_of(options_.replica));
  if (check_ != nullptr) check_->advance(wanted);
}

void following::perform(protocol::send_to_leader& e) {
  auto* fetch = std::get_if<peer::replica_fetch>(&e.what);
  if (fetch == nullptr && holds_reports_ && is_index_behind()) return;
  if (fetch == nullptr || !pacer_) return options_.env->peers->send(e.leader, std::move(e.what));
  fetch->bytes_max = std::min(fetch->bytes_max, static_cast<uint32_t>(pacer_->chunk_bytes()));
  held_fetch_ = *fetch;
  fetch_due_ = pacer_->reserve(options_.env->time->now());
  release_held_fetch();
}

void following::release_held_fetch() {
  if (!held_fetch_ || fetch_due_ > options_.env->time->now()) return;
  options_.env->peers->send(rules_.leader(),
                            peer::replica_message{*std::exchange(held_fetch_, std::nullopt)});
}

void following::perform(protocol::write_batches& e) {
  purged_ = purged_.merged_with(e.purged);
  meter_->last_write.store(options_.env->time->now(), std::memory_order_relaxed);
  for (auto& batch : e.batches) {
    reader_.appended(batch);
    meter_->stored.fetch_add(batch.size(), std::memory_order_relaxed);
    if (!pacer_) meter_->replicated.fetch_add(batch.size(), std::memory_order_relaxed);
    waiting_.push_back(
        {.batch = std::move(batch), .append_time = e.append_time, .may_use_reserve = e.may_use_reserve});
  }
}

void following::perform(const protocol::truncate_log& e) {
  note_loss(e.to, e.committed_end);
  if (e.is_in_doubt && !loss_ && !options_.config.syncs_later() && options_.env->ask_controller)
    loss_ = records_lost{log().key(), e.to, no_offset, options_.env->self};
  if (e.to < e.committed_end && options_.config.syncs_later())
    options_.env->log->warn("replica", to_string(log().key()) + ": records from offset "
                                           + std::to_string(e.to.value()) + " to "
                                           + std::to_string(e.committed_end.value())
                                           + " are lost: they were acknowledged before they were synced "
                                             "(flush.messages), and the leader no longer has them");
  cut_ = e;
}

void following::perform(const protocol::begin_log_at& e) {
  waiting_.clear(); // the truncation would remove them
  cut_ = e;
}

void following::perform(const protocol::move_log_start& e) { new_start_ = e.to; }

void following::perform(const protocol::move_local_start& e) { eviction_ = e; }

void following::perform(const protocol::complain& e) {
  options_.env->log->warn("replica", to_string(log().key()) + ": node "
                                         + std::to_string(rules_.leader().value())
                                         + " sent data that cannot be appended: " + to_string(e.why));
}

void following::perform(const protocol::stop_following& e) {
  note_loss(e.lost_from, e.committed_end);
  (loss_ ? stop_ : failure_) = e.why;
}

// A topic that syncs later has chosen such losses, so health does not report them.
void following::note_loss(offset from, offset committed_end) {
  if (from >= committed_end || options_.config.syncs_later()) return;
  auto& env = *options_.env;
  env.log->fail("replica", joined(to_string(log().key()), ": offsets ", from, " to ", committed_end - 1,
                                  " were committed, and the leader lacks them: they are set aside"));
  if (env.ask_controller) loss_ = records_lost{log().key(), from, committed_end, env.self};
}

// -- the log: one job at a time ---

void following::next_job() {
  compactor_.note_use();
  if (auto& env = *options_.env; used_since_upkeep_ && !std::exchange(upkeep_requested_, true))
    env.upkeeps.request(log().key(), env.time->now() + env.upkeep_interval);
  if (running_ != job::none || failure_) return;
  if (loss_) return report_loss();
  if (cut_) return cut();
  if (new_config_) options_.log->apply(options_.env->logs.with(*std::exchange(new_config_, std::nullopt)));
  if (new_start_) {
    auto to = *std::exchange(new_start_, std::nullopt);
    return run(job::start, [to](auto& log) -> result<void> {
      PESSOA_CHECK(log.remove_before(to));
      return {};
    });
  }
  if (const auto eviction = std::exchange(eviction_, std::nullopt))
    return run(job::eviction, [how = *eviction](auto& log) -> result<void> {
      PESSOA_CHECK(log.evict_before(how.to, how.max_time));
      return {};
    });
  if (std::exchange(roll_due_, false)) return run(job::roll, [](auto& log) { return log.roll(); });
  if (compactor_.wants_to_be_alone())
    return run(job::compaction, [work = compactor_.work_alone()](auto&) { return work(); });
  if (const auto saved = log().marks().purged(); !waiting_.empty() && saved.merged_with(purged_) != saved)
    return run(job::purged, [to = purged_](auto& log) { return log.marks().raise_purged(to); });
  if (!waiting_.empty()) return write();
  if (!std::exchange(rest_due_, false)) return;
  // Closes the files of an idle log, once.
  if (std::exchange(used_since_upkeep_, false) || !std::exchange(files_open_, false)) return;
  run(job::rest, [](auto& log) -> result<void> { return log.release_files(), result<void>{}; });
}

void following::cut() {
  if (auto* e = std::get_if<protocol::truncate_log>(&*cut_))
    record_truncation(*options_.env, log().key(), e->to, log().log_end(), e->committed_end);
  run(job::cut, [how = *cut_, env = options_.env](auto& log) -> result<void> {
    auto* truncated = std::get_if<protocol::truncate_log>(&how);
    if (auto* anew = std::get_if<protocol::begin_log_at>(&how)) return begin_log(log, *anew);
    if (truncated->set_aside) PESSOA_CHECK(set_tail_aside(*env, log, truncated->to));
    return log.truncate(truncated->to);
  });
}

void following::report_loss() {
  running_ = job::loss;
  auto command = std::make_shared<controller_command>();
  command->what = record_loss_request{*loss_};
  command->reply = make_responder<controller_outcome>(
      [me = options_.replica, role = options_.role](const result<controller_outcome>& answer) {
        caf::anon_send(me, std::make_shared<log_job_done>(
                               log_job_done{role, std::nullopt, answer ? result<void>{} : answer.error()}));
      });
  options_.env->ask_controller(std::move(command));
}

void following::loss_reported(const result<void>& outcome) {
  // Without an answer the next upkeep tries again. During an upgrade the node's log has to do.
  if (!outcome && outcome.error().code != ec::unsupported_version) return;
  loss_.reset();
  if (stop_) failure_ = stop_;
  next_job();
}

void following::write() {
  running_ = job::write;
  used_since_upkeep_ = files_open_ = true;
  options_.env->commits->commit(
      options_.log, std::exchange(waiting_, {}),
      [me = options_.replica, role = options_.role, env = options_.env](persistence::commit_outcome outcome) {
        env->direct.send(me, std::make_shared<log_job_done>(log_job_done{role, std::move(outcome), {}}));
      });
}

void following::run(job kind, std::function<result<void>(persistence::partition_log&)> work) {
  running_ = kind;
  if (kind != job::rest) used_since_upkeep_ = files_open_ = true;
  options_.env->reads->post([log = options_.log, work = std::move(work), me = options_.replica,
                             role = options_.role]() mutable {
    auto outcome = work(*log);
    work = nullptr;
    log = nullptr; // returned before the result is sent
    caf::anon_send(me, std::make_shared<log_job_done>(log_job_done{role, std::nullopt, std::move(outcome)}));
  });
}

void following::job_done(const log_job_done& done) {
  PESSOA_ASSERT(running_ != job::none);
  auto kind = std::exchange(running_, job::none);
  if (done.written)
    write_done(*done.written);
  else
    other_done(kind, done.outcome);
}

void following::write_done(const persistence::commit_outcome& outcome) {
  auto now = options_.env->time->now();
  late_sync_.look(now);
  auto& end = outcome.durable_end;
  if (end) return carry_out(rules_.synced(*end, now));
  // A full disk is not a failure: the missing records are fetched again.
  if (end.error().code != ec::disk_full || log().failed()) {
    failure_ = end.error();
    return;
  }
  write_refused();
}

void following::write_refused() {
  options_.env->disk_refused();
  waiting_.clear();
  carry_out(rules_.write_refused(log().log_end(), lineage_of(log()), options_.env->time->now()));
}

void following::other_done(job kind, const result<void>& outcome) {
  if (kind == job::compaction) {
    compactor_.finished_alone(outcome);
    if (!outcome) failure_ = log().failed();
    return carry_out(rules_.compacted(log().compacted_end()));
  }
  if (kind == job::loss) return loss_reported(outcome);
  const bool full = !outcome && outcome.error().code == ec::disk_full && !log().failed();
  if (!outcome && !full) {
    failure_ = outcome.error();
    return;
  }
  if (full) options_.env->keep_ballast(false); // removing records needs a little space
  if (kind == job::purged && full) return write_refused();
  if (kind == job::start) return carry_out(rules_.start_moved(log().log_start()));
  if (kind == job::eviction) return carry_out(rules_.local_start_moved(log().local_start()));
  if (kind != job::cut) return next_job();
  if (full) return; // the next upkeep tries again
  cut_.reset();
  carry_out(rules_.log_cut(log().log_start(), log().log_end(), lineage_of(log()), options_.env->time->now(),
                           log().local_start()));
}

} // namespace pessoa::actors
