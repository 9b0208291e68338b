// Closed segments written anew, and what a crash leaves of that.
#include "persistence/log/log_files.hpp"
#include "tests/support/keyed_records.hpp"
#include "tests/support/log_fixture.hpp"

#include <set>

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;
using test::keyed_batch;
using test::keyed_record;

namespace {

using records = std::map<int64_t, keyed_record>;
using next = log_rewrite::next;

struct rewrite_fixture : log_fixture {
  records expected;
  std::set<int64_t> needed; // what the filter keeps
  int64_t number = 0;

  rewrite_fixture() {
    settings.segment_bytes = 1000;
    open();
  }
  // Batches of three records, some of which are needed.
  void fill(int batches, leader_epoch epoch = leader_epoch{0}) {
    for (int i = 0; i < batches; ++i) {
      std::vector<keyed_record> three;
      for (int64_t k = 0; k < 3; ++k, ++number) {
        auto at = log->log_end().value() + k;
        three.push_back({std::to_string(number), "value " + std::to_string(number)});
        if (number % 7 != 0) continue;
        needed.insert(at);
        expected[at] = three.back();
      }
      log->write({{keyed_batch(log->log_end(), three, epoch), timestamp{1000 + number}}}).value();
    }
    log->sync().value();
  }
  [[nodiscard]] batch_filter filter() const {
    return [this](const batch_header& header, byte_view batch) -> result<batch_rest> {
      if (header.record_count == 0) return batch_rest{batch_rest::part::nothing, {}};
      auto keep = [&](const stored_record& r) { return needed.contains(r.at.value()); };
      PESSOA_TRY(auto left, filter_batch(batch, keep, timestamp{1}));
      if (!left.changed) return batch_rest{};
      if (left.records == 0) return batch_rest{batch_rest::part::nothing, {}};
      return batch_rest{batch_rest::part::changed, std::move(left.data)};
    };
  }
  // All closed segments. Returns how many files were put into place.
  result<int> rewrite(uint64_t step_bytes = 300) {
    PESSOA_TRY(auto work, log->rewrite(log->log_end()));
    int installed = 0;
    for (auto what = next::step; what != next::done;) {
      if (what == next::install) {
        PESSOA_TRY(what, work->install());
        ++installed;
      } else {
        PESSOA_TRY(what, work->step(step_bytes, filter()));
      }
      PESSOA_ASSERT(what != next::overtaken);
    }
    PESSOA_CHECK(log->note_compacted(log->backlog(log->log_end(), timestamp{INT64_MAX}).end));
    return installed;
  }
  // Read in small pieces from every offset on, each batch in its place.
  [[nodiscard]] records content(offset from) const {
    records out;
    for (auto at = from; at < log->log_end();) {
      auto got = log->read(at, log->log_end(), 200).value();
      REQUIRE(got.first <= at);
      REQUIRE(got.next > at);
      test::add_records(got.data, out);
      at = got.next;
    }
    out.erase(out.begin(), out.lower_bound(from.value()));
    return out;
  }
  [[nodiscard]] records content() const { return content(log->log_start()); }
  // Nothing that is needed is missing, and nothing is there that never was.
  void must_hold_what_is_needed() const {
    auto all = content();
    for (auto& [at, record] : expected)
      REQUIRE(all.at(at) == record);
    for (auto& [at, record] : all)
      REQUIRE(record.value == "value " + record.key);
  }
};

} // namespace

TEST_CASE_METHOD(rewrite_fixture, "rewrite: what is needed stays at its offset, and the log is smaller",
                 "[persistence][log][rewrite]") {
  fill(60);
  auto segments = log->segment_count();
  auto size = log->size_bytes();
  auto before = log->lineage();
  REQUIRE(segments > 8);
  CHECK(rewrite().value() > 1);
  CHECK(log->size_bytes() < size * 3 / 4);
  // Of what is small now, several fit into one.
  settings.segment_bytes = 3000;
  log->apply(settings);
  CHECK(rewrite().value() > 1);
  CHECK(log->segment_count() < segments / 2);
  must_hold_what_is_needed();
  for (int64_t at = 0; at < log->log_end().value(); ++at) {
    auto left = expected;
    left.erase(left.begin(), left.lower_bound(at));
    auto found = content(offset{at});
    std::erase_if(found, [&](auto& r) { return !needed.contains(r.first); }); // of the active segment
    REQUIRE(found == left);
    // A reader that measures first never gets a batch without records while there is one with some.
    auto there = log->measure(offset{at}, log->log_end()).value();
    records first;
    test::add_records(log->read(there.begin.value(), log->log_end(), there.first_bytes)->data, first);
    REQUIRE_FALSE(first.empty());
  }
  // Each way of recovery: from the index, from the frames, after a clean stop.
  for (auto clean : {false, true, false}) {
    if (clean) log->checkpoint().value();
    auto all = content();
    open(clean);
    REQUIRE_FALSE(report.loss);
    CHECK(content() == all);
    CHECK(log->lineage() == before);
  }
  fill(3);
  must_hold_what_is_needed();
}

TEST_CASE_METHOD(rewrite_fixture, "rewrite: a second round has little to do, and joins the gaps",
                 "[persistence][log][rewrite]") {
  fill(60);
  rewrite().value();
  auto backlog = log->backlog(log->log_end(), timestamp{INT64_MAX});
  CHECK(backlog.dirty_bytes == 0);
  CHECK(backlog.begin == backlog.end);
  needed.clear();
  expected.clear();
  // Gaps end where segments did, and are joined by the next round.
  int rounds = 1;
  while (rewrite().value() > 0)
    REQUIRE(++rounds < 10);
  CHECK(log->segment_count() == 2);
  open();
  CHECK_FALSE(report.loss);
  CHECK(rewrite().value() == 0); // nothing changes: nothing is put into place
}

