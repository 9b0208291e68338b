#include "simulations/workload/backup_client.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "client/backup/cut_taking.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"
#include "simulations/workload/disturbed_restore.hpp"
#include "simulations/workload/log_copy.hpp"

namespace pessoa::sim {

namespace {

bool is_backed_up(const std::string& topic) {
  return topic == kept_topic || topic == compacted_transactions_topic || topic == trimmed_topic
         || topic == trimmed_log::topic;
}

std::optional<std::string> find_hold(world& of) {
  for (const auto& node : of.nodes()) {
    if (!node.ready() || node.retired()) continue;
    const auto routes = node.environment()->routes->load();
    for (const auto& [id, topic] : routes->topics)
      if (topic->config.held_for_backup)
        return node.name() + " still holds topic " + topic->name + " for a backup";
  }
  return std::nullopt;
}

} // namespace

void backup_client::start() {
  trimmed_.start();
  go_on();
}

void backup_client::stop() {
  trimmed_.stop();
  completed_at_stop_ = completed_;
}

void backup_client::go_on() {
  finished_ = completed_at_stop_ && completed_ > *completed_at_stop_;
  if (finished_) return;
  process_.after(around(random(), 400 * millisecond), [this] {
    auto run = kj::heap<backup>(backup{backup_check{process_.of(), past_, transactions_, trimmed_},
                                       std::make_shared<client::backup_hold>(*process_.core())});
    auto done = run->hold->begin().then([this, &run = *run](const client::result<bool>& held) {
      return held ? take_cut(run) : kj::READY_NOW;
    });
    process_.run(done.attach(kj::mv(run)).then([this] { go_on(); }));
  });
}

kj::Promise<void> backup_client::take_cut(backup& run) {
  auto cut = client::take_cut(*process_.core(), run.hold, is_backed_up, std::chrono::seconds{20});
  if (!completed_at_stop_ && chance(random(), 4)) {
    PESSOA_PROBE("backup_abandoned");
    return cut.ignoreResult().exclusiveJoin(process_.sleep(around(random(), 40 * millisecond)));
  }
  return cut.then([this, &run](client::result<client::cluster_cut> taken) -> kj::Promise<void> {
    if (!taken) return run.hold->end().ignoreResult();
    run.cut = std::move(*taken);
    run.check.cut_taken();
    // Time for compaction and DeleteRecords.
    const auto pause = chance(random(), 30) ? around(random(), 2 * second) : 0;
    return process_.sleep(pause).then([this, &run] { return copy(run, 0, 0); });
  });
}

kj::Promise<void> backup_client::copy(backup& run, size_t topic, size_t partition) {
  if (topic == run.cut.topics.size()) return conclude(run);
  const auto& next = run.cut.topics[topic];
  if (partition == next.partitions.size()) {
    run.hold->release(topic_id{parse_uuid(next.info.id).value()});
    return copy(run, topic + 1, 0);
  }
  if (!next.partitions[partition].open.empty()) PESSOA_PROBE("open_transaction_at_cut");
  const place at{next.info.name, static_cast<int32_t>(partition)};
  return copy_log(process_, next.info, at.partition, next.partitions[partition])
      .then([this, &run, topic, partition, at](client::result<saved_log> log) -> kj::Promise<void> {
        if (!log) return run.hold->end().ignoreResult();
        run.logs[at] = std::move(*log);
        return copy(run, topic, partition + 1);
      });
}

kj::Promise<void> backup_client::conclude(backup& run) {
  return run.hold->confirm().then([this, &run](const client::result<bool>& lasted) -> kj::Promise<void> {
    if (!lasted) return kj::READY_NOW;
    run.check.judge(run.cut, run.logs);
    return run.hold->end().then([this, &run](const client::result<bool>& /*ended*/) -> kj::Promise<void> {
      ++completed_;
      if (completed_at_stop_ || !chance(random(), 20)) return kj::READY_NOW;
      return restore_disturbed(process_, past_, joined("restored", completed_), run.logs.at(counter_place));
    });
  });
}

void backup_client::await_end_of_holds(world& of) {
  constexpr world_time holds_end_within = 20 * second; // a new controller begins the lease again
  const auto deadline = of.now() + holds_end_within;
  while (find_hold(of) && of.now() < deadline && !of.failed())
    of.run_until(of.now() + second);
  if (const auto left = find_hold(of); left && !of.failed()) of.fail(backup_check::readable, *left);
}

} // namespace pessoa::sim
