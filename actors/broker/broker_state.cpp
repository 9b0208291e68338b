#include "actors/broker/broker_state.hpp"

#include "actors/broker/restored_log.hpp"
#include "actors/compaction/erasure_watch.hpp"
#include "actors/events.hpp"
#include "actors/group/group_coordinator.hpp"
#include "actors/replica/rebuilding.hpp"
#include "actors/replica/replica.hpp"
#include "actors/replica/setting_aside.hpp"
#include "actors/supervision.hpp"
#include "actors/transaction/transaction_coordinator.hpp"
#include "actors/type_ids.hpp"
#include "persistence/log/log_extents.hpp"
#include "protocol/metadata/loss_remedies.hpp"
#include "schema/probes.hpp"
#include "schema/records/group_records.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

using protocol::replica_stage;

namespace {

constexpr int64_t round_portion = 100; // replicas that get their upkeep together

bool is_sole_replica(const protocol::partition_state* partition, node_id node) {
  return partition != nullptr && partition->replicas == std::vector{node};
}

} // namespace

void broker_state::start(environment* env) {
  env_ = env;
  hosting_.emplace(env_->self, env_->opens_in_parallel, env_->clean_stop,
                   protocol::role_pacing{env_->roles_in_parallel,
                                         [this](const auto& key) { return since_last_write(key); }});
  disk_.emplace(env_->disk_reserve_bytes);
  links_ = protocol::reachability_tracker{env_->round_trip};
  self->delayed_send(self, env_->upkeep_interval, upkeep_atom::value);
  if (env_->bucket) self->send(self, make_room_atom::value);
  // Not a whole interval: a node that is restarted daily would never scrub.
  self->delayed_send(self, std::min<duration>(env_->scrub_interval, std::chrono::minutes{10}),
                     scrub_atom::value);
}

// -- metadata ---

void broker_state::committed(const metadata_committed& update) {
  // The logs are being closed, so new topics and deletions are left to the next start, which reads these
  // records again.
  if (stopping_) return;
  auto index = update.last - static_cast<int64_t>(update.records.size()) + 1;
  protocol::metadata_changes changes;
  bool registered = update.state && begin_from(*update.state, changes);
  for (auto& record : update.records) {
    registered = apply(record, index, changes) || registered;
    ++index;
  }
  caught_up_ = true;
  for (auto* budget : {&env_->moves_in, &env_->moves_out})
    budget->set_rate(image_.move_settings().bytes_per_second);
  for (auto node : image_.removed_nodes())
    links_.forget(node);
  book_.changed(changes);
  if (registered && !hosting_->is_registered()) {
    carry_out(hosting_->registered(image_));
    list_leftovers();
  } else {
    carry_out(hosting_->changed(image_, changes));
  }
  if (!changes.nodes.empty() || update.state) check_disk();
  changed();
}

// The first state that it hears of, or a newer one in place of records that it will not get. A topic that only the old state has
// was deleted by one of them, and so were copies given to other nodes: committed records say so (failures C9).
bool broker_state::begin_from(const protocol::metadata_image& state, protocol::metadata_changes& changes) {
  for (auto* image : {&std::as_const(image_), &state})
    for (auto& [id, topic] : image->topics())
      changes.topics.insert(id);
  for (const auto& [id, topic] : state.topics())
    if (const auto* before = image_.find(id); before != nullptr && before->settings != topic.settings)
      changes.settings.insert(id);
  image_ = state;
  auto* node = image_.find_node(env_->self);
  return node != nullptr && env_->process != 0 && node->registration.process == env_->process;
}

bool broker_state::apply(const metadata_record& record, metadata_index index,
                         protocol::metadata_changes& changes) {
  record_metadata(*env_, image_, record, index);
  // A record that cannot be applied means that this node's image is wrong, and so would be its decisions
  // (failures C11).
  if (auto applied = image_.apply(record, index); !applied)
    env_->fatal("metadata record " + std::to_string(index.value()) + ": " + to_string(applied.error()));
  changes.note(record);
  auto* r = std::get_if<node_registered>(&record);
  // A process without a number takes the first registration after the history for its own.
  return r != nullptr && r->node == env_->self && r->process == env_->process
         && (env_->process != 0 || caught_up_);
}

