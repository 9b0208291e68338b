#include "persistence/commit/journal_format.hpp"
#include "persistence/log/log_files.hpp"
#include "tests/persistence/commit_fixture.hpp"

#include <algorithm>

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;
using namespace std::chrono_literals;

namespace {

struct journal_fixture : service_fixture {
  journal_fixture() { settings.journal_from_logs = 2; }
  // A round of all logs; every answer must be ok.
  void round(int frames = 1) {
    std::vector<std::shared_ptr<answer>> answers;
    for (size_t i = 0; i < logs.size(); ++i)
      answers.push_back(commit(i, frames));
    pool.run();
    for (auto& a : answers) {
      REQUIRE(a->came);
      REQUIRE(a->outcome.durable_end.ok());
    }
  }
  std::vector<std::string> journal_files() { // ascending
    auto names = disk.env().list_directory("data/journal").value();
    std::sort(names.begin(), names.end());
    return names;
  }
};

} // namespace

TEST_CASE_METHOD(journal_fixture, "commit: many logs cost one sync, and power loss takes nothing",
                 "[persistence][commit][journal]") {
  start(20);
  for (int i = 0; i < 5; ++i)
    round(2);
  auto counters = service->counters();
  CHECK(counters.journal_syncs == 5);
  CHECK(counters.segment_syncs == 0);
  CHECK(counters.journal_bytes > 0);
  crash();
  start(20);
  for (auto& log : logs) {
    CHECK(log->log_end() == offset{10});
    CHECK(log->durable_end() == offset{10});
  }
  service->recovery_complete().value();
  CHECK(journal_files().empty());
  round();
  crash();
  start(20);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{11});
}

TEST_CASE_METHOD(journal_fixture, "commit: after a kill the journal is read once, and so are the segments",
                 "[persistence][commit][journal]") {
  log_options.index_interval_bytes = 4096;
  settings.journal_bytes_max = 64 << 20;
  start(10);
  for (int i = 0; i < 30; ++i)
    round(20);
  uint64_t doubt = 0; // nothing was synced but the journal
  for (auto& log : logs)
    doubt += log->size_bytes();
  for (auto& name : journal_files())
    doubt += disk.env().open_file("data/journal/" + name, open_mode::read).value()->size().value();
  REQUIRE(doubt > 1'000'000);
  crash(sim::crash_kind::kill);
  auto before = disk.counters().bytes_read;
  start(10);
  CHECK(disk.counters().bytes_read - before < doubt + doubt / 10 + 10 * 2048);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{600});
}

TEST_CASE_METHOD(journal_fixture,
                 "commit: a start that replays the journal does not rewrite unchanged epochs",
                 "[persistence][commit][journal]") {
  start(4);
  round();
  const bool has_epoch_file = GENERATE(false, true);
  for (auto& log : logs) {
    log->sync().value();
    if (has_epoch_file) log->checkpoint().value();
  }
  round();
  crash(sim::crash_kind::kill);
  start(0);
  const auto before = disk.counters().syncs;
  CHECK(open_log(keys[0])->log_end() == offset{2});
  CHECK(disk.counters().syncs - before == 1); // the segment's
}

TEST_CASE_METHOD(journal_fixture, "commit: a start notices that the journal's files were removed",
                 "[persistence][commit][journal]") {
  start(4);
  round();
  const bool is_needed = GENERATE(false, true);
  if (!is_needed) service->flush().value();
  crash(sim::crash_kind::kill);
  disk.env().remove_tree("data/journal").value();
  const auto opened = commit_service::open(disk.env(), "data/journal", pool, time, settings);
  CHECK(opened.value()->unattributed_loss().has_value() == is_needed);
}

TEST_CASE_METHOD(journal_fixture,
                 "commit: a start does not miss a journal that an earlier release has removed",
                 "[persistence][commit][journal]") {
  start(4);
  round();
  for (auto& log : logs)
    log->sync().value();
  crash(sim::crash_kind::kill);
  // As the start of each earlier release does.
  const auto names = disk.env().list_directory("data").value();
  for (const auto& name : names)
    if (name.ends_with(".tmp")) disk.env().remove_tree("data/" + name).value();
  disk.env().remove_tree("data/journal").value();
  CHECK(commit_service::open(disk.env(), "data/journal", pool, time, settings).ok());
}

TEST_CASE_METHOD(journal_fixture, "commit: a crash before recovery is complete loses nothing",
                 "[persistence][commit][journal]") {
  start(6);
  round(3);
  crash();
  for (int i = 0; i < 5; ++i) {
    start(6);
    round();
    crash();
  }
  start(6);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{8});
}

