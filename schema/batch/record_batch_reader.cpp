// Reads a batch record by record. The grammar is in record_walk.hpp; this builds the records.
#include "schema/batch/compression.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/batch/record_walk.hpp"

#include <limits>

namespace pessoa {

namespace {

error invalid(int32_t index, std::string_view what) {
  return {ec::invalid_record, "record " + std::to_string(index) + ' ' + std::string{what}};
}

// Collects what walk_record meets.
struct collector {
  int64_t delta = 0;
  record_view& record;
  int32_t offset_delta; // of the record before; -1 for the first
  int32_t last;         // the batch has no offset behind this

  static std::optional<byte_view> part(bool null, byte_view bytes) {
    return null ? std::nullopt : std::optional<byte_view>{bytes};
  }
  // Compaction leaves gaps, and the others in their order.
  bool place(int32_t, int32_t there) {
    if (there <= offset_delta || there > last) return false;
    offset_delta = there;
    return true;
  }
  void time_delta(int64_t x) { delta = x; }
  void key(bool null, byte_view bytes) { record.key = part(null, bytes); }
  void value(bool null, byte_view bytes) { record.value = part(null, bytes); }
  void header_count(size_t count) { record.headers.reserve(count); }
  void header(byte_view key, bool null, byte_view value) {
    record.headers.push_back({as_text(key), part(null, value)});
  }
};

} // namespace

result<batch_reader> batch_reader::open(byte_view batch, size_t decompressed_bytes_max) {
  PESSOA_TRY(auto header, parse_batch_header(batch));
  if (header.size() != batch.size())
    return error{ec::corrupt_message, "the batch claims " + std::to_string(header.size())
                                          + " bytes, here are " + std::to_string(batch.size())};
  const auto offsets = static_cast<int64_t>(header.last_offset_delta) + 1;
  if (header.record_count < 0 || header.record_count > offsets || header.base_offset < offset{0}
      || header.base_offset > offset{std::numeric_limits<int64_t>::max()} - offsets)
    return error{ec::invalid_record, "the batch counts " + std::to_string(header.record_count)
                                         + " records for " + std::to_string(offsets) + " offsets from "
                                         + std::to_string(header.base_offset.value()) + " on"};
  batch_reader reader{header};
  reader.rest_ = batch.subspan(batch_header_size);
  if (header.codec_number() != 0) {
    PESSOA_TRY(auto expanded, decompress(header.codec(), reader.rest_, decompressed_bytes_max));
    reader.expanded_ = std::make_shared<const std::vector<uint8_t>>(std::move(expanded));
    reader.rest_ = *reader.expanded_;
  }
  return reader;
}

result<std::optional<batch_reader::entry>> batch_reader::next() {
  if (index_ == header_.record_count) {
    if (!rest_.empty()) return invalid(index_, "is one more than the batch counts");
    return std::optional<entry>{};
  }
  std::optional<entry> found{std::in_place};
  collector out{0, found->record, offset_delta_, header_.last_offset_delta};
  detail::span_cursor in{rest_};
  if (auto* wrong = detail::walk_record(in, index_, out)) return invalid(index_, wrong);
  // With log-append time the header's time holds for every record, and the deltas are ignored.
  if (header_.log_append_time()) {
    found->record.time = header_.max_timestamp;
  } else {
    int64_t time = 0;
    if (__builtin_add_overflow(header_.base_timestamp.value(), out.delta, &time)
        || time < no_timestamp.value())
      return invalid(index_, "has a timestamp that is negative or overflows");
    found->record.time = timestamp{time};
  }
  found->at = header_.base_offset + out.offset_delta;
  offset_delta_ = out.offset_delta;
  rest_ = in.rest();
  ++index_;
  return found;
}

} // namespace pessoa
