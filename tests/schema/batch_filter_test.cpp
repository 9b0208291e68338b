// Records taken out of a batch, and what readers make of the rest.
#include "schema/batch/batch_filter.hpp"

#include "tests/schema/batch_tools.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <set>

using namespace pessoa;
using namespace pessoa::test;

namespace {

const std::vector<owned_record> four = {{1000, "a", "1", {{"h", "x"}}},
                                        {900, "b", "2", {}},
                                        {1300, "a", std::nullopt, {}},
                                        {1200, std::nullopt, "4", {}}};

raw stored(compression codec = compression::none, const batch_identity& producer = {}) {
  auto batch = build(four, codec, producer);
  stamp_batch(batch.data(), offset{100}, leader_epoch{7});
  return batch;
}

std::map<int64_t, owned_record> read(byte_view batch) {
  std::map<int64_t, owned_record> out;
  auto reader = batch_reader::open(batch).value();
  while (auto next = reader.next().value())
    out.emplace(next->at.value(), owned_record::of(next->record));
  return out;
}

filtered_batch keep(byte_view batch, std::set<int64_t> offsets, timestamp horizon = timestamp{50'000}) {
  return filter_batch(
             batch, [&](const stored_record& r) { return offsets.contains(r.at.value()); }, horizon)
      .value();
}

} // namespace

TEST_CASE("batch filter: what stays is where it was, in the place that the batch had", "[schema][filter]") {
  for (auto codec :
       {compression::none, compression::gzip, compression::snappy, compression::lz4, compression::zstd}) {
    auto batch = stored(codec, {producer_id{5}, producer_epoch{1}, 40});
    auto left = keep(batch, {101, 103});
    REQUIRE(left.changed);
    CHECK(left.records == 2);
    CHECK(batch_crc_matches(left.data));
    auto header = parse_batch_header(left.data).value();
    CHECK(header.size() == left.data.size());
    CHECK(header.base_offset == offset{100});
    CHECK(header.next_offset() == offset{104});
    CHECK(header.epoch == leader_epoch{7});
    CHECK(header.producer == producer_id{5});
    CHECK(header.last_sequence() == 43);
    CHECK(header.max_timestamp == timestamp{1200});
    CHECK(read(left.data) == std::map<int64_t, owned_record>{{101, four[1]}, {103, four[3]}});
    // And once more, of what is left.
    CHECK(read(keep(left.data, {103}).data) == std::map<int64_t, owned_record>{{103, four[3]}});
  }
}

TEST_CASE("batch filter: a batch of which all stays is not built anew", "[schema][filter]") {
  auto batch = build({{1, "a", "1", {}}, {2, "b", "2", {}}});
  auto left = keep(batch, {0, 1});
  CHECK_FALSE(left.changed);
  CHECK(left.data.empty());
  CHECK(left.records == 2);
}

TEST_CASE("batch filter: a tombstone that is seen first gets its horizon, and no record another time",
          "[schema][filter]") {
  auto left = keep(stored(), {100, 101, 102, 103}, timestamp{5'000'000'000});
  REQUIRE(left.changed);
  CHECK(delete_horizon(parse_batch_header(left.data).value()) == timestamp{5'000'000'000});
  auto all = read(left.data);
  REQUIRE(all.size() == 4);
  for (int64_t i = 0; i < 4; ++i)
    CHECK(all.at(100 + i) == four[static_cast<size_t>(i)]);
  CHECK(parse_batch_header(left.data)->max_timestamp == timestamp{1300});
  // The first horizon counts.
  CHECK_FALSE(keep(left.data, {100, 101, 102, 103}, timestamp{6'000'000'000}).changed);
  CHECK(delete_horizon(parse_batch_header(keep(left.data, {102}).data).value()) == timestamp{5'000'000'000});
}

TEST_CASE("batch filter: a batch without records keeps its place and its producer", "[schema][filter]") {
  auto left = keep(stored(compression::lz4, {producer_id{5}, producer_epoch{1}, 40}), {});
  CHECK(left.records == 0);
  auto header = parse_batch_header(left.data).value();
  CHECK(left.data.size() == batch_header_size);
  CHECK(batch_crc_matches(left.data));
  CHECK(header.next_offset() == offset{104});
  CHECK(header.last_sequence() == 43);
  CHECK_FALSE(is_gap(header)); // somebody may still repeat it
  CHECK(read(left.data).empty());
}

TEST_CASE("batch filter: without its front a batch begins later, with the same records behind",
          "[schema][filter]") {
  for (auto codec : {compression::none, compression::zstd}) {
    auto batch = stored(codec, {producer_id{5}, producer_epoch{1}, INT32_MAX - 1});
    for (int64_t from = 101; from < 104; ++from) {
      auto left = without_front(batch, offset{from}).value();
      CHECK(batch_crc_matches(left));
      auto header = parse_batch_header(left).value();
      CHECK(header.base_offset == offset{from});
      CHECK(header.next_offset() == offset{104});
      CHECK(header.last_sequence() == parse_batch_header(batch)->last_sequence());
      auto expected = read(batch);
      expected.erase(expected.begin(), expected.lower_bound(from));
      CHECK(read(left) == expected);
    }
  }
  auto gap = without_front(make_gap(offset{5}, offset{9}, leader_epoch{2}), offset{7}).value();
  CHECK(gap == make_gap(offset{7}, offset{9}, leader_epoch{2}));
}

TEST_CASE("batch filter: a gap is a batch without records that nobody sent", "[schema][filter]") {
  auto gap = make_gap(offset{5}, offset{5} + gap_offsets_max, leader_epoch{2});
  auto header = parse_batch_header(gap).value();
  CHECK(is_gap(header));
  CHECK(batch_crc_matches(gap));
  CHECK(header.base_offset == offset{5});
  CHECK(header.next_offset() == offset{5} + gap_offsets_max);
  CHECK(header.epoch == leader_epoch{2});
  CHECK(read(gap).empty());
  CHECK_FALSE(is_gap(parse_batch_header(stored()).value()));
}

TEST_CASE("batch filter: a batch that contradicts itself is refused", "[schema][filter]") {
  auto keep_all = [](const stored_record&) { return true; };
  auto batch = stored();
  batch.pop_back();
  CHECK(filter_batch(batch, keep_all, timestamp{1}).error().code == ec::corrupt_message);
  batch = stored();
  store_be<int32_t>(batch.data() + 57, 5); // one record more than there is
  CHECK(filter_batch(batch, keep_all, timestamp{1}).error().code == ec::invalid_record);
  store_be<int32_t>(batch.data() + 57, 3);
  CHECK(filter_batch(batch, keep_all, timestamp{1}).error().code == ec::invalid_record);
}

TEST_CASE("batch: a reader refuses offsets that go back or pass the batch's last", "[schema][filter]") {
  auto left = keep(stored(), {101, 103}).data;
  store_be<int32_t>(left.data() + 23, 2); // the last offset is 102
  auto reader = batch_reader::open(left).value();
  CHECK(reader.next().ok());
  CHECK(reader.next().error().code == ec::invalid_record);
  store_be<int32_t>(left.data() + 23, 0); // fewer offsets than records
  CHECK(batch_reader::open(left).error().code == ec::invalid_record);
}
