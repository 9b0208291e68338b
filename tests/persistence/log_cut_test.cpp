// Logs that get shorter: truncation at the end, removal of old segments at the start.
#include "persistence/log/frame.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: truncation is durable, counted, and another history may follow",
                 "[persistence][log][truncate]") {
  settings.segment_bytes = 1500;
  open();
  append(10, 1, leader_epoch{0});
  append(10, 1, leader_epoch{1});
  log->sync().value();
  auto to = GENERATE(0, 1, 9, 10, 13, 19);
  log->truncate(offset{to}).value();
  CHECK(log->generation() == 1);
  CHECK(log->log_end() == offset{to});
  CHECK(log->durable_end() == offset{to});
  written.resize(static_cast<size_t>(to));
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(log->generation() == 1);
  CHECK(log->log_end() == offset{to});
  append(7, 1, leader_epoch{2});
  CHECK(log->lineage().back() == epoch_start{leader_epoch{2}, offset{to}});
  log->sync().value();
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(content() == expected(0, written.size()));
  CHECK(log->last_epoch() == leader_epoch{2});
}

TEST_CASE_METHOD(log_fixture, "log: what was removed is known by producers, whatever a crash takes",
                 "[persistence][log][recovery]") {
  settings.segment_bytes = 500; // a segment for every few batches
  auto kind = GENERATE(sim::crash_kind::kill, sim::crash_kind::power);
  open();
  int32_t sequence = 0;
  auto produce = [&](producer_id id, int32_t first) {
    auto batch =
        make_batch(log->log_end(), leader_epoch{0}, 1, 16, timestamp{1000}, {id, producer_epoch{0}, first});
    log->write({{batch, timestamp{1000}}}).value();
    log->sync().value();
  };
  produce(producer_id{7}, 0); // and never again
  for (; sequence < 40; ++sequence)
    produce(producer_id{8}, sequence);
  REQUIRE(log->segment_count() > 5);
  auto before = log->producers();
  REQUIRE(log->remove_before(offset{38}).value() > 0);
  for (int i = 0; i < 3; ++i) { // each start is followed by a crash at once
    crash(kind);
    open();
    CHECK_FALSE(report.loss);
    CHECK(log->log_start() == offset{38});
    CHECK(log->producers() == before);
  }
}

// Storage directory 280408.
TEST_CASE_METHOD(log_fixture, "log: a start that runs out of room forgets no producer",
                 "[persistence][log][recovery]") {
  settings.segment_bytes = 500;
  open();
  auto only = make_batch(offset{0}, leader_epoch{0}, 1, 16, timestamp{1000},
                         {producer_id{7}, producer_epoch{0}, 0}); // and never again
  log->write({{only, timestamp{1000}}}).value();
  append_synced(9);
  append();
  auto before = log->producers();
  log->note_durable_in_journal(log->log_end());
  REQUIRE(log->remove_before(offset{8}).value() > 0); // a snapshot is all that knows of 7 now
  crash(sim::crash_kind::kill);
  // The last frame came to the journal alone.
  auto last = frame_length_of(written.back().size());
  auto file = disk.env().open_file(segment_path(10), open_mode::read_write).value();
  REQUIRE(file->size().value() == last);
  file->truncate(0).value();
  file.reset();
  journal_frames journal;
  journal.entries.push_back({{written.back(), timestamp{1000}}, 0});
  disk.set_capacity(disk.bytes_used() + last - 1);
  auto full = partition_log::open(disk.env(), directory, key, settings, false, journal, report);
  REQUIRE_FALSE(full.ok());
  CHECK(full.error().code == ec::disk_full);
  disk.set_capacity(1u << 30);
  open(false, journal);
  CHECK_FALSE(report.loss);
  CHECK(log->log_end() == offset{11});
  CHECK(log->producers() == before);
}

TEST_CASE_METHOD(log_fixture, "log: a truncation inside a batch takes the whole batch",
                 "[persistence][log][truncate]") {
  open();
  append(3, 10);
  log->truncate(offset{25}).value();
  CHECK(log->log_end() == offset{20});
  CHECK(log->truncate(offset{20}).ok());
  CHECK(log->generation() == 1); // nothing to cut
}

TEST_CASE_METHOD(log_fixture, "log: a truncation cut short by power loss is finished by the next start",
                 "[persistence][log][truncate][recovery]") {
  settings.segment_bytes = 1500;
  for (uint64_t nth = 1; nth < 20; ++nth) {
    log.reset();
    disk.env().remove_tree(directory).value();
    written.clear();
    open();
    append(20);
    log->sync().value();
    disk.faults().cut_power_at(nth);
    auto done = log->truncate(offset{7}).ok();
    if (!disk.is_cut()) disk.faults().clear();
    crash();
    open();
    INFO("cut at change " << nth);
    REQUIRE_FALSE(report.loss);
    auto end = log->log_end().value();
    REQUIRE((end == 7 || (!done && end == 20)));
    written.resize(static_cast<size_t>(end));
    append_synced(5);
    crash();
    open();
    REQUIRE_FALSE(report.loss);
    REQUIRE(content() == expected(0, written.size()));
  }
}

