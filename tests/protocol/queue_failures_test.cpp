// A queue whose leader, coordinator or dead-letter topic fails.
#include "tests/protocol/queue_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

share_settings with_dead_letters() {
  return {{"errors.deadletterqueue.topic.name", "dead"},
          {"errors.deadletterqueue.copy.record.enable", "true"}};
}

} // namespace

TEST_CASE("queue: deliveries and acknowledgements are answered only after their store", "[queue]") {
  queue_world w;
  w.produce("--");
  w.fetch("a", 1);
  w.holds = queue_world::is_call<peer::store_progress>;
  const auto accepting = w.send_acknowledgement("a", acknowledge_type::accept, 0, 0);
  const auto fetching = w.send_fetch("b", 1);
  w.pass(4s);
  CHECK_FALSE(w.answered(accepting));
  CHECK_FALSE(w.answered(fetching));
  SECTION("which comes") {
    w.release_tasks();
    CHECK(w.answer_of(accepting).acknowledge_error == queue_error::none);
    CHECK(w.answer_of(fetching).acquired.size() == 1);
  }
  SECTION("or as unknown and empty") {
    w.pass(1s);
    CHECK(w.answer_of(accepting).acknowledge_error == queue_error::timed_out);
    CHECK(w.answer_of(fetching).acquired.empty());
    w.release_tasks();
    CHECK(w.fetch("b") == offsets{1});
    CHECK(w.last_fetched.acquired.front().deliveries == 1);
  }
}

TEST_CASE("queue: after a failover exactly the records that were not accepted return", "[queue]") {
  queue_world w;
  w.produce("------");
  w.fetch("a");
  for (const int64_t each : {0, 2, 4})
    w.acknowledge("a", acknowledge_type::accept, each);
  w.coordinator.fail_over();
  w.restart();
  CHECK(w.fetch("b").empty()); // their worker may still come
  w.pass(p::open_records::lock_after_claim);
  CHECK(w.fetch("b") == offsets{1, 3, 5});
}

TEST_CASE("queue: a deposed leader confirms and delivers nothing", "[queue]") {
  queue_world w;
  w.produce("--");
  w.fetch("a", 1);
  w.coordinator.ask<peer::queue_answer>(
      p::share_request{"q", peer::queue_request{peer::claim_partition{at(0), leader_epoch{9}, 1}}});
  SECTION("an acceptance") {
    CHECK(w.acknowledge("a", acknowledge_type::accept, 0) == queue_error::not_leader);
  }
  CHECK(w.fetch("b").empty());
  CHECK(w.stored_progress().end == offset{1});
  CHECK(w.stored_progress().open_count() == 1);
}

TEST_CASE("queue: records that take the offsets of lost ones do not count as done", "[queue]") {
  queue_world w;
  w.produce("--");
  w.produce("--");
  w.fetch("a", 2);
  w.fetch("a", 2);
  w.acknowledge("a", acknowledge_type::accept, 0, 3);
  w.batches.pop_back();
  w.restart();
  w.produce("---");
  CHECK(w.fetch("a") == offsets{2, 3, 4});
}

TEST_CASE("queue: a record gets one dead letter, wherever its leader fails", "[queue]") {
  queue_world w{with_dead_letters()};
  w.produce("abc");
  w.fetch("a");
  SECTION("before the append") { w.holds = queue_world::is_call<peer::append_letters>; }
  SECTION("after it") { w.loses_letter_answers = true; }
  w.acknowledge("a", acknowledge_type::reject, 0, 1);
  w.acknowledge("a", acknowledge_type::reject, 2);
  REQUIRE(w.stored_progress().letters.intent.size() == 2);
  w.restart();
  w.loses_letter_answers = false;
  w.release_tasks();
  CHECK(w.fetch("b").empty());
  REQUIRE(w.letters.size() == 3);
  CHECK(w.letters.back().key == "c");
  CHECK(header_of(w.letters.back(), "message") == "Offset rejected by client.");
  CHECK(w.stored_progress().dead == 3);
}

TEST_CASE("queue: letters that may be written already keep their topic when the setting changes", "[queue]") {
  queue_world w{with_dead_letters()};
  w.produce("a");
  w.fetch("a");
  w.loses_letter_answers = true;
  w.acknowledge("a", acknowledge_type::reject, 0);
  w.configure({{"errors.deadletterqueue.topic.name", "other"}});
  w.pass(2s);
  w.loses_letter_answers = false;
  w.pass(3s);
  CHECK(w.letters.size() == 1);
  CHECK(w.stored_progress().dead == 1);
}

TEST_CASE("queue: records stay dying while their dead-letter topic is missing", "[queue]") {
  queue_world w{with_dead_letters()};
  w.has_dead_topic = false;
  w.produce("a");
  w.fetch("a");
  w.acknowledge("a", acknowledge_type::reject, 0);
  w.pass(1min);
  CHECK_THAT(w.dispatcher->trouble(), Catch::Contains("no topic dead"));
  CHECK(w.stored_progress().open_count() == 1);
  w.has_dead_topic = true;
  w.pass(1s);
  CHECK(w.letters.size() == 1);
  CHECK(w.dispatcher->trouble().empty());
}

TEST_CASE("queue: letters that cannot be written hold no memory between their attempts", "[queue]") {
  queue_world w{with_dead_letters()};
  w.memory.letters = std::make_shared<p::memory_account>(2);
  w.restart();
  w.produce("a");
  w.fetch("a");
  w.loses_letter_answers = true;
  w.acknowledge("a", acknowledge_type::reject, 0);
  CHECK(w.letters.size() == 1);
  CHECK_FALSE(w.memory.letters->is_full());
}

TEST_CASE("queue: a dead-letter topic that was named a moment ago gets the letter", "[queue]") {
  queue_world w;
  w.produce("a");
  w.fetch("a");
  w.configure(with_dead_letters());
  w.acknowledge("a", acknowledge_type::reject, 0);
  CHECK(w.letters.size() == 1);
}

TEST_CASE("queue: a dispatcher ends after five minutes without work", "[queue]") {
  queue_world w;
  w.produce("-");
  w.fetch("a");
  w.pass(6min);
  CHECK_FALSE(w.dispatcher->is_finished());
  w.close("a");
  w.pass(4min);
  CHECK_FALSE(w.dispatcher->is_finished());
  w.pass(1min);
  CHECK(w.dispatcher->is_finished());
}
