// By what a start knows that something is missing, when the frames that would say so are gone.
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

namespace {

struct loss_fixture : log_fixture {
  std::string index_path(int64_t base = 0) const {
    auto path = segment_path(base);
    return path.replace(path.size() - 4, 4, ".index");
  }
  void flip_header_of(uint64_t frame, uint64_t frame_bytes, int64_t base = 0) {
    disk.flip_bit(segment_path(base), 8 * (frame * frame_bytes + 8));
  }
  // The batch claims one record more: the low byte of its last offset delta.
  void lie_about_the_end_of(uint64_t frame, uint64_t frame_bytes) {
    disk.flip_bit(segment_path(), 8 * (frame * frame_bytes + frame_header_size + 26));
  }
  void lose_snapshot(offset end) {
    disk.env().remove_file(directory + "/" + file_name(end, producers_suffix)).value();
  }
  void must_report_loss(const std::string& what) {
    for (int again = 0; again < 3; ++again) {
      open();
      REQUIRE(report.loss);
      CHECK(report.loss->find(what) != std::string::npos);
      crash(sim::crash_kind::kill);
    }
  }
};

} // namespace

TEST_CASE_METHOD(loss_fixture, "log: loss below a truncation is reported, although its index is gone",
                 "[persistence][log][recovery]") {
  open();
  append_synced(10);
  auto frame = log->size_bytes() / 10;
  log->truncate(offset{7}).value();
  crash(sim::crash_kind::kill);
  disk.env().remove_file(index_path()).value();
  flip_header_of(6, frame);
  must_report_loss("offset 7 was durable");
}

TEST_CASE_METHOD(loss_fixture, "log: loss below the last clean stop is reported by every later start",
                 "[persistence][log][recovery]") {
  open();
  append_synced(10);
  auto frame = log->size_bytes() / 10;
  log->checkpoint().value();
  crash(sim::crash_kind::kill);
  disk.env().remove_file(index_path()).value();
  flip_header_of(9, frame);
  open(true); // it trusts the stop, and reads what producers did
  crash(sim::crash_kind::kill);
  must_report_loss("offset 10 was durable");
}

// Otherwise two commits count as one until the next mark, which a power loss can take.
TEST_CASE_METHOD(loss_fixture,
                 "log: frames that recovery writes again keep the durable end that they recorded",
                 "[persistence][log][recovery]") {
  open();
  append_synced(2);
  append(1);
  log->note_durable_in_journal(offset{3});
  append(1);
  crash(sim::crash_kind::kill);
  open(); // nobody knows of a sync of 2 and 3, and the journal has let them go
  REQUIRE_FALSE(report.loss);
  REQUIRE(log->segment_count() == 2);
  crash(sim::crash_kind::kill);
  disk.env().remove_file(index_path(2)).value();
  flip_header_of(0, 0, 2); // of offset 2, the first of its segment
  must_report_loss("offset 3 was durable");
}

TEST_CASE_METHOD(loss_fixture, "log: a batch that lies about its end is reported by every start",
                 "[persistence][log][recovery]") {
  settings.index_interval_bytes = 1; // every frame has an entry, and a scan begins at the last
  open();
  append_synced(5);
  auto frame = log->size_bytes() / 5;
  log->checkpoint().value();
  crash(sim::crash_kind::kill);
  lose_snapshot(offset{5});
  lie_about_the_end_of(3, frame);
  open(true);
  REQUIRE(report.loss);
  crash(sim::crash_kind::kill);
  must_report_loss("says that it ends elsewhere");
}

// Its count hid the records that were cut behind it.
TEST_CASE_METHOD(loss_fixture, "log: nothing is cut behind a batch that lies about its end",
                 "[persistence][log][recovery]") {
  settings.index_interval_bytes = 1024;
  open();
  append_synced(5);
  auto size = log->size_bytes();
  REQUIRE(size < 1024);    // the scan begins with the first frame,
  REQUIRE(size / 5 > 128); // and all but the last are known by their heads
  crash(sim::crash_kind::kill);
  lie_about_the_end_of(3, size / 5); // the last but one
  must_report_loss("says that it ends elsewhere");
  CHECK(disk.content(segment_path())->size() == size);
}

