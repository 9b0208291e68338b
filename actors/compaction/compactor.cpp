#include "actors/compaction/compactor.hpp"

#include "actors/compaction/erasure_watch.hpp"
#include "actors/verification_request.hpp"
#include "protocol/hosting/disk_warning.hpp"
#include "schema/base/joined.hpp"
#include "schema/cut_offsets.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::actors {

namespace {

constexpr uint64_t piece_bytes = 1u << 20;
// Another partition of this node is being compacted.
constexpr duration busy_pause = std::chrono::seconds{1};
// A reader may stay away for months, and each question costs every coordinator a record.
constexpr int held_upkeeps = 4;
constexpr duration held_pause_max = std::chrono::minutes{2};
constexpr duration failure_pause = std::chrono::minutes{10};

constexpr duration look_pause_min = std::chrono::milliseconds{100};
constexpr timestamp any_time{INT64_MAX};

// nullopt: the upkeep and the journal's routine are early enough for the topic's bound.
std::optional<duration> short_step(const topic_config& config) {
  if (config.erasure_step_ms() >= journal_purger::interval / std::chrono::milliseconds{1})
    return std::nullopt;
  return std::chrono::milliseconds{config.erasure_step_ms()};
}

// Drawn, because partitions that come back at the same moment would get only one round between them.
duration hurried_busy_pause(const environment& env) {
  return std::chrono::milliseconds{10 + static_cast<int64_t>(env.random->below(500))};
}

duration held_pause(const environment& env) {
  return std::min(held_upkeeps * env.upkeep_interval, held_pause_max);
}

bool is_disk_filling(const environment& env) {
  return std::ranges::count(env.notices.current(env.time->now()), protocol::filling_disk_subject,
                            &notice::subject)
         > 0;
}

} // namespace

// One round over one log. Used by one job at a time.
class compactor::round {
public:
  enum class phase : uint8_t { reading, beginning, writing, installing, ending, over };

  round(environment& env, protocol::compaction_round rules)
      : number(++env.compactions_begun), env_(env), rules_(std::move(rules)) {}
  ~round() { env_.compacting.store(false); }
  round(const round&) = delete;
  round& operator=(const round&) = delete;

  const uint64_t number; // of this node's

  [[nodiscard]] bool alone() const {
    return next_ == phase::beginning || next_ == phase::installing || next_ == phase::ending;
  }
  [[nodiscard]] bool over() const { return next_ == phase::over; }
  // Nullopt unless it has gone over the whole log.
  [[nodiscard]] std::optional<protocol::kept_tombstones> tombstones() const {
    return completed_ ? std::optional{rules_.tombstones()} : std::nullopt;
  }
  // Read since this was asked last.
  uint64_t take_bytes() { return std::exchange(bytes_, 0); }

  result<void> work(persistence::partition_log& log) {
    switch (next_) {
    case phase::reading:
      return read(log);
    case phase::beginning: {
      PESSOA_TRY(rewrite_, log.rewrite(rules_.end()));
      next_ = phase::writing;
      return {};
    }
    case phase::writing: {
      PESSOA_CHECK(check_room(log));
      auto filter = [this](const batch_header& header, byte_view batch) {
        return rules_.clean(header, batch);
      };
      auto before = rewrite_->bytes_read();
      PESSOA_TRY(auto what, rewrite_->step(piece_bytes, filter));
      bytes_ += rewrite_->bytes_read() - before;
      return follow(what), result<void>{};
    }
    case phase::installing: {
      PESSOA_CHECK(log.marks().raise_purged(rules_.purged()));
      auto before = log.size_bytes();
      PESSOA_TRY(auto what, rewrite_->install());
      auto after = std::min(before, log.size_bytes());
      env_.counters->compaction_bytes.fetch_add(before - after, std::memory_order_relaxed);
      return follow(what), result<void>{};
    }
    case phase::ending:
      PESSOA_CHECK(log.note_compacted(rules_.end()));
      log.marks().note_swept(rules_.swept_end(), env_.time->wall());
      PESSOA_PROBE("log_compacted");
      env_.counters->compactions.fetch_add(1, std::memory_order_relaxed);
      completed_ = true;
      next_ = phase::over;
      return {};
    case phase::over:
      break;
    }
    return {};
  }

private:
  result<void> read(persistence::partition_log& log) {
    while (!rules_.knows_all() && bytes_ < piece_bytes) {
      PESSOA_TRY(auto got, log.read_with_aborted(rules_.reads_from(), log.log_end(), piece_bytes));
      rules_.add_aborted(got.aborted);
      if (got.data.empty()) return error{ec::offset_out_of_range, "the log was truncated meanwhile"};
      bytes_ += got.data.size();
      for (byte_view rest = got.data; !rest.empty() && !rules_.knows_all();) {
        PESSOA_TRY(auto header, parse_batch_header(rest));
        PESSOA_CHECK(rules_.read(rest.first(header.size())));
        rest = rest.subspan(header.size());
      }
    }
    if (rules_.knows_all()) next_ = phase::beginning;
    return {};
  }

