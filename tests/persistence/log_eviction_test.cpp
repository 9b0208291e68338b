// Logs whose oldest records are in the bucket only.
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

namespace {

// 40 batches of one record in several segments: ten of each epoch, which has its own time and producer.
struct evicting_log : log_fixture {
  evicting_log() {
    settings.segment_bytes = 1500;
    fill();
  }
  void fill() {
    log.reset();
    disk.env().remove_tree(directory).value();
    written.clear();
    open();
    for (int32_t epoch = 0; epoch < 4; ++epoch)
      for (int32_t sequence = 0; sequence < 10; ++sequence)
        produce(epoch, epoch, sequence);
    log->sync().value();
  }
  void produce(int32_t epoch, int64_t producer, int32_t sequence) {
    const timestamp time{1000 + 1000 * int64_t{epoch}};
    written.push_back(make_batch(log->log_end(), leader_epoch{epoch}, 1, 16, time,
                                 {producer_id{producer}, producer_epoch{0}, sequence}));
    log->write({{written.back(), time}}).value();
  }
  void restart() {
    if (!disk.is_cut()) disk.faults().clear();
    crash();
    open();
    REQUIRE(report.loss.value_or("") == "");
  }
  [[nodiscard]] uint16_t state_version() const {
    return load_le<uint16_t>(disk.content(directory + "/state").value().data() + 4);
  }
  [[nodiscard]] static std::vector<epoch_start> four_epochs() {
    return {{leader_epoch{0}, offset{0}},
            {leader_epoch{1}, offset{10}},
            {leader_epoch{2}, offset{20}},
            {leader_epoch{3}, offset{30}}};
  }
};

} // namespace

// KAFKA-15351
TEST_CASE_METHOD(evicting_log, "eviction: no restart makes the local start the log start",
                 "[persistence][log][eviction]") {
  log->remove_before(offset{2}).value();
  CHECK(state_version() == 1);
  const auto producers = log->producers();
  const auto before = log->size_bytes();
  const auto start = GENERATE(23, 40);
  const auto freed = log->evict_before(offset{start}, timestamp{4000}).value();
  CHECK(freed > 0);
  CHECK(log->size_bytes() == before - freed);
  CHECK(state_version() == 4);
  SECTION("none") {}
  SECTION("after a power loss") { restart(); }
  SECTION("after a clean stop") {
    log->checkpoint().value();
    open(true);
    CHECK(report.clean);
  }
  CHECK(log->log_start() == offset{2});
  CHECK(log->local_start() == offset{start});
  CHECK(log->evicted_time() == timestamp{4000});
  CHECK(log->lineage() == four_epochs());
  CHECK(log->producers() == producers);
  CHECK(content() == expected(static_cast<size_t>(start), 40));
  CHECK(log->read(offset{start - 1}, offset{40}, 100).error().code == ec::offset_out_of_range);
  CHECK(log->evict_before(offset{5}, timestamp{1000}).value() == 0);
  CHECK(log->evict_before(offset{41}, timestamp{4000}).error().code == ec::invalid_argument);
  CHECK(log->local_start() == offset{start});
}

TEST_CASE_METHOD(evicting_log, "eviction: a power cut at any step leaves one of the two local starts",
                 "[persistence][log][eviction][recovery]") {
  bool done = false;
  for (uint64_t nth = 1; nth < 200 && !done; ++nth) {
    INFO("cut at change " << nth);
    fill();
    const auto producers = log->producers();
    disk.faults().cut_power_at(nth);
    done = log->evict_before(offset{38}, timestamp{4000}).ok() && !disk.is_cut();
    restart();
    const auto start = log->local_start();
    REQUIRE((start == offset{38} || (!done && start == offset{0})));
    REQUIRE(log->log_start() == offset{0});
    REQUIRE(log->lineage() == four_epochs());
    REQUIRE(log->producers() == producers);
    REQUIRE(content() == expected(static_cast<size_t>(start.value()), 40));
  }
  CHECK(done);
}

TEST_CASE_METHOD(evicting_log, "eviction: the log start moves below, to and beyond the local start",
                 "[persistence][log][eviction][retention]") {
  log->evict_before(offset{23}, timestamp{3000}).value();
  const auto start = GENERATE(15, 23, 35);
  const auto freed = log->remove_before(offset{start}).value();
  CHECK((freed > 0) == (start == 35));
  log->sync().value();
  restart();
  CHECK(log->log_start() == offset{start});
  CHECK(log->local_start() == offset{std::max(start, 23)});
  CHECK(log->evicted_time() == (start < 23 ? timestamp{3000} : no_timestamp));
  CHECK(log->lineage().front().epoch == leader_epoch{start / 10});
  CHECK(content() == expected(static_cast<size_t>(std::max(start, 23)), 40));
}

TEST_CASE_METHOD(evicting_log,
                 "eviction: searches, sizes, verification and compaction begin at the local start",
                 "[persistence][log][eviction]") {
  log->evict_before(offset{23}, timestamp{3000}).value();
  CHECK(log->offset_for_time(timestamp{0}, offset{40}).value()->at == offset{23});
  CHECK(log->start_with_markers().value().first == offset{23});
  CHECK(log->compacted_end() == offset{23});
  CHECK(log->backlog(offset{40}, timestamp{9000}).begin == offset{23});
  for (const int64_t from : {23, 31, 39, 40})
    CHECK(log->bytes_from(offset{from}).value()
          == static_cast<uint64_t>(40 - from) * frame_length_of(written[0].size()));
  CHECK(log->bytes_from(offset{22}).error().code == ec::offset_out_of_range);
  verify_cursor cursor;
  std::vector<offset> seen;
  for (int i = 0; i < 40 && !cursor.at_end; ++i)
    log->verify(cursor, 1000,
                [&](const batch_header& header, byte_view) { seen.push_back(header.base_offset); })
        .value();
  REQUIRE(seen.size() == 17);
  CHECK(seen.front() == offset{23});
}

