// The requests that only Pessoa's own clients send to a dispatcher: with their own locks, and to retry dead letters.
#include "tests/protocol/queue_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

using p::retry_outcome;
using retry_outcomes = std::vector<retry_outcome>;

struct native_world : queue_world {
  explicit native_world(share_settings settings = {}) : queue_world{with_letters(std::move(settings))} {
    allow_stores();
  }

  // Stores have a rate limit, and time stands still between requests.
  void allow_stores() { pass(100ms); }

  static share_settings with_letters(share_settings settings) {
    settings.emplace(dead_letter_topic_setting, "dead");
    return settings;
  }

  p::request_id send_work(size_t records, std::vector<p::acknowledgement> acknowledgements = {}) {
    p::worker_request asked;
    asked.lock = 3s;
    asked.added = {at(0)};
    asked.fetch = {records, SIZE_MAX};
    asked.wait_until = coordinator.now + 1s;
    if (!acknowledgements.empty()) asked.acknowledgements[at(0)] = std::move(acknowledgements);
    return send("native", std::move(asked));
  }
  p::partition_answer tell(acknowledge_type type, int64_t record, int16_t deliveries = 1,
                           std::string reason = {}) {
    return answer_of(send_work(0, {{offset{record}, offset{record}, type, deliveries, std::move(reason)}}));
  }

  // Of all letters.
  p::request_id send_retry(int64_t series) {
    p::worker_request asked;
    asked.retry = {at(0), dead_topic, series};
    for (int64_t index = 0; index < std::ssize(letters); ++index)
      asked.retry->letters.push_back(
          {offset{index}, offset{std::stoll(header_of(letters[static_cast<size_t>(index)], "offset"))}});
    return send("retry", std::move(asked));
  }
  p::request_id send_retry() { return send_retry(std::stoll(header_of(letters.back(), "series"))); }
  retry_outcomes retry() { return answer_of(send_retry()).retried; }

  void kill_records(std::string_view keys) {
    const auto first = log_end().value();
    produce(keys);
    REQUIRE(fetch("a").size() == keys.size());
    REQUIRE(acknowledge("a", acknowledge_type::reject, first, log_end().value() - 1) == queue_error::none);
  }
};

} // namespace

TEST_CASE("queue: a native worker's lock is its own, from the answer or renewal", "[queue]") {
  native_world w;
  w.produce("--");
  REQUIRE(w.answer_of(w.send_work(2)).acquired.size() == 1);
  w.pass(2s);
  CHECK(w.tell(acknowledge_type::renew, 1).refused.empty());
  CHECK(w.fetch("b").empty());
  w.pass(1100ms);
  CHECK(w.fetch("b") == offsets{0});
  CHECK(w.tell(acknowledge_type::renew, 0).refused == std::vector{offset{0}});
}

TEST_CASE("queue: an acknowledgement of an earlier delivery does not apply to a later one", "[queue]") {
  native_world w;
  w.produce("-");
  w.send_work(1);
  w.tell(acknowledge_type::release, 0);
  CHECK(w.answer_of(w.send_work(1)).acquired.front().deliveries == 2);
  CHECK(w.tell(acknowledge_type::release, 0, 1).refused == std::vector{offset{0}});
  CHECK(w.tell(acknowledge_type::give_back, 0, 2).refused.empty());
  CHECK(w.answer_of(w.send_work(1)).acquired.front().deliveries == 2);
}

TEST_CASE("queue: a native renewal claims at a new leader, and lets a fetch wait", "[queue]") {
  native_world w;
  w.produce("-");
  w.send_work(1);
  w.restart();
  w.allow_stores();
  CHECK(w.tell(acknowledge_type::renew, 0).acknowledge_error == queue_error::not_leader);
  const auto waiting = w.send_work(1);
  CHECK(w.tell(acknowledge_type::renew, 0).acknowledge_error == queue_error::none);
  CHECK_FALSE(w.answered(waiting));
  CHECK(w.tell(acknowledge_type::accept, 0).acknowledge_error == queue_error::none);
  CHECK(w.stored_progress().open.empty());
}

TEST_CASE("queue: a letter has the reason of the acknowledgement that ended its record", "[queue]") {
  native_world w{{{"share.delivery.count.limit", "2"}}};
  w.produce("--");
  w.send_work(2);
  w.tell(acknowledge_type::reject, 0, 1, "no such address");
  w.tell(acknowledge_type::release, 1, 1, "first");
  w.send_work(1);
  w.tell(acknowledge_type::release, 1, 2, "second");
  REQUIRE(w.letters.size() == 2);
  CHECK(header_of(w.letters[0], "message") == "Offset rejected by client. no such address");
  CHECK(header_of(w.letters[1], "message") == "Offset delivery count exceeded the threshold. second");
}

TEST_CASE("queue: a retry reopens each record once, also at a new leader", "[queue]") {
  native_world w;
  w.kill_records("ab");
  CHECK(w.retry() == retry_outcomes(2, retry_outcome::retried));
  CHECK(w.stored_progress().dead == 0);
  CHECK(w.fetch("a") == offsets{0, 1});
  CHECK(w.last_fetched.acquired.front().deliveries == 1);
  w.acknowledge("a", acknowledge_type::accept, 0, 1);
  w.restart();
  w.allow_stores();
  CHECK(w.answer_of(w.send_retry()).acknowledge_error == queue_error::not_leader);
  CHECK(w.retry() == retry_outcomes(2, retry_outcome::retried));
  CHECK(w.fetch("a").empty());
}