  // New segments need space before the old ones are removed. A full disk has only the reserve, and coordinators keep half of it.
  [[nodiscard]] result<void> check_room(const persistence::partition_log& log) const {
    if (env_.disk_reserve_bytes == 0) return {};
    auto space = env_.disk->space(log.directory());
    if (!space.ok() || space->free_bytes >= env_.disk_reserve_bytes / 2 + piece_bytes) return {};
    return error{ec::disk_full, std::to_string(space->free_bytes >> 20)
                                    + " MiB are free, and compaction leaves half of the "
                                    + std::to_string(env_.disk_reserve_bytes >> 20)
                                    + " MiB that are kept in reserve (--disk-reserve)"};
  }

  void follow(persistence::log_rewrite::next what) {
    using rewriting = persistence::log_rewrite::next;
    next_ = what == rewriting::step      ? phase::writing
            : what == rewriting::install ? phase::installing
            : what == rewriting::done    ? phase::ending
                                         : phase::over;
  }

  environment& env_;
  protocol::compaction_round rules_;
  std::unique_ptr<persistence::log_rewrite> rewrite_;
  phase next_ = phase::reading;
  uint64_t bytes_ = 0;
  bool completed_ = false;
};

void compactor::configure(const topic_config& config) {
  if (!config.compacts()) return;
  // New settings may have removed an obstacle.
  if (config.compaction.number() != request_ || requested_at_) {
    request_ = config.compaction.number();
    requested_at_ = options_.env->time->now();
    not_before_.reset();
  }
  if (requested_at_ || short_step(config)) wake_within(look_pause_min);
}

void compactor::go_on(const topic_config& config, offset last_stable, offset cleaned_by_all) {
  limit_journal(config);
  if (working_ || resting_ || rolling_) return;
  if (!round_)
    look(config, last_stable, cleaned_by_all);
  else if (requested_at_)
    report_request(config, last_stable);
  if (!round_ || round_->alone()) return;
  working_ = true;
  options_.env->reads->post([log = options_.log, round = round_, tell = options_.tell]() mutable {
    auto done = std::make_shared<compaction_done>(compaction_done{round->number, round->work(*log)});
    round = nullptr;
    log = nullptr; // returned before the result is sent
    tell(std::move(done));
  });
}

void compactor::look(const topic_config& config, offset last_stable, offset cleaned_by_all) {
  using step = protocol::request_step;
  const auto& log = *options_.log;
  // A follower may lack a marker that its leader has committed.
  last_stable = std::min(last_stable, log.oldest_open_transaction().value_or(last_stable));
  const auto next = requested_step(config, last_stable);
  const auto target = config.compaction.target(log.key().index);
  requested_end_.reset();
  if (target && (next == step::compact || next == step::await_age))
    requested_end_ = protocol::needed_end(*target, measure(config, last_stable));
  rolling_ = next == step::close_segment && !log.failed() && !is_pausing();
  if (!rolling_) begin(config, last_stable, cleaned_by_all);
  if (!config.compacts()) return report_.note_in_time();
  report_request(config, last_stable);
  report_delay(config, last_stable);
  if (round_ || rolling_ || resting_) return;
  if (const auto pause = request_pause()) wake_within(*pause);
  if (const auto span = short_step(config)) watch_bound(*span);
}

