// A commit service with logs on a simulated disk, whose jobs run when the test says so.
#pragma once

#include "persistence/commit/commit_service.hpp"
#include "tests/support/log_fixture.hpp"
#include "tests/support/step_pool.hpp"

namespace pessoa::tests {

struct service_fixture {
  seeded_random random{5};
  sim::sim_disk disk{random};
  step_pool pool;
  manual_clock time;
  persistence::commit_settings settings;
  std::unique_ptr<persistence::commit_service> service;
  std::vector<std::shared_ptr<persistence::partition_log>> logs;
  std::vector<partition_key> keys;
  persistence::log_settings log_options;

  service_fixture() {
    settings.reserve_bytes = 1000;
    disk.env().create_directories("data").value();
    disk.env().sync_directory("data").value();
    disk.env().sync_directory(".").value();
    log_options.index_interval_bytes = 512;
  }
  void start(size_t count) {
    service = persistence::commit_service::open(disk.env(), "data/journal", pool, time, settings).value();
    while (keys.size() < count)
      keys.push_back({topic_id{draw_uuid(random)}, partition_id{static_cast<int32_t>(keys.size())}});
    for (size_t i = 0; i < count; ++i)
      logs.push_back(open_log(keys[i]));
  }
  std::shared_ptr<persistence::partition_log> open_log(const partition_key& key) {
    persistence::recovery_report report;
    auto log = persistence::partition_log::open(disk.env(), "data/" + to_string(key), key, log_options, false,
                                                service->recovered(key), report);
    REQUIRE(log.ok());
    INFO(report.loss.value_or(""));
    REQUIRE_FALSE(report.loss);
    return std::move(*log);
  }
  void crash(sim::crash_kind kind = sim::crash_kind::power) {
    pool.drop();
    service.reset();
    logs.clear();
    disk.crash(kind);
  }
  struct answer {
    bool came = false;
    persistence::commit_outcome outcome{offset{-1}, 0};
  };
  std::shared_ptr<answer> commit(size_t log, int frames = 1, bool may_use_reserve = false) {
    auto a = std::make_shared<answer>();
    std::vector<persistence::frame_input> input;
    for (int i = 0; i < frames; ++i)
      input.push_back({make_batch(logs[log]->log_end() + i, leader_epoch{0}), timestamp{1000}, offset{0},
                       may_use_reserve});
    service->commit(logs[log], std::move(input), [a](persistence::commit_outcome outcome) {
      CHECK_FALSE(a->came);
      a->came = true;
      a->outcome = std::move(outcome);
    });
    return a;
  }
};

} // namespace pessoa::tests
