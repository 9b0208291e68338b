#include "actors/replica/replica_state.hpp"

#include "actors/archive/bucket_answer.hpp"
#include "actors/compaction/erasure_watch.hpp"
#include "actors/index/replica_index.hpp"
#include "actors/leader/failed_read.hpp"
#include "actors/leader/leader.hpp"
#include "actors/log_status.hpp"
#include "actors/replica/log_verification.hpp"
#include "actors/replica/rebuilding.hpp"
#include "actors/replica/setting_aside.hpp"
#include "actors/routing.hpp"
#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"
#include "actors/verification_request.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

void replica_state::start(environment* env, broker_actor broker,
                          std::unique_ptr<persistence::partition_log> log, topic_config config) {
  PESSOA_ASSERT(log != nullptr);
  env_ = env;
  roles_.emplace(env->self);
  broker_ = std::move(broker);
  key_ = log->key();
  config_ = std::move(config);
  configure_index();
  env_->counters->replicas_open.fetch_add(1, std::memory_order_relaxed);
  env_->meters.open(key_)->stored = log->size_bytes();
  if (log->marks().is_damaged())
    env_->damage.note(key_, "it was found before this start, and 'pessoa cluster verify' says where");
  auto why = log->failed();
  life_ = idle{std::move(log)};
  // Recovery found a loss: a log that lacks acknowledged records must not lead.
  if (why) failed(*why);
}

// -- roles ---

void replica_state::take_role(const ptr<role_command>& role) {
  if (role->has_table && !table_ && !stopping_)
    table_.emplace(replica_table_options{env_, key_, replica_actor{self}, [this](duration delay) {
                                           self->delayed_send(self, delay, fold_atom::value);
                                         }});
  using step = protocol::replica_roles::step;
  auto* follows = std::get_if<following>(&life_);
  auto next = roles_->assign(*role, follows != nullptr, env_->time->now());
  if (next == step::none) return;
  save_marks(false);
  if (next == step::change_role) return next_step();
  if (next == step::stand_again) return stand_for_election();
  if (auto* leads = std::get_if<leading>(&life_)) {
    self->send(leads->partition, role);
  } else if (follows != nullptr) {
    follows->learn(roles_->is_in_sync());
    look_after_follower();
  }
}

void replica_state::next_step() {
  if (std::holds_alternative<closing>(life_)) return;
  if (auto* waits = std::get_if<idle>(&life_)) {
    if (waits->log == nullptr) return; // log_back() goes on here
    if (stopping_) return close(std::move(waits->log));
    if (!failure_) begin_role();
    return;
  }
  if (!roles_->has_pending() && !stopping_) return;
  // Lent: end the role and wait for the loan.
  if (auto* leads = std::get_if<leading>(&life_))
    self->send(leads->partition, retire_atom::value);
  else
    high_watermark_ = std::get<following>(life_).rules().high_watermark();
  life_ = idle{};
}

void replica_state::begin_role() {
  auto role = roles_->begin_pending(env_->time->now());
  if (!role) return;
  if (role->state.leader == env_->self) return lead(*role);
  if (role->state.leader != node_id{-1}) return follow(*role);
  stand_for_election();
}

void replica_state::stand_for_election() {
  auto* waits = std::get_if<idle>(&life_);
  auto due = roles_->candidacy_due();
  if (!due || waits == nullptr || waits->log == nullptr || failure_ || !env_->ask_controller) return;
  // This tick was an earlier role's, and stood in for ours.
  if (*due > env_->time->now()) return timer_.schedule(self, due, *env_->time);
  log_tip tip{no_epoch, waits->log->log_end()};
  for (auto& begun : waits->log->lineage())
    if (begun.start < tip.end) tip.last_epoch = begun.epoch;
  // A topic that syncs later may lose committed records with the power, and does not wait for them.
  const auto committed = config_.syncs_later() ? offset{0} : waits->log->marks().high_watermark();
  auto command = std::make_shared<controller_command>();
  command->what = change_in_sync_request{key_,
                                         {env_->self, roles_->own_incarnation()},
                                         roles_->epoch(),
                                         0,
                                         {},
                                         false,
                                         tip,
                                         waits->log->log_start(),
                                         waits->log->marks().is_recreated(),
                                         committed};
  command->reply = make_responder<controller_outcome>([](const result<controller_outcome>&) {});
  env_->ask_controller(std::move(command));
  roles_->candidacy_sent(env_->time->now());
  timer_.schedule(self, roles_->candidacy_due(), *env_->time);
}

