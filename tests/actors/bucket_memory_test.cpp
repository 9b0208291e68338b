#include "actors/archive/node_bucket.hpp"
#include "tests/support/virtual_clock.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::actors;

namespace {

// Its blocks may take 1,400 bytes.
struct small_block_cache {
  using reader = block_cache::reader;

  test::virtual_clock time;
  block_cache cache{1600, time};
  block_cache::owner owner = cache.new_owner();
  const reader slow = cache.new_reader(), other = cache.new_reader();
  std::vector<block_cache::reservation> granted;

  ~small_block_cache() { cache.close(); }

  block_cache::claim ask(reader who, uint64_t size) {
    return cache.reserve(who, size, [this](auto reserved) { granted.push_back(std::move(reserved)); });
  }
  // A block of 100 bytes with this one offset, which is in the cache as soon as it has its memory.
  block_cache::claim download(reader who, int64_t at) {
    return cache.reserve(who, 100, [this, at](auto reserved) {
      cache.add(owner, {{0, offset{at}, offset{at + 1}, {bytes::take(std::vector<uint8_t>(100)), {}}}},
                std::move(reserved));
    });
  }
  // Each by a reader of its own.
  void fill() {
    for (int64_t at = 0; at < 14; ++at)
      download(cache.new_reader(), at);
  }
  void let_slow_reader_ask() {
    for (int64_t at = 0; at < 40; ++at)
      download(slow, at);
  }
  [[nodiscard]] bool has(int64_t at) const { return cache.has(owner, offset{at}); }
  void use(int64_t at) { REQUIRE(cache.find(owner, offset{at}) != nullptr); }
  void finish(int64_t at) { cache.mark_read(owner, offset{at + 1}); }
  void wait(duration span) {
    time.pass(span);
    cache.expire();
  }
};

} // namespace

TEST_CASE_METHOD(small_block_cache, "block cache: a block stays until it is read, or for ten seconds",
                 "[bucket]") {
  fill();
  download(other, 100);
  wait(block_cache::safe_time / 2);
  CHECK_FALSE(has(100));
  CHECK(cache.reserve_spare(slow, 1) == nullptr);

  SECTION("it is read") {
    finish(1);
    CHECK(has(0));
    CHECK_FALSE(has(1));
  }
  SECTION("its consumer has gone") {
    wait(block_cache::safe_time / 2);
    CHECK_FALSE(has(0));
  }
  CHECK(has(100));
  CHECK(cache.bytes_in_use() == 1400);
  cache.forget(owner);
  CHECK(cache.bytes_in_use() == 0);
}

TEST_CASE_METHOD(small_block_cache, "block cache: a slow reader waits for its own blocks, and no other does",
                 "[bucket]") {
  let_slow_reader_ask();
  CHECK(has(9));
  CHECK_FALSE(has(10));
  for (int64_t at = 100; at < 200; ++at) {
    download(other, at);
    REQUIRE(has(at));
    finish(at);
    REQUIRE(cache.bytes_in_use() <= 1400);
  }
  CHECK(cache.reserve_spare(other, 200) != nullptr);

  // Nothing was downloaded in vain.
  for (int64_t at = 0; at < 40; ++at) {
    use(at);
    finish(at);
  }
}

TEST_CASE_METHOD(small_block_cache, "block cache: a download that two readers want takes the earlier turn",
                 "[bucket]") {
  let_slow_reader_ask();
  const auto wanted = download(slow, 40);
  CHECK_FALSE(has(40));
  cache.join(wanted, other);
  CHECK(has(40));
  cache.join(wanted, other);
  finish(40);
  for (int64_t at = 0; at < 40; ++at)
    finish(at);
  CHECK_FALSE(has(40));
}

TEST_CASE_METHOD(small_block_cache,
                 "block cache: of many readers, one that pauses gives way, and one that reads on does not",
                 "[bucket]") {
  fill();
  use(3);
  use(5);
  download(other, 100);
  download(slow, 101);
  wait(block_cache::stale_time / 2);
  use(3);
  CHECK_FALSE(has(100));
  wait(block_cache::stale_time / 2);
  CHECK(has(100));
  CHECK_FALSE(has(101));
  for (int64_t at = 0; at < 14; ++at)
    CHECK(has(at) == (at != 5));
}

TEST_CASE_METHOD(small_block_cache, "block cache: readers that never return cannot keep a new one out",
                 "[bucket]") {
  for (int64_t first = 0; first < 160; first += 40) {
    const auto gone = cache.new_reader();
    for (auto at = first; at < first + 10; ++at)
      download(gone, at);
  }
  download(other, 1000);
  CHECK_FALSE(has(1000));
  wait(block_cache::stale_time);
  CHECK(has(1000));
}

TEST_CASE_METHOD(small_block_cache, "block cache: a block above the limit is downloaded alone, in its turn",
                 "[bucket]") {
  ask(slow, 100);
  ask(other, 5000);
  ask(cache.new_reader(), 100);
  for (int turn = 0; turn < 3; ++turn) {
    CHECK(granted.size() == 1);
    std::exchange(granted, {}).clear();
  }
  CHECK(granted.empty());
}

TEST_CASE_METHOD(small_block_cache, "block cache: reading ahead takes half of the memory at most",
                 "[bucket]") {
  const auto ahead = cache.reserve_spare(slow, 700);
  CHECK(ahead != nullptr);
  CHECK(cache.reserve_spare(slow, 1) == nullptr);
  ask(other, 700);
  CHECK(granted.size() == 1);
}

TEST_CASE("upload slots: at most four, and each object fits the memory", "[bucket]") {
  const auto [memory_mib, slots, object_mib] =
      GENERATE(table<uint64_t, size_t, uint64_t>({{8, 1, 8}, {40, 2, 16}, {512, 4, 16}}));
  upload_slots uploads{memory_mib << 20U};
  std::vector<upload_slots::ticket> held;
  for (int i = 0; i < 5; ++i)
    uploads.take([&held](auto slot) { held.push_back(std::move(slot)); });
  CHECK(held.size() == slots);
  CHECK(uploads.bytes_in_use() == slots * (object_mib << 20U));
  std::exchange(held, {}).clear();
  CHECK(held.size() == std::min(slots, 5 - slots));
  uploads.close();
  held.clear();
  CHECK(uploads.bytes_in_use() == 0);
}

TEST_CASE("unsaved groups: seeks back are forgotten with their coordinator's epoch", "[bucket]") {
  const partition_id partition{0};
  const protocol::offset_rewind rewind{"billing", {}, offset{0}};
  unsaved_groups groups;
  groups.note_rewinds(partition, leader_epoch{1}, {rewind, rewind});
  CHECK(groups.take_rewinds(partition, leader_epoch{3}).empty());
  groups.note_rewinds(partition, leader_epoch{3}, {rewind, rewind});
  groups.note_rewinds(partition, leader_epoch{5}, {rewind});
  CHECK(groups.take_rewinds(partition, leader_epoch{3}).empty());
  CHECK(groups.take_rewinds(partition, leader_epoch{5}).size() == 1);
  CHECK(groups.take_rewinds(partition, leader_epoch{5}).empty());
}
