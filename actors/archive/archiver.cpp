#include "actors/archive/archiver.hpp"

#include "actors/archive/bucket_search.hpp"
#include "actors/archive/evicted_fetches.hpp"
#include "actors/archive/partition_archive.hpp"
#include "actors/deadline_timer.hpp"
#include "actors/routing.hpp"
#include "actors/supervision.hpp"

#include <caf/typed_event_based_actor.hpp>

namespace pessoa::actors {

namespace {

constexpr size_t searches_max = 1000;
constexpr duration search_wait_max = std::chrono::seconds{10};

struct archiver_state {
  static inline const char* name = "archiver";
  using pointer = archiver_actor::stateful_pointer<archiver_state>;

  explicit archiver_state(pointer self_pointer) : self(self_pointer) {}

  void start(environment* env, leader_actor leader, const partition_key& key, log_changed log) {
    env_ = env;
    leader_ = std::move(leader);
    key_ = key;
    log_ = std::move(log);
    fetches_.emplace(*env_);
    advance();
  }

  void learn(const log_changed& log) {
    log_ = log;
    if (parts_ != nullptr) parts_->context.log = log;
    advance();
    measure_held_records();
  }

  void fetch(const ptr<evicted_fetch>& fetch) {
    fetches_->add(fetch);
    advance();
  }

  void abandon(const ptr<fetch_command>& command) { fetches_->abandon(command); }

  void search(const ptr<offset_query>& query) {
    if (searches_.size() >= searches_max)
      return query->reply->answer(error{ec::overloaded, "too many searches by time wait for the bucket"});
    searches_.emplace(++last_search_, waiting_search{query, env_->time->now() + search_wait_max});
    advance();
  }

  void answered(const bucket_answer& answer) {
    answer.handle();
    advance();
  }

  void tick() {
    timer_.fired();
    if (parts_ != nullptr) parts_->objects.tick();
    advance();
  }

  void retire() {
    env_->bucket->withdraw(key_, log_.bounds.epoch);
    parts_.reset();
    searches_.clear();
    fetches_.reset();
    leader_ = nullptr;
    self->quit();
  }

private:
  struct waiting_search {
    ptr<offset_query> query;
    instant deadline;
    std::shared_ptr<bucket_search> running = nullptr;
  };

  struct held_records { // by an open transaction
    offset from;
    instant since;
    uint64_t waiting_bytes = 0; // with those before them
  };

  // The routes may be older than the leader, and then name an archive from before a restore.
  void follow_archive() {
    const auto routes = env_->routes->load();
    const auto* topic = routes->find(key_.topic);
    const auto archive =
        topic != nullptr && !topic->restore.awaits_archive() ? routes->archive : archive_id{};
    // A bucket that has lost its catalogs may have lost the objects too.
    const auto access = env_->bucket->access();
    const bool confirmed = access.archive == archive && access.is_confirmed();
    const bool in_doubt = was_confirmed_ && *was_confirmed_ != confirmed;
    if (was_confirmed_ || confirmed) was_confirmed_ = confirmed;
    if (parts_ != nullptr && parts_->context.archive == archive && !in_doubt) return;
    parts_.reset();
    for (auto& [id, waiting] : searches_)
      waiting.running = nullptr;
    if (archive.is_nil()) {
      if (topic != nullptr && !topic->restore.awaits_archive() && !std::exchange(told_of_no_archive_, true))
        self->send(leader_, std::make_shared<archive_request>(
                                archive_request{archive_request::head_found{offset{0}}}));
      if (archive_pause_.is_over(env_->time->now())) archive_pause_.begin(env_->time->now());
      return;
    }
    const auto ask_leader = [this](archive_request request) {
      self->send(leader_, std::make_shared<archive_request>(std::move(request)));
    };
    parts_ =
        std::make_shared<partition_archive>(archive_context{env_, key_, archive, nullptr, ask_leader, log_});
    parts_->context.actor = [actor = executor_of(archiver_actor{self}),
                             alive = std::weak_ptr{parts_}](std::function<void()> handle) {
      actor([alive, handle = std::move(handle)] {
        if (!alive.expired()) handle();
      });
    };
  }

  void advance() {
    follow_archive();
    archive_report report{log_.bounds.epoch,
                          log_.config.uploads() ? archive_report::state::unconfirmed
                                                : archive_report::state::local_only,
                          log_.bounds.log_start, log_.bounds.local_start};
    if (parts_ != nullptr) {
      parts_->advance();
      fetches_->serve(parts_->context, parts_->objects, parts_->loader);
      begin_searches();
      parts_->fill(report);
      add_held_records(report);
    }
    fetches_->expire();
    expire_searches();
    env_->bucket->report(key_, report);
    tell_of_kept_records();
    timer_.schedule(self, next_deadline(), *env_->time);
  }

  void tell_of_kept_records() {
    const bool may_be = parts_ != nullptr ? parts_->may_keep_records() : !told_of_no_archive_;
    if (std::exchange(told_of_records_, may_be) != may_be)
      self->send(leader_,
                 std::make_shared<archive_request>(archive_request{archive_request::records_kept{may_be}}));
  }

