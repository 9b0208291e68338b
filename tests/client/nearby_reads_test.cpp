// A consumer with a rack: which node each fetch goes to, and whose word counts about the end of a partition.
#include "client/core/fetch_plan.hpp"

#include <catch2/catch.hpp>

namespace pessoa::client::test {

using namespace std::chrono_literals;

namespace {

struct rack_reader {
  static constexpr int32_t near = 3;
  static constexpr fetch_target leader{std::nullopt, true}, leader_without_rack{}, follower{near, true};

  const topic_partition at{"t", 0};
  fetch_plan plan{{.wait = 500ms, .reset = offset_reset::none, .backoff = {100ms, 1s}, .has_rack = true}};
  seeded_random random{1};
  instant now{1h};
  uint64_t fetch_id = 0, end_id = 0; // of the newest questions
  int64_t asked_offset = -1;

  rack_reader() {
    plan.assign({{at, topic_id{}}});
    plan.led_in(at, 1);
    plan.seek(at, 10);
  }

  // Where the next fetch goes, if there is one now.
  std::optional<fetch_target> ask() {
    std::optional<fetch_target> out;
    for (const auto& question : plan.questions(now)) {
      const auto* fetch = std::get_if<fetch_plan::ask_fetch>(&question.what);
      (fetch != nullptr ? fetch_id : end_id) = question.id;
      if (fetch == nullptr) continue;
      out = fetch->target;
      asked_offset = fetch->offset;
    }
    REQUIRE(plan.check_invariants().value_or("") == "");
    return out;
  }
  fetch_plan::effect answer(const result<fetched>& outcome) {
    return plan.fetch_answered(fetch_id, outcome, now, random);
  }
  // With records, if `next` lies beyond the offset that was asked for.
  [[nodiscard]] fetched up_to(int64_t next, int64_t end) const {
    fetched out;
    if (next > asked_offset) out.batches = bytes::take(std::vector<uint8_t>(100));
    out.next_offset = next;
    out.high_watermark = out.readable_end = end;
    return out;
  }
  void redirect(int64_t end = 10) {
    REQUIRE(ask() == leader);
    auto out = up_to(asked_offset, end);
    out.read_replica = near;
    answer(out);
  }
  std::optional<instant> end_as_of() { return plan.take_from(at).value().at_end_as_of; }
};

} // namespace

TEST_CASE_METHOD(rack_reader, "nearby: a redirect is followed at once, and kept for five minutes",
                 "[client][consumer]") {
  redirect();
  for (int64_t second = 0; second < 300; ++second) {
    REQUIRE(ask() == follower);
    CHECK(asked_offset == 10 + second);
    now += 1s;
    answer(up_to(11 + second, 1000));
    REQUIRE(plan.take_from(at).value().data);
  }
  CHECK(ask() == leader);
}

TEST_CASE_METHOD(rack_reader,
                 "nearby: after a follower's error the leader is read, without the rack for 10 s",
                 "[client][consumer]") {
  redirect();
  REQUIRE(ask() == follower);
  const auto code = GENERATE(ec::not_leader, ec::offset_out_of_range, ec::disconnected, ec::corrupt_data);
  CHECK_FALSE(answer(error{code, "no"}).ready);
  CHECK(plan.troubles().empty());
  CHECK_FALSE(plan.take_error());
  CHECK(plan.position(at) == 10);
  CHECK(ask() == leader_without_rack);
  CHECK(asked_offset == 10);

  now += 9999ms;
  auto unwanted = up_to(10, 10);
  unwanted.read_replica = near;
  answer(unwanted);
  CHECK(ask() == leader_without_rack);
  now += 1ms;
  answer(up_to(11, 11));
  CHECK(ask() == leader);
}

TEST_CASE_METHOD(rack_reader, "nearby: a silent follower is left, and its late answer dropped",
                 "[client][consumer]") {
  redirect();
  REQUIRE(ask() == follower);
  const auto silent = fetch_id;
  CHECK(plan.next_wakeup() == now + 2500ms);
  now += 2s;
  CHECK(plan.part_arrived(silent, now));
  plan.retry_now();
  now += 2499ms;
  CHECK_FALSE(ask());
  now += 1ms;
  CHECK(ask() == leader_without_rack);
  CHECK_FALSE(plan.next_wakeup()); // the leader gets all the time
  CHECK_FALSE(plan.part_arrived(silent, now));
  CHECK_FALSE(plan.fetch_answered(silent, up_to(20, 20), now, random).ready);
  CHECK_FALSE(plan.take());
  CHECK(plan.troubles().empty());
}

TEST_CASE_METHOD(rack_reader, "nearby: a follower that cannot be reached is waited for only once",
                 "[client][consumer]") {
  const error unconnected{ec::leader_not_available, "not connected"};
  const auto began = now;
  redirect();
  for (int tries = 0; tries < 100 && ask() == follower; ++tries) {
    plan.not_asked(fetch_id, unconnected, now, random);
    now = plan.next_wakeup().value();
  }
  CHECK(now - began >= 1s);
  CHECK(now - began < 1200ms);
  CHECK(plan.troubles().empty());

  now += 10s;
  answer(up_to(11, 11));
  redirect(11);
  REQUIRE(ask() == follower);
  plan.not_asked(fetch_id, unconnected, now, random);
  CHECK(plan.next_wakeup() == now);
  CHECK(ask() == leader_without_rack);
}

TEST_CASE_METHOD(rack_reader, "nearby: a new leader is asked for a replica, but a seek keeps it",
                 "[client][consumer]") {
  redirect();
  REQUIRE(ask() == follower);
  plan.seek(at, 5);
  CHECK_FALSE(plan.next_wakeup());
  CHECK(ask() == follower);
  plan.led_in(at, 2);
  CHECK(answer(up_to(8, 10)).ready);
  CHECK(ask() == leader);
}

TEST_CASE_METHOD(rack_reader, "nearby: the start that has moved since a redirect is looked up again",
                 "[client][consumer]") {
  plan.seek(at, at_start{});
  CHECK_FALSE(ask());
  plan.place_answered(std::exchange(end_id, 0), std::optional<int64_t>{4}, now, random);
  redirect();
  REQUIRE(ask() == follower);
  answer(error{ec::not_leader, "its log begins at offset 6"});
  REQUIRE(ask() == leader_without_rack);
  answer(error{ec::offset_out_of_range, "it begins at offset 6"});
  CHECK_FALSE(plan.take_error());
  CHECK_FALSE(ask());
  CHECK(end_id != 0);
}

TEST_CASE_METHOD(rack_reader, "nearby: only the leader's word puts a reader at the end",
                 "[client][consumer]") {
  const auto redirected_at = now;
  redirect(20);
  CHECK_FALSE(end_as_of());
  REQUIRE(ask() == follower);
  now += 1s;
  answer(up_to(15, 15));
  CHECK_FALSE(end_as_of());
  CHECK(plan.take_from(at).value().end == 20);

  // The question for the end does not hold up the next fetch.
  REQUIRE(ask() == follower);
  const auto first_question = end_id;
  REQUIRE(first_question != 0);
  const auto asked_at = now;
  now += 100ms;
  answer(up_to(20, 20));
  CHECK(end_as_of() == redirected_at);
  REQUIRE(ask() == follower);
  CHECK(end_id == first_question);

  SECTION("the leader agrees") {
    plan.place_answered(end_id, std::optional<int64_t>{20}, now, random);
    CHECK(end_as_of() == asked_at);
  }
  SECTION("the follower is behind") {
    plan.place_answered(end_id, std::optional<int64_t>{25}, now, random);
    CHECK_FALSE(end_as_of());
    CHECK(plan.position(at) == 20);
    now += 500ms;
    answer(up_to(20, 20));
    CHECK_FALSE(end_as_of());
  }
  SECTION("the leader does not tell") {
    CHECK(plan.place_answered(end_id, error{ec::not_leader, "no"}, now, random).refresh);
    now += 500ms;
    answer(up_to(20, 20));
    CHECK(end_as_of() == redirected_at);
    CHECK(ask() == follower);
    CHECK(end_id != first_question);
  }
  SECTION("a seek comes between") {
    plan.seek(at, 30);
    plan.place_answered(end_id, std::optional<int64_t>{20}, now, random);
    CHECK(plan.position(at) == 30);
    CHECK_FALSE(end_as_of());
  }
}

TEST_CASE_METHOD(rack_reader, "nearby: a consumer that polls does not ask the leader for ends",
                 "[client][consumer]") {
  redirect();
  REQUIRE(ask() == follower);
  now += 500ms;
  answer(up_to(10, 10));
  CHECK(ask() == follower);
  CHECK(end_id == 0);
}

} // namespace pessoa::client::test