// -- replicas ---

void broker_state::carry_out(const protocol::hosting_effects& effects) {
  for (auto& key : effects.open)
    open(key);
  // Before the roles: a new leader must not begin without a backup's hold.
  for (auto& key : effects.configure)
    self->send(local_.at(key).replica,
               std::make_shared<settings_change>(settings_change{image_.find(key.topic)->settings}));
  send_roles(effects.tell, nullptr);
  for (auto& key : effects.close)
    end_replica(key, false);
  for (auto& key : effects.remove)
    end_replica(key, true);
  for (auto& key : effects.set_aside) {
    replaced_.insert(key);
    end_replica(key, false, true);
  }
  send_next_roles();
}

void broker_state::open(const partition_key& key) {
  auto* topic = image_.find(key.topic);
  PESSOA_ASSERT(topic != nullptr, to_string(key)); // a deletion removes it from the list
  auto* partition = image_.find(key);
  const bool suspect = partition != nullptr && protocol::contains(partition->suspect, env_->self);
  const bool is_sole = is_sole_replica(partition, env_->self);
  stranded_.erase(key);
  // A failed attempt to open it was no clean stop.
  bool clean = env_->clean_stop && !hosting_->find(key)->failure;
  const auto& origins = topic->restore.archived.partitions;
  const auto index = static_cast<size_t>(key.index.value());
  const auto origin = index < origins.size() ? origins[index] : partition_origin{};
  env_->reads->post([env = env_, key, settings = env_->logs.with(topic->settings), clean, suspect, origin,
                     is_sole, me = broker_actor{self}] {
    persistence::recovery_report report;
    auto open_log = [&]() -> result<std::unique_ptr<persistence::partition_log>> {
      PESSOA_TRY(auto directory, env->create_partition(key));
      PESSOA_CHECK(install_rebuilt_log(*env, key));
      auto journal = env->commits->recovered(key);
      if (settings.extents != nullptr) journal.extent = settings.extents->find(key);
      journal.may_be_shorter = !is_sole;
      if (suspect) PESSOA_CHECK(persistence::replica_marks::mark_if_missing(*env->disk, directory));
      PESSOA_TRY(auto log, persistence::partition_log::open(*env->disk, directory, key, settings, clean,
                                                            std::move(journal), report));
      PESSOA_CHECK(begin_at_origin(*log, origin));
      return log;
    };
    auto log = open_log();
    if (!log) env->commits->recovered_in_vain(key);
    caf::anon_send(me, std::make_shared<log_opened>(log_opened{key, std::move(log), std::move(report)}));
  });
}

void broker_state::opened(log_opened& message) {
  auto& key = message.key;
  if (message.report.loss) {
    auto text = to_string(key) + " has lost data: " + *message.report.loss;
    if (is_sole_replica(image_.find(key), env_->self))
      text += "; "
              + protocol::sole_replica_remedy(image_.find(key.topic)->name,
                                              static_cast<size_t>(key.index.value()), env_->self);
    env_->log->fail("broker", text);
  } else if (message.report.is_shorter) {
    env_->log->warn("broker",
                    to_string(key) + " lacks records that it had, and takes them from other replicas");
  }
  bool tried_before = hosting_->find(key)->failure.has_value();
  std::optional<error> failure;
  if (!message.log) {
    failure = message.log.error();
    if (!tried_before) {
      env_->counters->replicas_offline.fetch_add(1, std::memory_order_relaxed);
      env_->log->fail("broker", to_string(key) + " cannot be opened: " + to_string(*failure));
      record_replica_failure(*env_, key, *failure);
    }
  } else {
    auto* topic = image_.find(key.topic);
    auto box = std::make_shared<std::unique_ptr<persistence::partition_log>>(std::move(*message.log));
    local_[key].replica = self->spawn<caf::monitored>(replica, env_, broker_actor{self}, std::move(box),
                                                      topic != nullptr ? topic->settings : topic_config{});
    local_[key].meter = env_->meters.open(key);
  }
  auto effects = hosting_->opened(image_, key, failure);
  // Its replica reports that too, but by then a ready node may have removed the old journal.
  if (!failure && message.report.loss) hosting_->failed(key, {ec::corrupt_data, *message.report.loss}, true);
  if (tried_before && !failure) opened_late(key);
  if (replaced_.erase(key) > 0 || rebuilds_.contains(key)) remove_old_journal();
  end_rebuild(key, hosting_->find(key)->failure);
  carry_out(effects);
  if (failure) report_failure(key, *failure);
  book_.changed(key);
  changed();
}