TEST_CASE_METHOD(rewrite_fixture, "rewrite: epochs begin where they did, also if their file is lost",
                 "[persistence][log][rewrite]") {
  for (int epoch = 0; epoch < 5; ++epoch)
    fill(9, leader_epoch{epoch});
  needed.clear();
  expected.clear();
  auto before = log->lineage();
  rewrite().value();
  rewrite().value();
  log.reset();
  disk.env().remove_file(directory + "/epochs").value();
  open();
  CHECK_FALSE(report.loss);
  CHECK(log->lineage() == before);
}

TEST_CASE_METHOD(rewrite_fixture,
                 "rewrite: the backlog ends at the limit, at what is young, and at the active segment",
                 "[persistence][log][rewrite]") {
  fill(60);
  auto all = log->backlog(log->log_end(), timestamp{INT64_MAX});
  CHECK(all.begin == offset{0});
  CHECK(all.end < log->log_end());
  CHECK(all.clean_bytes == 0);
  CHECK(all.dirty_bytes < log->size_bytes());
  CHECK(all.oldest == timestamp{1003});
  auto part = log->backlog(all.end - 1, timestamp{INT64_MAX});
  CHECK(part.end < all.end);
  CHECK(part.dirty_bytes < all.dirty_bytes);
  auto old = log->backlog(log->log_end(), timestamp{1050});
  CHECK(old.end > offset{0});
  CHECK(old.end <= offset{51});
  CHECK(log->backlog(log->log_end(), timestamp{5}).dirty_bytes == 0);
}

TEST_CASE_METHOD(rewrite_fixture, "rewrite: segments that go meanwhile are not brought back",
                 "[persistence][log][rewrite]") {
  fill(60);
  auto work = log->rewrite(log->log_end()).value();
  auto what = next::step;
  while (what == next::step)
    what = work->step(300, filter()).value();
  REQUIRE(what == next::install);
  log->remove_before(offset{100}).value();
  auto segments = log->segment_count();
  CHECK(work->install().value() == next::overtaken);
  CHECK(log->segment_count() == segments);
  std::erase_if(expected, [](auto& r) { return r.first < 100; });
  must_hold_what_is_needed();
  open();
  CHECK_FALSE(report.loss);
  must_hold_what_is_needed();
}

TEST_CASE_METHOD(rewrite_fixture, "rewrite: damage is reported and nothing changes",
                 "[persistence][log][rewrite]") {
  fill(60);
  auto segments = log->segment_count();
  disk.flip_bit(segment_path(0), 8 * 200);
  CHECK(rewrite().error().code == ec::corrupt_data);
  CHECK(log->segment_count() == segments);
  CHECK_FALSE(log->failed());
}

TEST_CASE_METHOD(rewrite_fixture, "rewrite: software that does not know it refuses a compacted log",
                 "[persistence][log][rewrite]") {
  auto version = [&] { return disk.content(directory + "/state")->data()[4]; };
  fill(60);
  log->remove_before(offset{10}).value();
  CHECK(version() == 1);
  rewrite().value();
  CHECK(version() == 2);
  // A follower has copied what another node had compacted.
  log_fixture copy;
  copy.open();
  auto gap = bytes::take(make_gap(offset{0}, offset{9}, leader_epoch{0}));
  copy.log->write({{gap, timestamp{1}}}).value();
  CHECK(copy.disk.content(copy.directory + "/state")->data()[4] == 2);
}

TEST_CASE("rewrite: a truncation behind it, and a start after that, find the log whole",
          "[persistence][log][rewrite]") {
  for (int64_t to = 150; to <= 180; to += 3) {
    CAPTURE(to);
    rewrite_fixture f;
    f.fill(60);
    f.rewrite().value();
    f.log->truncate(offset{to}).value();
    std::erase_if(f.expected, [&](auto& r) { return r.first >= f.log->log_end().value(); });
    f.must_hold_what_is_needed();
    f.crash(sim::crash_kind::kill);
    f.open();
    REQUIRE_FALSE(f.report.loss);
    f.must_hold_what_is_needed();
    f.fill(5, leader_epoch{1});
    f.crash(sim::crash_kind::power);
    f.open();
    REQUIRE_FALSE(f.report.loss);
    f.must_hold_what_is_needed();
  }
}

TEST_CASE("rewrite: a power cut at any moment of it loses nothing", "[persistence][log][rewrite]") {
  int cuts = 0;
  for (uint64_t cut = 1;; ++cut) {
    CAPTURE(cut);
    rewrite_fixture f;
    f.random = seeded_random{cut};
    f.fill(45);
    f.disk.faults().cut_power_at(cut);
    auto first = f.rewrite();
    auto second = first.ok() ? f.rewrite() : first;
    if (second.ok()) break;
    ++cuts;
    f.crash(sim::crash_kind::power);
    f.open();
    INFO(f.report.loss.value_or(""));
    REQUIRE_FALSE(f.report.loss);
    f.must_hold_what_is_needed();
    // And it goes on from there.
    f.rewrite().value();
    f.must_hold_what_is_needed();
    f.open();
    REQUIRE_FALSE(f.report.loss);
    f.must_hold_what_is_needed();
  }
  CHECK(cuts > 50);
}
