#include "protocol/archive/scrub_schedule.hpp"

namespace pessoa::protocol {

namespace {

// The first index of the path at which `holds` is false.
template <class Predicate>
int64_t first_without(const object_path& path, Predicate holds) {
  int64_t low = 0;
  for (auto high = path.size(); low < high;) {
    const auto middle = low + (high - low) / 2;
    if (holds(middle))
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

} // namespace

int64_t scrub_schedule::due_at(int64_t index, const object_path& path) const {
  const auto share = static_cast<double>(index) / static_cast<double>(path.size());
  return round_began_.value_or(0) + static_cast<int64_t>(share * static_cast<double>(period_ms_));
}

scrub_schedule::turn scrub_schedule::next(const object_path& path, timestamp wall) {
  PESSOA_ASSERT(path.size() > 0);
  const auto now = wall.value() + shift_ms_;
  const auto present_round = now - now % period_ms_;
  if (!round_began_ || *round_began_ > now) {
    round_began_ = present_round;
    const auto passed = first_without(path, [&](int64_t index) { return due_at(index, path) < now; });
    last_read_ = passed > 0 ? path.at(passed - 1) : -1;
  }
  auto index = first_without(path, [&](int64_t each) { return path.at(each) <= last_read_; });
  if (index == path.size() && present_round > *round_began_) {
    round_began_ = present_round;
    last_read_ = -1;
    index = 0;
  }
  const auto due = due_at(index, path);
  if (index < path.size() && due <= now) return {path.at(index), wall};
  return {std::nullopt, timestamp{due - shift_ms_}};
}

} // namespace pessoa::protocol
