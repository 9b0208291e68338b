#include "client/core/fetch_plan.hpp"
#include "client/core/scan_plan.hpp"
#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace pessoa::client::test {

namespace {

// A plan that reads a log in which each record is the epoch of its leader.
struct epoch_reader {
  explicit epoch_reader(offset_reset reset, uint64_t seed = 1, bool has_rack = false)
      : plan(fetch_settings{.reset = reset, .backoff = {}, .has_rack = has_rack}), random(seed) {
    plan.assign({{at, topic_id{}}});
    plan.seek(at, 0);
  }

  int64_t up_to(int64_t most) { return static_cast<int64_t>(random.below(static_cast<uint64_t>(most) + 1)); }
  [[nodiscard]] int64_t position() const { return plan.position(at).value_or(-1); }

  [[nodiscard]] fetched answer_to(const fetch_plan::ask_fetch& asked) const {
    fetched out;
    const auto end = std::ranges::count_if(log, [&](auto epoch) { return epoch <= asked.epoch; });
    if (asked.epoch >= 0 && end < asked.offset && !asked.target.follower) {
      out.truncated_at = end;
    } else if (asked.target.names_rack && !asked.target.follower) {
      out.read_replica = 2;
    } else {
      out.next_offset = std::min(asked.offset + 4, std::ssize(log));
      for (auto i = asked.offset; i < out.next_offset; ++i)
        out.epochs.push_back({log[static_cast<size_t>(i)], i});
      out.batches = bytes::take(std::vector<uint8_t>(log.begin() + std::min(asked.offset, out.next_offset),
                                                     log.begin() + out.next_offset));
    }
    return out;
  }

  void fetch() {
    now += std::chrono::seconds{1};
    for (const auto& q : plan.questions(now))
      plan.fetch_answered(q.id, answer_to(std::get<fetch_plan::ask_fetch>(q.what)), now, random);
  }

  void poll() {
    plan.rewind_truncated();
    const auto taken = plan.take();
    if (!taken) return;
    read.resize(static_cast<size_t>(taken->from));
    std::ranges::copy(taken->data.view(), std::back_inserter(read));
    plan.advance(*taken, taken->next);
    plan.release(*taken);
  }

  void read_on() {
    for (int i = 0; i < 100; ++i) {
      fetch();
      poll();
    }
  }

  topic_partition at{"t", 0};
  fetch_plan plan;
  seeded_random random;
  instant now{};
  std::vector<uint8_t> log, read;
};

} // namespace

TEST_CASE("truncation: through losses, seeks and restarts a reader ends with the records of the log",
          "[client][consumer]") {
  const auto seed = GENERATE(range(1U, 300U));
  CAPTURE(seed);
  epoch_reader r{GENERATE(offset_reset::end, offset_reset::strict), seed};
  uint8_t epoch = 0;
  for (int step = 0; step < 200; ++step) {
    const auto action = r.up_to(19);
    if (action < 2) ++epoch;
    if (action == 0) r.log.resize(static_cast<size_t>(r.up_to(std::ssize(r.log))));
    if (action == 2) r.plan.seek(r.at, r.up_to(r.position()));
    if (action == 3) r.plan.seek(r.at, r.position(), r.plan.epoch(r.at, r.position()));
    if (action >= 4 && action < 10) r.log.insert(r.log.end(), 2, epoch);
    if (action >= 10) r.fetch();
    if (action >= 15) r.poll();
    REQUIRE(r.plan.check_invariants().value_or("").empty());
  }
  r.read_on();
  r.read.resize(static_cast<size_t>(r.position()));
  CHECK(r.read == r.log);
}

TEST_CASE("truncation: a position has the epoch of the record before it, whatever was fetched ahead",
          "[client][consumer]") {
  epoch_reader r{offset_reset::end};
  r.log = {0, 0, 1, 3, 3, 3, 4};
  r.fetch();
  r.fetch();
  for (size_t i = 0; i < r.log.size(); ++i)
    CHECK(r.plan.epoch(r.at, static_cast<int64_t>(i) + 1) == r.log[i]);
}

TEST_CASE("truncation: without a reset policy it is an error, and a seek goes on", "[client][consumer]") {
  epoch_reader r{offset_reset::none};
  r.log = {0, 0, 0};
  r.read_on();
  r.log = {0, 1, 1, 1};
  r.read_on();
  CHECK(r.plan.take_error().value_or(error{}).code == ec::offset_out_of_range);
  CHECK(r.plan.truncated_at(r.at) == 1);
  r.plan.seek(r.at, 3);
  r.read_on();
  CHECK(r.read == std::vector<uint8_t>{0, 0, 0, 1});
}

TEST_CASE("truncation: a follower's records of a new epoch lead to the leader's check",
          "[client][consumer]") {
  epoch_reader r{offset_reset::end, 1, true};
  r.log = {0, 0, 0};
  r.read_on();
  r.log = {0, 1, 1, 1};
  r.read_on();
  CHECK(r.read == r.log);
}

TEST_CASE("truncation: a scan notices that its position went back, unless it follows", "[client][consumer]") {
  const topic_partition at{"t", 0};
  for (const auto end : {int64_t{10}, int64_t{INT64_MAX}}) {
    scan_plan plan;
    plan.set(at, {0, end});
    plan.advance(at, 7);
    CHECK(!plan.went_back);
    plan.advance(at, 4);
    CHECK(plan.went_back.has_value() == (end == 10));
  }
}

TEST_CASE("truncation: gaps that reach into a later epoch are no loss", "[client][consumer]") {
  epoch_reader reader{offset_reset::none};
  reader.log = {0, 0};
  reader.read_on();
  reader.log = {0, 0, 1, 1, 1};
  reader.now += std::chrono::seconds{1};
  fetched only_gaps;
  only_gaps.next_offset = 4;
  reader.plan.fetch_answered(reader.plan.questions(reader.now).at(0).id, only_gaps, reader.now,
                             reader.random);
  REQUIRE(reader.position() == 4);
  reader.read_on();
  CHECK(reader.position() == 5);
}

TEST_CASE("truncation: skipped gaps take the epoch of the batch behind them", "[client][consumer]") {
  epoch_reader reader{offset_reset::none};
  reader.plan.seek(reader.at, 0, 0);
  fetched behind_gaps;
  behind_gaps.batches = bytes::take(std::vector<uint8_t>{1});
  behind_gaps.epochs = {{1, 4}};
  behind_gaps.next_offset = 5;
  reader.plan.fetch_answered(reader.plan.questions(reader.now).at(0).id, behind_gaps, reader.now,
                             reader.random);
  CHECK(reader.plan.epoch(reader.at, 4) == 1);
}

} // namespace pessoa::client::test
