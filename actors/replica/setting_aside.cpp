#include "actors/replica/setting_aside.hpp"

#include "actors/routing.hpp"
#include "persistence/log/set_aside.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

namespace pessoa::actors {

namespace {

std::string topic_name(const environment& env, const partition_key& key) {
  auto routes = env.routes->load();
  auto* topic = routes->find(key.topic);
  return topic != nullptr ? topic->name : to_string(key.topic);
}

// The journal must not bring frames of the old log into a new one. A failed log cannot be detached, so an empty one stands in.
result<void> forget_in_journal(const environment& env, const partition_key& key, const std::string& folder) {
  (void)env.commits->recovered(key);
  persistence::recovery_report report;
  PESSOA_TRY(auto empty,
             persistence::partition_log::open(*env.disk, folder, key, env.logs, false, {}, report));
  PESSOA_CHECK(env.commits->detach(*empty));
  empty.reset();
  return env.delete_partition(key);
}

} // namespace

result<void> set_tail_aside(const environment& env, const persistence::partition_log& log, offset from) {
  if (env.set_aside == nullptr || from >= log.log_end()) return {};
  auto topic = topic_name(env, log.key());
  PESSOA_TRY(auto name, env.set_aside->save_tail(log, from, topic, env.time->wall()));
  PESSOA_PROBE("tail_set_aside");
  env.counters->set_aside.fetch_add(1, std::memory_order_relaxed);
  env.log->info("replica", joined(topic, "[", log.key().index, "]: the leader lacks offsets ", from, " to ",
                                  log.log_end() - 1, " of this replica, which are set aside in ",
                                  env.set_aside->path_of(name)));
  return {};
}

result<void> set_replica_aside(const environment& env, const partition_key& key) {
  if (env.set_aside == nullptr)
    return error{ec::invalid_argument, "there is no folder to set a replica aside"};
  auto topic = topic_name(env, key);
  PESSOA_TRY(auto folder, env.create_partition(key));
  if (!env.disk->exists(folder)) return {};
  env.commits->recovered_in_vain(key); // a log that has reported a loss has not appended them
  const auto saved = env.set_aside->save_journalled(folder, key, env.commits->recovered(key));
  env.commits->recovered_in_vain(key); // until the folder is gone
  PESSOA_CHECK(saved);
  PESSOA_TRY(auto name, env.set_aside->move_replica(folder, key, topic, env.time->wall()));
  PESSOA_PROBE("replica_set_aside");
  env.counters->set_aside.fetch_add(1, std::memory_order_relaxed);
  env.log->warn("replica", joined(topic, "[", key.index, "]: this replica is set aside in ",
                                  env.set_aside->path_of(name)));
  return forget_in_journal(env, key, folder);
}

result<void> set_unclaimed_aside(const environment& env, const partition_key& key, const std::string& topic) {
  if (env.set_aside == nullptr) return error{ec::invalid_argument, "there is no folder to set records aside"};
  PESSOA_TRY(const auto name,
             env.set_aside->save_unclaimed(key, env.commits->recovered(key), topic, env.time->wall()));
  if (name.empty()) return {};
  env.counters->set_aside.fetch_add(1, std::memory_order_relaxed);
  env.log->warn("replica",
                joined(topic, "[", key.index,
                       "]: this node has no replica for its journal's records, which are set aside in ",
                       env.set_aside->path_of(name)));
  return {};
}

} // namespace pessoa::actors