void compactor::begin(const topic_config& config, offset last_stable, offset cleaned_by_all) {
  auto& env = *options_.env;
  auto& log = *options_.log;
  if (!config.compacts()) floors_.name_holders({});
  if (!config.compacts() || log.failed() || is_pausing()) return floors_.forget();
  // A round that is under way goes on: it knows only records from before the hold.
  if (config.held_for_backup) return;
  auto wall = env.time->wall();
  const auto written_by = protocol::compactable_time(config, wall);
  if (!tombstones_) tombstones_ = protocol::kept_tombstones::unknown(wall, config);
  // The coordinators are asked only for a round that would be due without readers.
  if (!is_due(config, log.backlog(last_stable, written_by), cleaned_by_all, protocol::no_floor)) {
    obstacle_ = {};
    return wait_for_upkeep(config);
  }
  if (const auto floor = floors_.held_from();
      floor && obstacle_.why == compaction_obstacle::cause::queue && !floors_.is_waiting()
      && !is_due(config, log.backlog(std::min(last_stable, *floor), written_by), cleaned_by_all, offset{0})) {
    const auto hold = floors_.check_holder();
    if (hold == floor_watch::hold::asking) return rest(look_pause_min);
    if (hold == floor_watch::hold::lasts) return wait_for_readers(config);
  }
  const auto readers = floors_.look({last_stable, cleaned_by_all});
  const bool is_hurried = requested_at_ || short_step(config);
  if (!readers && floors_.is_waiting())
    return rest(is_hurried ? std::min(floor_survey::pause(env), 2 * look_pause_min)
                           : floor_survey::pause(env));
  if (!readers) {
    obstacle_ = {compaction_obstacle::cause::floors};
    return wait_for_upkeep(config);
  }
  name_holders(config, *readers);
  last_stable = std::min(readers->valid_below.last_stable, protocol::jobs_floor(readers->floors));
  cleaned_by_all = readers->valid_below.cleaned_by_all;
  const auto holder = protocol::tombstone_holder(readers->floors, config);
  const auto read_by_all = holder ? holder->at : protocol::no_floor;
  auto there = log.backlog(last_stable, written_by);
  if (!is_due(config, there, cleaned_by_all, read_by_all)) {
    PESSOA_PROBE("compaction_waited_for_reader");
    const auto& queue = readers->floors.queue;
    const bool is_held = queue && queue->at < readers->valid_below.last_stable;
    obstacle_ = is_held ? compaction_obstacle{compaction_obstacle::cause::queue, queue->reader}
                        : compaction_obstacle{};
    if (is_held && queue->reader == cut_group_of(config.ownership.owner))
      obstacle_ = {compaction_obstacle::cause::cut, config.ownership.owner};
    if (is_held) floors_.note_holder(*queue, held_pause(env));
    return wait_for_readers(config);
  }
  obstacle_ = {};
  if (env.compacting.exchange(true)) return rest(is_hurried ? hurried_busy_pause(env) : busy_pause);
  floors_.forget();
  protocol::compaction_settings settings{env.compaction_keys_max, config.delete_retention_ms, cleaned_by_all,
                                         read_by_all, log.local_start()};
  reach_ = std::max(reach_, there.end);
  round_ = std::make_shared<round>(
      env,
      protocol::compaction_round{
          there.begin, there.end, wall, settings, log.producers(), {env.random->next(), env.random->next()}});
}

bool compactor::is_due(const topic_config& config, const persistence::compaction_backlog& there,
                       offset cleaned_by_all, offset read_by_all) const {
  const auto wall = options_.env->time->wall();
  const auto swept = std::max(options_.log->marks().swept_time(), there.first_time);
  if (has_deleted_records(there) && protocol::has_waited_a_step(swept, config, wall)) return true;
  if (requested_end_ && (there.begin < *requested_end_ ? there.dirty_bytes > 0 : has_deleted_records(there)))
    return true;
  // Otherwise each piece of a long copy would have the whole log written anew.
  const auto oldest = is_behind_ ? std::max(there.oldest, swept) : there.oldest;
  return (there.clean_bytes > 0 && tombstones_->removable(wall, cleaned_by_all, read_by_all))
         || protocol::compaction_due(there.clean_bytes, there.dirty_bytes, oldest, config, wall);
}

// In a segment that no new record would bring into a round.
bool compactor::has_deleted_records(const persistence::compaction_backlog& there) const {
  const auto& log = *options_.log;
  return there.clean_bytes > 0 && std::max(there.first_base, log.marks().swept_end()) < log.local_start();
}