TEST_CASE_METHOD(log_fixture, "log: old segments go whole, and the start is durable first",
                 "[persistence][log][retention]") {
  settings.segment_bytes = 1500;
  open();
  append_synced(50);
  auto segments = log->segment_count();
  auto freed = log->remove_before(offset{23}).value();
  CHECK(freed > 0);
  CHECK(log->segment_count() < segments);
  CHECK(log->log_start() == offset{23});
  CHECK(log->read(offset{22}, offset{50}, 1).error().code == ec::offset_out_of_range);
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(log->log_start() == offset{23});
  CHECK(log->read(offset{23}, offset{50}, 1).value().first == offset{23});
  CHECK(log->remove_before(offset{50}).value() > 0); // all of it
  CHECK(log->log_end() == offset{50});
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(log->log_start() == offset{50});
  CHECK(log->log_end() == offset{50});
  append_synced(2);
  CHECK(log->log_end() == offset{52});
}

TEST_CASE_METHOD(log_fixture, "log: one that begins anew forgets what was, wherever power is cut",
                 "[persistence][log][retention][recovery]") {
  settings.segment_bytes = 1500;
  for (uint64_t nth = 1; nth < 40; ++nth) {
    log.reset();
    disk.env().remove_tree(directory).value();
    written.clear();
    open();
    append(20, 1, leader_epoch{5});
    log->sync().value();
    if (nth % 2 == 0) disk.faults().cut_power_at(nth / 2);
    auto done = log->begin_anew(offset{100}).ok();
    if (!disk.is_cut()) disk.faults().clear();
    crash();
    open();
    INFO("cut at change " << nth / 2);
    REQUIRE_FALSE(report.loss);
    REQUIRE((log->log_end() == offset{100} || (!done && log->log_end() <= offset{20})));
    if (log->log_end() < offset{100}) REQUIRE(log->begin_anew(offset{100}).ok());
    CHECK(log->log_start() == offset{100});
    CHECK(log->producers().size() == 0);
    written.clear();
    append(3, 1, leader_epoch{2}); // an epoch that the old records would not let in
    log->sync().value();
    crash();
    open();
    REQUIRE_FALSE(report.loss);
    REQUIRE(content() == expected(0, 3));
    CHECK(log->lineage() == std::vector<epoch_start>{{leader_epoch{2}, offset{100}}});
  }
}

TEST_CASE_METHOD(log_fixture, "log: retention goes by size and by append time",
                 "[persistence][log][retention]") {
  settings.segment_bytes = 1500;
  open();
  append(30, 1, leader_epoch{0}, 16, timestamp{1000});
  append(30, 1, leader_epoch{0}, 16, timestamp{5000});
  CHECK_FALSE(log->retention_start(timestamp{1'000'000}, log->log_end())); // for ever
  settings.retention_ms = 1000;
  log->apply(settings);
  auto by_time = log->retention_start(timestamp{4000}, log->log_end());
  REQUIRE(by_time);
  CHECK(*by_time <= offset{30});
  CHECK(*by_time > offset{20});
  CHECK(log->retention_start(timestamp{10'000}, log->log_end()) == offset{60}); // the active one, too
  CHECK(*log->retention_start(timestamp{10'000}, offset{40}) <= offset{40});
  settings.retention_ms = -1;
  settings.retention_bytes = 4000;
  log->apply(settings);
  auto by_size = log->retention_start(timestamp{10'000}, log->log_end());
  REQUIRE(by_size);
  log->remove_before(*by_size).value();
  CHECK(log->size_bytes() >= 4000);
  CHECK(log->size_bytes() < 4000 + 1500);
  CHECK_FALSE(log->retention_start(timestamp{10'000}, log->log_end()));
}

TEST_CASE_METHOD(log_fixture, "log: one that begins anew keeps its leader's producers, wherever power is cut",
                 "[persistence][log][retention][recovery]") {
  producer_table of_leader;
  for (const int32_t sequence : {0, 5, 10}) {
    const auto batch = make_batch(offset{92 + sequence}, leader_epoch{5}, 5, 16, timestamp{1000},
                                  {producer_id{7}, producer_epoch{0}, sequence});
    of_leader.apply(parse_batch_header(batch).value(), timestamp{1000});
  }
  const auto handed_over = of_leader.below(offset{100});
  REQUIRE(handed_over.find(producer_id{7})->newest().first_sequence == 5);
  for (uint64_t nth = 1; nth < 40; ++nth) {
    INFO("cut at change " << nth);
    log.reset();
    disk.env().remove_tree(directory).value();
    open();
    append_synced(3);
    disk.faults().cut_power_at(nth);
    (void)log->begin_anew(offset{100}, handed_over);
    if (!disk.is_cut()) disk.faults().clear();
    crash();
    open();
    REQUIRE_FALSE(report.loss);
    if (log->log_end() < offset{100}) {
      CHECK(log->producers().size() == 0);
      REQUIRE(log->begin_anew(offset{100}, handed_over).ok());
    }
    CHECK(log->producers() == handed_over);
    crash();
    open();
    CHECK(log->producers() == handed_over);
  }
}
