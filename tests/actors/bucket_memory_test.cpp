#include "actors/archive/node_bucket.hpp"
#include "tests/support/virtual_clock.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::actors;

namespace {

// Its blocks may take 700 bytes.
struct small_block_cache {
  test::virtual_clock time;
  block_cache cache{800, time};
  block_cache::owner owner = cache.new_owner();
  std::vector<block_cache::reservation> granted;

  void ask(uint64_t size) {
    cache.reserve(size, [this](auto reserved) { granted.push_back(std::move(reserved)); });
  }
  // Ten offsets in 300 bytes.
  void download(int64_t begin) {
    ask(300);
    REQUIRE(granted.size() == 1);
    cache.add(owner, {{0, offset{begin}, offset{begin + 10}, {bytes::take(std::vector<uint8_t>(300)), {}}}},
              granted.back());
    granted.clear();
  }
};

} // namespace

TEST_CASE_METHOD(small_block_cache, "block cache: a block stays until it is read, or for ten seconds",
                 "[bucket]") {
  download(0);
  download(10);
  ask(300);
  CHECK(granted.empty());
  CHECK(cache.reserve_spare(1) == nullptr);

  SECTION("it is read") {
    cache.mark_read(owner, offset{20});
    CHECK(cache.has(owner, offset{9}));
    CHECK_FALSE(cache.has(owner, offset{10}));
  }
  SECTION("its consumer has gone") {
    time.pass(block_cache::safe_time);
    cache.expire();
    CHECK_FALSE(cache.has(owner, offset{9}));
  }
  CHECK(granted.size() == 1);
  CHECK(cache.bytes_in_use() == 600);
  granted.clear();
  cache.forget(owner);
  CHECK(cache.bytes_in_use() == 0);
}

TEST_CASE_METHOD(small_block_cache, "block cache: a block above the limit is downloaded alone, in its turn",
                 "[bucket]") {
  ask(100);
  ask(5000);
  ask(100);
  for (int turn = 0; turn < 3; ++turn) {
    CHECK(granted.size() == 1);
    std::exchange(granted, {}).clear();
  }
  CHECK(granted.empty());
}

TEST_CASE_METHOD(small_block_cache, "block cache: reading ahead takes half of the memory at most",
                 "[bucket]") {
  const auto ahead = cache.reserve_spare(350);
  CHECK(ahead != nullptr);
  CHECK(cache.reserve_spare(1) == nullptr);
  ask(350);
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
