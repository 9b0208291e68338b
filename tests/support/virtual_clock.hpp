// A clock that moves when a test says so.
#pragma once

#include "schema/seams/clock.hpp"

namespace pessoa::test {

class virtual_clock final : public clock {
public:
  [[nodiscard]] instant now() const override { return instant{elapsed_}; }
  [[nodiscard]] timestamp wall() const override {
    return timestamp{1'700'000'000'000
                     + std::chrono::duration_cast<std::chrono::milliseconds>(elapsed_).count()};
  }
  void pass(duration time) { elapsed_ += time; }

private:
  duration elapsed_{std::chrono::hours{1}};
};

} // namespace pessoa::test
