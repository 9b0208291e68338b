#include "persistence/log/transaction_index.hpp"
#include "schema/batch/marker.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::tests;

namespace {

// Three producers write, commit and abort at random, over many segments. `ranges` and `open_at` are the model.
struct transactional_log : log_fixture {
  std::vector<aborted_range> ranges;
  std::map<producer_id, offset> open_at;
  std::map<producer_id, int32_t> sequences;
  int64_t number = 0;

  transactional_log() {
    settings.segment_bytes = 1500;
    open();
    append(12);
  }
  void note(const bytes& batch) {
    const auto header = parse_batch_header(batch).value();
    const auto marker = read_marker(batch);
    if (header.transactional() && !marker) open_at.emplace(header.producer, header.base_offset);
    if (!marker) return;
    if (auto first = open_at.extract(header.producer); first && !marker->commit)
      ranges.push_back({header.producer, first.mapped(), header.base_offset});
  }
  void write_some(int count) {
    write_unsynced(count);
    log->sync().value();
  }
  void write_unsynced(int count) {
    for (; count > 0; --count) {
      const producer_id producer{static_cast<int64_t>(random.below(3))};
      auto marker = make_marker_batch({producer, producer_epoch{0}, ++number, random.below(2) == 0},
                                      leader_epoch{0}, timestamp{1000});
      stamp_batch(marker.data(), log->log_end(), leader_epoch{0});
      written.push_back(random.below(4) == 0
                            ? bytes::take(std::move(marker))
                            : make_batch(log->log_end(), leader_epoch{0}, 1, 16, timestamp{1000},
                                         {producer, producer_epoch{0}, sequences[producer]++, true}));
      log->write({{written.back(), timestamp{1000}}}).value();
      note(written.back());
    }
  }
  void check() {
    std::optional<offset> oldest;
    for (const auto& [producer, first] : open_at)
      oldest = std::min(oldest.value_or(first), first);
    REQUIRE(log->oldest_open_transaction() == oldest);
    for (auto from = log->log_start(); from + 3 <= log->log_end(); from = from + 1) {
      std::vector<offset> expected, found;
      for (const auto& range : ranges)
        if (range.marker >= from && range.first < from + 3) expected.push_back(range.marker);
      const auto listed = log->find_aborted(from, from + 3).value();
      for (const auto& range : listed)
        found.push_back(range.marker);
      CAPTURE(from);
      REQUIRE(found == expected);
    }
  }
};

} // namespace

TEST_CASE_METHOD(transactional_log,
                 "log: aborted ranges and open transactions survive power loss and truncation",
                 "[persistence][log]") {
  for (int round = 0; round < 12; ++round) {
    write_some(40);
    check();
    crash();
    open();
    REQUIRE_FALSE(report.loss);
    check();
    written.resize(written.size() - random.below(30));
    log->truncate(offset{static_cast<int64_t>(written.size())}).value();
    ranges.clear();
    open_at.clear();
    for (const auto& batch : written)
      note(batch);
    check();
  }
  CHECK(ranges.size() > 10);
}

TEST_CASE_METHOD(transactional_log, "log: a missing or damaged transaction index is rebuilt",
                 "[persistence][log]") {
  write_some(150);
  crash();
  size_t spoiled = 0;
  for (const auto& name : disk.names_in(directory)) {
    if (!name.ends_with(".txn")) continue;
    if (++spoiled % 2 == 0)
      disk.env().remove_file(directory + "/" + name).value();
    else
      persistence::replace_file(disk.env(), directory + "/" + name, std::vector<uint8_t>(40, 7)).value();
  }
  REQUIRE(spoiled > 5);
  open();
  check();
}

TEST_CASE_METHOD(transactional_log, "log: an aborted range is listed once after a kill with unsynced records",
                 "[persistence][log]") {
  for (int round = 0; round < 12; ++round) {
    write_some(20);
    write_unsynced(1);
    crash(sim::crash_kind::kill);
    open();
    write_some(20);
    check();
  }
  CHECK(ranges.size() > 10);
}

TEST_CASE_METHOD(transactional_log, "log: a transaction index that repeats earlier ranges lists each once",
                 "[persistence][log]") {
  using namespace persistence;
  write_some(150);
  crash();
  // Rewrites each file with all ranges since the start of the log.
  transaction_table table;
  auto next = written.begin();
  size_t rewritten = 0;
  for (const auto& name : disk.names_in(directory)) {
    if (!name.ends_with(".txn")) continue;
    const auto path = directory + "/" + name;
    const auto before = read_whole_file(disk.env(), path, 1U << 20).value();
    auto in = file_reader::open(before, file_kind::transactions).value();
    file_writer out{file_kind::transactions};
    out.put<uint64_t>(in.get<uint64_t>());
    const offset end{in.get<int64_t>()};
    out.put<int64_t>(end.value());
    out.put<int64_t>(in.get<int64_t>());
    for (; next != written.end() && parse_batch_header(*next).value().base_offset < end; ++next) {
      const auto header = parse_batch_header(*next).value();
      if (const auto marker = read_marker(*next))
        table.add_marker(*marker, header.base_offset, timestamp{1000});
      else if (header.transactional())
        table.add_batch(header.producer, header.pepoch, header.base_offset, timestamp{1000});
    }
    out.put_rest(table.encode());
    replace_file(disk.env(), path, std::move(out).finish()).value();
    ++rewritten;
  }
  REQUIRE(rewritten > 5);
  open();
  check();
}
