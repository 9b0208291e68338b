// The seeds of a test: GENERATE(from_range(testkit::seeds(100))).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace pessoa::testkit {

struct seed_series;

// A number. One that comes from seeds() also knows its place among them.
class seed {
public:
  seed(uint64_t value) : value_(value) {}
  seed(uint64_t value, std::shared_ptr<seed_series> series, size_t position)
      : value_(value), series_(std::move(series)), position_(position) {}

  [[nodiscard]] uint64_t value() const { return value_; }
  [[nodiscard]] const std::shared_ptr<seed_series>& series() const { return series_; }
  [[nodiscard]] size_t position() const { return position_; }

private:
  uint64_t value_;
  std::shared_ptr<seed_series> series_;
  size_t position_ = 0;
};

// 1 to `count`. The first comes twice, and its second world fails if the test does not repeat itself step for step.
// In the environment, PESSOA_SEEDS replaces `count`, and PESSOA_SEED names the only seed. Throws `failure` if one of them
// is no number, or if there would be no seed.
std::vector<seed> seeds(uint64_t count);

} // namespace pessoa::testkit