void compactor::name_holders(const topic_config& config, const floor_watch::report& readers) {
  const auto wall = options_.env->time->wall();
  if (const auto& queue = readers.floors.queue; queue && is_disk_filling(*options_.env)) {
    const auto dirty_below = [&](offset end) { return options_.log->backlog(end, wall).dirty_bytes; };
    const auto end = readers.valid_below.last_stable;
    if (dirty_below(end) - dirty_below(std::min(end, queue->at)) > options_.log->size_bytes() / 2)
      return floors_.name_holders({*queue}, floor_watch::harm::fills_disk);
  }
  if (!options_.leads) return floors_.name_holders({});
  const auto old = options_.log->backlog(
      readers.valid_below.last_stable, wall - std::max(config.min_compaction_lag_ms, protocol::long_hold_ms));
  floors_.name_holders(protocol::long_holders(readers.floors, *tombstones_,
                                              old.dirty_bytes > 0 ? old.end : offset{0}, config, wall));
}

void compactor::wait_for_readers(const topic_config& config) {
  const auto& env = *options_.env;
  not_before_ = env.time->now()
                + std::min({held_pause(env), request_pause().value_or(held_pause_max),
                            short_step(config).value_or(held_pause_max)});
  wait_for_upkeep(config);
}

void compactor::wait_for_upkeep(const topic_config& config) {
  floors_.forget();
  // Only closed segments are compacted, and the record that would close this one may never come.
  const auto wall = options_.env->time->wall();
  rolling_ = options_.log->roll_due(wall)
             || protocol::has_waited_a_step(options_.log->backlog(offset{0}, wall).active_time, config, wall);
}

void compactor::finished(const compaction_done& done) {
  if (!working_ || alone_ || done.round != round_->number) return;
  working_ = false;
  pause_or_end(done.outcome);
}

bool compactor::wants_to_be_alone() const { return !working_ && (rolling_ || (round_ && round_->alone())); }

std::function<result<void>()> compactor::work_alone() {
  PESSOA_ASSERT(wants_to_be_alone());
  working_ = alone_ = true;
  if (rolling_) return [log = options_.log] { return log->roll(); };
  return [log = options_.log, round = round_] { return round->work(*log); };
}

void compactor::finished_alone(const result<void>& outcome) {
  PESSOA_ASSERT(alone_);
  working_ = alone_ = false;
  if (!std::exchange(rolling_, false)) return pause_or_end(outcome);
  if (!outcome) return retry_later(outcome.error());
  rest(duration{0});
}

void compactor::retry_later(const error& why) {
  auto& env = *options_.env;
  const bool lacks_room = why.code == ec::disk_full;
  env.log->warn("partition", to_string(options_.log->key()) + " cannot be compacted, and is tried again "
                                 + (lacks_room ? "soon: " : "in ten minutes: ") + to_string(why));
  obstacle_ = {compaction_obstacle::cause::failure, why.message};
  if (why.code == ec::corrupt_data) request_verification(env, options_.replica);
  not_before_ = env.time->now() + (lacks_room ? held_pause(env) : failure_pause);
  round_ = nullptr;
}

void compactor::pause_or_end(const result<void>& outcome) {
  auto& env = *options_.env;
  // Retention may have removed the segments meanwhile.
  const bool overtaken =
      !outcome.ok()
      && (outcome.error().code == ec::offset_out_of_range || outcome.error().code == ec::not_found);
  if (!outcome.ok() && !overtaken) return retry_later(outcome.error());
  if (auto kept = round_->tombstones()) tombstones_ = kept;
  if (!overtaken && round_->alone()) return;
  auto per_second = std::max<uint64_t>(env.compaction_bytes_per_second, 1);
  auto pause = round_->take_bytes() * 1'000'000 / per_second;
  if (overtaken || round_->over()) round_ = nullptr;
  // Also after a round: it may have left something for the next.
  rest(std::chrono::microseconds{pause});
}

void compactor::rest(duration pause) {
  resting_ = true;
  options_.wake(pause);
}

void compactor::wake_within(duration pause) {
  constexpr duration early = std::chrono::milliseconds{5}; // a timer may be
  const auto now = options_.env->time->now();
  if (alarm_ > now + early && alarm_ <= now + pause) return;
  alarm_ = now + pause;
  options_.wake(pause);
}

// -- the bound, and requests ---

std::optional<duration> compactor::request_pause() const {
  if (!requested_at_) return std::nullopt;
  return std::clamp((options_.env->time->now() - *requested_at_) / 4, look_pause_min, held_pause_max);
}