TEST_CASE_METHOD(evicting_log,
                 "eviction: a truncation stops at the local start, and forgets no evicted producer",
                 "[persistence][log][eviction][truncate]") {
  log->evict_before(offset{30}, timestamp{3000}).value();
  CHECK(log->truncate(offset{29}).error().code == ec::invalid_argument);
  log->truncate(offset{30}).value();
  SECTION("at once") {}
  SECTION("after a power loss") { restart(); }
  CHECK(log->log_end() == offset{30});
  CHECK(log->last_epoch() == leader_epoch{2});
  const auto producers = log->producers();
  REQUIRE(producers.size() == 3);
  CHECK(producers.find(producer_id{0})->newest().first_offset == offset{9});
  CHECK(producers.find(producer_id{2})->newest().first_offset == offset{29});
}

TEST_CASE_METHOD(evicting_log, "eviction: the loss of the epoch file or of a local segment is damage",
                 "[persistence][log][eviction][recovery]") {
  log->evict_before(offset{23}, timestamp{3000}).value();
  log->checkpoint().value();
  log.reset();
  SECTION("epochs removed") { disk.remove(directory + "/epochs"); }
  SECTION("epochs damaged") { disk.flip_bit(directory + "/epochs", 100); }
  SECTION("state removed") { disk.remove(directory + "/state"); }
  SECTION("the first segment removed") {
    const auto names = disk.env().list_directory(directory).value();
    disk.remove(directory + "/"
                + *std::ranges::find_if(names, [](auto& name) { return name.ends_with(segment_suffix); }));
  }
  open(true);
  CHECK(report.loss);
  CHECK(log->failed());
}

TEST_CASE_METHOD(evicting_log, "eviction: a full disk changes nothing, and takes no evicted epoch",
                 "[persistence][log][eviction][disk]") {
  log->evict_before(offset{23}, timestamp{3000}).value();
  produce(7, 9, 0);
  disk.set_capacity(disk.bytes_used());
  log->sync().value(); // there is no space for the new epoch
  CHECK_FALSE(disk.env().exists(directory + "/epochs"));
  CHECK_FALSE(log->failed());
  auto lineage = four_epochs();
  lineage.push_back({leader_epoch{7}, offset{40}});
  SECTION("a restart") {
    disk.set_capacity(1U << 30U);
    restart();
    CHECK(log->lineage() == lineage);
  }
  SECTION("an eviction") {
    CHECK(log->evict_before(offset{41}, timestamp{8000}).error().code == ec::disk_full);
    CHECK(log->local_start() == offset{23});
    disk.set_capacity(1U << 30U);
  }
  CHECK(log->evict_before(offset{41}, timestamp{8000}).value() > 0);
  CHECK_FALSE(disk.env().exists(directory + "/epochs.stale"));
  restart();
  CHECK(log->lineage() == lineage);
}

TEST_CASE_METHOD(evicting_log,
                 "eviction: a log begins at its leader's local start, or stays, wherever power is cut",
                 "[persistence][log][eviction][recovery]") {
  producer_table of_leader;
  of_leader.apply(parse_batch_header(make_batch(offset{99}, leader_epoch{6}, 1, 16, timestamp{1000},
                                                {producer_id{7}, producer_epoch{0}, 4}))
                      .value(),
                  timestamp{1000});
  evicted_records evicted{offset{3}, timestamp{7000}, four_epochs()};
  evicted.lineage.push_back({leader_epoch{6}, offset{70}});
  bool done = false;
  for (uint64_t nth = 1; nth < 200 && !done; ++nth) {
    INFO("cut at change " << nth);
    fill();
    const auto own = log->producers();
    disk.faults().cut_power_at(nth);
    done = log->begin_evicted(offset{100}, of_leader, evicted).ok() && !disk.is_cut();
    restart();
    if (log->log_end() != offset{100}) {
      REQUIRE_FALSE(done);
      REQUIRE(log->local_start() == log->log_start());
      REQUIRE(content() == expected(static_cast<size_t>(log->log_start().value()), 40));
      REQUIRE(log->lineage() == four_epochs());
      REQUIRE(log->producers() == own);
      log->begin_evicted(offset{100}, of_leader, evicted).value();
    }
    REQUIRE(log->size_bytes() == 0);
    restart();
    REQUIRE(log->log_start() == offset{3});
    REQUIRE(log->local_start() == offset{100});
    REQUIRE(log->evicted_time() == timestamp{7000});
    REQUIRE(log->lineage() == evicted.lineage);
    REQUIRE(log->producers() == of_leader);
    produce(6, 7, 5);
    log->sync().value();
    restart();
    REQUIRE(log->lineage() == evicted.lineage);
    REQUIRE(content() == expected(40, 41));
  }
  CHECK(done);
}

TEST_CASE_METHOD(evicting_log, "eviction: a new beginning takes the higher of the two log starts",
                 "[persistence][log][eviction]") {
  log->remove_before(offset{12}).value();
  const auto of_leader = GENERATE(5, 60);
  const evicted_records evicted{offset{of_leader}, timestamp{7000}, {{leader_epoch{3}, offset{5}}}};
  log->begin_evicted(offset{100}, {}, evicted).value();
  restart();
  CHECK(log->log_start() == offset{std::max(of_leader, 12)});
  CHECK(log->local_start() == offset{100});
  CHECK(log->producers().size() == 0);
  CHECK(log->begin_evicted(offset{100}, {}, evicted).error().code == ec::invalid_argument);
}
