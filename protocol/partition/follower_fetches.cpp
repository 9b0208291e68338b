#include "protocol/partition/follower_fetches.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

std::vector<follower_fetches::due> follower_fetches::take_due(offset log_start, offset written_end,
                                                              offset high_watermark, offset cleaned_by_all,
                                                              instant now) {
  std::vector<due> out;
  for (auto& [node, f] : followers_) {
    if (!f.parked || f.reading) continue;
    bool data = f.parked->from < written_end;
    // A follower without an answer in this epoch waits to learn that its log matches.
    bool first = f.parked->told < offset{0};
    // Somebody waits for the removal. A follower that does not say what it knows learns it with the next data.
    bool moved = f.parked->told_start != no_offset && f.parked->told_start < log_start;
    // Without it, the follower of an idle partition would keep its tombstones.
    const bool cleaned = f.told_cleaned < cleaned_by_all;
    if (!data && !first && !moved && !cleaned) {
      if (high_watermark <= f.parked->told) {
        f.news_due.reset(); // a fetch from before did not know them yet
        continue;
      }
      // All partitions use the same moments, so that their news share one wake-up and one write to the link.
      if (!f.news_due) f.news_due = now - now.time_since_epoch() % news_delay + news_delay;
      if (now < *f.news_due) continue;
    }
    f.news_due.reset();
    f.reading = data;
    f.told_cleaned = cleaned_by_all;
    out.push_back({node, *std::exchange(f.parked, std::nullopt), data});
  }
  return out;
}

std::vector<follower_fetches::due> follower_fetches::take_all() {
  std::vector<due> out;
  for (auto& [node, f] : followers_) {
    if (f.parked) out.push_back({node, *std::exchange(f.parked, std::nullopt), false});
    f.news_due.reset();
  }
  return out;
}

std::optional<instant> follower_fetches::next_deadline() const {
  std::optional<instant> first;
  for (auto& [node, f] : followers_)
    if (f.parked && !f.reading && f.news_due && (!first || *f.news_due < *first)) first = f.news_due;
  return first;
}

size_t follower_fetches::size() const {
  return static_cast<size_t>(std::count_if(followers_.begin(), followers_.end(),
                                           [](auto& entry) { return entry.second.parked.has_value(); }));
}

} // namespace pessoa::protocol
