#include "node/settings/node_size.hpp"

#include <catch2/catch.hpp>

using namespace pessoa::node;

namespace {

constexpr uint64_t mebibyte = 1ULL << 20U, gibibyte = 1ULL << 30U;

} // namespace

TEST_CASE("node size: threads and the memory budget follow the machine", "[node][settings]") {
  CHECK(size_of({}, {1, 256 * mebibyte}) == node_size{1, 1, 4, 8, 0, 64 * mebibyte});
  CHECK(size_of({}, {2, 64 * gibibyte}) == node_size{2, 1, 4, 8, 0, 256 * mebibyte});
  CHECK(size_of({}, {4, 0}) == node_size{4, 2, 4, 8, 2, 256 * mebibyte});
  CHECK(size_of({}, {16, 32 * gibibyte}) == node_size{16, 8, 8, 16, 8, gibibyte});
  CHECK(size_of({}, {128, 512 * gibibyte}) == node_size{128, 64, 32, 32, 16, 4 * gibibyte});
}

TEST_CASE("node size: a setting wins over the machine", "[node][settings]") {
  node_settings settings;
  settings.cpus = 16;
  CHECK(size_of(settings, {2, 32 * gibibyte}) == size_of({}, {16, 32 * gibibyte}));
  settings.workers = 3;
  settings.network_threads = 5;
  settings.io_threads = 1;
  settings.memory_budget_bytes = 32 * mebibyte;
  CHECK(size_of(settings, {}) == node_size{3, 5, 1, 16, 8, 32 * mebibyte});
}
