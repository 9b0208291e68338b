// The checks of a batch that need nothing but the batch. Cheap ones first, then the CRC, then every record as
// a stream.
#include "schema/batch/compression.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/batch/record_walk.hpp"
#include "schema/due_time.hpp"

#include <algorithm>
#include <array>
#include <limits>

namespace pessoa {

namespace {

using detail::span_cursor;
using detail::walk_record;

constexpr size_t schema_frame_bytes = 5;

// Expanded records through a window of fixed size. Same words as span_cursor; of a run of bytes only the first
// few are shown, until the next run.
class stream_cursor {
public:
  stream_cursor(std::unique_ptr<decompressor> source, size_t bytes_max)
      : source_(std::move(source)), bytes_max_(bytes_max),
        window_(std::make_unique_for_overwrite<uint8_t[]>(window_bytes)), at_(window_.get()), end_(at_) {}

  bool varint(int32_t& x) {
    fill(varint_bytes_max);
    return advance(read_varint(at_, end_, x));
  }
  bool varlong(int64_t& x) {
    fill(varlong_bytes_max);
    return advance(read_varlong(at_, end_, x));
  }
  bool byte(uint8_t& x) {
    fill(1);
    if (at_ == end_) return false;
    x = *at_++;
    return true;
  }
  bool run(size_t count, byte_view& out) {
    fill(head_.size());
    out = {head_.data(), std::min({count, head_.size(), in_window()})};
    std::copy_n(at_, out.size(), head_.data());
    while (count > in_window()) {
      count -= in_window();
      at_ = end_;
      fill(1);
      if (at_ == end_) return false;
    }
    at_ += count;
    return true;
  }
  [[nodiscard]] int64_t position() const { return static_cast<int64_t>(expanded_ - in_window()); }
  // A record that would pass the limit is refused at its first byte; one that only passes the end shows when
  // it is reached.
  bool holds(size_t count) {
    if (count <= bytes_max_ - static_cast<size_t>(position())) return true;
    stop(too_large());
    return false;
  }

  bool at_end() {
    fill(1);
    return at_ == end_;
  }
  [[nodiscard]] size_t expanded() const { return expanded_; }
  // The error of the stream, if it ended early.
  [[nodiscard]] const error& fault() const { return fault_; }

private:
  static constexpr size_t window_bytes = 64u << 10;

  [[nodiscard]] size_t in_window() const { return static_cast<size_t>(end_ - at_); }
  bool advance(const uint8_t* next) {
    if (next == nullptr) return false;
    at_ = next;
    return true;
  }
  void fill(size_t wanted) {
    if (in_window() < wanted && !ended_) refill();
  }
  // Keeps what is in the window and fills the rest of it, at most one byte beyond the limit.
  void refill() {
    size_t kept = in_window();
    std::memmove(window_.get(), at_, kept);
    at_ = window_.get();
    end_ = at_ + kept;
    size_t room = std::min(window_bytes - kept, bytes_max_ - expanded_ + 1);
    auto got = source_->read({window_.get() + kept, room});
    if (!got) return stop(got.error());
    if (*got > bytes_max_ - expanded_) return stop(too_large());
    ended_ = *got < room;
    end_ += *got;
    expanded_ += *got;
  }

  void stop(error why) {
    fault_ = std::move(why);
    ended_ = true;
  }
  [[nodiscard]] error too_large() const {
    return {ec::message_too_large,
            "the records expand to more than " + std::to_string(bytes_max_) + " bytes"};
  }

  std::unique_ptr<decompressor> source_;
  size_t bytes_max_;
  std::unique_ptr<uint8_t[]> window_;
  const uint8_t* at_;
  const uint8_t* end_;
  size_t expanded_ = 0; // up to end_
  bool ended_ = false;
  std::array<uint8_t, std::max(schema_frame_bytes, due_header.size() + 1)> head_{};
  error fault_;
};

// -1: the bytes do not begin with one.
int32_t schema_id_of(byte_view bytes) {
  if (bytes.size() < schema_frame_bytes || bytes[0] != 0 || bytes[1] > INT8_MAX) return -1;
  return bytes[1] << 24 | bytes[2] << 16 | bytes[3] << 8 | bytes[4];
}

// Checks the keys, or the values, of one batch.
struct schema_id_check {
  const std::vector<int32_t>* allowed = nullptr;
  int32_t last = -1; // records of a batch mostly have the same id
  bool failed = false;

  void see(bool null, byte_view bytes) {
    if (allowed == nullptr || null) return;
    const auto id = schema_id_of(bytes);
    if (id == last && id >= 0) return;
    last = id;
    failed = !std::ranges::binary_search(*allowed, id);
  }
  [[nodiscard]] std::string complaint(const std::string& part) const {
    if (last < 0)
      return "has a " + part + " without a schema id, which the topic requires (" + part
             + ".schema.ids): write it with a schema registry's serializer, or with `pessoa produce "
               "--encode`";
    return "has a " + part + " with schema id " + std::to_string(last) + ", which the topic does not accept ("
           + part + ".schema.ids): register that schema under the topic's subject";
  }
};

// A record as the check sees it.
struct observer {
  schema_id_check keys, values;
  int64_t delta = 0;
  bool null_key = false, has_due_header = false;

