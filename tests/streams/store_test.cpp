// The cache in front of an operator's committed state.
#include "pessoa/streams/erasure.hpp"
#include "services/streams/core/changelog_entry.hpp"
#include "services/streams/core/store.hpp"

#include <catch2/catch.hpp>

namespace pessoa::streams::test {

namespace {

// Each key has itself as its value.
struct counted_reads final : committed_state {
  [[nodiscard]] bool empty() const override { return false; }
  std::optional<std::string> get(std::string_view key) override {
    ++reads[std::string{key}];
    return changelog_entry{.value = std::string{key}}.encode();
  }
  void scan(std::string_view /*from*/, const visitor& /*visit*/) override {}
  [[nodiscard]] uint64_t digest(std::string_view /*key*/, std::string_view /*value*/) const override {
    return 0;
  }

  std::map<std::string, int> reads;
};

} // namespace

TEST_CASE("streams: a full cache keeps the entries that were used last", "[streams]") {
  counted_reads committed;
  const origin present;
  size_t uncommitted_bytes = 0;
  store cache{"totals", committed, present, uncommitted_bytes};
  cache.set_type('v', detail::state_type_of<std::string>());
  for (int i = 0; i < 1000; ++i) {
    for (const auto& key : {std::string{"vhot"}, "v" + std::to_string(i)})
      REQUIRE(detail::as<std::string>(cache.find(key)->value.get()) == key);
    cache.trim(10'000);
  }
  CHECK(committed.reads.at("vhot") == 1);
  REQUIRE(cache.find("v0"));
  CHECK(committed.reads.at("v0") == 2);
}

} // namespace pessoa::streams::test