TEST_CASE_METHOD(journal_fixture, "commit: a life that trims its journal beside an old one leaves no doubt",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 40'000;
  start(6);
  round(3);
  crash();
  // One log is never opened: recovery is not complete, and the old files stay.
  start(6);
  auto old = journal_files();
  REQUIRE_FALSE(old.empty());
  for (int i = 0; i < 100; ++i)
    round(2);
  auto now = journal_files();
  REQUIRE(std::includes(now.begin(), now.end(), old.begin(), old.end()));
  REQUIRE(now.size() < 20); // it was trimmed
  crash(sim::crash_kind::kill);
  start(6);
  for (auto& log : logs) {
    CHECK_FALSE(log->failed().has_value());
    CHECK(log->log_end() == offset{203});
  }
}

TEST_CASE_METHOD(journal_fixture,
                 "commit: a deleted log stays forgotten while an old journal holds its frames",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 40'000;
  start(6);
  round(3);
  crash();
  // Recovery is not complete: a log waits to be opened.
  start(6);
  service->detach(*logs[5]).value();
  logs.pop_back();
  disk.env().remove_tree("data/" + to_string(keys[5])).value();
  disk.env().sync_directory("data").value();
  auto with_the_forgotten = journal_files().size();
  for (int i = 0; i < 100; ++i)
    round(2);
  CHECK(journal_files().size() > with_the_forgotten);
  crash(sim::crash_kind::kill);
  start(6);
  CHECK(logs[5]->log_end() == offset{0});
  service->recovery_complete().value();
  CHECK(journal_files().empty());
}

// Simulated world, seed 96900: from then on the two rounds were one.
TEST_CASE_METHOD(journal_fixture,
                 "commit: what is written again from the journal still says what was durable",
                 "[persistence][commit][journal]") {
  start(3);
  round();
  round();
  crash(sim::crash_kind::kill);
  start(3);
  service->recovery_complete().value();
  crash(sim::crash_kind::kill);
  auto directory = "data/" + to_string(keys[0]);
  disk.env().remove_file(directory + "/" + file_name(offset{0}, index_suffix)).value();
  disk.flip_bit(directory + "/" + file_name(offset{0}, segment_suffix), 8 * 8); // the first frame's header
  service = commit_service::open(disk.env(), "data/journal", pool, time, settings).value();
  recovery_report report;
  auto log = partition_log::open(disk.env(), directory, keys[0], log_options, false,
                                 service->recovered(keys[0]), report);
  REQUIRE(log.ok());
  REQUIRE(report.loss);
  CHECK(report.loss->find("offset 1 was durable") != std::string::npos);
}

// Storage seed 8536 with full_disk_never_ends.
TEST_CASE_METHOD(journal_fixture, "commit: what is read of an old journal is not vouched for as durable",
                 "[persistence][commit][journal]") {
  for (int i = 0; i < 15; ++i) {
    start(3);
    round();
    disk.faults().inject({.operation = sim::disk_operation::sync,
                          .fault = sim::disk_fault::power_cut,
                          .path_contains = ".journal"});
    for (size_t log = 0; log < logs.size(); ++log)
      commit(log);
    pool.run();
    crash(sim::crash_kind::kill);
    disk.faults().clear();
    start(3); // the old files stay: recovery is not complete
    round();
    crash();
    start(3); // without a loss
    service->recovery_complete().value();
    crash();
  }
}

// Storage seed 2074198.
TEST_CASE_METHOD(journal_fixture, "commit: a journal that a kill left removed does not come back later",
                 "[persistence][commit][journal]") {
  for (int i = 0; i < 20; ++i) {
    start(3);
    service->recovery_complete().value();
    round();
    crash(sim::crash_kind::kill);
    start(3);
    disk.faults().inject({.operation = sim::disk_operation::sync_directory,
                          .fault = sim::disk_fault::power_cut,
                          .path_contains = "data/journal"});
    CHECK_FALSE(service->recovery_complete().ok());
    crash(sim::crash_kind::kill);
    disk.faults().clear();
    start(3);
    auto seen = journal_files();
    crash();
    CHECK(journal_files() == seen);
  }
}

TEST_CASE_METHOD(journal_fixture, "commit: a file that is missing in a life's row is everybody's doubt",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 40'000;
  start(6);
  while (journal_files().size() < 3)
    round(2);
  auto files = journal_files();
  crash(sim::crash_kind::kill);
  disk.env().remove_file("data/journal/" + files[1]).value();
  service = commit_service::open(disk.env(), "data/journal", pool, time, settings).value();
  for (auto& key : keys)
    CHECK(service->recovered(key).damage.has_value());
}

