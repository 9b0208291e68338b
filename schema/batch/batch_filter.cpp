#include "schema/batch/batch_filter.hpp"

#include "schema/batch/compression.hpp"
#include "schema/batch/record_walk.hpp"
#include "schema/due_time.hpp"

#include <algorithm>
#include <utility>

namespace pessoa {

namespace {

constexpr int16_t codec_bits = 0x07;
constexpr int16_t horizon_bit = 0x40;
constexpr int16_t lossless_bit = 0x4000; // of a gap; far from the bits that Kafka uses

// A record as a filter sees it.
struct seen_record {
  int32_t offset_delta = -1; // before the walk: of the record before
  int32_t last;              // the batch has no offset behind this
  timestamp base;            // of the batch
  std::optional<timestamp> time{};
  std::optional<byte_view> key_{};
  bool has_value = false;
  std::optional<byte_view> due{};

  bool place(int32_t, int32_t there) {
    if (there <= offset_delta || there > last) return false;
    offset_delta = there;
    return true;
  }
  void time_delta(int64_t x) {
    int64_t sum = 0;
    time = __builtin_add_overflow(base.value(), x, &sum) || sum < no_timestamp.value()
               ? std::nullopt
               : std::optional{timestamp{sum}};
  }
  void key(bool null, byte_view data) { key_ = null ? std::nullopt : std::optional{data}; }
  void value(bool null, byte_view) { has_value = !null; }
  void header_count(size_t) { due.reset(); }
  void header(byte_view name, bool null, byte_view data) {
    if (as_text(name) == due_header) due = null ? byte_view{} : data;
  }
};

// Calls `visit` with each record and its bytes.
template <class Visit>
result<void> walk(byte_view records, const batch_header& header, const Visit& visit) {
  detail::span_cursor in{records};
  seen_record seen{-1, header.last_offset_delta, header.base_timestamp};
  for (int32_t i = 0; i < header.record_count; ++i) {
    auto before = in.rest();
    if (auto* wrong = detail::walk_record(in, i, seen))
      return error{ec::invalid_record, "record " + std::to_string(i) + ' ' + wrong};
    if (!seen.time)
      return error{ec::invalid_record, "record " + std::to_string(i) + " has an invalid timestamp"};
    visit(seen, before.first(before.size() - in.left()));
  }
  if (in.left() == 0) return {};
  return error{ec::invalid_record, std::to_string(in.left()) + " bytes follow the last record"};
}

// Appends the record with other deltas; all else is as it was.
void append_moved(std::vector<uint8_t>& out, byte_view record, int64_t time_delta, int32_t offset_delta) {
  detail::span_cursor in{record};
  int32_t length = 0, old_offset = 0;
  uint8_t attributes = 0;
  int64_t old_time = 0;
  const bool read = in.varint(length) && in.byte(attributes) && in.varlong(old_time) && in.varint(old_offset);
  PESSOA_ASSERT(read, record.size());
  auto rest = in.rest();
  auto size = 1 + varlong_size(time_delta) + varint_size(offset_delta) + rest.size();
  uint8_t head[varint_bytes_max + 1 + varlong_bytes_max + varint_bytes_max];
  auto* at = write_varint(head, static_cast<int32_t>(size));
  *at++ = attributes;
  at = write_varlong(at, time_delta);
  at = write_varint(at, offset_delta);
  out.insert(out.end(), head, at);
  out.insert(out.end(), rest.begin(), rest.end());
}

struct opened_batch {
  batch_header header;
  byte_view records;
  std::vector<uint8_t> expanded; // holds them when they were compressed; moving it moves no byte
};

result<opened_batch> open_records(byte_view batch, size_t expanded_bytes_max) {
  PESSOA_TRY(auto header, parse_batch_header(batch));
  if (header.size() != batch.size() || header.record_count < 0)
    return error{ec::corrupt_message, "the batch at offset " + std::to_string(header.base_offset.value())
                                          + " does not match its header"};
  opened_batch out{header, batch.subspan(batch_header_size), {}};
  if (header.codec() == compression::none) return out;
  PESSOA_TRY(out.expanded, decompress(header.codec(), out.records, expanded_bytes_max));
  out.records = out.expanded;
  return out;
}

void compress_records(std::vector<uint8_t>& batch, batch_header& header) {
  auto wanted = header.codec();
  header.attributes = static_cast<int16_t>(header.attributes & ~codec_bits);
  auto codec = find_codec(wanted);
  if (wanted == compression::none || !codec.ok()) return;
  std::vector<uint8_t> packed(batch_header_size);
  (*codec)->compress(byte_view{batch}.subspan(batch_header_size), 0, packed);
  if (packed.size() >= batch.size()) return;
  batch.swap(packed);
  header.attributes = static_cast<int16_t>(header.attributes | static_cast<int16_t>(wanted));
}

} // namespace

std::optional<timestamp> delete_horizon(const batch_header& header) {
  if ((header.attributes & horizon_bit) == 0) return std::nullopt;
  return header.base_timestamp;
}

result<indexed_batch> indexed_batch::open(byte_view batch, size_t expanded_bytes_max) {
  PESSOA_TRY(auto opened, open_records(batch, expanded_bytes_max));
  indexed_batch out;
  out.header_ = opened.header;
  out.expanded_ = std::move(opened.expanded);
  PESSOA_CHECK(walk(opened.records, out.header_, [&](const seen_record& seen, byte_view encoded) {
    out.entries_.push_back({out.header_.base_offset + seen.offset_delta, seen.key_, encoded,
                            seen.due ? due_time_in(seen.due) : no_timestamp});
  }));
  return out;
}

std::vector<indexed_batch::entry>::const_iterator indexed_batch::lower_bound(offset at) const {
  return std::ranges::lower_bound(entries_, at, {}, &entry::at);
}

void indexed_batch::cut(std::span<const offset> offsets, std::vector<uint8_t>& out) const {
  const auto begin = out.size();
  out.resize(begin + batch_header_size);
  auto next = lower_bound(offsets.front());
  for (const auto at : offsets) {
    while (next != entries_.end() && next->at < at)
      ++next;
    PESSOA_ASSERT(next != entries_.end() && next->at == at, at);
    out.insert(out.end(), next->encoded.begin(), next->encoded.end());
  }
  auto header = header_;
  header.attributes = static_cast<int16_t>(header.attributes & ~codec_bits);
  header.record_count = static_cast<int32_t>(offsets.size());
  header.last_offset_delta = static_cast<int32_t>(offsets.back() - header.base_offset);
  write_batch_header(out.data() + begin, header);
  seal_batch(std::span{out}.subspan(begin));
}

std::vector<uint8_t> without_records(const batch_header& header) {
  std::vector<uint8_t> out(batch_header_size);
  auto empty = header;
  empty.attributes = static_cast<int16_t>(header.attributes & ~(codec_bits | horizon_bit));
  empty.record_count = 0;
  write_batch_header(out.data(), empty);
  seal_batch(out);
  return out;
}

void detach_from_transaction(std::span<uint8_t> batch) {
  auto header = parse_batch_header(batch).value();
  header.attributes = static_cast<int16_t>(header.attributes & ~batch_header::transactional_bit);
  write_batch_header(batch.data(), header);
  seal_batch(batch);
}

result<filtered_batch> filter_batch(byte_view batch, const std::function<bool(const stored_record&)>& keep,
                                    timestamp horizon, size_t expanded_bytes_max) {
  PESSOA_TRY(auto opened, open_records(batch, expanded_bytes_max));
  auto& header = opened.header;
  auto& records = opened.records;

  std::vector<bool> stays;
  stays.reserve(static_cast<size_t>(std::clamp(header.record_count, 0, batch_builder::records_max)));
  bool tombstone_stays = false;
  filtered_batch out;
  PESSOA_CHECK(walk(records, header, [&](const seen_record& seen, byte_view) {
    stored_record record{header.base_offset + seen.offset_delta, seen.key_, seen.key_ && !seen.has_value};
    stays.push_back(keep(record));
    if (!stays.back()) return;
    ++out.records;
    tombstone_stays = tombstone_stays || record.tombstone;
  }));
  const bool new_horizon = tombstone_stays && !delete_horizon(header);
  out.changed = out.records < header.record_count || new_horizon;
  if (!out.changed) return out;
  if (out.records == 0) {
    out.data = without_records(header);
    return out;
  }

  auto left = header;
  if (new_horizon) {
    left.attributes = static_cast<int16_t>(left.attributes | horizon_bit);
    left.base_timestamp = horizon;
  }
  auto latest = no_timestamp;
  out.data.resize(batch_header_size);
  out.data.reserve(batch_header_size + records.size());
  size_t index = 0;
  PESSOA_CHECK(walk(records, header, [&](const seen_record& seen, byte_view record) {
    if (!stays[index++]) return;
    latest = std::max(latest, *seen.time);
    if (new_horizon)
      append_moved(out.data, record, *seen.time - horizon, seen.offset_delta);
    else
      out.data.insert(out.data.end(), record.begin(), record.end());
  }));
  left.record_count = out.records;
  if (!header.log_append_time()) left.max_timestamp = latest;
  compress_records(out.data, left);
  write_batch_header(out.data.data(), left);
  seal_batch(out.data);
  return out;
}

result<std::vector<uint8_t>> without_front(byte_view batch, offset from, size_t expanded_bytes_max) {
  PESSOA_TRY(auto opened, open_records(batch, expanded_bytes_max));
  auto& header = opened.header;
  PESSOA_ASSERT(header.base_offset < from && from < header.next_offset(), header.base_offset, from);
  const auto gone = static_cast<int32_t>(from - header.base_offset);
  auto left = header;
  left.base_offset = from;
  left.last_offset_delta -= gone;
  left.record_count = 0;
  if (header.idempotent())
    left.base_sequence = static_cast<int32_t>((int64_t{header.base_sequence} + gone) & INT32_MAX);
  std::vector<uint8_t> out(batch_header_size);
  PESSOA_CHECK(walk(opened.records, header, [&](const seen_record& seen, byte_view record) {
    if (seen.offset_delta < gone) return;
    append_moved(out, record, *seen.time - header.base_timestamp, seen.offset_delta - gone);
    ++left.record_count;
  }));
  if (left.record_count == 0) return without_records(left);
  compress_records(out, left);
  write_batch_header(out.data(), left);
  seal_batch(out);
  return out;
}

std::vector<uint8_t> make_gap(offset begin, offset end, leader_epoch epoch) {
  PESSOA_ASSERT(begin < end && end - begin <= gap_offsets_max, begin, end);
  batch_header header;
  header.base_offset = begin;
  header.epoch = epoch;
  header.last_offset_delta = static_cast<int32_t>(end - begin - 1);
  std::vector<uint8_t> out(batch_header_size);
  write_batch_header(out.data(), header);
  seal_batch(out);
  return out;
}

std::vector<uint8_t> make_lossless_gap(offset begin, offset end, leader_epoch epoch) {
  auto out = make_gap(begin, end, epoch);
  auto header = parse_batch_header(out).value();
  header.attributes = lossless_bit;
  write_batch_header(out.data(), header);
  seal_batch(out);
  return out;
}

bool has_lost_records(const batch_header& header) {
  const bool is_lossless = header.control() || (is_gap(header) && (header.attributes & lossless_bit) != 0);
  return !is_lossless && header.record_count <= header.last_offset_delta;
}

bool is_gap(const batch_header& header) {
  return header.record_count == 0 && !header.idempotent() && !header.control();
}

} // namespace pessoa