log_loan replica_state::lend_log() {
  auto loan = lend(std::move(std::get<idle>(life_).log), replica_actor{self});
  lent_ = loan;
  save_marks(false);
  damage_checked_from_ = no_offset;
  recheck_damage();
  return loan;
}

// Files may have been put back before this role, and the damaged batch may have been removed during it.
void replica_state::recheck_damage() {
  const auto log = lent_.lock();
  if (log == nullptr || !log->marks().is_damaged() || !damage_check_.expired()) return;
  if (const auto start = log->local_start(); std::exchange(damage_checked_from_, start) != start)
    damage_check_ = request_verification(*env_, replica_actor{self});
}

// The high watermark of a topic that syncs later may be ahead of the disk, and that of a single replica is never compared.
void replica_state::save_marks(bool with_high_watermark) {
  auto log = lent_.lock();
  if (log == nullptr || failure_) return;
  const bool save = with_high_watermark && roles_->is_replicated() && !config_.syncs_later()
                    && !log->marks().high_watermark_is_saved();
  const bool clear = roles_->is_in_sync() && log->marks().is_recreated();
  if (!save && !clear && env_->damage.contains(key_) == log->marks().is_damaged()) return;
  env_->reads->post([log = std::move(log), save, clear, env = env_] {
    (void)log->marks().set_damaged(env->damage.contains(log->key()));
    if (clear) (void)log->marks().clear_recreated(); // the next upkeep tries again
    if (save) log->marks().save_high_watermark();
  });
}

void replica_state::lead(const role_command& role) {
  leader_options options{env_,
                         replica_actor{self},
                         lend_log(),
                         roles_->epoch(),
                         config_,
                         {role.state, role.lives, role.full},
                         high_watermark_,
                         roles_->roles_begun() > 1,
                         role.follower_delay,
                         index_};
  auto partition = self->spawn<caf::monitored>(leader, std::move(options));
  life_ = leading{partition};
  self->send(broker_,
             std::make_shared<partition_leading>(partition_leading{key_, roles_->epoch(), partition}));
}

// The log does not come back with the leader's `down`, but with the loan, when no I/O is outstanding.
void replica_state::on_down(const caf::down_msg& down) {
  if (down.reason) report_lost_child(*env_, "the leader of " + to_string(key_), down);
}

void replica_state::follow(const role_command& role) {
  PESSOA_ASSERT(env_->peers != nullptr, to_string(key_), role.state.leader);
  life_.emplace<following>(following_options{
      env_, replica_actor{self}, roles_->roles_begun(), lend_log(), role.state.leader, roles_->epoch(),
      protocol::contains(role.state.isr, env_->self), roles_->own_incarnation(), high_watermark_, config_,
      [this](duration pause) { self->delayed_send(self, pause, compact_atom::value); },
      roles_->roles_begun() > 1, !roles_->is_member(), protocol::contains(role.state.adding, env_->self),
      index_, role.state.doubt});
  std::get<following>(life_).begin();
  look_after_follower();
}

void replica_state::log_back(const ptr<log_returned>& message) {
  auto& log = message->log;
  PESSOA_ASSERT(log != nullptr && !std::holds_alternative<closing>(life_));
  if (log->durable_end() < log->log_end()) {
    // Its last records were acknowledged before they were synced. The next role takes a log that is durable to its end.
    auto why = log->failed();
    if (!why)
      return env_->reads->post([message] { (void)message->log->sync(); }, // an error is the log's own
                               [message, me = replica_actor{self}] { caf::anon_send(me, message); });
    if (!failure_) failed(*why);
  }
  log->apply(env_->logs.with(config_)); // they may have changed while nobody was there to hear
  life_ = idle{std::move(log)};
  next_step();
}

