#include "actors/replica/log_verification.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/seams/random.hpp"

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

void log_verification::add_batch(const batch_header& header, byte_view batch) {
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