void broker_state::opened_late(const partition_key& key) {
  PESSOA_PROBE("log_opened_late");
  env_->counters->replicas_offline.fetch_sub(1, std::memory_order_relaxed);
  env_->log->info("broker", to_string(key) + " is open now");
  remove_old_journal();
}

// The old journal stays while a log has not been opened: it may be the only evidence of a loss, which the
// next start must find again.
void broker_state::remove_old_journal() {
  if (stopping_ || listing_ || hosting_->opening() || hosting_->failures() > 0 || !stranded_.empty()) return;
  env_->reads->post([env = env_] {
    if (auto removed = env->commits->recovery_complete(); !removed)
      env->log->warn("broker", "the old journal cannot be removed: " + to_string(removed.error()));
  });
}

void broker_state::end_replica(const partition_key& key, bool remove, bool set_aside) {
  auto tell = [me = broker_actor{self}, key](std::optional<error> problem) {
    caf::anon_send(me, std::make_shared<replica_gone>(replica_gone{key, std::move(problem)}));
  };
  if (auto found = local_.find(key); found != local_.end()) {
    end_coordinator(key);
    found->second.leader = nullptr;
    auto reply = make_responder<partition_key>([tell](const result<partition_key>& outcome) {
      tell(outcome ? std::nullopt : std::optional<error>{outcome.error()});
    });
    self->send(found->second.replica,
               std::make_shared<replica_stop>(replica_stop{remove, std::move(reply), set_aside}));
    return;
  }
  if (!remove && !set_aside) return tell(hosting_->find(key)->failure); // never opened: nothing to close
  env_->reads->post([env = env_, key, set_aside, tell] {
    auto removed = set_aside ? set_replica_aside(*env, key) : delete_replica(*env, key);
    tell(removed ? std::nullopt : std::optional<error>{removed.error()});
  });
}

void broker_state::leading(const partition_leading& message) {
  if (!hosting_->leading(message.key, message.epoch)) return;
  local_.at(message.key).leader = message.partition;
  if (!links_.current().unreachable.empty()) send_links(message.key);
  if (auto* topic = image_.find(message.key.topic); topic != nullptr && is_internal_topic(topic->name))
    coordinate(message, *topic);
  book_.changed(message.key);
  changed();
}

// -- a coordinator lives as long as the epoch of the partition that holds its records ---

void broker_state::coordinate(const partition_leading& message, const protocol::topic_state& topic) {
  end_coordinator(message.key);
  auto& local = local_.at(message.key);
  coordinator_log_options options{env_, message.key, message.epoch, message.partition, local.replica};
  if (topic.name == offsets_topic)
    local.coordinator = self->spawn<caf::monitored>(group_coordinator, std::move(options));
  else
    local.transaction_coordinator = self->spawn<caf::monitored>(
        transaction_coordinator, std::move(options), static_cast<int32_t>(topic.partitions.size()));
  local.coordinates = message.epoch;
  env_->upkeeps.request(message.key, env_->time->now() + env_->upkeep_interval);
}