void replica_state::failed(const error& why, bool damaged) {
  if (auto* follows = std::get_if<following>(&life_)) {
    high_watermark_ = follows->rules().high_watermark();
    life_ = idle{};
  }
  if (!failure_) {
    failure_ = why;
    env_->counters->replicas_offline.fetch_add(1, std::memory_order_relaxed);
  }
  self->send(broker_, std::make_shared<replica_failed>(
                          replica_failed{key_, why, damaged || why.code == ec::corrupt_data}));
}

// -- as a follower ---

const protocol::partition_follower* replica_state::follower() const {
  auto* follows = std::get_if<following>(&life_);
  return follows != nullptr ? &follows->rules() : nullptr;
}

void replica_state::hear(const ptr<peer_word>& word) {
  auto* follows = std::get_if<following>(&life_);
  auto* message = std::get_if<peer::replica_message>(&word->what);
  if (follows == nullptr || message == nullptr || word->from.node != follows->rules().leader()) return;
  follows->hear(*message);
  look_after_follower();
}

void replica_state::link_changed(const peer_linked& link) {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr || link.peer.node != follows->rules().leader()) return;
  follows->ask_again();
  look_after_follower();
}

void replica_state::fetch(const ptr<fetch_command>& command) {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr)
    return command->reply->answer(error{ec::not_leader, to_string(key_) + " is changing its leader"});
  follows->fetch(command);
  look_after_follower();
}

void replica_state::abandon(const ptr<fetch_command>& command) {
  if (auto* follows = std::get_if<following>(&life_)) follows->abandon(command);
}

void replica_state::links_changed() {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  follows->links_changed();
  look_after_follower();
}

void replica_state::tell_leader(const ptr<actors::links_changed>& change) {
  if (const auto* leads = std::get_if<leading>(&life_)) self->send(leads->partition, change);
}

void replica_state::prepare_stop() {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  follows->prepare_stop();
  look_after_follower();
}

void replica_state::job_done(const log_job_done& done) {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr || done.role != roles_->roles_begun())
    return; // of a role that has ended: the log itself knows
  follows->job_done(done);
  look_after_follower();
}

void replica_state::compacted(const compaction_done& done) {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  follows->compacted(done);
  look_after_follower();
}

void replica_state::compact() {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  follows->compact_again();
  look_after_follower();
}

void replica_state::answered(const bucket_answer& answer) {
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  answer.handle();
  follows->bucket_answered();
  look_after_follower();
}

void replica_state::tick() {
  timer_.fired();
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return stand_for_election();
  follows->tick();
  look_after_follower();
}

void replica_state::look_after_follower() {
  auto& follows = std::get<following>(life_);
  if (auto why = follows.failure()) {
    env_->log->fail("replica", to_string(key_) + " is offline: " + to_string(*why));
    return failed(*why);
  }
  if (table_ && follows.rules().matched()) table_->advance(lent_, follows.rules().high_watermark());
  if (follows.rules().removed() && follows.rules().matched())
    self->send(broker_, std::make_shared<replica_released>(replica_released{key_, roles_->epoch()}));
  timer_.schedule(self, follows.next_deadline(), *env_->time);
}

// -- the table ---

void replica_state::query_table(const ptr<table_query>& query) {
  if (!table_ || query->epoch != roles_->epoch() || !std::holds_alternative<leading>(life_))
    return; // not_leader
  query->read ? table_->read(lent_, query) : table_->advance(lent_, query->end);
}

void replica_state::table_done(table_job_done& done) {
  if (!table_) return;
  auto why = table_->on_job_done(done);
  if (auto* follows = std::get_if<following>(&life_)) {
    if (done.used_log) (void)follows->log_to_read(); // an idle upkeep closes its files
    if (!why || why->code != ec::corrupt_data) return;
    env_->log->fail("replica", to_string(key_) + " is damaged: " + why->message);
    failed(*why);
  } else if (auto* leads = std::get_if<leading>(&life_)) {
    if (done.used_log) self->send(leads->partition, log_used_atom::value);
    if (why && !failure_) after_failed_read(*why, key_, *env_, replica_actor{self});
  }
}

