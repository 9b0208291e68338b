#include "protocol/partition/cold_read_pacer.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace std::chrono_literals;

namespace {

struct cold_read_fixture {
  static constexpr uint64_t read_bytes = 1U << 20;
  protocol::cold_read_pacer pacer;
  instant now = instant{} + 1h;
  uint64_t written_total = 0;

  cold_read_fixture() { pacer.set_share(25); }

  // Reads for `takes`, and waits for the answer. Returns the pause.
  duration read(duration takes, uint64_t written_meanwhile = 1) {
    const auto ended = now + takes;
    written_total += written_meanwhile;
    now = pacer.send_at({now, ended, read_bytes, written_total});
    return now - ended;
  }
};

} // namespace

TEST_CASE_METHOD(cold_read_fixture, "cold reads: they get their share of the time while the node writes") {
  CHECK(read(2ms) == 6ms);
  CHECK(read(4ms) == 12ms);
  now += 1s; // unused time is not saved up
  CHECK(read(2ms) == 6ms);
}

TEST_CASE_METHOD(cold_read_fixture, "cold reads: short pauses add up, and long ones are bounded") {
  CHECK(read(200us) == 0us);
  CHECK(read(200us) == 1200us);
  CHECK(read(5s) == protocol::cold_read_pacer::pause_max);
}

TEST_CASE_METHOD(cold_read_fixture, "cold reads: the time of overlapping reads counts once") {
  CHECK(pacer.send_at({now, now + 4ms, read_bytes, 1}) == now + 16ms);
  CHECK(pacer.send_at({now, now + 5ms, read_bytes, 1}) == now + 20ms);
}

TEST_CASE_METHOD(cold_read_fixture, "cold reads: nothing pauses without writes, or with a share of 100") {
  CHECK(read(2ms, 0) == 0ms);
  CHECK(read(2ms) == 6ms);
  SECTION("the writes have ended") {
    now += protocol::cold_read_pacer::idle_after;
    CHECK(read(2ms, 0) == 0ms);
  }
  SECTION("a share of 100") {
    pacer.set_share(100);
    CHECK(read(2ms) == 0ms);
  }
}

TEST_CASE_METHOD(cold_read_fixture,
                 "cold reads: twice the written bytes are free, so a consumer catches up") {
  CHECK(read(2ms, read_bytes) == 0ms);
  CHECK(read(2ms, 0) == 0ms);
  CHECK(read(2ms, 0) == 6ms);
  CHECK(read(2ms, uint64_t{1} << 40) == 0ms);
  for (auto left = protocol::cold_read_pacer::free_bytes_max - read_bytes; left > 0; left -= read_bytes)
    REQUIRE(read(2ms) == 0ms);
  CHECK(read(2ms) > 0ms);
}
