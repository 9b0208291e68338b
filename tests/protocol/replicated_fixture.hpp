#pragma once

#include "tests/protocol/partition_fixture.hpp"

namespace pessoa::protocol {

// Node 1 leads epoch 3 of a partition that nodes 1, 2 and 3 keep.
struct replicated_fixture : partition_fixture {
  committed_partition partition;

  replicated_fixture() {
    partition.state.leader = node_id{1};
    partition.state.epoch = leader_epoch{3};
    partition.state.replicas = partition.state.isr = {node_id{1}, node_id{2}, node_id{3}};
    partition.state.min_in_sync = 2;
    for (int i = 1; i <= 3; ++i)
      partition.lives[node_id{i}] = incarnation{10 + i};
    begin(0);
  }
  void begin(int64_t log_end) {
    leader_start start;
    start.epoch = leader_epoch{3};
    start.log_end = offset{log_end};
    start.self = node_id{1};
    if (log_end > 0) start.lineage = {{leader_epoch{1}, offset{0}}};
    start.committed = partition;
    start.settings = settings;
    start.now = now;
    leader.emplace(std::move(start));
    log.clear();
    note({});
  }

  void ask(int node, int64_t from, int32_t last_epoch, int64_t told = -1, int64_t life = 0) {
    peer::replica_fetch fetch;
    fetch.epoch = leader_epoch{3};
    fetch.life = incarnation{life != 0 ? life : 10 + node};
    fetch.from = offset{from};
    fetch.last_epoch = leader_epoch{last_epoch};
    fetch.told = offset{told};
    note(leader->follower_asks(node_id{node}, fetch, now));
  }
  void report(int node, int64_t durable_end, int64_t life = 0, int64_t log_start = 0) {
    peer::replica_progress progress;
    progress.log_start = offset{log_start};
    progress.epoch = leader_epoch{3};
    progress.life = incarnation{life != 0 ? life : 10 + node};
    progress.durable_end = progress.compacted_end = offset{durable_end};
    note(leader->follower_reports(node_id{node}, progress, now));
  }
  void confirm(int node, int64_t round) {
    note(leader->follower_reports(
        node_id{node}, {{}, leader_epoch{3}, incarnation{10 + node}, offset{0}, offset{0}, round}, now));
  }
  // Both followers are there and have all.
  void join_all() {
    for (int node : {2, 3}) {
      ask(node, leader->log_end().value(), leader->log_end() > offset{0} ? 1 : -1);
      report(node, leader->log_end().value());
    }
  }
  void set_in_sync(std::vector<node_id> nodes) {
    partition.state.isr = std::move(nodes);
    ++partition.state.partition_epoch;
    note(leader->learn(partition, now));
  }
};

} // namespace pessoa::protocol