void broker_state::end_coordinator(const partition_key& key) {
  auto& local = local_.at(key);
  if (local.coordinator != nullptr) self->send(local.coordinator, retire_atom::value);
  if (local.transaction_coordinator != nullptr) self->send(local.transaction_coordinator, retire_atom::value);
  local.coordinator = nullptr;
  local.transaction_coordinator = nullptr;
  local.coordinates = no_epoch;
}

void broker_state::failed(const replica_failed& message) {
  record_replica_failure(*env_, message.key, message.why);
  hosting_->failed(message.key, message.why, message.damaged);
  report_failure(message.key, message.why);
  book_.changed(message.key);
  changed();
}

void broker_state::report_failure(const partition_key& key, const error& why) {
  auto* partition = image_.find(key);
  auto* node = image_.find_node(env_->self);
  auto* hosted = hosting_->find(key);
  if (!env_->ask_controller || stopping_ || partition == nullptr || node == nullptr || hosted == nullptr)
    return;
  if (is_sole_replica(partition, env_->self)) return; // no other replica could lead
  const bool electable =
      protocol::contains(partition->isr, env_->self) || protocol::contains(partition->eligible, env_->self);
  const bool to_replace = hosted->damaged && !hosted->reported && !postponed_.contains(key);
  if (!electable && !to_replace) return;
  auto command = std::make_shared<controller_command>();
  command->what = replica_failed_request{key, {env_->self, node->life}, to_string(why)};
  // After an error or a timeout, the next upkeep reports it again.
  const auto answered = reports_[key] = std::make_shared<std::atomic<bool>>(false);
  command->reply = make_responder<controller_outcome>(
      [me = broker_actor{self}, key, answered](const result<controller_outcome>& outcome) {
        if (outcome) caf::anon_send(me, std::make_shared<failure_reported>(failure_reported{key}));
        *answered = true;
      });
  env_->ask_controller(std::move(command));
}

void broker_state::reported(const failure_reported& message) {
  carry_out(hosting_->reported(image_, message.key));
}

void broker_state::released(const replica_released& message) {
  carry_out(hosting_->released(image_, message.key, message.epoch));
  book_.changed(message.key);
  changed();
}

void broker_state::gone(const replica_gone& message) {
  if (begin_rebuild(message)) return;
  auto& key = message.key;
  env_->upkeeps.cancel(key);
  if (!message.problem) env_->damage.clear(key);
  if (message.problem)
    env_->log->warn("broker", "closing " + to_string(key) + ": " + to_string(*message.problem));
  const bool not_set_aside = message.problem && replaced_.erase(key) > 0;
  if (not_set_aside) postponed_.insert(key);
  // A replica that never opened cannot report its own end.
  const bool had_failed = hosting_->find(key)->failure.has_value();
  if (local_.erase(key) == 0 && had_failed)
    env_->counters->replicas_offline.fetch_sub(1, std::memory_order_relaxed);
  carry_out(hosting_->gone(image_, key, message.problem.has_value()));
  if (hosting_->find(key) == nullptr) { // it will not be opened again
    replaced_.erase(key);
    if (not_set_aside) stranded_.insert(key);
  }
  if (had_failed && !message.problem && !replaced_.contains(key)) remove_old_journal();
  check_set_aside();
  book_.changed(key);
  changed();
  check_stopped();
}

// Replicas and coordinators end without an error, and only when they are asked to. Dispatchers also end when idle.
void broker_state::on_down(const caf::down_msg& down) {
  if (!peers_.watches(down.source)) {
    if (down.reason) report_lost_child(*env_, "a replica, coordinator or dispatcher", down);
    forget_dispatcher(down.source);
  } else if (auto lost = peers_.on_down(down)) {
    link_changed(*lost);
  }
}

