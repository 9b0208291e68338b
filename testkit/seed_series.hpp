// The state that the worlds of one call of seeds() share, and the comparison of the first seed's two runs.
#pragma once

#include "pessoa/testkit/seeds.hpp"

#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::testkit {

// Something that a program or the test has done. The rest of a run follows from these and the seed.
struct deed {
  enum class kind : uint8_t { sends, waits, returns, strikes, looks };
  int64_t time = 0; // of the world
  std::string by;   // "program shop", "the test"
  kind what = kind::sends;
  uint64_t detail = 0;

  friend bool operator==(const deed&, const deed&) = default;
};

struct seed_series {
  std::deque<std::vector<deed>> first_runs; // one for each world, as a test may have sections
  size_t repeated = 0;                      // of them
  bool story_printed = false;
};

// Records the first run of a series, and compares the second with it.
class repeat_check {
public:
  explicit repeat_check(const seed& of);

  [[nodiscard]] bool active() const { return deeds_ != nullptr; }
  [[nodiscard]] bool repeats() const { return repeats_; }
  // Requires: active(). Says how the runs differ, once; then it is no longer active.
  std::optional<std::string> add(deed done);

private:
  std::shared_ptr<seed_series> series_;
  std::vector<deed>* deeds_ = nullptr;
  bool repeats_ = false;
  size_t compared_ = 0;
};

} // namespace pessoa::testkit
