#include "kafka/handlers/fetched_batches.hpp"

#include "schema/batch/batch_filter.hpp"
#include "schema/batch/marker.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/records/group_records.hpp"

#include <algorithm>

namespace pessoa::kafka {

namespace {

constexpr int16_t offset_key_version = 1, offset_value_version = 3;

// The batch at the front, or nullopt if there is no whole one.
std::optional<batch_header> first_batch(byte_view batches) {
  if (batches.size() < batch_header_size) return std::nullopt;
  const auto header = parse_batch_header(batches);
  if (!header || header->size() > batches.size()) return std::nullopt;
  return *header;
}

struct kept_batches {
  bytes batches;
  byte_view last = {}; // if none is kept: the last one of the input
};

// Requires: `batches` outlives the result.
template <class IsWanted>
kept_batches keep_batches(const bytes& batches, IsWanted is_wanted) {
  byte_view rest = batches;
  auto header = first_batch(rest);
  for (; header && is_wanted(*header); header = first_batch(rest))
    rest = rest.subspan(header->size());
  if (!header) return {batches};
  const auto front = batches.view().first(batches.size() - rest.size());
  std::vector<uint8_t> kept{front.begin(), front.end()};
  byte_view last;
  for (; header; header = first_batch(rest)) {
    last = rest.first(header->size());
    rest = rest.subspan(last.size());
    if (is_wanted(*header)) kept.insert(kept.end(), last.begin(), last.end());
  }
  return kept.empty() ? kept_batches{{}, last} : kept_batches{bytes::take(std::move(kept))};
}

// A commit marker of no producer, which has its record at `first`, and ends at `last`.
bytes make_covering_marker(offset first, offset last, leader_epoch epoch) {
  auto marker = make_marker_batch({.commit = true}, leader_epoch{0}, no_timestamp);
  auto header = parse_batch_header(marker).value();
  header.base_offset = first;
  header.epoch = epoch;
  header.last_offset_delta = static_cast<int32_t>(std::min(last - first, gap_offsets_max - 1));
  write_batch_header(marker.data(), header);
  seal_batch(marker);
  return bytes::take(std::move(marker));
}

template <class Number>
void append_number(std::vector<uint8_t>& out, Number number) {
  out.resize(out.size() + sizeof number);
  store_be(out.data() + out.size() - sizeof number, number);
}

void append_text(std::vector<uint8_t>& out, std::string_view text) {
  text = text.substr(0, INT16_MAX);
  append_number(out, static_cast<int16_t>(text.size()));
  out.insert(out.end(), text.begin(), text.end());
}

struct kafka_record {
  std::vector<uint8_t> key;
  std::optional<std::vector<uint8_t>> value;
};

std::optional<kafka_record> offset_tombstone(const std::string& group, const partition_key& partition,
                                             const actors::routing_snapshot& routes) {
  const auto* topic = routes.find(partition.topic);
  if (topic == nullptr) return std::nullopt;
  kafka_record out;
  append_number(out.key, offset_key_version);
  append_text(out.key, group);
  append_text(out.key, topic->name);
  append_number(out.key, partition.index.value());
  return out;
}

std::optional<kafka_record> translate_record(const record_view& stored,
                                             const actors::routing_snapshot& routes) {
  if (!stored.key) return std::nullopt;
  const auto record = decode_group_record(*stored.key, stored.value);
  if (!record) return std::nullopt;
  if (const auto* removed = std::get_if<offset_removed>(&*record))
    return offset_tombstone(removed->group, removed->partition, routes);
  const auto* commit = std::get_if<offset_committed>(&*record);
  if (commit == nullptr) return std::nullopt;
  auto out = offset_tombstone(commit->group, commit->partition, routes);
  if (!out) return std::nullopt;
  auto& value = out->value.emplace();
  append_number(value, offset_value_version);
  append_number(value, commit->next.value());
  append_number(value, commit->epoch.value());
  append_text(value, commit->metadata);
  append_number(value, commit->at.value());
  return out;
}

// Makes a batch of each run of consecutive offsets.
class run_writer {
public:
  void add(offset at, leader_epoch epoch, const record_view& record) {
    if (at != base_ + builder_.record_count() || epoch != epoch_) flush();
    if (builder_.record_count() == 0) base_ = at;
    epoch_ = epoch;
    builder_.add(record);
  }
  void flush() {
    if (builder_.record_count() == 0) return;
    auto batch = builder_.finish();
    stamp_batch(batch.data(), base_, epoch_);
    written.insert(written.end(), batch.begin(), batch.end());
  }

  std::vector<uint8_t> written;

private:
  batch_builder builder_;
  offset base_{0};
  leader_epoch epoch_ = no_epoch;
};

result<void> translate_batch(byte_view batch, offset from, const actors::routing_snapshot& routes,
                             run_writer& out) {
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  for (;;) {
    PESSOA_TRY(const auto entry, reader.next());
    if (!entry) break;
    const auto record = entry->at >= from ? translate_record(entry->record, routes) : std::nullopt;
    if (!record) continue;
    record_view view{entry->record.time, byte_view{record->key}, std::nullopt, {}};
    if (record->value) view.value = byte_view{*record->value};
    out.add(entry->at, reader.header().epoch, view);
  }
  out.flush();
  return {};
}

} // namespace

bytes without_empty_batches(bytes batches) {
  auto kept = keep_batches(batches, [](const batch_header& each) { return each.record_count > 0; });
  return kept.last.empty() ? std::move(kept.batches) : bytes::copy(kept.last);
}

bytes with_marker_for_empty_batch(bytes batches) {
  const auto empty = batches.size() == batch_header_size ? first_batch(batches) : std::nullopt;
  if (!empty) return batches;
  // Some clients fail on a control batch without a record, so the control bit alone would not do.
  return make_covering_marker(empty->last_offset(), empty->last_offset(), empty->epoch);
}

bytes without_markers(bytes batches, offset from) {
  auto kept = keep_batches(batches,
                           [](const batch_header& each) { return each.record_count > 0 && !each.control(); });
  const auto last = first_batch(kept.last);
  if (!last) return std::move(kept.batches);
  // kafka-python does not move behind a batch that ends at offset 0, unless it gets a record from it.
  if (last->last_offset() == offset{0}) return {};
  return make_covering_marker(from - 1, last->last_offset(), last->epoch);
}

result<translated_offsets> translate_offset_records(byte_view batches, offset from,
                                                    const actors::routing_snapshot& routes) {
  translated_offsets out{.batches = {}, .next = from};
  run_writer writer;
  for (auto rest = batches; writer.written.size() < batches.size();) {
    const auto header = first_batch(rest);
    if (!header) break;
    PESSOA_CHECK(translate_batch(rest.first(header->size()), from, routes, writer));
    out.next = std::max(out.next, header->next_offset());
    out.epoch = header->epoch;
    rest = rest.subspan(header->size());
  }
  out.batches = bytes::take(std::move(writer.written));
  return out;
}

} // namespace pessoa::kafka