void broker_state::link_changed(const peer_changed& link) {
  book_.linked(link.peer.node, link.up);
  if (!protocol::contains(image_.removed_nodes(), link.peer.node))
    links_.link_changed(link.peer.node, link.up, env_->time->now());
  changed();
}

// Requests over the old link are lost, and a node that has returned answers again: tells all replicas, which
// do not watch links themselves.
void broker_state::on_peer_linked(const ptr<peer_linked>& message) {
  auto up = peers_.watch(self, *message);
  if (!up) return;
  link_changed(*up);
  if (stopping_) return;
  for (auto& [key, local] : local_) {
    auto* partition = image_.find(key);
    if (partition == nullptr || hosting_->find(key)->stage != replica_stage::open) continue;
    if (partition->leader == message->peer.node) self->send(local.replica, message);
  }
}

// The job always reports its end: nothing may read the directory after the clean-stop mark.
std::shared_ptr<leftovers_found> broker_state::begin_listing() {
  listing_ = true;
  return {new leftovers_found, [me = broker_actor{self}](leftovers_found* list) {
            caf::anon_send(me, std::make_shared<leftovers_found>(std::move(*list)));
            delete list;
          }};
}

// Finds copies that an interrupted deletion left behind, and those that other nodes have taken over.
void broker_state::list_leftovers() {
  env_->reads->post([env = env_, found = begin_listing()] {
    auto keys = env->list_partitions();
    if (!keys) return env->log->warn("broker", to_string(keys.error()));
    found->copies = std::move(*keys);
  });
}

void broker_state::leftovers(const leftovers_found& message) {
  listing_ = false;
  for (auto& key : message.copies) {
    if (stopping_ || hosting_->find(key) != nullptr) continue;
    bool explained = image_.find(key.topic) != nullptr || image_.was_deleted(key.topic);
    if (explained) {
      PESSOA_PROBE("deletion_finished_by_a_start");
      carry_out(hosting_->found(image_, key));
    } else {
      env_->log->warn("broker", "the metadata log does not know partition " + to_string(key)
                                    + ": its directory is left untouched");
    }
  }
  if (message.stranded)
    stranded_.insert(message.stranded->begin(), message.stranded->end());
  else
    save_unclaimed_frames();
  check_set_aside();
  check_ready();
  check_stopped();
}

// -- routes ---

void broker_state::changed() {
  if (std::exchange(publish_pending_, true)) return;
  // Sent to itself, so that a burst of changes makes one snapshot.
  self->send(self, tick_atom::value);
}

void broker_state::publish() {
  // Ticks look alike: if none was asked for by changed(), this is the one of update_links().
  if (!std::exchange(publish_pending_, false)) links_tick_pending_ = false;
  const bool links_differ = update_links();
  auto routes = book_.next(image_, *hosting_, local_, env_->self, env_->metadata_leader.load());
  env_->note_security_mode(*routes);
  env_->routes->publish(std::move(routes));
  if (links_differ) announce_links();
  announce_routes();
  announce_coordinators();

  std::vector<ptr<index_wait>> still;
  for (auto& wait : index_waits_) {
    if (wait->index <= image_.last())
      wait->reply->answer(image_.last());
    else
      still.push_back(wait);
  }
  index_waits_ = std::move(still);
  check_ready();
}

void broker_state::announce_routes() {
  const auto* topic = image_.find(transactions_topic);
  if (topic == nullptr) return;
  for (auto each = local_.lower_bound({topic->id, partition_id{0}});
       each != local_.end() && each->first.topic == topic->id; ++each)
    if (each->second.transaction_coordinator != nullptr)
      self->send(each->second.transaction_coordinator, routes_atom::value);
  std::vector<leader_epoch> epochs;
  for (const auto& partition : topic->partitions)
    epochs.push_back(partition.epoch);
  if (std::exchange(transaction_epochs_, epochs) == epochs) return;
  for (const auto& [key, local] : local_) {
    if (local.coordinator != nullptr) self->send(local.coordinator, routes_atom::value);
    if (local.leader != nullptr) caf::anon_send(local.leader, routes_atom::value);
  }
}