  // A producer sends every record that it counts; only compaction takes some out.
  static bool place(int32_t index, int32_t offset_delta) { return offset_delta == index; }
  void time_delta(int64_t x) { delta = x; }
  void key(bool null, byte_view bytes) {
    null_key |= null;
    keys.see(null, bytes);
  }
  void value(bool null, byte_view bytes) { values.see(null, bytes); }
  void header_count(size_t) {}
  void header_key(byte_view key) { has_due_header = has_due_header || as_text(key) == due_header; }
  void header(byte_view, bool, byte_view) {}
};

error invalid(std::string what) { return {ec::invalid_record, std::move(what)}; }

std::string record_text(int32_t index, std::string_view what) {
  return "record " + std::to_string(index) + ' ' + std::string{what};
}

result<void> check_header(const batch_header& h) {
  if (h.record_count <= 0 || static_cast<int64_t>(h.last_offset_delta) + 1 != h.record_count)
    return invalid("the batch counts " + std::to_string(h.record_count) + " records and "
                   + std::to_string(static_cast<int64_t>(h.last_offset_delta) + 1) + " offsets");
  if (h.base_offset < offset{0}
      || h.base_offset > offset{std::numeric_limits<int64_t>::max()} - h.record_count)
    return invalid("the batch begins at offset " + std::to_string(h.base_offset.value()));
  if (h.control()) return invalid("the batch is marked as a control batch, which only a node writes");
  if (h.producer < no_producer)
    return invalid("producer id " + std::to_string(h.producer.value()) + " is negative");
  if (h.idempotent() && (h.base_sequence < 0 || h.pepoch < producer_epoch{0}))
    return invalid("producer " + std::to_string(h.producer.value()) + " has epoch "
                   + std::to_string(h.pepoch.value()) + " and sequence " + std::to_string(h.base_sequence));
  return {};
}

constexpr int32_t none_wrong = -1;

// Walks all records and notes what they are. The cursor's own fault, if it has one, is the caller's to
// report.
template <class Cursor>
result<void> check_records(Cursor& in, const batch_limits& limits, batch_facts& facts,
                           int32_t& wrong_record) {
  const auto base = facts.header.base_timestamp.value();
  int64_t earliest = std::numeric_limits<int64_t>::max();
  int64_t latest = no_timestamp.value();
  observer seen{{limits.key_schema_ids}, {limits.value_schema_ids}};
  for (int32_t i = 0; i < facts.header.record_count; ++i) {
    wrong_record = i;
    if (auto* wrong = walk_record(in, i, seen)) return invalid(record_text(i, wrong));
    if (seen.keys.failed) return invalid(record_text(i, seen.keys.complaint("key")));
    if (seen.values.failed) return invalid(record_text(i, seen.values.complaint("value")));
    int64_t time = 0;
    if (__builtin_add_overflow(base, seen.delta, &time) || time < no_timestamp.value())
      return invalid(record_text(i, "has a timestamp that is negative or overflows"));
    earliest = std::min(earliest, time);
    latest = std::max(latest, time);
  }
  wrong_record = none_wrong;
  facts.null_key = seen.null_key;
  facts.has_due_header = seen.has_due_header;
  facts.min_timestamp = timestamp{earliest};
  facts.max_timestamp = timestamp{latest};
  return {};
}

result<void> check_plain(byte_view records, const batch_limits& limits, batch_facts& facts,
                         int32_t& wrong_record) {
  span_cursor in{records};
  PESSOA_CHECK(check_records(in, limits, facts, wrong_record));
  if (in.left() != 0)
    return invalid(std::to_string(in.left()) + " bytes follow the last of "
                   + std::to_string(facts.header.record_count) + " records");
  facts.decompressed_bytes = records.size();
  return {};
}

result<void> check_compressed(byte_view blob, const codec& with, const batch_limits& limits,
                              batch_facts& facts, int32_t& wrong_record) {
  stream_cursor in{with.open(blob), limits.decompressed_bytes_max};
  auto checked = check_records(in, limits, facts, wrong_record);
  // Reaching the end also makes the codec look at its own checksums.
  bool over = checked.ok() && in.at_end();
  if (in.fault().code != ec::none) {
    wrong_record = none_wrong; // it is the blob's fault
    return in.fault();
  }
  PESSOA_CHECK(std::move(checked));
  if (!over)
    return invalid("bytes follow the last of " + std::to_string(facts.header.record_count) + " records");
  facts.decompressed_bytes = in.expanded();
  return {};
}

} // namespace

result<batch_facts> validate_batch(byte_view data, const batch_limits& limits, int32_t* wrong_record) {
  if (data.size() > limits.batch_bytes_max)
    return error{ec::message_too_large, "a batch of " + std::to_string(data.size())
                                            + " bytes is above the limit of "
                                            + std::to_string(limits.batch_bytes_max)};
  PESSOA_TRY(auto header, parse_batch_header(data));
  if (header.size() != data.size())
    return error{ec::corrupt_message, "the batch claims " + std::to_string(header.size())
                                          + " bytes, here are " + std::to_string(data.size())};
  if (!batch_crc_matches(data))
    return error{ec::corrupt_message, "the batch's CRC-32C does not match its bytes"};
  PESSOA_CHECK(check_header(header));
  if (header.record_count > limits.records_max)
    return error{ec::message_too_large, "a batch of " + std::to_string(header.record_count)
                                            + " records is above the limit of "
                                            + std::to_string(limits.records_max)};
  batch_facts facts;
  facts.header = header;
  auto records = data.subspan(batch_header_size);
  auto wrong = none_wrong;
  result<void> checked;
  if (header.codec_number() == 0) {
    checked = check_plain(records, limits, facts, wrong);
  } else {
    PESSOA_TRY(auto with, find_codec(header.codec()));
    checked = check_compressed(records, *with, limits, facts, wrong);
  }
  if (wrong_record != nullptr && wrong != none_wrong) *wrong_record = wrong;
  PESSOA_CHECK(std::move(checked));
  if (header.log_append_time()) facts.min_timestamp = facts.max_timestamp = header.max_timestamp;
  return facts;
}

} // namespace pessoa
