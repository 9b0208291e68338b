// A log when the disk fails or is full, and the files that it holds open.
#include "persistence/log/log_extents.hpp"
#include "persistence/log/log_files.hpp"
#include "persistence/log/open_segments.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: the first failed write or sync ends the log", "[persistence][log]") {
  auto op = GENERATE(sim::disk_operation::write, sim::disk_operation::sync);
  open();
  append_synced(3);
  disk.faults().inject({op, sim::disk_fault::error, 1, 1, ".log"});
  auto written_now = log->write({{make_batch(offset{3}, leader_epoch{0}), timestamp{1}}});
  auto synced = log->sync();
  CHECK_FALSE((written_now.ok() && synced.ok()));
  REQUIRE(log->failed());
  CHECK(log->failed()->code == ec::storage_failed);
  CHECK(log->write({{make_batch(log->log_end(), leader_epoch{0}), timestamp{1}}}).error().code
        == ec::storage_failed);
  CHECK(log->sync().error().code == ec::storage_failed);
  CHECK(log->durable_end() == offset{3});
  CHECK(log->read(offset{0}, offset{3}, 1).ok()); // what is durable can be read
}

// Records that the journal made durable lie in the segment that the roll syncs: the same sync said yes the second time.
TEST_CASE_METHOD(log_fixture, "log: a sync that finds no space ends the log like any other that fails",
                 "[persistence][log][failure]") {
  settings.segment_bytes = 2000;
  open();
  append(3, 1, leader_epoch{0}, 300);
  log->note_durable_in_journal(log->log_end());
  disk.faults().inject(
      {.operation = sim::disk_operation::sync, .fault = sim::disk_fault::no_space, .path_contains = ".log"});
  auto batch = make_batch(log->log_end(), leader_epoch{0}, 1, 1900);
  auto rolled = log->write({{batch, timestamp{1000}}});
  REQUIRE_FALSE(rolled.ok());
  CHECK(rolled.error().code == ec::storage_failed);
  CHECK(log->failed());
  CHECK_FALSE(log->background_sync()->sync().ok()); // else the journal would let them go
}

TEST_CASE_METHOD(log_fixture, "log: what is written back behind a closed file was synced before",
                 "[persistence][log][failure]") {
  open();
  append(5);
  log->note_durable_in_journal(log->log_end());
  disk.faults().inject({.operation = sim::disk_operation::write_back,
                        .fault = sim::disk_fault::error,
                        .times = 100,
                        .path_contains = ".log"});
  log->release_files();
  CHECK(disk.open_files().empty());
  log->background_sync()->sync().value(); // the journal has let them go
  crash(sim::crash_kind::power);
  open();
  CHECK_FALSE(report.loss);
  CHECK(content() == expected(0, 5));
}

TEST_CASE_METHOD(log_fixture, "log: one whose sync fails while its files are closed takes no more writes",
                 "[persistence][log][failure]") {
  open();
  append(5);
  log->note_durable_in_journal(log->log_end());
  disk.faults().inject(
      {.operation = sim::disk_operation::sync, .fault = sim::disk_fault::error, .path_contains = ".log"});
  log->release_files();
  CHECK(log->failed());
  CHECK_FALSE(log->background_sync()->synced_end().ok());
}

namespace {
struct limited_files {
  explicit limited_files(size_t most) { open_segments::of_process().set_max(most); }
  ~limited_files() { open_segments::of_process().set_max(SIZE_MAX); }
  limited_files(const limited_files&) = delete;
  limited_files& operator=(const limited_files&) = delete;
};
} // namespace

TEST_CASE_METHOD(log_fixture, "log: more logs are written and read than may have open files",
                 "[persistence][log]") {
  constexpr size_t count = 12, open_max = 6, rounds = 4;
  limited_files limit{open_max};
  std::vector<std::unique_ptr<partition_log>> logs(count);
  auto open_all = [&] {
    for (size_t i = 0; i < count; ++i)
      logs[i] = partition_log::open(disk.env(), "data/" + std::to_string(i), key, settings, false, {}, report)
                    .value();
  };
  open_all();
  // Write-backs after a file is closed may fail: all data was synced before.
  disk.faults().set_rates({.write_back_error = 1'000'000});
  for (size_t round = 0; round < rounds; ++round)
    for (auto& one : logs) {
      one->write({{make_batch(one->log_end(), leader_epoch{0}), timestamp{1000}}}).value();
      one->note_durable_in_journal(one->log_end());
      CHECK(one->read(offset{0}, one->log_end(), 1 << 20).value().next == one->log_end());
      CHECK(disk.open_files().size() <= open_max + 2);
    }
  for (auto& one : logs) {
    CHECK(one->background_sync()->sync().value() == offset{rounds});
    one.reset();
  }
  disk.crash(sim::crash_kind::power);
  open_all();
  for (auto& one : logs)
    CHECK(one->log_end() == offset{rounds});
}

