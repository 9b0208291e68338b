// Missed deletions and skipped offsets: the rule, and how the fetch plan reports both.
#include "client/core/deletion_watch.hpp"

#include "client/core/fetch_plan.hpp"
#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

#include <optional>
#include <string>
#include <vector>

namespace pessoa::client::test {

namespace {

const topic_partition watched{"t", 0};

std::string verdict(deletion_watch& watch, int64_t from, deletion_marks marks, int64_t log_start = 0) {
  const auto missed = watch.check(watched, from, log_start, marks);
  return !missed ? "nothing" : missed->is_certain ? "missed" : "perhaps";
}

struct watched_plan {
  explicit watched_plan(offset_reset reset) : plan(fetch_settings{.reset = reset}) {
    plan.assign({{watched, topic_id{}}});
  }
  uint64_t ask() {
    const auto asked = plan.questions(now += std::chrono::minutes{1});
    REQUIRE(asked.size() == 1);
    return asked.front().id;
  }
  void place_at(int64_t offset) {
    const auto id = ask();
    static_cast<void>(plan.place_answered(id, std::optional{offset}, now, random));
  }
  void answer(const result<fetched>& with) {
    const auto id = ask();
    static_cast<void>(plan.fetch_answered(id, with, now, random));
  }
  void fetch_up_to(int64_t next, deletion_marks marks = {}) {
    fetched got;
    got.batches = bytes::take(std::vector<uint8_t>(10));
    got.log_start = 0;
    got.next_offset = next;
    got.marks = marks;
    answer(got);
  }
  void refuse() { answer(error{ec::offset_out_of_range, "it was removed"}); }