TEST_CASE("queue: a selected letter is retried alone, and not again with the others at a new leader",
          "[queue]") {
  native_world w;
  w.kill_records("abc");
  p::worker_request asked;
  asked.retry = {at(0),
                 native_world::dead_topic,
                 std::stoll(header_of(w.letters.back(), "series")),
                 {{offset{1}, offset{1}, offset{1}}}};
  const auto sent = w.send("retry", std::move(asked));
  CHECK(w.answer_of(sent).retried == retry_outcomes{retry_outcome::retried});
  CHECK(w.fetch("a") == offsets{1});
  w.acknowledge("a", acknowledge_type::accept, 1, 1);
  w.restart();
  w.allow_stores();
  CHECK(w.answer_of(w.send_retry()).acknowledge_error == queue_error::not_leader);
  CHECK(w.retry().size() == 3);
  CHECK(w.fetch("a") == offsets{0, 2});
  CHECK_FALSE(w.stored_progress().retries.has_ranges());
}

TEST_CASE("queue: a retry is answered only after a store, even if it changes nothing", "[queue]") {
  native_world w;
  w.kill_records("a");
  if (GENERATE(false, true)) w.retry();
  w.holds = queue_world::is_call<peer::store_progress>;
  const auto asked = w.send_retry();
  CHECK_FALSE(w.answered(asked));
  w.release_tasks();
  CHECK(w.answer_of(asked).retried.size() == 1);
}

TEST_CASE("queue: a retry waits for room, and while the record is dying", "[queue]") {
  native_world w{{{"share.partition.max.record.locks", "2"}}};
  w.kill_records("ab");
  w.loses_letter_answers = true;
  w.kill_records("c");
  CHECK(w.retry().size() == 1);
  CHECK(w.fetch("a") == offsets{0});
  w.acknowledge("a", acknowledge_type::accept, 0);
  CHECK(w.retry().size() == 2);
  CHECK(w.fetch("a") == offsets{1});
  w.acknowledge("a", acknowledge_type::accept, 1);
  CHECK(w.retry().size() == 2);
  w.loses_letter_answers = false;
  w.pass(4s);
  CHECK(w.retry().size() == 3);
  CHECK(w.fetch("a") == offsets{2});
}

TEST_CASE("queue: a retry tells of expired records and foreign letters, and reopens neither", "[queue]") {
  native_world w;
  w.kill_records("ab");
  CHECK(w.answer_of(w.send_retry(7)).retried == retry_outcomes(2, retry_outcome::foreign));
  CHECK(w.fetch("a").empty());
  w.first_offset = offset{1};
  for (int repetition = 0; repetition < 2; ++repetition)
    CHECK(w.retry() == retry_outcomes{retry_outcome::expired, retry_outcome::retried});
  CHECK(w.fetch("a") == offsets{1});
  CHECK(std::pair{w.stored_progress().dead, w.stored_progress().expired}
        == std::pair<int64_t, int64_t>{0, 1});
}

TEST_CASE("queue: a record that has died again after a seek is not dead after a retry", "[queue]") {
  native_world w;
  w.kill_records("a");
  w.close("a");
  w.pass(3s);
  // It finds no letter, as in a dead-letter topic that the queue had earlier.
  const p::seek_queue seek{.positions = {{at(0), offset{0}}},
                           .letters = {{at(0), {w.stored_progress().letters}}}};
  REQUIRE(w.coordinator.ask<p::group_acknowledged>(p::share_request{"q", seek}).error == group_error::none);
  w.restart();
  w.allow_stores();
  CHECK(w.fetch("a") == offsets{0});
  w.acknowledge("a", acknowledge_type::reject, 0);
  CHECK(w.retry().size() == 2);
  CHECK(w.stored_progress().dead == 0);
  CHECK(w.fetch("a") == offsets{0});
}

TEST_CASE("queue: closing costs our own workers only the deliveries that they release", "[queue]") {
  using ranges = std::vector<p::acquired_range>;
  native_world w;
  w.produce("--");
  REQUIRE(w.answer_of(w.send_work(2)).acquired == ranges{{offset{0}, offset{1}, 1}});
  p::worker_request closing;
  closing.lock = 3s;
  closing.epoch = p::worker_request::closes;
  closing.acknowledgements[at(0)] = {{offset{0}, offset{0}, acknowledge_type::release, 1}};
  w.allow_stores();
  w.send("native", std::move(closing));
  w.allow_stores();
  CHECK(w.answer_of(w.send_work(2)).acquired == ranges{{offset{0}, offset{0}, 2}, {offset{1}, offset{1}, 1}});
}

TEST_CASE("queue: a worker gets nothing beside a suspect that would die of its crash", "[queue]") {
  native_world w{{{"share.delivery.count.limit", "3"}}};
  w.produce("-");
  for (int crash = 0; crash < 2; ++crash) {
    CHECK(w.fetch("a") == offsets{0});
    w.crash("a");
  }
  w.produce("-");
  CHECK(w.fetch("a") == offsets{0});
  CHECK(w.fetch("a").empty());
  w.acknowledge("a", acknowledge_type::accept, 0);
  CHECK(w.fetch("a") == offsets{1});
}

TEST_CASE("queue: a letter below the mark of a topic that has lost its tail is retried", "[queue]") {
  native_world w;
  w.kill_records("ab");
  w.retry();
  w.fetch("a");
  w.acknowledge("a", acknowledge_type::accept, 0, 1);
  w.letters.resize(1);
  w.kill_records("c");
  w.retry();
  CHECK(w.fetch("a") == offsets{2});
}

TEST_CASE("queue: a retried record waits while a later one with its key is held", "[queue]") {
  native_world w{{{"share.order", "key"}}};
  w.kill_records("a");
  w.produce("aa");
  CHECK(w.fetch("a") == offsets{1});
  w.retry();
  CHECK(w.fetch("b").empty());
  w.acknowledge("a", acknowledge_type::accept, 1);
  CHECK(w.fetch("b") == offsets{0});
}