// The same in a closed segment.
TEST_CASE_METHOD(loss_fixture,
                 "log: nothing is cut from a closed segment behind a batch that lies about its end",
                 "[persistence][log][recovery]") {
  open();
  append_synced(5);
  auto size = log->size_bytes();
  settings.segment_bytes = 1;
  log->apply(settings);
  append_synced(1);
  crash(sim::crash_kind::kill);
  disk.env().remove_file(index_path()).value();
  lie_about_the_end_of(3, size / 5);
  must_report_loss("says that it ends elsewhere");
  CHECK(disk.content(segment_path())->size() == size);
}

TEST_CASE_METHOD(loss_fixture,
                 "log: damage below the log start is no loss, also when a start reads its producers",
                 "[persistence][log][recovery]") {
  settings.index_interval_bytes = 1;
  open();
  append_synced(5);
  auto frame = log->size_bytes() / 5;
  log->remove_before(offset{3}).value();
  log->checkpoint().value();
  crash(sim::crash_kind::kill);
  lose_snapshot(offset{5});
  flip_header_of(1, frame);
  for (bool clean : {true, false}) {
    open(clean);
    CHECK(report.loss.value_or("") == "");
    CHECK(log->log_end() == offset{5});
    crash(sim::crash_kind::kill);
  }
}

TEST_CASE_METHOD(loss_fixture, "log: frames that only the journal has, behind a gap, are reported as lost",
                 "[persistence][log][recovery]") {
  open();
  append_synced(10);
  auto frame = log->size_bytes() / 10;
  log->remove_before(offset{8}).value();
  crash(sim::crash_kind::kill);
  disk.env().remove_file(index_path()).value();
  disk.env().open_file(segment_path(), open_mode::read_write).value()->truncate(5 * frame).value();
  journal_frames journal;
  for (int i = 6; i < 10; ++i) // 5 is in neither, and is no loss; 8 is above the start
    journal.entries.push_back({{make_batch(offset{i}, leader_epoch{0}), timestamp{1}}, 0});
  open(false, journal);
  REQUIRE(report.loss);
  CHECK(report.loss->find("offset 10 was durable") != std::string::npos);
  CHECK(report.frames_from_journal == 0);
}

TEST_CASE_METHOD(loss_fixture, "log: the journal replaces stale frames that a power loss has exposed",
                 "[persistence][log][recovery]") {
  open();
  append_synced(2);
  append(3);
  crash(sim::crash_kind::kill);
  auto acknowledged = make_batch(offset{2}, leader_epoch{1}, GENERATE(1, 2, 5));
  journal_frames journal;
  journal.entries.push_back({{acknowledged, timestamp{1}}, 0});
  open(false, journal);
  CHECK_FALSE(report.loss);
  written.resize(2);
  written.push_back(acknowledged);
  CHECK(content() == expected(0, 3));
}

TEST_CASE_METHOD(loss_fixture, "log: removed records are no loss in a log of one epoch",
                 "[persistence][log][recovery]") {
  settings.index_interval_bytes = 1;
  open();
  append_synced(10);
  const auto frame = log->size_bytes() / 10;
  log->remove_before(offset{6}).value();
  crash(sim::crash_kind::kill);
  flip_header_of(0, frame);
  open();
  CHECK(report.loss.value_or("").empty());
  CHECK(content() == expected(6, 10));
}

TEST_CASE_METHOD(loss_fixture, "log: removed records are no loss, also when a start reads their epochs",
                 "[persistence][log][recovery]") {
  settings.index_interval_bytes = 1; // every frame has an entry
  open();
  append_synced(5);
  append(1, 1, leader_epoch{1});
  append_synced(4);
  auto frame = log->size_bytes() / 10;
  log->remove_before(offset{6}).value();
  append_synced(1); // the epochs are saved as they are now: the first begins at 5
  crash(sim::crash_kind::kill);
  disk.env().open_file(index_path(), open_mode::read_write).value()->truncate(64 + 3 * 40).value();
  flip_header_of(0, frame);
  open();
  INFO(report.loss.value_or(""));
  CHECK_FALSE(report.loss);
  CHECK(content() == expected(6, 11));
  CHECK(log->last_epoch() == leader_epoch{1});
}
