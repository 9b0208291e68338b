// The broker's care for the disk as a whole: free space and the scrub.
#include "actors/broker/broker_state.hpp"

#include "actors/type_ids.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/index/index_store.hpp"
#include "protocol/hosting/disk_warning.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

#include <mutex>

namespace pessoa::actors {

namespace {

constexpr duration disk_poll_interval = std::chrono::milliseconds{500};
constexpr duration room_poll_interval = std::chrono::milliseconds{200};

// Collects the sizes of logs, from any thread. When the last has answered, the largest are told to make room.
class room_round {
public:
  room_round(std::map<partition_key, replica_actor> replicas, uint64_t shortage)
      : replicas_(std::move(replicas)), shortage_(shortage) {}

  void answered(const partition_key& key, uint64_t bytes) {
    const std::lock_guard lock{mutex_};
    sizes_.push_back({key, bytes});
    if (sizes_.size() < replicas_.size()) return;
    for (const auto& chosen : protocol::logs_to_evict(std::move(sizes_), shortage_))
      caf::anon_send(replicas_.at(chosen), make_room_atom::value);
  }

private:
  const std::map<partition_key, replica_actor> replicas_;
  const uint64_t shortage_;
  std::mutex mutex_;
  std::vector<protocol::log_size> sizes_;
};

std::optional<protocol::disk_space> measured_space(const environment& env) {
  const auto space = env.commits->space();
  if (!space) return std::nullopt;
  return protocol::disk_space{space->total_bytes, space->free_bytes, env.disk_reserve_bytes,
                              env.commits->refusing().has_value()};
}

} // namespace

void broker_state::check_disk() {
  auto* node = image_.find_node(env_->self);
  if (polls_disk_ || stopping_ || !hosting_->is_registered() || node == nullptr) return;
  std::optional<uint64_t> free_bytes;
  if (auto space = env_->commits->space()) free_bytes = space->free_bytes;
  // Without any free byte this node could not record a deletion, or that its leaderships move away.
  if (free_bytes > env_->disk_reserve_bytes + 2 * persistence::data_directory::ballast_bytes)
    env_->keep_ballast(true);
  if (image_.nodes().size() < 2) return; // it has nobody to hand its partitions to
  if (!env_->ask_controller) return;

  auto marks =
      disk_->check(free_bytes, env_->commits->refusing().has_value(), node->marks, env_->time->now());
  if (marks) {
    auto command = std::make_shared<controller_command>();
    command->what = mark_disk_request{{env_->self, node->life}, marks->low, marks->full};
    command->reply = make_responder<controller_outcome>([](const result<controller_outcome>&) {});
    env_->ask_controller(std::move(command));
  }
  if (!marks && !node->marks.full) return;
  polls_disk_ = true;
  env_->commits->look_at_space();
  self->delayed_send(self, disk_poll_interval, poll_atom::value);
}

void broker_state::warn_of_disk() {
  const auto disk = env_->commits->condition();
  if (disk.oldest_write >= env_->replica_lag_max)
    env_->log->warn("storage", joined("the disk has not finished a write for ",
                                      disk.oldest_write / std::chrono::seconds{1}, " s: check the disk"));
  if (disk.journal_off && !std::exchange(has_warned_of_journal_, true))
    env_->log->warn("storage",
                    "the journal is off until the node is restarted, which makes small commits slower: "
                        + disk.journal_off->message);
}

protocol::disk_usage broker_state::measure_topics() const {
  protocol::disk_usage out;
  for (const auto& [key, local] : local_) {
    const auto* partition = image_.find(key);
    if (partition == nullptr) continue;
    const auto [entry, is_new] = out.try_emplace(key.topic);
    auto& usage = entry->second;
    if (is_new) {
      const auto& topic = *image_.find(key.topic);
      usage = {.name = topic.name,
               .settings = topic.settings,
               .is_evicted = !image_.bucket().archive.is_nil() && topic.settings.evicts(),
               .is_restoring = topic.restore.running};
    }
    usage.bytes += env_->meters.stored_bytes(key);
    ++usage.replicas;
    usage.is_arriving = usage.is_arriving || !protocol::contains(partition->isr, env_->self);
  }
  return out;
}

void broker_state::forecast_disk() {
  const auto space = measured_space(*env_);
  if (!space || !hosting_->ready()) return;
  const auto now = env_->time->now();
  const auto usage = measure_topics();
  forecast_.note(usage, now);
  const auto outlook = forecast_.predict(usage, *space);
  env_->disk_full_in_seconds = outlook ? std::chrono::duration<double>(outlook->full_in).count() : -1;
  const std::string subject{protocol::filling_disk_subject};
  if (auto warning = protocol::warn_of_filling_disk(env_->self, usage, *space, outlook))
    env_->notices.note({subject, std::move(warning->message), std::move(warning->remedy)}, now,
                       3 * env_->upkeep_interval + std::chrono::minutes{1});
  else
    env_->notices.clear(subject);
}

void broker_state::poll_disk() {
  polls_disk_ = false;
  check_disk();
}

// Commits measure the space, and so does each upkeep. Only evictions change it unseen.
void broker_state::look_for_room() {
  if (stopping_) return;
  self->delayed_send(self, room_poll_interval, make_room_atom::value);
  const auto disk = measured_space(*env_);
  if (!disk) return;
  if (const auto shortage = room_.check(*disk, env_->time->now())) make_room(*shortage);
  if (room_.is_short()) env_->commits->look_at_space();
}

void broker_state::make_room(uint64_t shortage) {
  std::map<partition_key, replica_actor> replicas;
  for (const auto& [key, local] : local_)
    if (const auto* topic = image_.find(key.topic);
        local.replica && topic != nullptr && topic->settings.evicts())
      replicas.emplace(key, local.replica);
  const auto round = std::make_shared<room_round>(replicas, shortage);
  for (const auto& [key, replica] : replicas) {
    auto query = std::make_shared<status_query>();
    query->reply =
        make_responder<partition_status>([round, of = key](const result<partition_status>& status) {
          round->answered(of, status && !status->failed ? status->bytes : 0);
        });
    self->send(replica, std::move(query));
  }
}

// One log at a time; its answer brings the next message.
void broker_state::scrub() {
  if (stopping_) return;
  auto now = env_->time->now();
  if (!scrubbed_) scrub_began_ = now;
  auto next = scrubbed_ ? local_.upper_bound(*scrubbed_) : local_.begin();
  if (next == local_.end()) {
    scrubbed_.reset();
    auto left = scrub_began_ + env_->scrub_interval - now;
    if (left < duration{0})
      env_->log->warn("broker", "the scrub took longer than scrub-interval: raise scrub-rate");
    return self->delayed_send(self, std::max(left, duration{0}), scrub_atom::value);
  }
  scrubbed_ = next->first;
  auto command = std::make_shared<verify_command>();
  command->bytes_per_second = env_->scrub_bytes_per_second;
  command->reply = make_responder<verified_log>(
      [me = broker_actor{self}](const result<verified_log>&) { caf::anon_send(me, scrub_atom::value); });
  self->send(next->second.replica, std::move(command));
}

namespace {

// One piece a job, so that lookups run in between.
void collect_index_piece(const environment* env, const std::shared_ptr<void>& running) {
  env->index_pool->post([env, running] {
    const auto has_more =
        env->indexes->collect_garbage([env, routes = env->routes->load()](const partition_key& key) {
          const auto* partition = routes->find_partition(key);
          return partition != nullptr && routes->find(key.topic)->config.is_indexed()
                 && protocol::contains(partition->replicas, env->self);
        });
    if (has_more && *has_more) collect_index_piece(env, running);
  });
}

} // namespace

void broker_state::collect_index_garbage() {
  if (env_->indexes == nullptr || !hosting_->ready() || publish_pending_ || !index_collection_.expired())
    return;
  const auto running = std::make_shared<bool>();
  index_collection_ = running;
  collect_index_piece(env_, running);
}

} // namespace pessoa::actors
