#include "protocol/partition/follower_fetches.hpp"

#include "schema/probes.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

// News wake three threads here and one on each follower, so they must be much rarer than commits.
const duration follower_fetches::news_delay = std::chrono::milliseconds{250};

bool follower_fetches::state::may_answer() const {
  return parked && !reading && (unsynced_bytes == 0 || unsynced_bytes < parked->window_bytes);
}

void follower_fetches::state::set_parked(const std::optional<peer::replica_fetch>& fetch) {
  parked = fetch;
  reads_for_parked = false;
  unsynced.clear();
  unsynced_bytes = 0;
  durable_end = offset{0};
}

void follower_fetches::state::forget_synced() {
  for (; !unsynced.empty() && unsynced.front().end <= durable_end; unsynced.pop_front())
    unsynced_bytes -= unsynced.front().bytes;
}

void follower_fetches::park(node_id follower, const peer::replica_fetch& fetch) {
  followers_[follower].set_parked(fetch);
}

void follower_fetches::drop(node_id follower) {
  if (const auto found = followers_.find(follower); found != followers_.end())
    found->second.set_parked(std::nullopt);
}

// A fetch without a window gets its one answer.
void follower_fetches::keep_only(const std::vector<node_id>& replicas) {
  for (auto& [node, f] : followers_)
    if (f.parked && f.parked->window_bytes > 0 && std::ranges::count(replicas, node) == 0)
      f.set_parked(std::nullopt);
}

void follower_fetches::read_ended(node_id follower, const std::optional<sent_batches>& sent) {
  auto& f = followers_[follower];
  f.reading = false;
  if (!std::exchange(f.reads_for_parked, false)) return;
  if (!sent) return f.set_parked(std::nullopt);
  f.parked->from = sent->end;
  f.unsynced.push_back(*sent);
  f.unsynced_bytes += sent->bytes;
  f.forget_synced(); // the report may overtake the end of the read
  if (!f.may_answer()) PESSOA_PROBE("follower_window_full");
}

void follower_fetches::reported(node_id follower, offset durable_end, bool has_consumers) {
  auto& f = followers_[follower];
  f.has_consumers = has_consumers;
  f.durable_end = std::max(f.durable_end, durable_end);
  f.forget_synced();
}

std::vector<follower_fetches::due> follower_fetches::take_due(offset log_start, offset local_start,
                                                              offset written_end, offset high_watermark,
                                                              offset cleaned_by_all, instant now) {
  std::vector<due> out;
  for (auto& [node, f] : followers_) {
    if (!f.may_answer()) continue;
    bool data = f.parked->from < written_end;
    // A follower without an answer in this epoch waits to learn that its log matches.
    bool first = f.parked->told < offset{0};
    // Somebody waits for the removal.
    const bool moved = f.parked->told_start < log_start || f.parked->told_local_start < local_start;
    // Without it, the follower of an idle partition would keep its tombstones.
    const bool cleaned = f.told_cleaned < cleaned_by_all;
    if (!data && !first && !moved && !cleaned) {
      if (high_watermark <= f.parked->told) {
        f.news_due.reset(); // a fetch from before did not know them yet
        continue;
      }
      // All partitions use the same moments, so that their news share one wake-up and one write to the link.
      if (!f.news_due) f.news_due = now - now.time_since_epoch() % news_delay + news_delay;
      if (now < *f.news_due && !f.has_consumers) continue;
    }
    f.news_due.reset();
    f.reading = data;
    f.told_cleaned = cleaned_by_all;
    out.reserve(followers_.size());
    out.push_back({node, *f.parked, data});
    if (f.parked->window_bytes == 0) {
      f.parked.reset();
      continue;
    }
    f.reads_for_parked = data;
    f.parked->told = high_watermark;
    f.parked->told_start = log_start;
    f.parked->told_local_start = local_start;
  }
  return out;
}

std::vector<follower_fetches::due> follower_fetches::take_all() {
  std::vector<due> out;
  for (auto& [node, f] : followers_) {
    if (f.parked) out.push_back({node, *f.parked, false});
    f.set_parked(std::nullopt);
    f.news_due.reset();
  }
  return out;
}

std::optional<instant> follower_fetches::next_deadline() const {
  std::optional<instant> first;
  for (auto& [node, f] : followers_)
    if (f.may_answer() && f.news_due && (!first || *f.news_due < *first)) first = f.news_due;
  return first;
}

size_t follower_fetches::size() const {
  return static_cast<size_t>(std::count_if(followers_.begin(), followers_.end(),
                                           [](auto& entry) { return entry.second.parked.has_value(); }));
}

} // namespace pessoa::protocol
