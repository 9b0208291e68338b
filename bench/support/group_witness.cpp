#include "bench/support/group_witness.hpp"

#include "bench/support/processes.hpp"

#include <algorithm>
#include <numeric>
#include <stdexcept>

namespace pessoa::bench {

group_witness::group_witness(int partitions) : partitions_(static_cast<size_t>(partitions)) {
  (void)next_span();
}

void group_witness::saw(int member, int partition, int64_t offset) {
  auto now = now_seconds();
  std::lock_guard held{guard_};
  auto& p = partitions_.at(static_cast<size_t>(partition));
  ++seen_.read;
  if (p.next >= 0 && offset < p.next) {
    if (p.missing.erase(offset) == 0) ++seen_.repeated;
    return;
  }
  for (auto skipped = p.next; skipped >= 0 && skipped < offset; ++skipped)
    p.missing.emplace(skipped, skipped == p.next && ended_.contains(p.reader) ? p.reader : nobody);
  p.next = offset + 1;
  p.gap = std::max(p.gap, now - p.gap_from);
  p.last = p.gap_from = now;
  if (p.reader == member) return;
  p.reader = member;
  p.taken = now;
  p.moved = true;
}

void group_witness::ends(int member) {
  std::lock_guard held{guard_};
  ended_.insert(member);
}

group_witness::span group_witness::next_span(int paused) {
  auto now = now_seconds();
  std::lock_guard held{guard_};
  span out;
  for (auto& p : partitions_) {
    if (paused != nobody && p.reader == paused) continue;
    auto gap = std::max(p.gap, now - p.gap_from);
    auto& longest = p.moved ? out.moving_gap : out.staying_gap;
    longest = std::max(longest, gap);
    if (p.moved) {
      ++out.moved;
      out.last_move = std::max(out.last_move, p.taken);
    }
    p.moved = false;
    p.gap = 0;
    p.gap_from = now;
  }
  span_from_ = now;
  return out;
}

std::vector<int> group_witness::shares(const std::set<int>& members) const {
  std::vector<int> out;
  for (auto member : members)
    out.push_back(static_cast<int>(std::count_if(partitions_.begin(), partitions_.end(), [&](auto& p) {
      return p.reader == member && p.last > span_from_;
    })));
  return out;
}

bool group_witness::settled(const std::set<int>& members) const {
  std::lock_guard held{guard_};
  auto counts = shares(members);
  auto [least, most] = std::minmax_element(counts.begin(), counts.end());
  return least != counts.end() && *most - *least <= 1
         && std::accumulate(counts.begin(), counts.end(), size_t{0}) == partitions_.size();
}

std::string group_witness::explain(const std::set<int>& members) const {
  std::lock_guard held{guard_};
  std::string out = "partitions read by each member that is there:";
  for (auto count : shares(members))
    out += " " + std::to_string(count);
  return out + ", of " + std::to_string(partitions_.size());
}

group_witness::verdict group_witness::judge() const {
  std::lock_guard held{guard_};
  auto out = seen_;
  std::set<int> dropped_by;
  for (auto& p : partitions_)
    for (auto& [offset, member] : p.missing)
      ++(member != nobody && dropped_by.insert(member).second ? out.dropped : out.skipped);
  return out;
}

} // namespace pessoa::bench
