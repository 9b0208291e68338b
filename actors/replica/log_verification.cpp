#include "actors/replica/log_verification.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/seams/random.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

uint64_t hash_of(offset at, uint64_t content) {
  return seeded_random{seeded_random{static_cast<uint64_t>(at.value())}.next() ^ content}.next();
}

uint64_t hash_of(byte_view data) {
  return uint64_t{crc32c(data)} << 32 | static_cast<uint32_t>(murmur2(data));
}

} // namespace

void log_verification::step(const persistence::partition_log& log) {
  if (by_key_ && !aborted_) {
    auto ranges = log.find_aborted(from_, end_);
    if (!ranges) return static_cast<void>(failure_ = ranges.error());
    std::erase_if(*ranges,
                  [this](auto& range) { return range.marker >= end_; }); // other replicas may lack it
    aborted_.emplace(*ranges);
  }
  auto verified = log.verify(cursor_, piece_bytes, [this](const batch_header& header, byte_view batch) {
    add_batch(header, batch);
  });
  if (!verified) failure_ = verified.error();
}

offset log_verification::comparable_from(const persistence::partition_log& log) const {
  const auto changed_end = std::max(log.compacted_end(), rewritten_end_);
  if (!by_key_) return changed_end;
  // Records beyond the range may have replaced values within it.
  return end_ != no_offset && changed_end > end_ ? changed_end : log.local_start();
}

void log_verification::note_rewriting(const batch_header& header) {
  if (header.control() || header.transactional()) {
    // The earlier batches of a transactional producer had the bit when they were written.
    if (const auto plain = plain_ends_.extract(header.producer))
      rewritten_end_ = std::max(rewritten_end_, plain.mapped());
  } else if (header.idempotent()) {
    plain_ends_[header.producer] = header.next_offset();
    if (plain_ends_.size() > producers_max) plain_ends_.erase(plain_ends_.begin());
  }
  const bool lacks_records = header.record_count <= header.last_offset_delta;
  if (lacks_records || delete_horizon(header))
    rewritten_end_ = std::max(rewritten_end_, header.next_offset());
}

void log_verification::add_batch(const batch_header& header, byte_view batch) {
  if (from_ < end_) note_rewriting(header);
  if (header.next_offset() <= from_ || header.base_offset >= end_) return;
  if (by_key_ && (header.control() || aborted_->contains(header)))
    return; // each replica compacts them at its own time
  if (by_key_) return add_records(batch);
  // A replica that began inside a batch has only the rest of it.
  const bool whole_everywhere = from_ == offset{0} || header.base_offset > from_;
  if (whole_everywhere && header.next_offset() <= end_) sum_ += hash_of(header.base_offset, crc32c(batch));
}

void log_verification::add_records(byte_view batch) {
  auto reader = batch_reader::open(batch);
  if (!reader || too_many_keys_) return;
  for (auto next = reader->next(); next && *next; next = reader->next()) {
    auto& [at, record] = **next;
    if (at < from_ || at >= end_) continue;
    auto part = record.value ? hash_of(at, crc32c(*record.value)) : 0;
    sum_ += part;
    if (!record.key) continue;
    auto known = newest_.try_emplace(hash_of(*record.key), 0).first;
    sum_ -= std::exchange(known->second, part);
    if (!record.value) newest_.erase(known);
  }
  too_many_keys_ = newest_.size() > keys_max;
}

} // namespace pessoa::actors
