// The start of a log after a crash: it keeps all that was synced, and never returns what was not written there.
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: synced batches survive power loss, kills and repeated crashes",
                 "[persistence][log][recovery]") {
  auto kind = GENERATE(sim::crash_kind::kill, sim::crash_kind::power);
  for (int round = 0; round < 20; ++round) {
    open();
    REQUIRE_FALSE(report.loss);
    auto end = log->log_end().value();
    REQUIRE(end == static_cast<int64_t>(written.size()));
    REQUIRE(content() == expected(0, written.size()));
    append_synced(3);
    auto safe = written.size();
    append(4);
    crash(kind);
    open();
    REQUIRE_FALSE(report.loss);
    REQUIRE(log->log_end().value() >= static_cast<int64_t>(safe));
    REQUIRE(log->durable_end() == log->log_end());
    written.resize(static_cast<size_t>(log->log_end().value()));
    crash(kind);
  }
}

TEST_CASE_METHOD(log_fixture, "log: recovery reads once what was not known to be durable, and little else",
                 "[persistence][log][recovery]") {
  settings.index_interval_bytes = 4096;
  settings.producer_snapshot_bytes = 4096;
  auto value_bytes = GENERATE(size_t{16}, size_t{300}, size_t{9000});
  int count = value_bytes > 1000 ? 100 : 1000;
  auto journalled = [&](int batches) {
    for (int i = 0; i < batches; ++i) {
      append(1, 1, leader_epoch{0}, value_bytes);
      log->note_durable_in_journal(log->log_end());
      if (const auto work = log->take_deferred_work()) work();
    }
  };
  open();
  journalled(count);
  log->background_sync()->sync().value();
  auto synced = log->size_bytes();
  journalled(count / 2);
  auto doubt = log->size_bytes() - synced;
  REQUIRE(doubt > 40'000);
  auto index = [&] {
    uint64_t size = 0;
    auto names = disk.env().list_directory(directory).value();
    for (auto& name : names)
      if (name.find(".index") != std::string::npos)
        size += disk.env().open_file(directory + "/" + name, open_mode::read).value()->size().value();
    return size;
  };
  auto read_by_start = [&] {
    crash(sim::crash_kind::kill);
    auto before = disk.counters().bytes_read;
    open();
    CHECK(log->log_end() == offset{count + count / 2});
    CHECK_FALSE(report.index_rebuilt);
    return disk.counters().bytes_read - before;
  };
  auto constant = 4 * 4096 + index();
  CHECK(read_by_start() < doubt + constant);
  CHECK(read_by_start() < 4096 + index()); // it was idle
  CHECK(content(1 << 20) == expected(0, written.size()));
}

TEST_CASE_METHOD(log_fixture, "log: a lost, damaged or foreign index is rebuilt",
                 "[persistence][log][recovery]") {
  settings.segment_bytes = 3000;
  open();
  append_synced(60);
  crash(sim::crash_kind::kill);
  auto names = disk.env().list_directory(directory).value();
  auto which = GENERATE(0, 1, 2);
  std::string previous;
  for (auto& name : names) {
    if (name.size() < 6 || name.substr(name.size() - 6) != ".index") continue;
    auto path = directory + "/" + name;
    if (which == 0) disk.env().remove_file(path).value();
    if (which == 1) disk.flip_bit(path, 8 * 80);
    if (which == 2 && !previous.empty())
      replace_file(disk.env(), path, read_whole_file(disk.env(), previous, 1 << 20).value()).value();
    previous = path;
  }
  open();
  CHECK_FALSE(report.loss);
  CHECK(report.index_rebuilt);
  CHECK(content(500) == expected(0, 60));
  CHECK(log->read(offset{33}, offset{60}, 1).value().first == offset{33});
  open(); // a damage in the middle of a sealed index shows only when that index is used
  open();
  CHECK_FALSE(report.index_rebuilt);
}

TEST_CASE_METHOD(log_fixture, "log: a torn tail is cut at the last whole frame",
                 "[persistence][log][recovery]") {
  open();
  append_synced(5);
  auto size = log->size_bytes();
  append(3);
  log.reset();
  auto cut = GENERATE(1, 79, 80, 100, 141, 200);
  disk.env()
      .open_file(segment_path(), open_mode::read_write)
      .value()
      ->truncate(size + static_cast<uint64_t>(cut))
      .value();
  crash(sim::crash_kind::kill);
  open();
  CHECK_FALSE(report.loss);
  CHECK(report.torn_bytes_cut > 0);
  auto kept = static_cast<size_t>(log->log_end().value());
  CHECK(kept >= 5);
  CHECK(kept < 8);
  CHECK(content() == expected(0, kept));
  uint64_t size_now = 0; // the frames in doubt have a segment of their own now
  auto names = disk.env().list_directory(directory).value();
  for (auto& name : names)
    if (name.find(".log") != std::string::npos)
      size_now += disk.env().open_file(directory + "/" + name, open_mode::read).value()->size().value();
  CHECK(log->size_bytes() == size_now);
}

TEST_CASE_METHOD(log_fixture, "log: damage below a durable end is loss and is never cut",
                 "[persistence][log][recovery]") {
  open();
  for (int i = 0; i < 10; ++i)
    append_synced(1);
  auto size = log->size_bytes();
  crash(sim::crash_kind::kill);
  disk.flip_bit(segment_path(),
                8 * (size / 10 * 9 + 90)); // in the last frame: only the index's mark knows of it
  for (int again = 0; again < 3; ++again) {
    open();
    REQUIRE(report.loss);
    CHECK(report.loss->find("offset 10 was durable") != std::string::npos);
    REQUIRE(log->failed());
    CHECK(log->failed()->code == ec::corrupt_data);
    CHECK(log->log_end() == offset{9});
    CHECK(content() == expected(0, 9));
    CHECK(log->write({{make_batch(offset{9}, leader_epoch{0}), timestamp{1}}}).error().code
          == ec::corrupt_data);
    CHECK(disk.env().open_file(segment_path(), open_mode::read).value()->size().value() == size);
    crash(sim::crash_kind::kill);
  }
}

TEST_CASE_METHOD(log_fixture, "log: whatever is damaged, no wrong byte is read", "[persistence][log]") {
  settings.segment_bytes = 2000;
  open();
  for (int i = 0; i < 10; ++i)
    append_synced(5);
  log->release_files();
  auto names = disk.env().list_directory(directory).value();
  for (int i = 0; i < 300; ++i) {
    auto& name = names[random.below(names.size())];
    auto path = directory + "/" + name;
    auto size = disk.env().open_file(path, open_mode::read).value()->size().value();
    if (size == 0) continue;
    auto bit = random.below(size * 8);
    disk.flip_bit(path, bit);
    for (size_t at = 0; at < written.size(); ++at) {
      auto got = log->read(offset{static_cast<int64_t>(at)}, log->log_end(), 1);
      INFO(path << " bit " << bit << " of byte " << bit / 8 << " offset " << at);
      if (got.ok())
        CHECK(same_bytes(got->data, written[at]));
      else
        CHECK(got.error().code == ec::corrupt_data);
    }
    log->release_files(); // a damaged index entry may have been dropped, with what followed it
    if (disk.env().open_file(path, open_mode::read).value()->size().value() == size) disk.flip_bit(path, bit);
  }
}

TEST_CASE_METHOD(log_fixture, "log: epochs are known after a crash, with and without their file",
                 "[persistence][log][epochs]") {
  settings.segment_bytes = 1500;
  open();
  for (int epoch = 0; epoch < 8; epoch += 2)
    append(10, 1, leader_epoch{epoch});
  auto lineage = log->lineage();
  REQUIRE(lineage.size() == 4);
  for (int i = 0; i < 4; ++i)
    CHECK(lineage[static_cast<size_t>(i)] == epoch_start{leader_epoch{2 * i}, offset{10 * i}});
  log->sync().value();
  crash();
  auto without = GENERATE(false, true);
  if (without) disk.env().remove_file(directory + "/epochs").value();
  open();
  CHECK(log->lineage() == lineage);
}

TEST_CASE_METHOD(log_fixture, "log: a single epoch needs neither a file nor a walk through the segment",
                 "[persistence][log][epochs]") {
  settings.index_interval_bytes = 4096;
  settings.producer_snapshot_bytes = 4096;
  open();
  append(500, 1, leader_epoch{3}, 300);
  log->sync().value();
  std::vector<epoch_start> lineage{{leader_epoch{3}, offset{0}}};
  for (int again = 0; again < 2; ++again) {
    crash(sim::crash_kind::kill); // a power loss could take the index
    open();
    CHECK_FALSE(disk.env().exists(directory + "/epochs"));
    CHECK(log->lineage() == lineage);
    CHECK(report.bytes_read < log->size_bytes() / 2);
  }
  append(500, 1, leader_epoch{5}, 300);
  log->sync().value();
  lineage.push_back({leader_epoch{5}, offset{500}});
  CHECK(disk.env().exists(directory + "/epochs"));
  crash(sim::crash_kind::kill);
  if (GENERATE(false, true)) disk.remove(directory + "/epochs");
  open();
  CHECK(log->lineage() == lineage);
}

TEST_CASE_METHOD(log_fixture, "log: the loss of the only segment is noticed without an epoch file",
                 "[persistence][log][recovery]") {
  open();
  append_synced(3);
  crash(sim::crash_kind::kill);
  disk.remove(segment_path());
  open();
  CHECK_THAT(report.loss.value_or(""), Catch::Contains("all segments are missing"));
}

TEST_CASE_METHOD(log_fixture, "log: the loss of the newest segment is noticed at every start",
                 "[persistence][log][recovery]") {
  settings.segment_bytes = 4000;
  open();
  append_synced(60);
  crash(sim::crash_kind::kill);
  offset newest{0};
  const auto names = disk.env().list_directory(directory).value();
  for (const auto& name : names)
    newest = std::max(newest, parse_file_name(name, segment_suffix).value_or(offset{0}));
  REQUIRE(newest > offset{0});
  disk.remove(segment_path(newest.value()));
  for (int start = 0; start < 2; ++start) {
    open();
    CHECK_THAT(report.loss.value_or(""), Catch::Contains("offset 60 was durable"));
    crash(sim::crash_kind::kill);
  }
}

TEST_CASE_METHOD(log_fixture,
                 "log: producers are the same after a crash, a truncation, and without snapshots",
                 "[persistence][log][producers]") {
  settings.segment_bytes = 4000;
  open();
  std::vector<producer_table> after;
  for (int i = 0; i < 60; ++i) {
    batch_builder::identity producer{producer_id{i % 3}, producer_epoch{0}, i / 3};
    log->write({{make_batch(log->log_end(), leader_epoch{0}, 1, 16, timestamp{1000}, producer),
                 timestamp{1000 + i}}})
        .value();
    after.push_back(log->producers());
  }
  log->checkpoint().value();
  crash();
  open();
  CHECK(log->producers() == after.back());
  log->truncate(offset{31}).value();
  CHECK(log->producers() == after[30]);
  crash();
  auto names = disk.env().list_directory(directory).value();
  for (auto& name : names)
    if (name.find(".producers") != std::string::npos) disk.env().remove_file(directory + "/" + name).value();
  open();
  CHECK(log->producers() == after[30]);
}

TEST_CASE_METHOD(log_fixture, "log: a clean start reads no segment", "[persistence][log]") {
  open();
  append(100, 1, leader_epoch{3});
  log->checkpoint().value();
  crash(sim::crash_kind::kill);
  open(true);
  CHECK(report.clean);
  CHECK(report.bytes_read == 0);
  CHECK(log->last_epoch() == leader_epoch{3});
  append_synced(5);
  crash();
  open(); // not clean: the checkpoint of before is not believed
  CHECK_FALSE(report.loss);
  CHECK(content() == expected(0, 105));
}

TEST_CASE_METHOD(log_fixture,
                 "log: frames that only the journal has are appended, those of a cut history are not",
                 "[persistence][log][recovery]") {
  open();
  append_synced(5);
  journal_frames journal;
  for (int i = 3; i < 9; ++i)
    journal.entries.push_back({{make_batch(offset{i}, leader_epoch{i < 5 ? 0 : 1}), timestamp{1}}, 0});
  crash();
  open(false, journal);
  CHECK(report.frames_from_journal == 4);
  CHECK(log->log_end() == offset{9});
  CHECK(log->lineage().size() == 2);
  log->truncate(offset{5}).value();
  crash();
  open(false, journal);
  CHECK(report.frames_from_journal == 0);
  CHECK(log->log_end() == offset{5});
  CHECK_FALSE(report.loss);
  journal_frames gap;
  gap.entries.push_back({{make_batch(offset{7}, leader_epoch{1}), timestamp{1}}, 1});
  crash();
  open(false, gap);
  CHECK(report.loss); // 5 and 6 were durable when 7 was journalled
}

TEST_CASE_METHOD(log_fixture, "log: a frame that was put in another's place breaks the chain",
                 "[persistence][log][recovery]") {
  open();
  append(3);
  log->sync().value();
  auto file_size = log->size_bytes();
  std::vector<uint8_t> old(file_size / 3);
  disk.env()
      .open_file(segment_path(), open_mode::read)
      .value()
      ->read_at(file_size / 3, old.data(), old.size())
      .value();
  // Another history of the same offsets, whose second frame is replaced by the first history's.
  log.reset();
  disk.env().remove_tree(directory).value();
  open();
  log->write({{make_batch(offset{0}, leader_epoch{0}, 1, 16, timestamp{2000}), timestamp{1000}}}).value();
  append(2);
  log.reset();
  disk.env()
      .open_file(segment_path(), open_mode::read_write)
      .value()
      ->write_at(file_size / 3, byte_view{old})
      .value();
  crash(sim::crash_kind::kill);
  open();
  CHECK(log->log_end() == offset{1});
}

namespace {

// A log on a file system that may show old sectors where a file grows.
struct old_sectors {
  explicit old_sectors(uint64_t seed) : random(seed) {
    create_directories_durably(disk.env(), "log").value();
  }
  std::unique_ptr<partition_log> open() {
    return partition_log::open(disk.env(), "log", key, settings, false, {}, report).value();
  }

  seeded_random random;
  sim::sim_disk disk{random, {.stale_sectors = true}};
  partition_key key{topic_id{draw_uuid(random)}, partition_id{0}};
  log_settings settings;
  recovery_report report;
};

} // namespace

// Storage seeds 7622 and 25178: a frame that lacks but its padding is completed by any zeros.
TEST_CASE("log: a torn frame that was cut does not come back in the place of the next",
          "[persistence][log][recovery]") {
  int with_old_sectors = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    old_sectors on{seed};
    auto& disk = on.disk;
    auto file = [&] {
      return disk.env().open_file("log/" + file_name(offset{0}, ".log"), open_mode::read_write).value();
    };
    auto log = on.open();
    auto torn = make_batch(offset{0}, leader_epoch{0}, 1, 360, timestamp{1});
    log->write({{torn, timestamp{1}}}).value();
    log.reset();
    REQUIRE(padding_of(torn.size()) > 0);
    file()->truncate(frame_header_size + torn.size()).value(); // all of it but its padding
    file()->sync().value();
    disk.crash(sim::crash_kind::kill);
    log = on.open();
    REQUIRE(log->log_end() == offset{0});
    auto next = make_batch(offset{0}, leader_epoch{0}, 1, 360, timestamp{2});
    log->write({{next, timestamp{2}}}).value();
    log.reset();
    disk.crash(sim::crash_kind::power);
    with_old_sectors += disk.last_crash_lost();
    log = on.open();
    if (log->log_end() == offset{0}) continue;
    INFO("seed " << seed);
    REQUIRE(same_bytes(log->read(offset{0}, log->log_end(), 1000).value().data, next));
  }
  CHECK(with_old_sectors > 10);
}