TEST_CASE_METHOD(log_fixture, "log: where a few logs too many are read in turn, most are found open",
                 "[persistence][log]") {
  constexpr size_t count = 70, open_max = 64, rounds = 10;
  limited_files limit{open_max};
  std::vector<std::unique_ptr<partition_log>> logs(count);
  auto directory = [](size_t i) { return "data/" + std::to_string(i); };
  for (size_t i = 0; i < count; ++i) {
    logs[i] = partition_log::open(disk.env(), directory(i), key, settings, false, {}, report).value();
    logs[i]->write({{make_batch(offset{0}, leader_epoch{0}), timestamp{1000}}}).value();
  }
  size_t closed = 0;
  for (size_t round = 0; round < rounds; ++round)
    for (size_t i = 0; i < count; ++i) {
      closed += disk.open_files().count(directory(i) + "/" + file_name(offset{0}, segment_suffix)) == 0;
      CHECK(logs[i]->read(offset{0}, offset{1}, 1 << 20).value().next == offset{1});
    }
  CHECK(closed > 0);
  CHECK(closed < count * rounds / 2); // by age alone: each
}

TEST_CASE_METHOD(log_fixture, "log: files that were only read are closed without waiting for the disk",
                 "[persistence][log]") {
  open();
  append_synced(5);
  log->release_files();
  auto syncs = disk.counters().syncs;
  CHECK(content() == expected(0, 5));
  CHECK(open_segments::of_process().close_unused(1) == 1);
  CHECK(disk.counters().syncs == syncs);
  append(1);
  CHECK(open_segments::of_process().close_unused(1) == 1);
  CHECK(disk.counters().syncs > syncs);
}

TEST_CASE_METHOD(log_fixture, "log: a full disk takes nothing, and the log goes on when there is space",
                 "[persistence][log][disk_full]") {
  settings.segment_bytes = 3000;
  open();
  append_synced(10);
  auto skipped = GENERATE(1u, 2u, 3u, 4u);
  disk.faults().inject({sim::disk_operation::write, sim::disk_fault::no_space, skipped, 1, ".log"});
  std::vector<frame_input> many;
  for (int i = 0; i < 60; ++i)
    many.push_back({make_batch(offset{10 + i}, leader_epoch{1}), timestamp{1000}});
  auto refused = log->write(many);
  disk.faults().clear();
  if (refused.ok()) return; // fewer writes than that
  CHECK(refused.error().code == ec::disk_full);
  CHECK_FALSE(log->failed());
  CHECK(log->log_end() == offset{10});
  CHECK(log->last_epoch() == leader_epoch{0});
  append_synced(20);
  CHECK(content() == expected(0, 30));
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(content() == expected(0, 30));
}

TEST_CASE_METHOD(log_fixture, "log: a power loss while a write over several segments is undone is no loss",
                 "[persistence][log][disk_full]") {
  const auto cut_at = GENERATE(range(1U, 25U));
  random = seeded_random{GENERATE(range(1U, 11U))};
  settings.segment_bytes = 3000;
  open();
  append_synced(10);
  disk.faults().inject({sim::disk_operation::write, sim::disk_fault::no_space, 4, 1, ".log"});
  disk.faults().struck = [&](sim::disk_operation, sim::disk_fault fault, const std::string&) {
    if (fault == sim::disk_fault::no_space) disk.faults().cut_power_at(cut_at);
  };
  std::vector<frame_input> many(80);
  for (size_t i = 0; i < many.size(); ++i)
    many[i] = {make_batch(offset{10 + static_cast<int64_t>(i)}, leader_epoch{0}), timestamp{1000}};
  REQUIRE_FALSE(log->write(many).ok());
  crash();
  disk.faults().clear();
  open();
  CHECK(report.loss.value_or("none") == "none");
  CHECK(log->log_end() >= offset{10});
}