protocol::log_reach compactor::measure(const topic_config& config, offset last_stable) const {
  const auto& log = *options_.log;
  const auto stable = log.backlog(last_stable, any_time);
  const auto aged =
      log.backlog(protocol::no_floor, protocol::compactable_time(config, options_.env->time->wall()));
  return {.local_start = log.local_start(),
          .log_end = log.log_end(),
          .swept_end = std::max(stable.first_base, log.marks().swept_end()),
          .compacted_end = stable.begin,
          .closed_end = stable.active_base,
          .stable_end = stable.end,
          .aged_end = aged.end};
}

protocol::request_step compactor::requested_step(const topic_config& config, offset last_stable) const {
  const auto target = config.compaction.target(options_.log->key().index);
  return target && config.compacts() ? protocol::next_step(*target, measure(config, last_stable))
                                     : protocol::request_step::done;
}

// The reason why the log cannot be compacted up to `end`.
compaction_obstacle compactor::find_obstacle(const topic_config& config, offset last_stable,
                                             offset end) const {
  using cause = compaction_obstacle::cause;
  const auto& log = *options_.log;
  if (const auto why = log.failed()) return {cause::failure, why->message};
  if (round_) return {};
  if (config.held_for_backup) return {cause::backup};
  const auto reach = measure(config, last_stable);
  if (obstacle_.why != cause::none || reach.closed_end < end) return obstacle_;
  if (const auto open = log.oldest_open_transaction();
      open && reach.stable_end < end && *open < reach.closed_end)
    return {cause::transaction, joined(*open)};
  if (reach.stable_end < end) return {cause::uncommitted};
  return {reach.aged_end < end && !resting_ ? cause::young : cause::none};
}

void compactor::report_request(const topic_config& config, offset last_stable) {
  const auto target = config.compaction.target(options_.log->key().index);
  const auto next = requested_step(config, last_stable);
  const auto number = config.compaction.number();
  if (!target || next == protocol::request_step::done) {
    if (!report_.is_in_bucket()) requested_at_.reset(); // a new leader may not have read the bucket yet
    const auto end =
        target ? std::min(target->end, tombstones_ ? tombstones_->end : protocol::no_floor) : offset{0};
    const bool may_be_held = options_.leads && config.waits_for_groups && end > options_.log->log_start();
    if (target) report_.note_done(number, may_be_held ? end : offset{0});
  } else if (next == protocol::request_step::catch_up) {
    report_.note_pending(number, {compaction_obstacle::cause::behind});
  } else {
    report_.note_pending(number, find_obstacle(config, last_stable,
                                               protocol::needed_end(*target, measure(config, last_stable))));
  }
}

void compactor::report_delay(const topic_config& config, offset last_stable) {
  const auto all = options_.log->backlog(protocol::no_floor, any_time);
  const auto oldest = all.dirty_bytes > 0 ? all.oldest : all.active_time;
  if (is_behind_ || !protocol::is_overdue(oldest, config, options_.env->time->wall()))
    return report_.note_in_time();
  report_.note_overdue(find_obstacle(config, last_stable, all.begin + 1));
}

void compactor::watch_bound(duration step) {
  const auto& log = *options_.log;
  const auto& erasures = options_.env->erasures;
  const auto is_purged =
      erasures != nullptr ? erasures->journal().is_complete(journal_purge_) : result<bool>{true};
  const compaction_target bounds{log.local_start(), log.log_end()};
  if (log.compacted_end() >= bounds.end && !has_deleted_records(log.backlog(offset{0}, any_time)) && is_purged
      && *is_purged)
    idle_at_ = bounds;
  else
    wake_within(std::max(step / 2, look_pause_min));
}

void compactor::end_idleness() {
  if (idle_at_ == compaction_target{options_.log->local_start(), options_.log->log_end()}) return;
  idle_at_.reset();
  wake_within(look_pause_min);
}

// A new record may replace one that the journal has.
void compactor::limit_journal(const topic_config& config) {
  const auto span = config.compacts() ? short_step(config) : std::nullopt;
  if (!span || options_.env->erasures == nullptr) return;
  auto& journal = options_.env->erasures->journal();
  if (const auto end = options_.log->log_end(); std::exchange(journalled_end_, end) != end)
    journal_purge_ = journal.request(*span);
  journal.look();
}

} // namespace pessoa::actors
