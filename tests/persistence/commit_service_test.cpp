#include "persistence/log/log_files.hpp"
#include "schema/seams/seams_posix.hpp"
#include "tests/persistence/commit_fixture.hpp"
#include "tests/support/temporary_directory.hpp"

#include <algorithm>
#include <atomic>
#include <future>

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;
using namespace std::chrono_literals;

TEST_CASE_METHOD(service_fixture, "commit: an answer comes after the sync, with the durable end",
                 "[persistence][commit]") {
  start(1);
  auto first = commit(0, 3);
  CHECK_FALSE(first->came);
  CHECK(pool.jobs() == 1);
  pool.run_job();
  CHECK_FALSE(first->came);
  CHECK(logs[0]->durable_end() == offset{3});
  pool.run();
  REQUIRE(first->came);
  CHECK(first->outcome.durable_end.value() == offset{3});
  crash();
  start(1);
  CHECK(logs[0]->log_end() == offset{3});
}

TEST_CASE_METHOD(service_fixture, "commit: what arrives during a round forms the next one",
                 "[persistence][commit]") {
  start(3);
  auto a = commit(0);
  pool.run_job();
  auto b = commit(1);
  auto c = commit(2);
  CHECK(pool.jobs() == 0);
  pool.run_answer();
  CHECK(a->came);
  CHECK(pool.jobs() == 1);
  pool.run();
  CHECK(b->came);
  CHECK(c->came);
  auto counters = service->counters();
  CHECK(counters.rounds == 2);
  CHECK(counters.requests == 3);
  CHECK(counters.queued_bytes == 0);
}

TEST_CASE_METHOD(service_fixture, "commit: the loan is let go of before the answer",
                 "[persistence][commit]") {
  start(1);
  bool free_at_answer = false;
  std::weak_ptr<partition_log> watch = logs[0];
  auto log = std::move(logs[0]);
  auto batch = make_batch(offset{0}, leader_epoch{0});
  service->commit(std::move(log), {{batch, timestamp{1}}},
                  [&](commit_outcome) { free_at_answer = watch.expired(); });
  pool.run();
  CHECK(free_at_answer);
}

TEST_CASE_METHOD(service_fixture, "commit: a service that dies drops the answers unrun",
                 "[persistence][commit]") {
  start(2);
  struct guard {
    int* dropped;
    ~guard() { ++*dropped; }
  };
  int dropped = 0, ran = 0;
  for (size_t i = 0; i < 2; ++i)
    service->commit(logs[i], {{make_batch(offset{0}, leader_epoch{0}), timestamp{1}}},
                    [&ran, g = std::make_shared<guard>(guard{&dropped})](commit_outcome) { ++ran; });
  dropped = 0;
  pool.run_job();
  pool.drop();
  service.reset();
  CHECK(ran == 0);
  CHECK(dropped == 2);
}

TEST_CASE_METHOD(service_fixture,
                 "commit: a full disk is refused with its figures, and the refusal ends by itself",
                 "[persistence][commit][disk_full]") {
  settings.reserve_bytes = 1 << 20;
  start(1);
  disk.set_capacity(disk.bytes_used() + (1 << 20));
  auto refused = commit(0);
  pool.run();
  REQUIRE(refused->came);
  REQUIRE(refused->outcome.durable_end.error().code == ec::disk_full);
  CHECK(refused->outcome.durable_end.error().message.find("MiB") != std::string::npos);
  CHECK(logs[0]->log_end() == offset{0});
  CHECK_FALSE(logs[0]->failed());
  REQUIRE(service->refusing());
  CHECK(service->counters().refused_disk_full == 1);
  disk.set_capacity(1ull << 40);
  CHECK(service->refusing()); // not looked yet
  time.pass(2s);
  CHECK(service->refusing());
  pool.run();
  CHECK_FALSE(service->refusing());
  auto taken = commit(0);
  pool.run();
  CHECK(taken->outcome.durable_end.ok());
}