  fetch_plan plan;
  seeded_random random{1};
  instant now{};
};

} // namespace

TEST_CASE("deletion watch: the mark must exceed both the position and the mark at which the reader began",
          "[client][consumer]") {
  struct row {
    std::optional<int64_t> began_at;
    int64_t from;
    deletion_marks marks;
    std::string expected;
  };
  for (const auto& [began_at, from, marks, expected] : std::vector<row>{{0, 10, {10, 0}, "nothing"},
                                                                        {0, 10, {11, 0}, "missed"},
                                                                        {50, 10, {50, 0}, "nothing"},
                                                                        {50, 10, {51, 0}, "missed"},
                                                                        {0, 0, {51, 0}, "nothing"},
                                                                        {0, 10, {0, 11}, "perhaps"},
                                                                        {0, 10, {11, 90}, "missed"},
                                                                        {90, 10, {11, 90}, "nothing"},
                                                                        {{}, 10, {11, 0}, "perhaps"},
                                                                        {{}, 10, {10, 10}, "nothing"}}) {
    CAPTURE(began_at.value_or(-1), from, marks.tombstones_end, marks.unclassified_end);
    auto watch = deletion_watch::resume(began_at);
    CHECK(verdict(watch, from, marks) == expected);
  }
}

TEST_CASE("deletion watch: a new reader takes the mark of its first records", "[client][consumer]") {
  deletion_watch watch;
  CHECK(watch.to_metadata().empty());
  CHECK(verdict(watch, 5, {20, 0}) == "nothing");
  CHECK(verdict(watch, 5, {40, 0}) == "nothing");
  watch.note_records();
  auto resumed = deletion_watch::from_metadata(watch.to_metadata());
  CHECK(resumed.began_at() == 40);
  CHECK(verdict(resumed, 9, {41, 0}) == "missed");
  CHECK(verdict(resumed, 12, {41, 0}) == "nothing");
  CHECK(resumed.began_at() == 40);

  auto sent_to_the_start = deletion_watch::from_metadata("pessoa");
  CHECK(verdict(sent_to_the_start, 5, {40, 0}, 5) == "nothing");
}

TEST_CASE("deletion watch: a new reader needs no tombstone whose values were gone when it began",
          "[client][consumer]") {
  deletion_watch watch;
  CHECK(verdict(watch, 5, {20, 0, 70}) == "nothing");
  watch.note_records();
  CHECK(verdict(watch, 9, {70, 0, 90}) == "nothing");
  CHECK(verdict(watch, 12, {71, 0, 90}) == "missed");
}

TEST_CASE("deletion watch: a reader that was moved needs the tombstones from its former position on",
          "[client][consumer]") {
  const std::string to = GENERATE("0", "5", "90");
  const auto position = std::stoll(to);
  const auto stored = "pessoa began=2 moved=10 to=" + to;
  auto watch = deletion_watch::from_metadata(stored);
  CHECK(verdict(watch, position, {11, 0, 50}) == "missed");
  CHECK(verdict(watch, position + 1, {11, 0, 50}) == "nothing"); // the next fetch is under way
  CHECK(watch.to_metadata() == stored);

  watch = deletion_watch::from_metadata(stored);
  CHECK(verdict(watch, position, {10, 0, 50}) == "nothing");
  CHECK(verdict(watch, position + 1, {10, 0, 50}) == "nothing");
  auto again = deletion_watch::from_metadata(watch.to_metadata());
  CHECK(verdict(again, position, {11, 0, 50}) == (position < 11 ? "missed" : "nothing"));
  auto later = deletion_watch::from_metadata(watch.to_metadata());
  CHECK(verdict(later, 95, {95, 0, 95}) == "nothing");

  auto copied = deletion_watch::from_metadata(deletion_watch::metadata_for_copy(stored, position, 11));
  CHECK(verdict(copied, position, {}) == "missed");
}

TEST_CASE("deletion watch: a reader that goes back needs the tombstones of what it reads again",
          "[client][consumer]") {
  auto watch = deletion_watch::from_metadata("pessoa began=0 moved=40 to=0");
  CHECK(verdict(watch, 0, {10, 0, 20}) == "nothing");
  CHECK(verdict(watch, 5, {20, 0, 30}) == "nothing");
  CHECK(verdict(watch, 9, {21, 0, 30}) == "missed");
}

TEST_CASE("deletion watch: a reader that was moved before its first record has missed nothing for certain",
          "[client][consumer]") {
  auto watch = deletion_watch::from_metadata("pessoa began=0 moved=0 to=30");
  CHECK(verdict(watch, 30, {30, 0}) == "nothing");
}

TEST_CASE("deletion watch: foreign metadata has no mark, and a copy of the log inherits a miss",
          "[client][consumer]") {
  for (const std::string text :
       {"", "pessoa", "pessoa began=", "pessoa began=-1", "began=3", "pessoa began=99999999999999999999"}) {
    CHECK(!deletion_watch::from_metadata(text).began_at());
    CHECK(deletion_watch::metadata_for_copy(text, 10, 50) == text);
  }
  const auto stored = deletion_watch::resume(3).to_metadata();
  CHECK(deletion_watch::metadata_for_copy(stored, 50, 50) == stored);
  const auto copied = deletion_watch::metadata_for_copy(stored, 10, 50);
  auto watch = deletion_watch::from_metadata(deletion_watch::metadata_for_copy(copied, 10, 20));
  CHECK(verdict(watch, 30, {}) == "missed");
}

TEST_CASE("fetch plan: missed deletions are reported no later than the records behind them",
          "[client][consumer]") {
  watched_plan at{offset_reset::none};
  at.plan.seek(watched, 10, -1, deletion_watch::resume(0));
  at.fetch_up_to(20);
  CHECK(!at.plan.take_from(watched)->missed);
  at.fetch_up_to(40, deletion_marks{30, 0});
  const auto read = at.plan.take_from(watched).value();
  REQUIRE(read.missed);
  CHECK((read.missed->from == 20 && read.missed->to == 30 && read.missed->is_certain));
  CHECK(!at.plan.take_from(watched)->missed);
}

TEST_CASE("fetch plan: a reset reports the offsets that it skips", "[client][consumer]") {
  watched_plan at{offset_reset::start};
  at.place_at(0);
  SECTION("none if the start moves before the first fetch") {
    at.refuse();
    at.place_at(5);
    CHECK(at.plan.take_gaps().empty());
  }
  SECTION("none if the position was beyond the end") {
    at.plan.seek(watched, 900);
    at.refuse();
    at.place_at(0);
    CHECK(at.plan.take_gaps().empty());
  }
  SECTION("from the end of the records in hand, and as one gap if the start moves again") {
    at.fetch_up_to(10);
    const auto in_hand = at.plan.take().value();
    at.refuse();
    CHECK(at.plan.advance(in_hand, 10));
    at.plan.release(in_hand);
    for (const int64_t start : {30, 35}) {
      at.refuse();
      at.place_at(start);
    }
    CHECK(at.plan.take_gaps() == std::vector<offset_gap>{{watched, 10, 35}});
    CHECK(at.plan.take_gaps().empty());
  }
}

} // namespace pessoa::client::test
