#include "schema/batch/record_page.hpp"

#include "schema/batch/batch_filter.hpp"
#include "tests/schema/batch_tools.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::test;

namespace {

const std::string text(1000, 'v');
const std::vector<owned_record> three = {{10, "k", text, {{"h", "x"}, {"null", std::nullopt}}},
                                         {11, std::nullopt, "", {}},
                                         {12, "", std::nullopt, {}}};

void append(raw& log, raw batch, int64_t base, int32_t epoch) {
  stamp_batch(batch.data(), offset{base}, leader_epoch{epoch});
  log.insert(log.end(), batch.begin(), batch.end());
}

// Offsets 0 to 2 in epoch 1, and 3 to 5 in epoch 2.
raw two_batches(compression codec = compression::none) {
  raw log;
  append(log, build(three, codec), 0, 1);
  append(log, build(three, codec), 3, 2);
  return log;
}

} // namespace

TEST_CASE("record page: records of every codec are decoded from the given offset on", "[schema][page]") {
  auto codec = GENERATE(compression::none, compression::gzip, compression::snappy, compression::lz4,
                        compression::zstd);
  auto log = two_batches(codec);
  REQUIRE(parse_batch_header(log).value().codec() == codec);
  auto page = read_record_page(log, offset{2}, {}).value();
  REQUIRE(page.records.size() == 4);
  CHECK(page.next == offset{6});
  CHECK(page.last_epoch == leader_epoch{2});
  auto& tombstone = page.records[0];
  CHECK(tombstone.at == offset{2});
  CHECK(tombstone.epoch == leader_epoch{1});
  CHECK(tombstone.key == "");
  CHECK_FALSE(tombstone.value.has_value());
  auto& full = page.records[1];
  CHECK(full.time == timestamp{10});
  CHECK(full.value == text);
  REQUIRE(full.headers.size() == 2);
  CHECK(full.headers[0].value == "x");
  CHECK_FALSE(full.headers[1].value.has_value());
}

TEST_CASE("record page: a page ends at its limits, but has at least one record", "[schema][page]") {
  auto log = two_batches(compression::zstd);
  auto first_bytes = page_bytes(three[0].view());
  CHECK(read_record_page(log, offset{0}, {.records_max = 4}).value().next == offset{4});
  CHECK(read_record_page(log, offset{0}, {.records_max = 0}).value().next == offset{1});
  CHECK(read_record_page(log, offset{0}, {.bytes_max = 1}).value().next == offset{1});
  auto page = read_record_page(log, offset{0}, {.bytes_max = 2 * first_bytes}).value();
  CHECK(page.next == offset{3});
  CHECK(page.last_epoch == leader_epoch{1});
}

TEST_CASE("record page: an oversized record ends a page, and fails the next one", "[schema][page]") {
  auto log = two_batches();
  const page_limits limits{.record_bytes_max = 500};
  CHECK(read_record_page(log, offset{1}, limits).value().next == offset{3});
  auto failure = read_record_page(log, offset{3}, limits).error();
  CHECK(failure.code == ec::message_too_large);
  CHECK_THAT(failure.message, Catch::Contains("continue at offset 4"));
}

TEST_CASE("record page: the next offset passes over what compaction removed", "[schema][page]") {
  auto gap = make_gap(offset{0}, offset{50}, leader_epoch{1});
  auto page = read_record_page(gap, offset{7}, {}).value();
  CHECK(page.records.empty());
  CHECK(page.next == offset{50});
  CHECK(read_record_page({}, offset{7}, {}).value().next == offset{7});
}

TEST_CASE("record page: a truncated batch is an error", "[schema][page]") {
  auto log = two_batches();
  log.pop_back();
  CHECK(read_record_page(log, offset{0}, {}).error().code == ec::corrupt_message);
}
