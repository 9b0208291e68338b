#include "tools/cli/topic/copy_order.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

size_t bytes_of(const partition_merge::entry& of) {
  const auto size = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  size_t bytes = sizeof of + size(of.record.key) + size(of.record.value);
  for (const auto& header : of.record.headers)
    bytes += sizeof header + header.key.size() + size(header.value);
  return bytes;
}

} // namespace

partition_merge::partition_merge(std::vector<int64_t> positions)
    : positions_(std::move(positions)), lanes_(positions_.size()) {
  for (int32_t i = 0; i < std::ssize(lanes_); ++i)
    line_up(i);
}

void partition_merge::line_up(int32_t partition) {
  const auto& of = lanes_.at(static_cast<size_t>(partition));
  if (!of.waiting.empty()) heads_.emplace(of.waiting.front().record.timestamp_ms.value_or(-1), partition);
  if (of.waiting.empty() && of.expects_more)
    awaited_.insert(partition);
  else
    awaited_.erase(partition);
}

void partition_merge::add(const client::received& record) {
  auto& to = lanes_.at(static_cast<size_t>(record.partition));
  auto& added = to.waiting.emplace_back(entry{record.partition, record.offset, record.to_record()});
  added.record.timestamp_ms = record.timestamp_ms < 0 ? std::nullopt : std::optional{record.timestamp_ms};
  to.bytes += bytes_of(added);
  if (to.waiting.size() == 1) line_up(record.partition);
}

void partition_merge::expect(int32_t partition, bool more) {
  lanes_.at(static_cast<size_t>(partition)).expects_more = more;
  line_up(partition);
}

std::optional<partition_merge::entry> partition_merge::take() {
  if (!awaited_.empty() || heads_.empty()) return std::nullopt;
  const auto partition = heads_.extract(heads_.begin()).value().second;
  auto& from = lanes_[static_cast<size_t>(partition)];
  auto taken = std::move(from.waiting.front());
  from.waiting.pop_front();
  from.bytes -= bytes_of(taken);
  auto& position = positions_[static_cast<size_t>(partition)];
  PESSOA_ASSERT(taken.offset >= position, partition, taken.offset, position);
  position = taken.offset + 1;
  line_up(partition);
  return taken;
}

void newest_versions::note(const client::received& record) {
  auto& passed = passages_[record.partition];
  if (std::exchange(passed.next, record.offset + 1) != record.offset) passed.has_gap = true;
  if (!record.key) return;
  auto& versions = last_[std::string{*record.key}];
  version latest{record.timestamp_ms, record.value.has_value(), record.partition, record.offset,
                 std::hash<std::string_view>{}(record.value.value_or(""))};
  const auto former = std::ranges::find(versions, record.partition, &version::partition);
  if (former == versions.end()) {
    if (passed.has_gap) latest.moved_time_ms = INT64_MIN;
    versions.push_back(latest);
    return;
  }
  latest.moved_time_ms = former->is_value ? std::optional{former->time_ms} : former->moved_time_ms;
  *former = latest;
}

bool newest_versions::settle(std::vector<version>& versions, bool keeps_row) {
  const auto row = std::ranges::max(versions, {}, [](const version& each) {
    return std::pair{each.is_value, each.time_ms};
  });
  if (!row.is_value) return false;
  bool is_doubtful = false;
  for (const auto& each : versions) {
    if (each.is_value)
      is_doubtful = is_doubtful || (each.time_ms == row.time_ms && each.value_hash != row.value_hash);
    else if (each.time_ms > row.time_ms && (!each.moved_time_ms || *each.moved_time_ms > row.time_ms))
      return false;
    else
      is_doubtful = is_doubtful || each.time_ms > row.time_ms;
  }
  if (is_doubtful && keeps_row)
    for (auto& each : versions)
      if (!each.is_value) each.time_ms = INT64_MIN;
  return is_doubtful;
}

newest_versions::doubts newest_versions::settle_doubts(bool keeps_rows) {
  doubts found;
  for (auto& [key, versions] : last_)
    if (settle(versions, keeps_rows) && (++found.count == 1 || key < found.example)) found.example = key;
  return found;
}

size_t newest_versions::drop_whole_keys() {
  std::erase_if(last_, [](const auto& key) { return key.second.size() == 1; });
  return last_.size();
}

bool newest_versions::is_outdated(const partition_merge::entry& taken,
                                  const std::vector<int64_t>& positions) const {
  const auto found = taken.record.key && !last_.empty() ? last_.find(*taken.record.key) : last_.end();
  if (found == last_.end()) return false;
  const auto& versions = found->second;
  const auto& newest = *std::ranges::max_element(versions);
  const auto own = std::ranges::find(versions, taken.partition, &version::partition);
  // A record beyond those that were noted has been written since, and so is newer than all of them.
  if (own == versions.end() || taken.offset > own->offset || taken.partition == newest.partition)
    return false;
  return positions.at(static_cast<size_t>(newest.partition)) > newest.offset;
}

} // namespace pessoa::cli