bool broker_state::update_links() {
  if (links_.any_link_down() && !std::exchange(links_tick_pending_, true))
    self->delayed_send(self, protocol::reachability_tracker::update_interval, tick_atom::value);
  if (!links_.update(env_->metadata_leader.load(), env_->routes->load()->voters, env_->time->now()))
    return false;
  book_.set_links(links_.current());
  return true;
}

void broker_state::wait_for(const ptr<index_wait>& wait) {
  constexpr size_t waits_max = 100'000;
  bool applied = wait->index <= image_.last();
  if (applied && !publish_pending_) return wait->reply->answer(image_.last());
  // Waits for an index that may never come must not crowd out those that are answered at once.
  if (!applied && index_waits_.size() >= waits_max)
    return wait->reply->answer(error{ec::overloaded, "too many requests wait for newer metadata"});
  index_waits_.push_back(wait);
}

void broker_state::wait_all_ready(const ptr<all_ready_wait>& wait) {
  constexpr size_t waits_max = 10'000; // without a bound they would grow while a disk hangs
  if (ready_waits_.size() >= waits_max)
    return wait->reply->answer(error{ec::overloaded, "too many requests wait for the replicas of this node"});
  ready_waits_.push_back(wait);
  check_ready();
}

void broker_state::check_ready() {
  // Callers use the routes as soon as they are told that all is ready, so the routes are published first
  // (publish() calls this again).
  if (publish_pending_ || ready_waits_.empty() || !hosting_->ready()) return;
  // A ready node removes the old journal, which the copies that the listing finds may still need.
  if (!image_.is_formed() || listing_) return;
  ready_replicas ready{hosting_->all().size() + stranded_.size(), hosting_->failures() + stranded_.size()};
  for (auto& wait : std::exchange(ready_waits_, {}))
    wait->reply->answer(ready);
}

// -- life ---

// A round spreads the upkeep of all logs over the interval: closing files all at once would delay readers and writers. With
// thousands of logs it takes longer, so that they cost little while nobody uses them. Those that have asked then get theirs beside it.
void broker_state::upkeep() {
  constexpr duration pause_min = std::chrono::seconds{2};
  constexpr duration due_pause = std::chrono::milliseconds{200};
  constexpr size_t due_portion = 50;
  if (stopping_) return;
  const auto now = env_->time->now();
  if (now >= next_look_) {
    next_look_ = now + env_->upkeep_interval;
    env_->retry_deletions();
    env_->measure_removed_nodes();
    look_after_node();
  }
  const auto portions = std::max<int64_t>((std::ssize(local_) + round_portion - 1) / round_portion, 1);
  const auto pause = std::max(env_->upkeep_interval / portions, std::min(env_->upkeep_interval, pause_min));
  if (pause * portions <= env_->upkeep_interval) {
    continue_round(false);
    return self->delayed_send(self, pause, upkeep_atom::value);
  }
  if (now >= next_portion_) {
    next_portion_ = now + pause;
    continue_round(true);
  }
  for (const auto& key : env_->upkeeps.take_due(now, due_portion))
    if (const auto found = local_.find(key); found != local_.end()) send_upkeep(key, found->second);
  self->delayed_send(self, std::min(pause, due_pause), upkeep_atom::value);
}

void broker_state::continue_round(bool skips_due) {
  const auto soon = env_->time->now() + env_->upkeep_interval;
  auto next = looked_after_ ? local_.upper_bound(*looked_after_) : local_.begin();
  for (int64_t i = 0; i < round_portion && next != local_.end(); ++i, ++next) {
    // A log counts as idle if it is not used between two upkeeps.
    if (!skips_due || !env_->upkeeps.is_due_by(next->first, soon)) send_upkeep(next->first, next->second);
    looked_after_ = next->first;
  }
  if (next == local_.end()) looked_after_.reset();
}