// Storage directories 4594 and 12397: its index had an entry for the frame that should be there, and the one that was
// found there had been truncated.
TEST_CASE("log: a truncated frame does not come back in the place of the next",
          "[persistence][log][recovery]") {
  int with_old_sectors = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    old_sectors on{seed};
    on.settings.index_interval_bytes = 64;
    auto log = on.open();
    std::vector<bytes> batches;
    auto append = [&](int64_t at) {
      batches.resize(static_cast<size_t>(at));
      batches.push_back(make_batch(offset{at}, leader_epoch{0}, 1, 360, timestamp{1}));
      log->write({{batches.back(), timestamp{1}}}).value();
    };
    for (int64_t at = 0; at < 5; ++at)
      append(at);
    log->sync().value();
    log->truncate(offset{1}).value();
    // With another frame in the place of the first that went, or not.
    auto durable = 1 + static_cast<int64_t>(on.random.below(3));
    for (int64_t at = 1; at < durable; ++at)
      append(at);
    log->sync().value();
    append(durable);
    append(durable + 1);
    log->release_files();
    log.reset();
    on.disk.crash(sim::crash_kind::power);
    with_old_sectors += on.disk.last_crash_lost();
    log = on.open();
    INFO("seed " << seed << ", " << durable << " durable");
    REQUIRE(on.report.loss.value_or("") == "");
    REQUIRE(log->log_end() >= offset{durable});
    for (auto at = offset{0}; at < log->log_end(); at = at + 1)
      REQUIRE(same_bytes(log->read(at, log->log_end(), 1).value().data,
                         batches[static_cast<size_t>(at.value())]));
  }
  CHECK(with_old_sectors > 10);
}
