#include "schema/records/transaction_table.hpp"

#include "schema/records/field_codec.hpp"

#include <algorithm>

namespace pessoa {

namespace {

constexpr uint8_t transaction_table_version = 1;
constexpr int64_t marker_kept_ms_min = 60'000;

auto first_range_from(const std::vector<aborted_range>& ranges, offset from) {
  return std::partition_point(ranges.begin(), ranges.end(),
                              [from](auto& range) { return range.marker < from; });
}

error damaged_table(const char* what) {
  return {ec::corrupt_data, std::string{"transaction table: "} + what};
}

} // namespace

void transaction_table::add_batch(producer_id producer, producer_epoch epoch, offset at, timestamp now) {
  auto& entry = entries_[producer];
  if (at <= entry.marker) return;
  entry.epoch = std::max(entry.epoch, epoch);
  if (entry.is_open()) return;
  entry.first = at;
  entry.since = now;
  open_.emplace(at, producer);
}

void transaction_table::add_marker(const transaction_marker& marker, offset at, timestamp now) {
  auto& entry = entries_[marker.producer];
  if (at <= entry.marker) return;
  if (entry.is_open()) {
    open_.erase({entry.first, marker.producer});
    if (!marker.commit)
      aborted_.push_back({marker.producer, entry.first, at, oldest_open().value_or(at + 1)});
  }
  entry = {no_offset, std::max(entry.epoch, marker.epoch), std::max(entry.number, marker.number), at, now};
}

void transaction_table::expire(timestamp cutoff) {
  std::erase_if(entries_,
                [cutoff](auto& each) { return !each.second.is_open() && each.second.since < cutoff; });
}

timestamp transaction_table::expiry_cutoff(timestamp now, int64_t age_ms, size_t producers_max) const {
  const auto by_age = now - age_ms;
  if (entries_.size() <= producers_max) return by_age;
  std::vector<timestamp> finished;
  for (const auto& [producer, entry] : entries_)
    if (!entry.is_open() && entry.since < now - marker_kept_ms_min) finished.push_back(entry.since);
  if (finished.empty()) return by_age;
  const auto excess = std::min(entries_.size() - producers_max, finished.size());
  const auto last = finished.begin() + static_cast<std::ptrdiff_t>(excess) - 1;
  std::nth_element(finished.begin(), last, finished.end());
  return std::max(by_age, *last + 1);
}

void transaction_table::forget_aborted_below(offset end) {
  aborted_.erase(aborted_.begin(), first_range_from(aborted_, end));
  aborted_from_ = std::max(aborted_from_, end);
}

transaction_table transaction_table::last_markers(offset end) const {
  transaction_table out;
  for (const auto& [producer, entry] : entries_)
    if (entry.marker != no_offset)
      out.entries_[producer] = {no_offset, entry.epoch, entry.number, std::min(entry.marker, end - 1),
                                entry.since};
  return out;
}

const transaction_entry* transaction_table::find(producer_id producer) const {
  const auto found = entries_.find(producer);
  return found == entries_.end() ? nullptr : &found->second;
}

std::optional<offset> transaction_table::oldest_open() const {
  if (open_.empty()) return std::nullopt;
  return open_.begin()->first;
}

void transaction_table::find_aborted(offset from, offset end, std::vector<aborted_range>& out) const {
  for (auto range = first_range_from(aborted_, from); range != aborted_.end(); ++range) {
    if (range->first < end) out.push_back(*range);
    if (range->oldest_open >= end) return;
  }
}

std::vector<uint8_t> transaction_table::encode() const {
  field_writer out{transaction_table_version};
  out.put_all(aborted_from_, entries_.size());
  for (const auto& [producer, entry] : entries_)
    out.put_all(producer, entry.first, entry.epoch, entry.number, entry.marker, entry.since);
  out.put(aborted_.size());
  for (const auto& range : aborted_)
    out.put_all(range.producer, range.first, range.marker, range.oldest_open);
  return out.finish();
}

result<transaction_table> transaction_table::decode(byte_view data) {
  field_reader in{data};
  if (in.byte() != transaction_table_version) return damaged_table("unknown version");
  transaction_table table;
  in.get(table.aborted_from_);
  for (auto left = in.count(); in.good() && left > 0; --left) {
    producer_id producer;
    transaction_entry entry;
    in.get_all(producer, entry.first, entry.epoch, entry.number, entry.marker, entry.since);
    if (entry.first < no_offset || entry.number < 0 || !table.entries_.emplace(producer, entry).second)
      return damaged_table("a producer is out of range");
    if (entry.is_open()) table.open_.emplace(entry.first, producer);
  }
  for (auto left = in.count(); in.good() && left > 0; --left) {
    aborted_range range;
    in.get_all(range.producer, range.first, range.marker, range.oldest_open);
    if (!table.aborted_.empty() && range.marker <= table.aborted_.back().marker)
      return damaged_table("ranges are out of order");
    table.aborted_.push_back(range);
  }
  if (!in.ended()) return damaged_table("its length is wrong");
  return table;
}

} // namespace pessoa
