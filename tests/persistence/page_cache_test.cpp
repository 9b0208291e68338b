#include "persistence/log/page_cache.hpp"
#include "persistence/log/segment.hpp"
#include "tests/support/log_fixture.hpp"
#include "tests/support/step_pool.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

namespace {

struct page_cache_fixture : log_fixture {
  static constexpr uint64_t budget = 64u << 10;
  static constexpr size_t value_bytes = 1000;

  step_pool pool;
  std::map<std::string, std::vector<page_cache::byte_range>> evicted; // by path
  page_cache cache{[this](const std::string& path, page_cache::byte_range bytes) {
                     CHECK(disk.is_durable(path, bytes.begin, bytes.end));
                     evicted[path].push_back(bytes);
                   },
                   pool, budget};

  page_cache_fixture() {
    settings.cache = &cache;
    open();
  }

  void fill(int batches) {
    for (int i = 0; i < batches; ++i) {
      append(1, 1, leader_epoch{0}, value_bytes);
      pool.run();
    }
  }
  uint64_t evicted_end() {
    const auto& ranges = evicted[segment_path()];
    return ranges.empty() ? 0 : std::ranges::max(ranges, {}, &page_cache::byte_range::end).end;
  }
};

} // namespace

TEST_CASE_METHOD(page_cache_fixture,
                 "page cache: the oldest bytes are synced and evicted, and the tail stays", "[persistence]") {
  fill(40);
  CHECK(evicted.empty());
  CHECK(log->durable_end() == offset{0});
  fill(300);
  CHECK(cache.current_usage().cached_bytes <= budget);
  const auto kept = log->size_bytes() - evicted_end();
  CHECK(kept <= budget);
  CHECK(kept >= budget / 2);
  uint64_t next = 0;
  for (const auto& range : evicted[segment_path()])
    CHECK(std::exchange(next, range.end) == range.begin);
}

TEST_CASE_METHOD(page_cache_fixture,
                 "page cache: a reader far behind evicts what it has read, and not the tail",
                 "[persistence]") {
  fill(300);
  const auto tail_begin = evicted_end();
  evicted.clear();
  CHECK(content() == expected(0, 300));
  pool.run();
  CHECK(cache.current_usage().cold_read_bytes == tail_begin);
  CHECK(cache.current_usage().cached_bytes <= budget);
  CHECK(evicted_end() <= tail_begin);
  CHECK(evicted_end() >= tail_begin - budget / 4);
}

TEST_CASE_METHOD(page_cache_fixture,
                 "page cache: bytes that an active reader needs outlast those of another log",
                 "[persistence]") {
  const bool has_reader = GENERATE(false, true);
  fill(30);
  auto other = partition_log::open(disk.env(), "data/other", key, settings, false, {}, report).value();
  for (int64_t i = 0; i < 36; ++i) {
    if (has_reader && i % 10 == 0) log->read(offset{i / 10}, log->log_end(), 1).value();
    other->write({{make_batch(offset{i}, leader_epoch{0}, 1, value_bytes), timestamp{1000}}}).value();
    pool.run();
  }
  CHECK(cache.current_usage().cached_bytes <= budget);
  CHECK((evicted_end() < 7 * value_bytes) == has_reader);
}

TEST_CASE_METHOD(page_cache_fixture, "page cache: nothing is evicted after a failed sync, and the log fails",
                 "[persistence]") {
  disk.faults().inject({sim::disk_operation::sync, sim::disk_fault::error, 1, 1, ".log"});
  append(100, 1, leader_epoch{0}, value_bytes);
  pool.run();
  CHECK(evicted.empty());
  CHECK(log->failed());
}

TEST_CASE_METHOD(page_cache_fixture, "page cache: a closed log leaves the budget without I/O",
                 "[persistence]") {
  append(100, 1, leader_epoch{0}, value_bytes);
  log.reset();
  pool.run();
  CHECK(evicted.empty());
  CHECK(cache.current_usage().cached_bytes <= budget);
}

TEST_CASE_METHOD(page_cache_fixture,
                 "page cache: deleted segments are forgotten before the budget is used up", "[persistence]") {
  for (int i = 0; i < 1000; ++i) {
    cache.written(std::make_shared<segment>(disk.env(), "deleted", partition_key{}, offset{i}), {0, 1},
                  offset{i + 1}, {});
    if (i % 50 == 49) fill(1);
  }
  CHECK(cache.current_usage().cached_bytes - log->size_bytes() < 64);
  fill(300);
  uint64_t next = 0;
  for (const auto& range : evicted[segment_path()])
    CHECK(std::exchange(next, range.end) == range.begin);
  CHECK(next > 0);
}
