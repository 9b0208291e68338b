// How a queue hands out records, and how holds end.
#include "tests/protocol/queue_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

TEST_CASE("queue: workers share one batch, each with exactly the records that it has acquired", "[queue]") {
  queue_world w;
  w.produce("-----", GENERATE(compression::none, compression::zstd));
  CHECK(w.fetch("a", 2) == offsets{0, 1});
  CHECK(w.fetch("b", 100, 1) == offsets{2});
  CHECK(w.fetch("c") == offsets{3, 4});
  CHECK(w.fetch("d").empty());
}

TEST_CASE("queue: a batch that is taken whole is sent as it is stored", "[queue]") {
  queue_world w;
  w.produce("-----", compression::zstd);
  CHECK(w.fetch("a").size() == 5);
  CHECK(same_bytes(w.last_fetched.batches, w.batches.front()));
}

TEST_CASE("queue: a compressed batch is cut only when there is memory to expand it", "[queue]") {
  queue_world w;
  w.produce("-----", compression::zstd);
  auto others = w.memory.indexes->charge(w.memory.indexes->limit());
  CHECK(w.fetch("a", 2).empty());
  others = nullptr;
  w.pass(1s);
  CHECK(w.fetch("a", 2) == offsets{0, 1});
}

TEST_CASE("queue: by default it begins at the end of the log", "[queue]") {
  queue_world w{{{"share.auto.offset.reset", "latest"}}};
  w.produce("--");
  CHECK(w.fetch("a").empty());
  w.produce("-");
  w.restart();
  CHECK(w.fetch("a") == offsets{2});
}

TEST_CASE("queue: only the holder acknowledges, and an acceptance can be repeated", "[queue]") {
  queue_world w;
  w.produce("---");
  w.fetch("a", 2);
  w.fetch("b", 1);
  CHECK(w.acknowledge("b", acknowledge_type::accept, 1, 2) == queue_error::not_the_holder);
  CHECK(w.stored_progress().open_count() == 2); // its own record counts
  CHECK(w.acknowledge("a", acknowledge_type::accept, 0, 1) == queue_error::none);
  CHECK(w.acknowledge("a", acknowledge_type::accept, 0, 2) == queue_error::none);
  CHECK(w.acknowledge("a", acknowledge_type::release, 0) == queue_error::not_the_holder);
  CHECK(w.acknowledge("a", acknowledge_type::accept, 3) == queue_error::not_the_holder);
}

TEST_CASE("queue: the delay doubles with each release, until the record is dead", "[queue]") {
  queue_world w{{{"share.retry.backoff.ms", "1000"}, {"share.delivery.count.limit", "3"}}};
  w.produce("-");
  REQUIRE(w.fetch("a") == offsets{0});
  for (const auto delay : {1000ms, 2000ms}) {
    w.acknowledge("a", acknowledge_type::release, 0);
    w.pass(delay - 50ms);
    CHECK(w.fetch("a").empty());
    w.pass(50ms);
    CHECK(w.fetch("a") == offsets{0});
  }
  CHECK(w.last_fetched.acquired.front().deliveries == 3);
  w.acknowledge("a", acknowledge_type::release, 0);
  CHECK(w.stored_progress().dead == 1);
  CHECK(w.stored_progress().open.empty());
}

TEST_CASE("queue: a lock ends unless it is renewed, and closing is a lost delivery", "[queue]") {
  queue_world w;
  w.produce("--");
  w.fetch("a");
  w.pass(20s);
  CHECK(w.acknowledge("a", acknowledge_type::renew, 1) == queue_error::none);
  w.pass(11s);
  CHECK(w.fetch("b") == offsets{0});
  CHECK(w.last_fetched.acquired.front().deliveries == 2);
  w.close("a");
  CHECK(w.fetch("b") == offsets{1});
  CHECK(w.last_fetched.acquired.front().deliveries == 2);
}