TEST_CASE_METHOD(journal_fixture, "commit: a log that could not be opened is given its frames once more",
                 "[persistence][commit][journal]") {
  start(6);
  round(3);
  crash();
  service = commit_service::open(disk.env(), "data/journal", pool, time, settings).value();
  for (auto& key : keys) {
    auto count = service->recovered(key).entries.size();
    CHECK(count == 3);
    CHECK(service->recovered(key).entries.empty());
    service->recovered_in_vain(key);
    CHECK(service->recovered(key).entries.size() == count);
  }
}

TEST_CASE_METHOD(journal_fixture, "commit: the journal is bounded, and trimmed behind the segments",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 40'000;
  start(10);
  for (int i = 0; i < 100; ++i) {
    round(2);
    uint64_t bytes = 0;
    for (auto& name : journal_files())
      bytes += disk.env().open_file("data/journal/" + name, open_mode::read).value()->size().value();
    REQUIRE(bytes < 50'000);
  }
  CHECK(service->counters().journal_syncs > 50);
  crash();
  start(10);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{200});
}

TEST_CASE_METHOD(journal_fixture, "commit: a trimmed journal file is written over, and loses nothing",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 40'000;
  auto kind = GENERATE(sim::crash_kind::kill, sim::crash_kind::power);
  offset end{0};
  for (int life = 0; life < 12; ++life) {
    start(6);
    for (auto& log : logs)
      REQUIRE(log->log_end() == end); // and start() finds no loss
    service->recovery_complete().value();
    // Each life ends at another place of a file that was written over.
    bool met = false;
    std::string newest;
    for (int i = 0; i < 30 + life; ++i) {
      round(2);
      end = end + 2;
      auto files = journal_files();
      std::erase_if(files, [](auto& name) { return is_spare_journal_file(name); });
      // It has the length of an old file after its first round.
      bool is_new = std::exchange(newest, files.back()) != files.back();
      met =
          met || (is_new && disk.content("data/journal/" + newest)->size() >= settings.journal_bytes_max / 8);
    }
    CHECK(met);
    crash(kind);
  }
}

TEST_CASE_METHOD(journal_fixture, "commit: a nearly full disk gets the spare journal files back",
                 "[persistence][commit][journal][disk_full]") {
  settings.journal_bytes_max = 40'000;
  start(6);
  auto spares = [&] {
    auto files = journal_files();
    return std::count_if(files.begin(), files.end(), [](auto& name) { return is_spare_journal_file(name); });
  };
  while (spares() == 0)
    round(2);
  // Without the spare there is room for one more round above the reserve.
  disk.set_capacity(disk.bytes_used() + settings.reserve_bytes);
  auto alone = commit(0); // without the journal, whose trim would make another spare
  pool.run();
  CHECK(alone->outcome.durable_end.value() == logs[0]->log_end());
  CHECK(spares() == 0);
  CHECK_FALSE(service->refusing());
}

TEST_CASE_METHOD(journal_fixture, "commit: a purge leaves no old byte in the journal, and loses nothing",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 40'000;
  start(6);
  while (std::ranges::none_of(journal_files(), [](auto& name) { return is_spare_journal_file(name); }))
    round(2);
  const auto old_files = journal_files();
  const auto old_end = logs[0]->log_end();
  service->begin_purge();
  round(); // must not be written over a spare
  while (service->purge_step().value()) {
  }
  REQUIRE(journal_files().size() == 1);
  CHECK(std::ranges::count(old_files, journal_files()[0]) == 0);
  const auto content = *disk.content("data/journal/" + journal_files()[0]);
  const auto has_batch = [&](offset at) {
    const auto batch = make_batch(at, leader_epoch{0});
    return !std::ranges::search(content, batch.view()).empty();
  };
  CHECK(has_batch(old_end));
  for (offset at{0}; at < old_end; at = at + 1)
    CHECK_FALSE(has_batch(at));

  service->begin_purge();
  while (service->purge_step().value()) {
  }
  CHECK(journal_files().empty());
  crash();
  start(6);
  for (auto& log : logs)
    CHECK(log->log_end() == old_end + 1);
}

TEST_CASE_METHOD(journal_fixture, "commit: the journal gives up its space before a write is refused",
                 "[persistence][commit][journal][disk_full]") {
  start(2);
  for (int i = 0; i < 20; ++i)
    round();
  disk.set_capacity(disk.bytes_used() + settings.reserve_bytes);
  round();
  CHECK_FALSE(service->refusing());
  crash();
  disk.set_capacity(1ull << 40);
  start(2);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{21});
}