TEST_CASE_METHOD(service_fixture, "commit: the metadata log may use the reserve",
                 "[persistence][commit][disk_full]") {
  settings.reserve_bytes = 1 << 20;
  log_options.may_use_reserve = true;
  start(1);
  disk.set_capacity(disk.bytes_used() + (1 << 20));
  auto taken = commit(0);
  pool.run();
  CHECK(taken->outcome.durable_end.ok());
}

TEST_CASE_METHOD(service_fixture, "commit: records that a commit waits for may use most of the reserve",
                 "[persistence][commit][disk_full]") {
  settings.reserve_bytes = 1 << 20;
  start(2);
  const auto eighths = GENERATE(1, 2);
  disk.set_capacity(disk.bytes_used() + eighths * (settings.reserve_bytes / 8));
  const auto needed = commit(0, 1, true), ordinary = commit(1);
  pool.run();
  CHECK(needed->outcome.durable_end.ok() == (eighths == 2));
  CHECK(ordinary->outcome.durable_end.error().code == ec::disk_full);
}

TEST_CASE_METHOD(service_fixture, "commit: one log's failure is its own", "[persistence][commit]") {
  start(3);
  disk.faults().inject({sim::disk_operation::sync, sim::disk_fault::error, 1, 1, to_string(keys[1])});
  auto a = commit(0);
  auto b = commit(1);
  auto c = commit(2);
  pool.run();
  CHECK(a->outcome.durable_end.ok());
  CHECK(b->outcome.durable_end.error().code == ec::storage_failed);
  CHECK(c->outcome.durable_end.ok());
  CHECK(logs[1]->failed());
}

TEST_CASE_METHOD(service_fixture, "commit: a disk that cannot say how much is free takes what it can",
                 "[persistence][commit]") {
  start(1);
  REQUIRE(service->space().has_value());
  disk.refuse_space(true);
  auto stored = commit(0);
  pool.run();
  CHECK(stored->outcome.durable_end.ok());
  CHECK(service->counters().failures == 0);
  CHECK_FALSE(service->space().has_value());
  disk.refuse_space(false);
  disk.set_capacity(disk.bytes_used() + 900); // below the reserve
  auto refused = commit(0);
  pool.run();
  CHECK(refused->outcome.durable_end.error().code == ec::disk_full);
  disk.refuse_space(true); // what was last known holds
  auto still = commit(0);
  pool.run();
  CHECK(still->outcome.durable_end.error().code == ec::disk_full);
  disk.refuse_space(false);
  disk.set_capacity(1ull << 40);
  service->look_at_space();
  pool.run();
  CHECK_FALSE(service->refusing().has_value());
  CHECK(service->space()->total_bytes == 1ull << 40);
}

TEST_CASE("commit: many threads, one real disk", "[persistence][commit]") {
  temporary_directory directory;
  auto env = make_posix_storage_env();
  auto time = make_system_clock();
  auto random = make_system_random();
  auto pool = make_thread_pool(3, "commit");
  commit_settings settings;
  settings.reserve_bytes = 0;
  settings.journal_from_logs = 4;
  auto service = commit_service::open(*env, directory.path() + "/journal", *pool, *time, settings).value();
  constexpr int logs = 10, rounds = 30;
  std::vector<std::shared_ptr<partition_log>> open;
  for (int i = 0; i < logs; ++i) {
    partition_key key{topic_id{draw_uuid(*random)}, partition_id{i}};
    recovery_report report;
    open.push_back(
        partition_log::open(*env, directory.path() + "/" + to_string(key), key, {}, false, {}, report)
            .value());
  }
  std::atomic<int> left{logs};
  std::atomic<int> failures{0};
  std::promise<void> over;
  std::function<void(int, int)> next = [&](int log, int round) {
    if (round == rounds) {
      if (--left == 0) over.set_value();
      return;
    }
    auto end = open[static_cast<size_t>(log)]->log_end();
    service->commit(open[static_cast<size_t>(log)], {{make_batch(end, leader_epoch{0}), timestamp{1000}}},
                    [&, log, round, end](commit_outcome outcome) {
                      if (!outcome.durable_end.ok() || *outcome.durable_end != end + 1) ++failures;
                      next(log, round + 1);
                    });
  };
  for (int i = 0; i < logs; ++i)
    next(i, 0);
  REQUIRE(over.get_future().wait_for(100s) == std::future_status::ready);
  CHECK(failures == 0);
  for (auto& log : open)
    CHECK(log->durable_end() == offset{rounds});
  CHECK(service->counters().requests == logs * rounds);
  for (auto& log : open)
    CHECK(service->detach(*log).ok());
  service.reset();
}