  [[nodiscard]] std::optional<instant> next_deadline() const {
    auto due = fetches_->next_deadline();
    if (!searches_.empty()) due = earlier_of(due, searches_.begin()->second.deadline);
    if (parts_ == nullptr) return earlier_of(due, archive_pause_.end(env_->time->now()));
    if (!fetches_->empty()) due = earlier_of(due, parts_->loader.retry_time());
    return earlier_of(due, parts_->next_deadline());
  }

  // -- records behind an open transaction ---

  // They cannot be uploaded yet, so the uploader does not know of them.
  void add_held_records(archive_report& report) {
    const auto offsets = env_->offsets_of_leaders.find(key_);
    if (!offsets || offsets->last_stable >= offsets->high_watermark || !log_.config.uploads()
        || parts_->context.access().rehearses)
      return held_.reset();
    if (!held_ || held_->from != offsets->last_stable)
      held_ = held_records{offsets->last_stable, env_->time->now()};
    if (report.what == archive_report::state::current) report.what = archive_report::state::waiting;
    report.waiting_since = earlier_of(report.waiting_since, held_->since);
    report.waiting_bytes = std::max(report.waiting_bytes, held_->waiting_bytes);
  }

  void measure_held_records() {
    if (!held_ || parts_ == nullptr || !parts_->chain.is_known()) return;
    auto note = [this](const result<log_backlog>& backlog) {
      if (held_ && backlog) held_->waiting_bytes = backlog->bytes;
    };
    parts_->context.ask_leader(
        {archive_request::measure{parts_->chain.waiting_from(), parts_->context.then<log_backlog>(note)}});
  }

  // -- searches by time ---

  void begin_searches() {
    const auto head = parts_->chain.head();
    for (auto next = searches_.begin(); next != searches_.end();) {
      auto& [id, waiting] = *next++;
      if (head == nullptr) {
        if (const auto damage = parts_->loader.damage_at(log_.bounds.local_start - 1))
          finish_search(id, offset{0}, *damage);
        continue;
      }
      if (waiting.running != nullptr) continue;
      const auto search = std::make_shared<bucket_search>(
          parts_->context, parts_->objects, head,
          [this, id = id, end = head->end](const auto& found) { finish_search(id, end, found); });
      waiting.running = search;
      waiting.query->at == offset_query::place::newest ? search->find_newest()
                                                       : search->find_first(waiting.query->time);
    }
  }

  void finish_search(uint64_t id, offset searched_end,
                     const result<std::optional<protocol::timed_record>>& found) {
    const auto waiting = searches_.extract(id);
    if (waiting.empty()) return;
    if (const auto& running = waiting.mapped().running) running->cancel();
    const auto& query = waiting.mapped().query;
    if (!found)
      return query->reply->answer(is_damage(found.error())
                                      ? error{ec::corrupt_data, found.error().message}
                                      : error{ec::leader_not_available,
                                              "the bucket cannot be searched now: " + found.error().message});
    query->searched_end = searched_end;
    query->found_in_bucket.reset();
    if (const auto& record = *found) query->found_in_bucket = {record->at, record->time, record->epoch};
    self->send(leader_, query);
  }

  void expire_searches() {
    while (!searches_.empty() && searches_.begin()->second.deadline <= env_->time->now())
      finish_search(searches_.begin()->first, offset{0},
                    error{ec::timed_out, env_->bucket->store().name() + " has not answered in time"});
  }

  pointer self;
  environment* env_ = nullptr;
  leader_actor leader_;
  partition_key key_;
  log_changed log_;
  std::shared_ptr<partition_archive> parts_; // null: there is no archive yet
  std::optional<bool> was_confirmed_;        // nullopt: never so far
  bool told_of_no_archive_ = false;
  bool told_of_records_ = true;
  retry_pause archive_pause_{std::chrono::seconds{5}};
  std::optional<held_records> held_;
  std::optional<evicted_fetches> fetches_;
  std::map<uint64_t, waiting_search> searches_;
  uint64_t last_search_ = 0;
  deadline_timer timer_;
};

archiver_actor::behavior_type archiver(archiver_state::pointer self, environment* env, leader_actor leader,
                                       partition_key key, log_changed log) {
  supervise(self, env, "archiver");
  self->state.start(env, std::move(leader), key, std::move(log));
  return {
      [self](const ptr<log_changed>& m) { self->state.learn(*m); },
      [self](const ptr<evicted_fetch>& m) { self->state.fetch(m); },
      [self](const ptr<fetch_abandoned>& m) { self->state.abandon(m->command); },
      [self](const ptr<offset_query>& m) { self->state.search(m); },
      [self](retire_atom) { self->state.retire(); },
      [self](const ptr<bucket_answer>& m) { self->state.answered(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace

archiver_actor spawn_archiver(caf::scheduled_actor& parent, environment* env, leader_actor leader,
                              const partition_key& key, log_changed log) {
  return parent.spawn<caf::monitored>(archiver, env, std::move(leader), key, std::move(log));
}

} // namespace pessoa::actors
