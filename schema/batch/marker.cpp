#include "schema/batch/marker.hpp"

#include "schema/base/endian.hpp"
#include "schema/batch/batch_filter.hpp"

#include <array>

namespace pessoa {

namespace {

constexpr size_t marker_key_bytes = 2 + 2;       // version, type
constexpr size_t marker_value_bytes = 2 + 4 + 8; // version, coordinator epoch, transaction number
constexpr int16_t abort_type = 0, commit_type = 1;

} // namespace

std::vector<uint8_t> make_marker_batch(const transaction_marker& marker, leader_epoch coordinator_epoch,
                                       timestamp now) {
  std::array<uint8_t, marker_key_bytes> key{};
  std::array<uint8_t, marker_value_bytes> value{};
  store_be<int16_t>(key.data() + 2, marker.commit ? commit_type : abort_type);
  store_be<int32_t>(value.data() + 2, coordinator_epoch.value());
  store_be<int64_t>(value.data() + 6, marker.number);
  batch_builder builder;
  builder.add({now, byte_view{key}, byte_view{value}, {}});
  auto batch = builder.finish({marker.producer, marker.epoch, -1, true});
  auto header = parse_batch_header(batch).value();
  header.attributes = static_cast<int16_t>(header.attributes | batch_header::control_bit);
  write_batch_header(batch.data(), header);
  seal_batch(batch);
  batch.shrink_to_fit();
  return batch;
}

std::optional<transaction_marker> read_marker(byte_view batch) {
  const auto header = parse_batch_header(batch);
  if (!header || !header->control() || header->codec() != compression::none) return std::nullopt;
  if (header->producer < producer_id{0} || header->pepoch < producer_epoch{0}) return std::nullopt;
  auto reader = batch_reader::open(batch);
  if (!reader) return std::nullopt;
  const auto entry = reader->next();
  if (!entry || !entry->has_value()) return std::nullopt;
  const auto key = (*entry)->record.key.value_or(byte_view{});
  const auto value = (*entry)->record.value.value_or(byte_view{});
  if (key.size() != marker_key_bytes || value.size() != marker_value_bytes) return std::nullopt;
  const auto type = load_be<int16_t>(key.data() + 2);
  const auto number = load_be<int64_t>(value.data() + 6);
  if ((type != abort_type && type != commit_type) || number < 0) return std::nullopt;
  return transaction_marker{header->producer, header->pepoch, number, type == commit_type};
}

void aborted_batches::add(std::span<const aborted_range> ranges) {
  for (const auto& range : ranges) {
    auto& first = firsts_.try_emplace({range.producer, range.marker}, range.first).first->second;
    first = std::min(first, range.first);
  }
}

bool aborted_batches::contains(const batch_header& batch) const {
  if (!batch.transactional() || batch.control()) return false;
  const auto next = firsts_.upper_bound({batch.producer, batch.base_offset});
  return next != firsts_.end() && next->first.first == batch.producer && next->second <= batch.last_offset();
}

bytes without_aborted(bytes batches, std::span<const aborted_range> ranges) {
  if (ranges.empty()) return batches;
  const aborted_batches aborted{ranges};
  std::vector<uint8_t> kept;
  kept.reserve(batches.size());
  byte_view rest = batches;
  while (!rest.empty()) {
    const auto header = parse_batch_header(rest);
    if (!header || header->size() > rest.size() || header->last_offset_delta < 0
        || header->last_offset_delta == INT32_MAX || header->base_offset < offset{0}
        || header->base_offset > offset{INT64_MAX / 2})
      break;
    if (aborted.contains(*header)) {
      const auto gap = make_lossless_gap(header->base_offset, header->next_offset(), header->epoch);
      kept.insert(kept.end(), gap.begin(), gap.end());
    } else {
      kept.insert(kept.end(), rest.begin(), rest.begin() + static_cast<std::ptrdiff_t>(header->size()));
    }
    rest = rest.subspan(header->size());
  }
  kept.insert(kept.end(), rest.begin(), rest.end());
  return bytes::take(std::move(kept));
}

} // namespace pessoa
