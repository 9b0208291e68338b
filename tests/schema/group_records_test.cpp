#include "schema/records/consumer_assignment.hpp"
#include "schema/records/group_records.hpp"
#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

result<group_record> read(const encoded_group_record& record) {
  std::optional<byte_view> value;
  if (record.value) value = *record.value;
  return decode_group_record(record.key, value);
}

const topic_id topic{{7, 1, 2}};

const std::vector<group_record> examples = {
    group_barrier{},
    generations_passed{12},
    group_changed{"g", 3, "consumer", "range", "c-1-1", true, timestamp{1'700'000'000'000}},
    group_changed{"", -1, "", "", "", false, no_timestamp},
    group_removed{"g"},
    group_member_changed{"g", "c-1-1", "instance", "c", "/127.0.0.1", 10'000, 60'000, std::string("\0\1", 2)},
    group_member_changed{"g", "c-1-1", std::nullopt, "", "", 0, INT32_MAX, ""},
    group_member_removed{"g", "c-1-1"},
    offset_committed{"g", {topic, partition_id{9}}, offset{INT64_MAX}, leader_epoch{4}, "note", timestamp{5}},
    offset_removed{"g", {topic, partition_id{9}}},
    reconciled_member_changed{"g",
                              "m",
                              "i",
                              "rack",
                              "c",
                              "/127.0.0.1",
                              300'000,
                              {"t", "u"},
                              "logs.*",
                              "range",
                              7,
                              6,
                              {{topic, partition_id{0}}, {topic, partition_id{9}}},
                              {{topic, partition_id{3}}},
                              {},
                              10'000},
    reconciled_member_changed{"g", "m", std::nullopt, std::nullopt, "", "", 0, {}, "", "", -2, 0, {}, {}, {}},
    reconciled_member_removed{"g", "m"},
    group_topic_noted{"g", "t", topic, 3},
    group_topic_forgotten{"g", "t"},
};

} // namespace

TEST_CASE("group records: each is read as it was written", "[groups]") {
  for (auto& record : examples) {
    auto got = read(encode(record));
    REQUIRE(got.ok());
    CHECK(*got == record);
  }
}

TEST_CASE("group records: a record and its removal have one key", "[groups]") {
  CHECK(encode(examples[2]).key == encode(examples[4]).key);
  CHECK(encode(examples[5]).key == encode(examples[7]).key);
  CHECK(encode(examples[8]).key == encode(examples[9]).key);
  CHECK(encode(examples[10]).key == encode(examples[12]).key);
}

// Earlier releases did not write the last field of a member to whom the coordinator assigns.
bool without_session(const group_record& record, const result<group_record>& got) {
  auto* member = std::get_if<reconciled_member_changed>(&record);
  if (member == nullptr || !got.ok()) return false;
  auto older = *member;
  older.session_ms = 0;
  return *got == group_record{older};
}

TEST_CASE("group records: a member of an earlier release is read", "[groups]") {
  auto written = encode(examples[10]);
  written.value->resize(written.value->size() - 3); // 10,000 as a varint
  CHECK(without_session(examples[10], read(written)));
}

TEST_CASE("group records: what is cut, longer or newer is refused", "[groups]") {
  for (auto& record : examples) {
    auto good = encode(record);
    for (size_t size = 0; size < good.key.size(); ++size) {
      auto bad = good;
      bad.key.resize(size);
      CHECK_FALSE(read(bad).ok());
    }
    if (!good.value) continue;
    for (size_t size = 0; size < good.value->size(); ++size) {
      auto bad = good;
      bad.value->resize(size);
      if (!without_session(record, read(bad))) CHECK_FALSE(read(bad).ok());
    }
    auto bad = good;
    bad.value->insert(bad.value->end(), 2, 0); // one more could be a member's empty metadata
    CHECK(read(bad).error().code == ec::corrupt_data);
    bad = good;
    bad.value->front() = 2;
    CHECK(read(bad).error().code == ec::unsupported_version);
    bad = good;
    bad.key.front() = 99;
    CHECK(read(bad).error().code == ec::unsupported_version);
  }
}

TEST_CASE("group records: an assignment of Kafka's consumers is read, and anything else is not", "[groups]") {
  // Version 1, topic "ab" with partitions 0 and 258, no data of the assignor's.
  std::string good{"\0\1\0\0\0\1\0\2ab\0\0\0\2\0\0\0\0\0\0\1\2\xff\xff\xff\xff", 26};
  auto got = read_consumer_assignment(good);
  REQUIRE(got);
  REQUIRE(got->size() == 1);
  CHECK(got->front().first == "ab");
  CHECK(got->front().second == std::vector<int32_t>{0, 258});
  for (size_t size = 0; size < good.size() - 4; ++size)
    CHECK_FALSE(read_consumer_assignment(std::string_view{good}.substr(0, size)));
  CHECK_FALSE(read_consumer_assignment("{\"json\": true}"));
  CHECK_FALSE(read_consumer_assignment(std::string{"\0\0\x7f\xff\xff\xff", 6})); // a lie costs nothing
}

TEST_CASE(
    "group records: what members write for each other is read as it was written, and not when it is cut",
    "[groups]") {
  partitions_by_topic parts{{"ab", {0, 258}}, {"c", {}}};
  auto assignment = write_consumer_assignment(parts);
  CHECK(read_consumer_assignment(assignment) == parts);
  consumer_subscription said{{"ab", "c"}, parts, 7};
  auto subscription = write_consumer_subscription(said);
  CHECK(read_consumer_subscription(subscription) == said);
  for (size_t size = 0; size < subscription.size(); ++size)
    CHECK_FALSE(read_consumer_subscription(std::string_view{subscription}.substr(0, size)));
  said.rack = "r1";
  auto with_rack = write_consumer_subscription(said);
  CHECK(read_consumer_subscription(with_rack) == said);
  with_rack.replace(with_rack.size() - 4, 4, "\xff\xff"); // null
  said.rack.clear();
  CHECK(read_consumer_subscription(with_rack) == said);
}

TEST_CASE("group records: subscriptions of older clients say less", "[groups]") {
  // Version 0, topic "t", no data of the assignor's: kcat.
  std::string plain{"\0\0\0\0\0\1\0\1t\xff\xff\xff\xff", 13};
  CHECK(read_consumer_subscription(plain) == consumer_subscription{{"t"}, {}, -1});
  // Version 1, with the generation at the end of the assignor's data.
  std::string owns{"\0\1\0\0\0\1\0\1t\0\0\0\4\0\0\0\5\0\0\0\1\0\1t\0\0\0\1\0\0\0\2", 32};
  CHECK(read_consumer_subscription(owns) == consumer_subscription{{"t"}, {{"t", {2}}}, 5});
}

TEST_CASE("group records: a member's metadata is appended to the record of earlier releases", "[groups]") {
  group_member_changed member{"g", "m", std::nullopt, "c", "h", 1, 2, "a"};
  std::vector<uint8_t> value{1, 0, 0, 2, 'c', 2, 'h', 2, 4, 2, 'a'};
  CHECK(encode(member).value == value);
  member.metadata = "x";
  value.insert(value.end(), {2, 'x'});
  CHECK(encode(member).value == value);
  CHECK(read(encode(member)).value() == group_record{member});
}
