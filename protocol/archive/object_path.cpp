#include "protocol/archive/object_path.hpp"

#include <algorithm>

namespace pessoa::protocol {

bool is_abandoned(const std::vector<abandoned_range>& ranges, object_number number) {
  return std::ranges::any_of(
      ranges, [number](const auto& range) { return range.first <= number && number <= range.last; });
}

object_path::object_path(object_number first, object_number last,
                         const std::vector<abandoned_range>& abandoned) {
  const auto add = [this](object_number from, object_number to) {
    if (from > to) return;
    runs_.emplace_back(from, to);
    size_ += to - from + 1;
  };
  for (const auto& range : abandoned) {
    add(first, std::min(last, range.first - 1));
    first = std::max(first, range.last + 1);
  }
  add(first, last);
}

object_number object_path::at(int64_t index) const {
  PESSOA_ASSERT(0 <= index && index < size_, index, size_);
  auto run = runs_.begin();
  for (; index > run->second - run->first; ++run)
    index -= run->second - run->first + 1;
  return run->first + index;
}

std::optional<object_number> object_path::after(object_number number) const {
  for (const auto& [first, last] : runs_)
    if (number < last) return std::max(first, number + 1);
  return std::nullopt;
}

std::optional<int64_t> path_search::next_index() const {
  if (low_ == high_ || unreadable_.size() >= unreadable_max) return std::nullopt;
  // The middle of the longest run that is left; of the last one first, since old objects go missing together.
  auto unreadable = unreadable_.lower_bound(low_);
  int64_t best_begin = 0, best_size = 0;
  for (auto begin = low_; begin < high_;) {
    const auto end = unreadable == unreadable_.end() ? high_ : std::min(high_, *unreadable++);
    if (end > begin && (end - begin >= best_size || end == high_)) {
      best_begin = begin;
      best_size = end - begin;
    }
    begin = end + 1;
  }
  return best_size > 0 ? std::optional{best_begin + best_size / 2} : std::nullopt;
}

std::optional<object_number> path_search::next() const {
  const auto index = next_index();
  return index ? std::optional{path_.at(*index)} : std::nullopt;
}

void path_search::saw(bool reached) {
  const auto index = next_index().value();
  if (reached)
    high_ = index;
  else
    low_ = index + 1;
}

void path_search::could_not_read() { unreadable_.insert(next_index().value()); }

} // namespace pessoa::protocol
