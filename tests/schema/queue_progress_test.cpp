#include "schema/records/group_records.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

queue_progress progress_with_every_field() {
  queue_progress out{offset{1'000}, leader_epoch{3}};
  out.open = {{offset{10}, 5, {delivery_state::held, 1, false, -77}},
              {offset{15}, 1, {delivery_state::ready, 2, true}},
              {offset{900}, 2, {delivery_state::rejected, 1}},
              {offset{999}, 1, {delivery_state::exhausted, 5}}};
  out.letters = {topic_id{{9}}, metadata_index{40}, producer_id{12}, 6, {offset{901}, offset{999}}, true};
  out.dead = 6;
  out.expired = 8;
  out.retries = {1'700'000'000'000, {{topic_id{{9}}, offset{4}}}};
  return out;
}

} // namespace

TEST_CASE("queue progress: it reads back as it was written", "[queue]") {
  const auto progress = GENERATE(queue_progress{}, progress_with_every_field());
  CHECK(decode_queue_progress(encode(progress)).value() == progress);
}

TEST_CASE("queue progress: the stored bytes stay the same", "[queue]") {
  const queue_progress progress{
      offset{20}, leader_epoch{1}, {{offset{10}, 5, {delivery_state::held, 1, false, 3}}}};
  const auto expected = std::string{"\1\x28\2\0\0\2\x14\x0a\2\2\0\6", 12} + std::string(16, '\0')
                        + std::string{"\1\1\0\0\0\0\0", 7};
  CHECK(encode(progress) == expected);
}

TEST_CASE("queue progress: a truncated or contradictory one is refused", "[queue]") {
  auto progress = progress_with_every_field();
  const auto whole = encode(progress);
  for (size_t size = 0; size < whole.size(); ++size)
    CHECK_FALSE(decode_queue_progress(whole.substr(0, size)).ok());
  CHECK(decode_queue_progress("\4" + whole.substr(1)).error().code == ec::unsupported_version);

  SECTION("an open record beyond the end") { progress.end = offset{999}; }
  SECTION("overlapping runs") { progress.open[1].first = offset{14}; }
  SECTION("an intent for a record that is not dying") { progress.letters.intent = {offset{10}}; }
  CHECK(decode_queue_progress(encode(progress)).error().code == ec::corrupt_data);
}

TEST_CASE("queue progress: the marks that moved last are kept", "[queue]") {
  retry_state retries;
  for (uint8_t topic = 1; topic <= retry_state::marks_max + 1; ++topic) {
    retries.add(topic_id{{1}}, {offset{0}, offset{topic}});
    retries.add(topic_id{{topic}}, {offset{0}, offset{topic}});
  }
  CHECK(retries.marks.size() == retry_state::marks_max);
  CHECK(retries.mark_in(topic_id{{1}}) == offset{17});
  CHECK(retries.mark_in(topic_id{{2}}) == offset{0});
  CHECK(retries.mark_in(topic_id{{3}}) == offset{3});
}

TEST_CASE("queue progress: ranges of retried letters merge, read back and are truncated", "[queue]") {
  const topic_id topic{{1}};
  queue_progress progress{offset{0}};
  auto& retries = progress.retries;
  retries.add(topic, {offset{7}, offset{9}});
  retries.add(topic, {offset{2}, offset{4}});
  retries.add(topic, {offset{4}, offset{5}});
  std::string retried;
  for (int64_t letter = 0; letter < 10; ++letter)
    retried += retries.has_retried(topic, offset{letter}) ? 'x' : '-';
  CHECK(retried == "--xxx--xx-");
  CHECK(decode_queue_progress(encode(progress)).value() == progress);
  CHECK(encode(progress).front() == 2);
  retries.add(topic, {offset{0}, offset{2}});
  retries.truncate(topic, offset{8});
  CHECK(retries.marks.front() == retry_mark{topic, offset{5}, {{offset{7}, offset{8}}}});
}

TEST_CASE("queue progress: a full mark has room only for letters that join a range", "[queue]") {
  const topic_id topic{{1}};
  retry_state retries{1, {{topic}}};
  for (int64_t begin = 10; retries.marks.front().ranges.size() < retry_mark::ranges_max; begin += 10)
    retries.marks.front().ranges.push_back({offset{begin}, offset{begin + 1}});
  CHECK_FALSE(retries.has_room(topic, {offset{15}, offset{16}}));
  CHECK(retries.has_room(topic, {offset{11}, offset{16}}));
  CHECK(retries.has_room(topic, {offset{0}, offset{1}}));
}

TEST_CASE("queue progress: the records of a queue read back from the offsets topic", "[queue]") {
  const partition_key key{topic_id{{1}}, partition_id{2}};
  const std::vector<group_record> records{
      queue_changed{"mail", {{"share.order", "key"}}, {{key.topic, 3}}},
      queue_changed{"mail", {}, {}, 7},
      queue_changed{"mail", {}, {}, 0, {"User:a", "::1", true}},
      queue_removed{"mail"},
      progress_changed{"mail", key, 7, leader_epoch{4}, 9, encode(queue_progress{})},
      progress_removed{"mail", key}};
  for (const auto& record : records) {
    const auto stored = encode(record);
    CHECK(
        decode_group_record(stored.key, stored.value ? std::optional<byte_view>{*stored.value} : std::nullopt)
            .value()
        == record);
  }
}