void replica_state::fold() {
  if (table_) table_->on_timer();
}

// -- the index ---

void replica_state::configure_index() {
  const persistence::index_kinds kinds{config_.index_keys, config_.index_due,
                                       config_.index_keys ? config_.partitions : 0};
  if (index_ != nullptr && index_->kinds() == kinds) return;
  if (index_ != nullptr) std::exchange(index_, nullptr)->close();
  if (!config_.is_indexed() || env_->indexes == nullptr) return;
  index_ = std::make_shared<replica_index>(*env_, key_, kinds,
                                           [me = caf::actor_cast<caf::weak_actor_ptr>(self)](duration delay) {
                                             if (const auto alive = caf::actor_cast<replica_actor>(me))
                                               caf::delayed_anon_send(alive, delay, index_atom::value);
                                           });
}

void replica_state::fold_index() {
  if (index_ == nullptr) return;
  index_->on_timer();
  if (auto* follows = std::get_if<following>(&life_)) {
    follows->index_moved();
    look_after_follower();
  } else if (const auto* leads = std::get_if<leading>(&life_)) {
    self->send(leads->partition, log_used_atom::value);
  }
}

// -- whatever the role ---

void replica_state::status(const ptr<status_query>& query) {
  if (auto* leads = std::get_if<leading>(&life_))
    return static_cast<void>(self->send(leads->partition, query));
  partition_status status;
  status.key = key_;
  status.epoch = roles_->epoch();
  auto* follows = std::get_if<following>(&life_);
  auto* waits = std::get_if<idle>(&life_);
  status.high_watermark = follows != nullptr ? follows->rules().high_watermark() : high_watermark_;
  if (auto* log = follows != nullptr ? &follows->log() : waits != nullptr ? waits->log.get() : nullptr) {
    status.log_start = log->log_start();
    status.local_start = log->local_start();
    status.log_end = log->log_end();
    status.bytes = log->size_bytes();
    status.segments = log->segment_count();
    status.failed = log->failed();
    status.tombstones_end = log->marks().purged().tombstones_end;
  }
  if (follows != nullptr)
    status.lag = std::max<int64_t>(follows->rules().leader_high_watermark() - status.log_end, 0);
  bool reads = follows != nullptr && !query->unread.empty();
  answer_status(query, std::move(status), reads ? follows->log_to_read() : nullptr, *env_->reads);
}

// The command comes back here after each piece, so that a change of role never waits long for the log.
void replica_state::verify(const ptr<verify_command>& command) {
  if (failure_) return command->reply->answer(*failure_);
  auto log = std::holds_alternative<idle>(life_) ? nullptr : lent_.lock();
  if (log == nullptr)
    return command->reply->answer(error{ec::leader_not_available, "the partition has no leader"});
  auto& progress = command->progress;
  if (progress == nullptr)
    progress =
        std::make_shared<log_verification>(command->from, command->end, log->log_end(), config_.compacts());
  if (command->end == no_offset || progress->is_done()) return verified(*command, *log);
  env_->reads->post([log = std::move(log), command, env = env_, me = replica_actor{self}]() mutable {
    auto before = command->progress->bytes_read();
    command->progress->step(*std::exchange(log, nullptr));
    auto bytes = command->progress->bytes_read() - before;
    env->counters->verified_bytes.fetch_add(bytes, std::memory_order_relaxed);
    if (command->bytes_per_second == 0) return caf::anon_send(me, std::move(command));
    caf::delayed_anon_send(me, std::chrono::microseconds{bytes * 1'000'000 / command->bytes_per_second},
                           command);
  });
}

void replica_state::verified(const verify_command& command, const persistence::partition_log& log) {
  auto& progress = *command.progress;
  auto& why = progress.failure();
  if (!why) {
    if (command.end != no_offset) env_->damage.clear(key_); // retention may have removed the damaged batch
    if (log.marks().is_damaged()) save_marks(false);
    auto start = progress.comparable_from(log);
    return command.reply->answer(
        verified_log{start, log.marks().high_watermark(), progress.bytes_read(), progress.digest()});
  }
  command.reply->answer(*why);
  if (why->code != ec::corrupt_data) return;
  env_->counters->damage_found.fetch_add(1, std::memory_order_relaxed);
  env_->log->fail("replica", to_string(key_) + " is damaged: " + why->message);
  if (std::holds_alternative<following>(life_)) return failed(*why);
  after_failed_read(*why, key_, *env_, replica_actor{self});
}

