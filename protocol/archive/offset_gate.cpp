#include "protocol/archive/offset_gate.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

namespace pessoa::protocol {

namespace {

constexpr offset unknown_log_end{INT64_MAX};

// A later end stands in for an unknown one, and a lower one means that the log has lost the rest.
void drop_uploaded_ends(std::map<partition_key, offset>& ends, const surveyed_uploads& uploads) {
  for (auto next = ends.begin(); next != ends.end();) {
    const auto found = uploads.find(next->first);
    bool is_over = found == uploads.end();
    if (!is_over && found->second) {
      next->second = std::min(next->second, found->second->end);
      is_over = found->second->uploaded >= next->second;
    }
    next = is_over ? ends.erase(next) : std::next(next);
  }
}

using lowest_rewinds = std::map<std::pair<std::string_view, partition_key>, const offset_rewind*>;

bool lower_reading(offsets_reading& reading, const lowest_rewinds& rewinds) {
  std::vector<saved_offset> kept;
  for (const auto& one : reading.offsets) {
    const auto found = rewinds.find({one.group, one.partition});
    if (found == rewinds.end() || found->second->next >= one.next)
      kept.push_back(one);
    else if (const auto& rewind = *found->second; rewind.next)
      kept.push_back({one.group, one.partition, *rewind.next, rewind.metadata});
  }
  const bool has_changed = kept != reading.offsets;
  reading.offsets = std::move(kept);
  if (has_changed) reading.changes = offsets_reading::unknown_changes;
  return has_changed;
}

} // namespace

void offset_gate::advance(offsets_reading newest, const surveyed_uploads& uploads) {
  auto& added = waiting_.emplace_back(waiting_reading{std::move(newest), {}});
  for (const auto& entry : uploads)
    added.ends.emplace(entry.first, unknown_log_end);
  for (auto& one : waiting_)
    drop_uploaded_ends(one.ends, uploads);

  const auto current = added.reading.offsets;
  while (!waiting_.empty() && waiting_.front().ends.empty()) {
    passed_ = std::move(waiting_.front().reading);
    waiting_.pop_front();
  }
  limit(current);

  const auto count = waiting_.size();
  if (count > size_t{readings_per_interval} + 1
      || (count > 1 && waiting_.back().reading.at - waiting_[count - 2].reading.at < spacing_))
    waiting_.pop_back();
}

void offset_gate::pass(offsets_reading reading) {
  waiting_.clear();
  passed_ = std::move(reading);
}

// In the order of `current`, so that equal offsets have equal checksums.
void offset_gate::limit(const std::vector<saved_offset>& current) {
  if (!passed_) return;
  std::map<std::pair<std::string_view, partition_key>, const saved_offset*> older;
  for (const auto& one : passed_->offsets)
    older[{one.group, one.partition}] = &one;
  std::vector<saved_offset> kept;
  for (const auto& one : current)
    if (const auto found = older.find({one.group, one.partition}); found != older.end())
      kept.push_back(one.next < found->second->next ? one : *found->second);
  passed_->offsets = std::move(kept);
}

bool offset_gate::rewind(const std::vector<offset_rewind>& rewinds) {
  if (rewinds.empty()) return false;
  lowest_rewinds lowest;
  for (const auto& one : rewinds) {
    auto& known = lowest[{one.group, one.partition}];
    if (known == nullptr || one.next < known->next) known = &one;
  }
  for (auto& one : waiting_)
    lower_reading(one.reading, lowest);
  return passed_ && lower_reading(*passed_, lowest);
}

std::optional<offset_gate::blocker> offset_gate::blocked_by() const {
  if (waiting_.empty()) return std::nullopt;
  return blocker{waiting_.front().ends.begin()->first, waiting_.front().reading.at};
}

} // namespace pessoa::protocol
