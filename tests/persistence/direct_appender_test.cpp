#include "persistence/commit/direct_appender.hpp"

#include "simulations/disk/sim_disk.hpp"
#include "tests/support/temporary_directory.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::persistence;

namespace {

void check_appends(storage_env& env, const std::string& path) {
  seeded_random random{3};
  std::vector<uint8_t> expected{1, 2, 3};
  auto file = env.open_file(path, open_mode::create_new).value();
  file->write_at(0, expected).value();
  direct_appender appender{std::move(file), expected};
  const std::vector<uint8_t> zeros(5000);
  uint64_t file_end = 0;
  // Within a block, up to its end, over several, and beyond the appender's buffer.
  for (const size_t size : {5, 4088, 4096, 1, 511, 10'000, 9'000'000, 7}) {
    std::vector<uint8_t> data(size);
    for (auto& byte : data)
      byte = static_cast<uint8_t>(random.next());
    const std::array parts{byte_view{data}.first(size / 3), byte_view{data}.subspan(size / 3)};
    file_end =
        std::max(file_end, appender.append(parts, size % 2 == 1 ? byte_view{zeros} : byte_view{}).value());
    expected.insert(expected.end(), data.begin(), data.end());
  }
  appender.sync().value();
  REQUIRE(file_end >= expected.size());
  expected.resize(file_end);
  CHECK(same_bytes(read_whole_file(env, path, 1u << 30).value(), expected));
}

} // namespace

TEST_CASE("direct_appender: a real file has what was appended, and zeros behind it", "[persistence]") {
  const tests::temporary_directory directory;
  check_appends(*make_posix_storage_env(), directory.path() + "/file");
}

TEST_CASE("direct_appender: so have simulated files, with and without the page cache", "[persistence]") {
  seeded_random random{1};
  sim::sim_disk disk{random};
  std::set<size_t> block_sizes;
  for (const std::string name : {"a", "b", "c", "d"}) {
    check_appends(disk.env(), name);
    block_sizes.insert(disk.env().open_file(name, open_mode::read_write).value()->bypass_page_cache());
  }
  CHECK(block_sizes == std::set<size_t>{0, 512});
}