void broker_state::send_upkeep(const partition_key& key, const local_replica& local) {
  if (hosting_->find(key)->stage == replica_stage::open) self->send(local.replica, upkeep_atom::value);
  if (local.coordinator != nullptr) self->send(local.coordinator, upkeep_atom::value);
  if (local.transaction_coordinator != nullptr) self->send(local.transaction_coordinator, upkeep_atom::value);
  if (local.coordinates != no_epoch) env_->upkeeps.request(key, env_->time->now() + env_->upkeep_interval);
}

void broker_state::look_after_node() {
  env_->commits->look_at_space();
  env_->commits->probe_disk();
  warn_of_disk();
  forecast_disk();
  check_disk();
  check_set_aside();
  expire_set_aside();
  collect_index_garbage();
  if (env_->erasures != nullptr) env_->erasures->journal().look();
  postponed_.clear();
  // Each repeat costs the controller a commit. Repeating pending reports could delay all answers beyond their timeout.
  std::erase_if(reports_, [](const auto& report) { return report.second->load(); });
  if (hosting_->failures() > 0)
    for (auto& [key, hosted] : hosting_->all())
      if (hosted.failure && !reports_.contains(key)) report_failure(key, *hosted.failure);
  if (!env_->commits->refusing()) carry_out(hosting_->try_again());
  auto now = env_->time->now();
  std::erase_if(index_waits_, [now](const ptr<index_wait>& wait) {
    if (wait->deadline > now) return false;
    wait->reply->answer(error{ec::timed_out, "the node has not applied metadata index "
                                                 + std::to_string(wait->index.value()) + " in time"});
    return true;
  });
}

void broker_state::leave(const ptr<broker_leave>& command) {
  auto* node = image_.find_node(env_->self);
  if (!env_->ask_controller || node == nullptr || image_.nodes().size() < 2)
    return command->reply->answer(image_.last());
  // The leaders' answers need one round trip, and so arrive before the controller has committed the request below.
  for (const auto& [key, local] : local_)
    if (hosting_->find(key)->stage == replica_stage::open) self->send(local.replica, leaving_atom::value);
  auto request = std::make_shared<controller_command>();
  request->what = leave_request{{env_->self, node->life}};
  request->reply = make_responder<controller_outcome>(
      [me = broker_actor{self}, reply = command->reply](const result<controller_outcome>& left) {
        if (!left) return reply->answer(left.error());
        auto wait = std::make_shared<index_wait>();
        wait->index = left->index;
        wait->deadline = instant::max(); // until the broker ends
        wait->reply = reply;
        caf::anon_send(me, std::move(wait));
        // The entry never comes if the other nodes stop first, and waits expire only with the upkeep, which may be rare.
        // So a second wait, which the broker answers as soon as it arrives, ends the first.
        constexpr std::chrono::seconds timeout{5};
        auto give_up = [pending = std::weak_ptr{reply}](const result<metadata_index>& /*any*/) {
          if (const auto waiting = pending.lock())
            waiting->answer(error{ec::timed_out, "this node has not heard of its successors"});
        };
        caf::delayed_anon_send(
            me, timeout,
            std::make_shared<index_wait>(
                index_wait{.index = metadata_index{-1}, .reply = make_responder<metadata_index>(give_up)}));
      });
  env_->ask_controller(std::move(request));
}

void broker_state::stop(const ptr<broker_stop>& command) {
  PESSOA_ASSERT(!stopping_);
  stopping_ = command;
  if (hosting_->opening()) PESSOA_PROBE("stopped_while_opening");
  end_dispatchers();
  carry_out(hosting_->stop());
  check_stopped();
}

void broker_state::check_stopped() {
  if (!stopping_ || !hosting_->stopped() || listing_) return;
  stopping_->reply->answer(hosting_->stopped_clean());
  self->quit();
}

} // namespace pessoa::actors