TEST_CASE_METHOD(log_fixture, "log: its extent stays known when a write over several segments is undone",
                 "[persistence][log][disk_full]") {
  log_extents extents{disk.env(), "data"};
  settings.extents = &extents;
  settings.segment_bytes = 3000;
  open();
  append_synced(10);
  disk.faults().inject({sim::disk_operation::write, sim::disk_fault::no_space, 4, 1, ".log"});
  std::vector<frame_input> many(80);
  for (size_t i = 0; i < many.size(); ++i)
    many[i] = {make_batch(offset{10 + static_cast<int64_t>(i)}, leader_epoch{0}), timestamp{1000}};
  CHECK_FALSE(log->write(many).ok());
  CHECK(extents.find(key).value_or(log_extent{}).end == offset{10});
  log.reset();
}

TEST_CASE_METHOD(log_fixture, "log: its extent is known when it begins anew", "[persistence][log]") {
  log_extents extents{disk.env(), "data"};
  settings.extents = &extents;
  open();
  log->begin_anew(offset{7}).value();
  CHECK(extents.find(key).value_or(log_extent{}).end == offset{7});
  log.reset();
}

TEST_CASE_METHOD(log_fixture, "log: a journalled frame at its start is a loss if it cannot be restored",
                 "[persistence][log]") {
  open();
  append_synced(3);
  log->remove_before(offset{2}).value();
  const auto generation = static_cast<uint32_t>(log->generation());
  crash();
  for (const auto& name : disk.names_in(directory))
    if (name.ends_with(segment_suffix) || name.ends_with(index_suffix))
      disk.env().open_file(directory + "/" + name, open_mode::read_write).value()->truncate(0).value();
  open(false, {.entries = {{{written.back(), timestamp{1000}}, generation}}});
  CHECK(report.loss);
}

TEST_CASE_METHOD(log_fixture, "log: an idle log holds no open file and reads again", "[persistence][log]") {
  open();
  append_synced(10);
  log->release_files();
  CHECK(content() == expected(0, 10));
  log->release_files();
  append_synced(1);
  CHECK(content() == expected(0, 11));
}

// Seed 71847: the journal has idle logs synced before it is trimmed.
TEST_CASE_METHOD(log_fixture, "log: a sync in the background leaves an idle log without open files",
                 "[persistence][log]") {
  open();
  auto background = log->background_sync();
  append(2);
  log->release_files();
  REQUIRE(disk.open_files().empty());
  CHECK(background->sync().value() == offset{2});
  CHECK(disk.open_files().empty());
  append(1);
  REQUIRE_FALSE(disk.open_files().empty());
  CHECK(background->sync().value() == offset{3});
  CHECK_FALSE(disk.open_files().empty());
}

TEST_CASE_METHOD(log_fixture, "log: a sync succeeds without space for the epoch file",
                 "[persistence][log][disk_full]") {
  settings.segment_bytes = 1500;
  open();
  append_synced(20);
  append(1, 1, leader_epoch{4});
  disk.faults().inject({sim::disk_operation::write, sim::disk_fault::no_space, 1, 1000, "epochs"});
  REQUIRE(log->sync().value() == offset{21});
  append_synced(20);
  CHECK_FALSE(log->failed());
  disk.faults().clear();
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(log->lineage()
        == std::vector<epoch_start>{{leader_epoch{0}, offset{0}}, {leader_epoch{4}, offset{20}}});
}

TEST_CASE_METHOD(log_fixture, "log: a truncation on a full disk is refused, or finished later",
                 "[persistence][log][disk_full]") {
  open();
  append_synced(10);
  const auto nth = GENERATE(1U, 2U); // the state is saved before and after the cut
  disk.faults().inject({sim::disk_operation::write, sim::disk_fault::no_space, nth, 1000, "state"});
  const auto cut = log->truncate(offset{5});
  REQUIRE_FALSE(log->failed());
  if (nth == 1) {
    CHECK(cut.error().code == ec::disk_full);
    CHECK(content() == expected(0, 10));
  } else {
    CHECK(log->write({{make_batch(offset{5}, leader_epoch{1}), timestamp{1000}}}).error().code
          == ec::disk_full);
  }
  disk.faults().clear();
  REQUIRE(log->truncate(offset{5}).ok());
  written.resize(5);
  append_synced(3);
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(content() == expected(0, 8));
}
