// The broker's care for records that were set aside: health names those that may have been committed, and retention removes them.
#include "actors/broker/broker_state.hpp"

#include "actors/controller/metadata_log.hpp"
#include "actors/replica/setting_aside.hpp"
#include "persistence/log/set_aside.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::actors {

namespace {

using set_aside_entry = persistence::set_aside_store::entry;

// After a failure, the next start checks the entry again.
void end_check(const environment* env, const set_aside_entry& entry) {
  static_cast<void>(env->set_aside->mark_checked(entry.name));
}

// Blocks.
void check_entry(const environment* env, const set_aside_entry& entry, const doubtful_election& doubt) {
  if (doubt.epoch == no_epoch) return end_check(env, entry);
  const auto tip = env->set_aside->tip_of(entry);
  if (!tip) return env->set_aside->check_later(entry.name);
  if (!doubt.has_passed_over(*tip)) return end_check(env, entry);
  auto command = std::make_shared<controller_command>();
  command->what = record_loss_request{{entry.key, doubt.elected.end, no_offset, env->self}};
  command->reply = make_responder<controller_outcome>([env, entry](const result<controller_outcome>& done) {
    if (!done) return env->set_aside->check_later(entry.name);
    env->reads->post([env, entry] { end_check(env, entry); });
  });
  env->ask_controller(std::move(command));
}

struct journal_owners {
  std::set<partition_key> hosted;
  std::map<topic_id, std::string> names;
  std::set<topic_id> deleted;
};

// Blocks. Returns the logs whose frames could not be saved.
std::vector<partition_key> save_unclaimed(const environment& env, const journal_owners& owners) {
  std::vector<partition_key> failed;
  for (const auto& key : env.commits->unclaimed()) {
    const auto name = owners.names.find(key.topic);
    const bool exists = name != owners.names.end();
    if (owners.hosted.contains(key) || (!exists && owners.deleted.contains(key.topic))) continue;
    const auto saved = set_unclaimed_aside(env, key, exists ? name->second : to_string(key.topic));
    if (saved) continue;
    failed.push_back(key);
    env.log->warn("broker", joined("the journal's records of ", to_string(key),
                                   " cannot be set aside: ", to_string(saved.error())));
  }
  return failed;
}

} // namespace

// The old journal is removed when all hosted logs are open. It may have the last copy of records of other logs: their folder is
// gone, or the metadata does not explain it.
void broker_state::save_unclaimed_frames() {
  if (stopping_) return;
  journal_owners owners;
  for (const auto& [key, replica] : hosting_->all())
    owners.hosted.insert(owners.hosted.end(), key);
  owners.hosted.insert(metadata_key());
  for (const auto& [id, topic] : image_.topics())
    owners.names[id] = topic.name;
  for (const auto& deleted : image_.deleted_topics())
    owners.deleted.insert(deleted.topic);
  auto report = begin_listing();
  report->stranded.emplace(); // also a job that is dropped ends the listing
  env_->reads->post([env = env_, owners = std::move(owners), report = std::move(report)] {
    report->stranded = save_unclaimed(*env, owners);
  });
}

// A whole replica cannot be compared with the leader's log, as a tail is before its truncation. Without a leader, the election that
// passes it over is still to come.
void broker_state::check_set_aside() {
  if (env_->set_aside == nullptr || !env_->ask_controller || stopping_ || !hosting_->is_registered()) return;
  for (const auto& entry : env_->set_aside->take_unchecked()) {
    const auto* partition = image_.find(entry.key);
    if (partition == nullptr || partition->leader == node_id{-1}) {
      env_->set_aside->check_later(entry.name);
      continue;
    }
    // A topic that syncs later has chosen such losses.
    const auto doubt =
        image_.find(entry.key.topic)->settings.syncs_later() ? doubtful_election{} : partition->doubt;
    env_->reads->post([env = env_, entry, doubt] { check_entry(env, entry, doubt); });
  }
}

// Entries of a topic that no record explains stay, like its partitions.
void broker_state::expire_set_aside() {
  if (env_->set_aside == nullptr || !hosting_->is_registered()) return;
  for (auto& entry : env_->set_aside->entries()) {
    auto* topic = image_.find(entry.key.topic);
    auto retention_ms = topic != nullptr ? env_->logs.with(topic->settings).retention_ms : -1;
    const bool expired = retention_ms >= 0 && env_->time->wall() - entry.time > retention_ms;
    if (!expired && (topic != nullptr || !image_.was_deleted(entry.key.topic))) continue;
    env_->reads->post([env = env_, name = entry.name] {
      if (auto removed = env->set_aside->remove(name); !removed)
        env->log->warn("broker",
                       "records that were set aside cannot be removed: " + to_string(removed.error()));
    });
  }
}

} // namespace pessoa::actors
