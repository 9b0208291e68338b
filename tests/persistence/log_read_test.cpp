#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: a read returns the batches that fit, whatever their sizes",
                 "[persistence][log]") {
  settings.index_interval_bytes = GENERATE(256, 1 << 20);
  open();
  constexpr size_t batches = 120;
  constexpr std::array<size_t, 5> value_bytes_max{40, 3000, 20'000, 70'000, 200'000};
  for (size_t i = 0; i < batches; ++i)
    append(1, 1, leader_epoch{0}, 16 + random.below(value_bytes_max[random.below(value_bytes_max.size())]));
  for (int i = 0; i < 300; ++i) {
    const auto from = random.below(batches), limit = from + 1 + random.below(batches - from);
    const auto bytes_max = random.below(uint64_t{1} << random.below(22));
    std::vector<uint8_t> expected;
    auto next = from;
    for (; next < limit && (next == from || expected.size() + written[next].size() <= bytes_max); ++next)
      expected.insert(expected.end(), written[next].view().begin(), written[next].view().end());
    const auto at = [](uint64_t index) { return offset{static_cast<int64_t>(index)}; };
    const auto read = log->read(at(from), at(limit), bytes_max).value();
    CAPTURE(from, limit, bytes_max);
    REQUIRE(read.next == at(next));
    REQUIRE(same_bytes(read.data, expected));
  }
}
