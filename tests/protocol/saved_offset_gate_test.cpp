#include "protocol/archive/offset_gate.hpp"

#include "tests/protocol/metadata_fixture.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace pessoa::protocol {

namespace {

struct saved_offset_gate_fixture {
  const partition_key input{topic_id{raw_id(1)}, partition_id{0}};
  const partition_key output{topic_id{raw_id(2)}, partition_id{0}};
  offset_gate gate{std::chrono::seconds{40}};

  static instant at(int64_t seconds) { return instant{} + std::chrono::seconds{seconds}; }
  [[nodiscard]] offsets_reading reading(int64_t seconds, int64_t next) const {
    return {{{"billing", input, offset{next}}}, at(seconds)};
  }
  [[nodiscard]] surveyed_uploads results(int64_t end, int64_t uploaded) const {
    return {{output, peer::upload_progress{offset{end}, offset{uploaded}}}};
  }
  [[nodiscard]] int64_t passed() const {
    return gate.passed() ? gate.passed()->offsets.at(0).next.value() : -1;
  }
};

} // namespace

#define SAVED_OFFSETS_TEST(name)                                                                             \
  TEST_CASE_METHOD(saved_offset_gate_fixture, "saved offsets: " name, "[bucket]")

SAVED_OFFSETS_TEST("they pass when the bucket has all earlier records") {
  gate.advance(reading(0, 10), results(5, 5));
  CHECK(passed() == 10);
  CHECK(!gate.blocked_by());
  gate.advance(reading(40, 20), results(9, 8));
  CHECK(passed() == 10);
  REQUIRE(gate.blocked_by());
  CHECK(gate.blocked_by()->partition == output);
  gate.advance(reading(41, 21), results(10, 9));
  CHECK(passed() == 20);
  gate.advance(reading(42, 22), results(10, 10));
  CHECK(passed() == 22);
  CHECK(!gate.blocked_by());
}

SAVED_OFFSETS_TEST("behind uploads that always lag, they are at most a quarter of an interval older") {
  for (int64_t now = 1; now < 300; ++now) {
    const auto uploaded = now > 40 ? now - 40 : 0;
    gate.advance(reading(now, now), results(now, uploaded));
    REQUIRE(passed() <= uploaded);
    REQUIRE(passed() >= uploaded - 10);
  }
}

SAVED_OFFSETS_TEST("one that moves back and rises again waits for its new results") {
  gate.advance(reading(0, 10), results(5, 5));
  gate.advance(reading(40, 20), results(9, 5));
  CHECK(!gate.rewind({{"billing", input, offset{15}}, {"other", input, std::nullopt}}));
  CHECK(gate.rewind({{"billing", input, offset{2}}, {"billing", input, offset{7}}}));
  gate.advance(reading(80, 20), results(18, 9));
  CHECK(passed() == 2);
  CHECK(gate.passed()->changes == offsets_reading::unknown_changes);
  gate.advance(reading(120, 20), results(18, 18));
  CHECK(passed() == 20);
  CHECK(gate.rewind({{"billing", input, offset{3}}, {"billing", input, std::nullopt}}));
  CHECK(gate.passed()->offsets.empty());
}

SAVED_OFFSETS_TEST("a partition without a leader holds them back, and is named") {
  for (int64_t now = 0; now < 200; now += 10)
    gate.advance(reading(now, 10), {{output, std::nullopt}});
  CHECK(passed() == -1);
  REQUIRE(gate.blocked_by());
  CHECK(gate.blocked_by()->since == at(0));
  gate.advance(reading(200, 30), results(7, 6));
  CHECK(passed() == -1);
  gate.advance(reading(201, 40), results(9, 7));
  CHECK(passed() == 10);
}

SAVED_OFFSETS_TEST("lost records and deleted topics are not waited for") {
  gate.advance(reading(0, 10), results(9, 4));
  SECTION("lost") { gate.advance(reading(1, 10), results(4, 4)); }
  SECTION("deleted") { gate.advance(reading(1, 10), {}); }
  CHECK(passed() == 10);
  CHECK(!gate.blocked_by());
}

SAVED_OFFSETS_TEST("an older reading undoes no seek and no deletion") {
  gate.advance(reading(0, 10), results(5, 0));
  gate.advance(reading(1, 3), results(9, 5));
  CHECK(passed() == 3);
  gate.advance({{}, at(2)}, results(9, 5));
  REQUIRE(gate.passed());
  CHECK(gate.passed()->offsets.empty());
}

SAVED_OFFSETS_TEST("stored ones follow a seek back and a deletion while no reading passes") {
  gate.advance(reading(0, 20), results(5, 0));
  gate.pass(reading(1, 10));
  CHECK(!gate.blocked_by());
  gate.advance(reading(2, 15), results(5, 0));
  CHECK(passed() == 10);
  gate.advance(reading(3, 4), results(5, 0));
  CHECK(passed() == 4);
  gate.advance({{{"other", input, offset{7}}}, at(4)}, results(5, 0));
  CHECK(gate.blocked_by());
  REQUIRE(gate.passed());
  CHECK(gate.passed()->offsets.empty());
}

SAVED_OFFSETS_TEST("stored ones from several objects get the order of the coordinator") {
  const saved_offset audit{"audit", input, offset{1}}, billing{"billing", input, offset{2}};
  gate.pass({{billing, audit}, at(0)});
  gate.limit({audit, {"billing", input, offset{9}}, {"new", input, offset{3}}});
  REQUIRE(gate.passed());
  const std::vector<saved_offset> expected{audit, billing};
  CHECK(gate.passed()->offsets == expected);
}

} // namespace pessoa::protocol
