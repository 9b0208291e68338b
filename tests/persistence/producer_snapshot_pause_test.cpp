#include "persistence/log/log_files.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: a busy log pauses between producer snapshots, up to a size",
                 "[persistence]") {
  settings.producer_snapshot_bytes = 1024;
  settings.producer_snapshot_pause_ms = 1000;
  open();
  auto commit = [&](int count, int64_t time) {
    for (int i = 0; i < count; ++i) {
      append(1, 1, leader_epoch{0}, 200, timestamp{time});
      log->sync().value();
    }
    offset newest{0};
    for (const auto& name : disk.names_in(directory))
      newest = std::max(
          newest, persistence::parse_file_name(name, persistence::producers_suffix).value_or(offset{0}));
    return newest;
  };
  const auto first = commit(20, 5000);
  CHECK(first > offset{0});
  CHECK(commit(20, 5999) == first);
  const auto second = commit(1, 6000);
  CHECK(second == offset{41});
  CHECK(commit(600, 6000) > second);
}

TEST_CASE_METHOD(log_fixture, "log: a journalled commit defers its producer snapshot", "[persistence]") {
  settings.producer_snapshot_bytes = 1024;
  open();
  const auto has_snapshot = [&] {
    return disk.env().exists(directory + "/"
                             + persistence::file_name(offset{20}, persistence::producers_suffix));
  };
  append(20, 1, leader_epoch{0}, 200);
  log->note_durable_in_journal(log->log_end());
  const auto work = log->take_deferred_work();
  REQUIRE(work);
  CHECK_FALSE(has_snapshot());
  CHECK_FALSE(log->take_deferred_work());
  SECTION("the work writes it") {
    work();
    CHECK(has_snapshot());
  }
  SECTION("it does not appear behind a truncation") {
    log->truncate(offset{10}).value();
    work();
    CHECK_FALSE(has_snapshot());
  }
  SECTION("it does not appear after the log was closed") {
    log.reset();
    work();
    CHECK_FALSE(has_snapshot());
  }
}

TEST_CASE_METHOD(log_fixture, "log: a start after a kill reads few heads of large frames", "[persistence]") {
  settings.segment_bytes = 1 << 20;
  settings.index_interval_bytes = 16 << 10;
  open();
  for (int i = 0; i < 200; ++i) {
    append(1, 1, leader_epoch{0}, 4000);
    log->sync().value();
  }
  crash(sim::crash_kind::kill);
  const auto before = disk.counters().reads;
  open();
  CHECK(log->log_end() == offset{200});
  CHECK(disk.counters().reads - before < 60);
}