void replica_state::apply(const topic_config& config) {
  config_ = config;
  configure_index();
  if (auto* leads = std::get_if<leading>(&life_))
    self->send(leads->partition, std::make_shared<settings_change>(settings_change{config, index_}));
  else if (auto* follows = std::get_if<following>(&life_))
    follows->apply(config, index_);
  else if (auto* waits = std::get_if<idle>(&life_); waits != nullptr && waits->log != nullptr)
    waits->log->apply(env_->logs.with(config));
}

void replica_state::upkeep() {
  if (const auto log = lent_.lock()) env_->meters.open(key_)->stored = log->size_bytes();
  save_marks(true);
  recheck_damage();
  if (table_) table_->upkeep(lent_);
  if (index_ != nullptr && !lent_.expired()) index_->sweep();
  if (auto* leads = std::get_if<leading>(&life_))
    return static_cast<void>(self->send(leads->partition, upkeep_atom::value));
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  follows->upkeep();
  look_after_follower();
}

void replica_state::make_room() {
  if (auto* leads = std::get_if<leading>(&life_))
    return static_cast<void>(self->send(leads->partition, make_room_atom::value));
  auto* follows = std::get_if<following>(&life_);
  if (follows == nullptr) return;
  follows->make_room();
  look_after_follower();
}

void replica_state::stop(const ptr<replica_stop>& command) {
  PESSOA_ASSERT(!stopping_, to_string(key_)); // a second answer would come before the first is true
  stopping_ = command;
  next_step();
}

void replica_state::close(std::unique_ptr<persistence::partition_log> owned) {
  auto remove = stopping_->remove;
  auto set_aside = stopping_->set_aside;
  const bool save = roles_->is_replicated() && !config_.syncs_later();
  auto reply = stopping_->reply;
  // The job owns the log: closing and unlinking are file work.
  std::shared_ptr<persistence::partition_log> log = std::move(owned);
  life_ = closing{};
  auto close_table = table_ ? table_->closer() : nullptr;
  table_.reset();
  if (index_ != nullptr) std::exchange(index_, nullptr)->close();
  env_->reads->post([env = env_, log = std::move(log), key = key_, remove, set_aside, save, reply,
                     close_table, me = replica_actor{self}]() mutable {
    if (close_table) close_table();
    auto close_log = [&]() -> result<void> {
      auto detached = remove ? env->commits->discard(*log) : env->commits->detach(*log);
      if (!remove && !set_aside) {
        if (auto why = log->failed()) return *why; // no clean stop: the next start looks at everything
        PESSOA_CHECK(detached);
        PESSOA_CHECK(log->checkpoint());
        if (save) log->marks().save_high_watermark();
      }
      log.reset();
      if (remove) PESSOA_CHECK(delete_replica(*env, key));
      if (set_aside) PESSOA_CHECK(set_replica_aside(*env, key));
      return {};
    };
    auto outcome = close_log();
    log.reset();
    caf::anon_send(me, std::make_shared<replica_closed>(replica_closed{std::move(outcome), reply}));
  });
}

void replica_state::closed(const replica_closed& message) {
  env_->meters.close(key_);
  if (env_->erasures != nullptr) env_->erasures->forget(key_);
  env_->counters->replicas_open.fetch_sub(1, std::memory_order_relaxed);
  if (failure_) env_->counters->replicas_offline.fetch_sub(1, std::memory_order_relaxed);
  if (!message.outcome)
    env_->log->warn("replica", "closing " + to_string(key_) + ": " + to_string(message.outcome.error()));
  if (message.reply) {
    if (message.outcome)
      message.reply->answer(key_);
    else
      message.reply->answer(message.outcome.error());
  }
  self->quit();
}

} // namespace pessoa::actors