TEST_CASE_METHOD(journal_fixture,
                 "commit: few small rounds make the journal longer, and its zeros are no damage",
                 "[persistence][commit][journal]") {
  settings.journal_from_logs = 1;
  start(1);
  std::set<size_t> lengths;
  for (int i = 0; i < 300; ++i) {
    round();
    lengths.insert(disk.content("data/journal/" + journal_files().back())->size());
  }
  CHECK(lengths.size() < 20);
  CHECK(service->counters().segment_syncs == 0);
  crash();
  start(1);
  CHECK(logs[0]->log_end() == offset{300});
}

TEST_CASE_METHOD(journal_fixture, "commit: the syncs that trim the journal are spread over many rounds",
                 "[persistence][commit][journal]") {
  settings.journal_bytes_max = 1 << 20;
  start(40);
  auto synced_logs = [&] {
    return std::count_if(logs.begin(), logs.end(),
                         [](auto& log) { return log->background_sync()->synced_end().value() > offset{0}; });
  };
  std::set<ptrdiff_t> counts;
  for (int i = 0; i < 100; ++i) {
    round();
    counts.insert(synced_logs());
  }
  CHECK(counts.contains(40));
  CHECK(counts.size() > 5);
  CHECK(service->counters().segment_syncs == 0); // the journal was never full
}

TEST_CASE_METHOD(journal_fixture, "commit: flush leaves no journal, and every segment synced",
                 "[persistence][commit][journal]") {
  start(10);
  round();
  service->flush().value();
  CHECK(journal_files().empty());
  round();
  service->flush().value();
  crash();
  disk.env().remove_tree("data/journal").value();
  start(10);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{2});
}

TEST_CASE_METHOD(journal_fixture, "commit: a journal that fails is left for the segments",
                 "[persistence][commit][journal]") {
  start(5);
  round();
  auto op = GENERATE(sim::disk_operation::write, sim::disk_operation::sync);
  disk.faults().inject({op, sim::disk_fault::error, 1, 1, "journal"});
  round();
  round();
  CHECK(service->counters().segment_syncs == 10);
  crash();
  start(5);
  for (auto& log : logs)
    CHECK(log->log_end() == offset{3});
}

TEST_CASE_METHOD(journal_fixture, "commit: frames of a log that was deleted do not come back",
                 "[persistence][commit][journal]") {
  start(3);
  round(4);
  service->detach(*logs[1]).value();
  logs[1].reset();
  disk.env().remove_tree("data/" + to_string(keys[1])).value();
  disk.env().sync_directory("data").value();
  auto again = GENERATE(false, true);
  if (again) {
    logs[1] = open_log(keys[1]);
    auto a = commit(1);
    pool.run();
    CHECK(a->outcome.durable_end.value() == offset{1});
  }
  crash();
  start(3);
  CHECK(logs[0]->log_end() == offset{4});
  CHECK(logs[1]->log_end() == offset{again ? 1 : 0});
}

TEST_CASE_METHOD(journal_fixture, "commit: what was truncated does not come back from the journal",
                 "[persistence][commit][journal]") {
  start(3);
  round(4);
  logs[0]->truncate(offset{2}).value();
  logs[1]->truncate(offset{2}).value();
  auto a = commit(1);
  pool.run();
  CHECK(a->outcome.generation == 1);
  crash();
  start(3);
  CHECK(logs[0]->log_end() == offset{2});
  CHECK(logs[1]->log_end() == offset{3});
  CHECK(logs[2]->log_end() == offset{4});
}

TEST_CASE_METHOD(journal_fixture, "commit: a damaged journal is loss for those it may concern",
                 "[persistence][commit][journal]") {
  start(4);
  round();
  round();
  auto name = "data/journal/" + journal_files().at(0);
  crash();
  // Segments that lost their pages, and one byte of the first round's second record.
  auto header = GENERATE(true, false);
  auto record = (disk.env().open_file(name, open_mode::read).value()->size().value() - 32) / 8;
  disk.flip_bit(name, 8 * (32 + record + (header ? 20 : 100)));
  for (auto& key : keys)
    disk.env().remove_file("data/" + to_string(key) + "/00000000000000000000.log").value();
  service = commit_service::open(disk.env(), "data/journal", pool, time, settings).value();
  int lost = 0;
  for (auto& key : keys) {
    disk.env().create_directories("data/" + to_string(key)).value();
    disk.env().open_file("data/" + to_string(key) + "/00000000000000000000.log", open_mode::create).value();
    recovery_report report;
    auto log = partition_log::open(disk.env(), "data/" + to_string(key), key, log_options, false,
                                   service->recovered(key), report);
    REQUIRE(log.ok());
    if (report.loss)
      ++lost;
    else
      CHECK((*log)->log_end() == offset{2});
  }
  CHECK(lost == (header ? 4 : 1));
}