TEST_CASE("queue: a record that kills its workers ends as one dead letter, and spares its neighbours",
          "[queue]") {
  constexpr int64_t poison = 7;
  queue_world w{
      {{"errors.deadletterqueue.topic.name", "dead"}, {"errors.deadletterqueue.copy.record.enable", "true"}}};
  w.produce("0123456789");
  std::set<int64_t> accepted;
  for (int round = 0; round < 30; ++round) {
    const auto got = w.fetch("a");
    if (std::ranges::count(got, poison) > 0) {
      w.crash("a");
      continue;
    }
    for (const auto each : got) {
      CHECK(w.acknowledge("a", acknowledge_type::accept, each) == queue_error::none);
      CHECK(accepted.insert(each).second);
    }
  }
  CHECK(accepted.size() == 9);
  REQUIRE(w.letters.size() == 1);
  CHECK(w.letters.front().key == "7");
  CHECK(header_of(w.letters.front(), "offset") == "7");
  CHECK(header_of(w.letters.front(), "delivery.count") == "5");
}

TEST_CASE("queue: a stuck record takes one place among the open ones, however far the others get",
          "[queue]") {
  queue_world w{{{"share.partition.max.record.locks", "3"}}};
  w.produce(std::string(101, '-'));
  REQUIRE(w.fetch("stuck", 1) == offsets{0});
  for (int64_t next = 1; next < 101; next += 2) {
    REQUIRE(w.fetch("a") == offsets{next, next + 1});
    w.acknowledge("a", acknowledge_type::accept, next, next + 1);
  }
  CHECK(w.stored_progress().start() == offset{0});
  CHECK(w.stored_progress().open_count() == 1);
}

TEST_CASE("queue: with order by key, a record waits for the earlier ones of its key", "[queue]") {
  queue_world w{{{"share.order", "key"}}};
  w.produce("aab--a");
  CHECK(w.fetch("a") == offsets{0, 2, 3, 4});
  w.acknowledge("a", acknowledge_type::release, 0);
  CHECK(w.fetch("b") == offsets{0});
  SECTION("also after a failover") {
    w.restart();
    CHECK(w.fetch("b").empty());
  }
  w.acknowledge("b", acknowledge_type::accept, 0);
  CHECK(w.fetch("c") == offsets{1});
}

TEST_CASE("queue: records that retention or compaction removes are counted as expired", "[queue]") {
  queue_world w;
  w.produce("ab");
  w.produce("cde");
  REQUIRE(w.fetch("a") == offsets{0, 1});
  REQUIRE(w.fetch("a") == offsets{2, 3, 4});
  w.close("a");
  w.pass(2s); // nothing is cached any more
  w.first_offset = offset{2};
  w.batches.back() =
      filter_batch(
          w.batches.back(), [](const stored_record& record) { return record.at != offset{3}; }, timestamp{0})
          .value()
          .data;
  CHECK(w.fetch("a") == offsets{2, 4});
  CHECK(w.stored_progress().expired == 3);
}

TEST_CASE("queue: wrong settings are refused with their range", "[queue]") {
  const auto refusal = [](const char* name, const char* value) {
    return p::queue_config::parse({{name, value}}).error().message;
  };
  CHECK_THAT(refusal("share.delivery.count.limit", "1"), Catch::Contains("from 2 to 1000"));
  CHECK_THAT(refusal("share.oder", "key"), Catch::Contains("share.order"));
  CHECK_THAT(refusal("errors.deadletterqueue.topic.name", "__consumer_offsets"), Catch::Contains("internal"));
  for (const auto* wrong : {"by_duration:", "by_duration:P", "by_duration:PT", "by_duration:PT-1H",
                            "by_duration:P1H", "by_duration:PinfD", "oldest"})
    CHECK_THAT(refusal("share.auto.offset.reset", wrong), Catch::Contains("PT1H"));
  CHECK(p::queue_config::parse({{"share.auto.offset.reset", "by_duration:P1DT2H0.5S"}}).value().from_age
        == 26h + 500ms);
}
