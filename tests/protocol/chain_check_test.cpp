#include "protocol/archive/chain_check.hpp"

#include "protocol/archive/object_format.hpp"
#include "protocol/archive/sign_of_life.hpp"
#include "tests/support/stepped_store.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

// Each object has ten records in each of its blocks.
struct stored_chain {
  test::stepped_bucket bucket;
  test::stepped_store store{bucket};
  archive_id archive{{1}};
  partition_key partition{topic_id{{2}}, partition_id{0}};
  object_header newest{.archive = archive, .key = partition, .number = -1};

  [[nodiscard]] std::string key(object_number number) const { return object_key(archive, partition, number); }

  void add(uint32_t blocks = 1, uint32_t block_size = 2000) {
    ++newest.number;
    newest.base = newest.end;
    newest.blocks.clear();
    for (uint32_t i = 0; i < blocks; ++i)
      newest.blocks.push_back({newest.end = newest.end + 10, i * block_size, block_size});
    auto data = encode_object_header(newest);
    data.resize(data.size() + newest.blocks_bytes());
    bucket.objects[key(newest.number)] = bytes::take(std::move(data));
  }

  void cut(object_number number, size_t by) {
    auto& object = bucket.objects.at(key(number));
    object = object.slice(0, object.size() - by);
  }

  result<chain_check> check(size_t objects_max) {
    result<chain_check> out{chain_check{partition, newest.number}};
    for (int64_t step = 0; step <= newest.number && out && !out->is_finished(); ++step) {
      continue_chain_check(store, archive, *out, objects_max,
                           [&](result<chain_check> next) { out = std::move(next); });
      bucket.run();
    }
    REQUIRE((!out || out->is_finished()));
    return out;
  }

  std::vector<std::pair<int64_t, int64_t>> gaps(size_t objects_max) {
    const auto found = check(objects_max).value();
    std::vector<std::pair<int64_t, int64_t>> out;
    for (const auto& gap : found.gaps)
      out.emplace_back(gap.from.value(), gap.end.value());
    return out;
  }
};

using offset_ranges = std::vector<std::pair<int64_t, int64_t>>;

} // namespace

TEST_CASE_METHOD(stored_chain, "chain check: the gaps are the records of the unusable objects",
                 "[protocol][restore]") {
  const auto step = GENERATE(size_t{1}, size_t{2}, size_t{100});
  const auto lost = GENERATE(range(0U, 32U));
  const auto cuts = GENERATE(0U, 0b01010U, 0b11111U);
  offset_ranges expected;
  for (uint32_t number = 0; number < 6; ++number) {
    add(1, number % 2 == 0 ? 2000 : 50);
    if ((lost >> number & 1U) == 0) continue;
    if ((cuts >> number & 1U) != 0)
      cut(number, 1);
    else
      bucket.objects.erase(key(number));
    if (expected.empty() || expected.back().second != newest.base.value())
      expected.emplace_back(newest.base.value(), 0);
    expected.back().second = newest.end.value();
  }
  CHECK(gaps(step) == expected);
  CHECK(bucket.changes == 0);
}

TEST_CASE_METHOD(stored_chain, "chain check: only the path counts, and headers may be long",
                 "[protocol][restore]") {
  for (int i = 0; i < 4; ++i)
    add();
  newest.end = offset{30};
  newest.start = offset{15};
  newest.first = 1;
  newest.abandoned = {{3, 3}};
  add(200, 10);
  bucket.objects.erase(key(0));
  bucket.objects.erase(key(3));
  CHECK(gaps(2).empty());
  CHECK(check(2).value().objects == 3);
  cut(4, 1);
  cut(1, 2100);
  CHECK(gaps(2) == offset_ranges{{15, 20}, {30, 2030}});
  bucket.objects[key(1)] = bucket.objects.at(key(2));
  CHECK_THAT(check(2).value().gaps.at(0).reason,
             Catch::Contains(key(1)) && Catch::Contains("another object"));
}

TEST_CASE_METHOD(stored_chain, "chain check: offsets between two objects are a gap, and an outage is none",
                 "[protocol][restore]") {
  add();
  newest.end = offset{25};
  add();
  CHECK(gaps(5) == offset_ranges{{10, 25}});
  bucket.failure = error{ec::timed_out, "no answer"};
  CHECK(check(5).error().code == ec::timed_out);
}

TEST_CASE_METHOD(stored_chain, "chain check: the last gap covers those beyond the limit",
                 "[protocol][restore]") {
  for (int number = 0; number < 100; ++number) {
    add();
    if (number % 2 == 0) bucket.objects.erase(key(number));
  }
  const auto found = gaps(7);
  CHECK(found.size() == chain_gaps_max);
  CHECK(found.back().second == 990);
}

TEST_CASE_METHOD(stored_chain, "chain check: signs of life tell that a partition had objects",
                 "[protocol][restore]") {
  std::vector<stored_sign> signs(2);
  const auto say = [&](size_t node, int32_t epoch, int64_t end) {
    signs[node].epochs[partition] = leader_epoch{epoch};
    signs[node].uploaded[partition] = offset{end};
  };
  const auto missing_end = [&](int64_t checked, const partition_origin& newest) {
    chain_check ended{partition, checked};
    check_chain_end(ended, archive, last_signed_upload(signs, partition), newest);
    return ended.gaps.empty() ? no_offset : ended.gaps.back().end;
  };
  const partition_origin fourth{3, offset{0}, offset{20}, leader_epoch{2}, leader_epoch{2}};
  CHECK(missing_end(-1, {}) == no_offset);
  say(0, 1, 40);
  CHECK(missing_end(-1, {}) == offset{40});
  CHECK(missing_end(3, fourth) == no_offset); // a later leader has written it
  say(0, 2, 30);
  CHECK(missing_end(3, fourth) == offset{30});
  CHECK(missing_end(2, fourth) == no_offset); // uploads go on
  say(1, 3, 20);
  CHECK(missing_end(3, fourth) == no_offset);
}

TEST_CASE("sign of life: it is read back, and its silence is bounded", "[protocol][restore]") {
  using namespace std::chrono_literals;
  const stored_sign sign{{cluster_id{{7}},
                          node_id{3},
                          UINT64_MAX,
                          sign_interval(30s, 10min),
                          {{{topic_id{{2}}, partition_id{5}}, offset{77}}}},
                         {{{topic_id{{2}}, partition_id{5}}, leader_epoch{4}}},
                         {partition_id{0}, partition_id{9}}};
  auto data = encode_sign(sign);
  CHECK(decode_sign(data).value() == sign);
  CHECK(sign.silence() == 32s);
  CHECK(sign_interval(30s, 200ms) == 1s);
  CHECK(sign_of_life{{}, node_id{1}, 0, 24h}.silence() == 32s);
  data.back() ^= 1U;
  CHECK(decode_sign(data).error().code == ec::corrupt_data);
}