TEST_CASE_METHOD(service_fixture, "commit: a log that syncs later is answered when it is written",
                 "[persistence][commit][flush]") {
  log_options.flush_messages = 4;
  log_options.flush_ms = 1000;
  start(1);
  auto answered = commit(0, 2);
  pool.run();
  REQUIRE(answered->came);
  CHECK(answered->outcome.durable_end.value() == offset{2});
  CHECK(logs[0]->durable_end() == offset{0});
  CHECK(service->counters().segment_syncs == 0);

  SECTION("a killed process loses nothing") {
    crash(sim::crash_kind::kill);
    start(1);
    CHECK(logs[0]->log_end() == offset{2});
  }
  SECTION("a power cut takes what was not synced, and that is no damage") {
    REQUIRE(logs[0]->background_sync()->sync().ok());
    commit(0);
    pool.run();
    crash();
    start(1);
    CHECK(logs[0]->log_end() >= offset{2});
  }
  SECTION("too many records are synced first") {
    auto more = commit(0, 2);
    pool.run();
    CHECK(more->outcome.durable_end.value() == offset{4});
    CHECK(logs[0]->durable_end() == offset{4});
  }
  SECTION("records are removed only with all that lies before them on disk") {
    REQUIRE(logs[0]->remove_before(offset{1}).ok());
    crash();
    start(1);
    CHECK(logs[0]->log_start() == offset{1});
    CHECK(logs[0]->log_end() == offset{2});
  }
}

TEST_CASE_METHOD(service_fixture, "commit: the journal holds no frames behind others that nothing holds",
                 "[persistence][commit][flush]") {
  start(5);
  auto later = log_options;
  later.flush_messages = 100;
  later.flush_ms = 1000;
  logs[0]->apply(later);
  commit(0);
  pool.run();
  CHECK(logs[0]->durable_end() == offset{0});
  logs[0]->apply(log_options);
  for (size_t i = 0; i < logs.size(); ++i)
    commit(i);
  pool.run();
  CHECK(service->counters().journal_syncs == 1);
  crash();
  start(5);
  CHECK(logs[0]->log_end() == offset{2});
}

TEST_CASE_METHOD(service_fixture, "commit: a second round is written before the first is synced",
                 "[persistence][commit]") {
  settings.overlap_bytes_min = 1;
  settings.journal_from_logs = GENERATE(1, 100);
  start(1);
  auto first = commit(0);
  pool.run_job();
  pool.run_answer();
  auto second = commit(0);
  pool.run_job(1);
  pool.run_answer();
  auto third = commit(0);
  CHECK(logs[0]->log_end() == offset{2});
  CHECK(logs[0]->durable_end() == offset{0});
  REQUIRE(pool.jobs() == 2); // the two syncs; the third round waits

  SECTION("each is answered with its own end, in either order") {
    pool.run_job(GENERATE(0, 1));
    pool.run();
    CHECK(first->outcome.durable_end.value() == offset{1});
    CHECK(second->outcome.durable_end.value() == offset{2});
    CHECK(third->outcome.durable_end.value() == offset{3});
    crash();
    start(1);
    CHECK(logs[0]->log_end() == offset{3});
  }
  SECTION("a failed sync of the segment fails the later commits, although their sync would succeed") {
    disk.faults().inject({sim::disk_operation::sync, sim::disk_fault::error, 1, 1, to_string(keys[0])});
    pool.run();
    CHECK(first->outcome.durable_end.ok() == (settings.journal_from_logs == 1));
    CHECK_FALSE(second->outcome.durable_end.ok());
    CHECK_FALSE(third->outcome.durable_end.ok());
  }
  SECTION("a power cut before the syncs is no loss") {
    crash();
    start(1);
    CHECK_FALSE(logs[0]->failed());
  }
}

TEST_CASE_METHOD(service_fixture, "commit: a backlog is answered in several rounds",
                 "[persistence][commit]") {
  settings.round_logs_max = 2;
  start(3);
  const auto first = commit(0), second = commit(1), third = commit(2);
  pool.run_job();
  CHECK(service->condition().has_backlog);
  CHECK(logs[2]->log_end() == offset{0});
  pool.run();
  CHECK(service->counters().rounds == 2);
  CHECK_FALSE(service->condition().has_backlog);
  CHECK(first->outcome.durable_end.value() == offset{1});
  CHECK(second->came);
  CHECK(third->outcome.durable_end.value() == offset{1});
}

TEST_CASE_METHOD(service_fixture, "commit: requests made together begin one round", "[persistence][commit]") {
  start(2);
  service->together([&] {
    commit(0);
    commit(1);
    CHECK(pool.jobs() == 0);
  });
  pool.run();
  CHECK(service->counters().rounds == 1);
  CHECK(logs[1]->durable_end() == offset{1});
}

TEST_CASE_METHOD(service_fixture, "commit: a waiting commit takes further batches, and one sync covers them",
                 "[persistence][commit]") {
  settings.journal_from_logs = GENERATE(1, 4);
  start(2);
  const auto batch_at = [](int64_t base) {
    return std::vector<frame_input>{{make_batch(offset{base}, leader_epoch{0}), timestamp{1000}}};
  };
  const auto first = commit(0);
  CHECK_FALSE(service->extend(*logs[1], batch_at(0)));
  CHECK(service->extend(*logs[0], batch_at(1)));
  pool.run_job();
  CHECK_FALSE(service->extend(*logs[0], batch_at(2)));
  pool.run();
  CHECK(first->outcome.durable_end.value() == offset{2});
  CHECK(service->counters().segment_syncs + service->counters().journal_syncs == 1);
  crash();
  start(2);
  CHECK(logs[0]->log_end() == offset{2});
}

TEST_CASE_METHOD(service_fixture, "commit: a round waits briefly for the writers of the one before",
                 "[persistence][commit]") {
  start(2);
  const auto round_of = [&](size_t writers) {
    for (size_t log = 0; log < writers; ++log)
      commit(log);
    pool.run_job();
    time.pass(400us);
    pool.run();
    return std::exchange(pool.waited, 0us);
  };
  CHECK(round_of(1) == 0us);
  CHECK(round_of(1) == 0us);
  CHECK(round_of(2) == 0us);
  CHECK(round_of(2) == 0us);
  SECTION("one is missing") { CHECK(round_of(1) == 200us); }
  SECTION("less often after waiting in vain") {
    int waits = 0;
    for (int i = 0; i < 100; ++i)
      waits += round_of(1) + round_of(2) > 0us ? 1 : 0;
    CHECK(waits < 15);
  }
  SECTION("not after a pause") {
    time.pass(1ms);
    CHECK(round_of(1) == 0us);
  }
}

TEST_CASE_METHOD(service_fixture,
                 "commit: frames are reported as written before their sync, unless they are refused",
                 "[persistence][commit]") {
  settings.journal_from_logs = GENERATE(1, 4);
  start(1);
  std::vector<offset> written;
  std::optional<commit_outcome> outcome;
  const auto write = [&] {
    service->commit_in_steps(
        logs[0], {{make_batch(offset{0}, leader_epoch{0}), timestamp{1000}}},
        [&](offset end) { written.push_back(end); }, [&](commit_outcome done) { outcome = std::move(done); });
    pool.run_job();
    pool.run_answer();
  };
  SECTION("with space") {
    write();
    CHECK(written == std::vector{offset{1}});
    CHECK(logs[0]->durable_end() == offset{0});
    CHECK_FALSE(outcome);
    pool.run();
    CHECK(outcome.value().durable_end.value() == offset{1});
  }
  SECTION("on a full disk") {
    disk.faults().inject({sim::disk_operation::write, sim::disk_fault::no_space, 1, 1, ".log"});
    write();
    pool.run();
    CHECK(written.empty());
    CHECK(outcome.value().durable_end.error().code == ec::disk_full);
  }
}
