#include "protocol/archive/object_format.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/record_batch.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::protocol {

namespace {

constexpr uint32_t object_magic = 0x424f5350; // "PSOB"
constexpr uint16_t object_version = 1;
constexpr size_t key_digits = 19;
constexpr size_t fixed_header_bytes = 140, range_bytes = 24, block_entry_bytes = 28, aborted_bytes = 32;
static_assert(fixed_header_bytes + abandoned_ranges_max * range_bytes + object_blocks_max * block_entry_bytes
              <= object_header_bytes_max);

template <class... T>
void append_numbers(std::vector<uint8_t>& out, T... values) {
  ((out.resize(out.size() + sizeof(T)), store_le<T>(out.data() + out.size() - sizeof(T), values)), ...);
}

// Requires: the data is long enough for all that is read.
class number_reader {
public:
  explicit number_reader(byte_view data) : rest_(data) {}

  template <class T>
  T next() {
    return load_le<T>(take(sizeof(T)).data());
  }
  std::array<uint8_t, 16> uuid() {
    std::array<uint8_t, 16> out{};
    std::ranges::copy(take(out.size()), out.begin());
    return out;
  }

private:
  byte_view take(size_t size) {
    PESSOA_ASSERT(size <= rest_.size(), size, rest_.size());
    return std::exchange(rest_, rest_.subspan(size)).first(size);
  }

  byte_view rest_;
};

bool is_consistent(const object_header& header) {
  if (header.first < 0 || header.first > header.number || header.number > INT64_MAX / 2) return false;
  if (header.base < offset{0} || header.start < offset{0} || header.end > offset{INT64_MAX / 2}) return false;
  object_number free_from = 0;
  for (const auto& range : header.abandoned) {
    if (range.first < free_from || range.last < range.first || range.last >= header.number) return false;
    free_from = range.last + 1;
  }
  auto end = header.begin();
  uint64_t position = 0;
  for (const auto& block : header.blocks) {
    if (block.end <= end || block.position != position || block.size == 0) return false;
    end = block.end;
    position += block.size;
  }
  return end == header.end;
}

} // namespace

// -- keys ---

std::string topics_folder(const archive_id& archive) { return to_string(archive) + "/topics/"; }

std::string topic_folder(const archive_id& archive, const topic_id& topic) {
  return topics_folder(archive) + to_string(topic) + "/";
}

std::string partition_folder(const archive_id& archive, const partition_key& key) {
  return topic_folder(archive, key.topic) + std::to_string(key.index.value()) + "/";
}

std::string object_key(const archive_id& archive, const partition_key& key, object_number number) {
  PESSOA_ASSERT(number >= 0, number);
  const auto digits = std::to_string(INT64_MAX - number);
  return partition_folder(archive, key) + std::string(key_digits - digits.size(), '0') + digits;
}

std::optional<object_number> number_of_key(std::string_view folder, std::string_view key) {
  if (!key.starts_with(folder) || key.size() != folder.size() + key_digits) return std::nullopt;
  uint64_t value = 0;
  const auto* const end = key.data() + key.size();
  const auto parsed = std::from_chars(end - key_digits, end, value);
  if (parsed.ec != std::errc{} || parsed.ptr != end || value > INT64_MAX || value <= INT64_MAX / 2)
    return std::nullopt;
  return INT64_MAX - static_cast<int64_t>(value);
}

// -- the header ---

size_t object_header::encoded_size() const {
  return fixed_header_bytes + abandoned.size() * range_bytes + blocks.size() * block_entry_bytes;
}

std::vector<uint8_t> encode_object_header(const object_header& header) {
  PESSOA_ASSERT(header.abandoned.size() <= abandoned_ranges_max && header.blocks.size() <= object_blocks_max);
  std::vector<uint8_t> out;
  out.reserve(header.encoded_size());
  append_numbers(out, object_magic, object_version, static_cast<uint16_t>(header.encoded_size()),
                 static_cast<uint16_t>(header.abandoned.size()), static_cast<uint16_t>(header.blocks.size()));
  out.insert(out.end(), header.archive.raw().begin(), header.archive.raw().end());
  out.insert(out.end(), header.key.topic.raw().begin(), header.key.topic.raw().end());
  append_numbers(out, header.key.index.value(), header.writer_epoch.value(), header.number,
                 header.base.value(), header.end.value(), header.last.epoch.value(),
                 uint32_t{header.last.checksum.has_value()}, header.last.checksum.value_or(0),
                 header.start.value(), header.first, header.total_bytes, header.removed_bytes,
                 header.max_time.value(), header.max_append.value());
  for (const auto& range : header.abandoned)
    append_numbers(out, range.first, range.last, range.last_append.value());
  for (const auto& block : header.blocks)
    append_numbers(out, block.end.value(), block.position, block.size, block.max_time.value(), block.crc);
  append_numbers(out, crc32c(out));
  PESSOA_ASSERT(out.size() == header.encoded_size(), out.size());
  return out;
}

result<object_header> decode_object_header(byte_view data) {
  number_reader in{data};
  if (data.size() < fixed_header_bytes || in.next<uint32_t>() != object_magic)
    return error{ec::corrupt_data, "it does not begin like an object of a partition"};
  const auto version = in.next<uint16_t>();
  const size_t size = in.next<uint16_t>();
  if (size < fixed_header_bytes || size > data.size()
      || crc32c(data.first(size - 4)) != load_le<uint32_t>(data.data() + size - 4))
    return error{ec::corrupt_data, "the checksum of its header is wrong"};
  if (version != object_version)
    return error{ec::unsupported_version,
                 joined("it has version ", version, ", which needs a newer release")};
  object_header out;
  out.abandoned.resize(in.next<uint16_t>());
  out.blocks.resize(in.next<uint16_t>());
  const error contradiction{ec::corrupt_data, "its header contradicts itself"};
  if (size != out.encoded_size() || out.abandoned.size() > abandoned_ranges_max
      || out.blocks.size() > object_blocks_max)
    return contradiction;
  out.archive = archive_id{in.uuid()};
  out.key = {topic_id{in.uuid()}, partition_id{in.next<int32_t>()}};
  out.writer_epoch = leader_epoch{in.next<int32_t>()};
  out.number = in.next<int64_t>();
  out.base = offset{in.next<int64_t>()};
  out.end = offset{in.next<int64_t>()};
  out.last.epoch = leader_epoch{in.next<int32_t>()};
  const bool has_checksum = in.next<uint32_t>() != 0;
  if (const auto checksum = in.next<uint32_t>(); has_checksum) out.last.checksum = checksum;
  out.start = offset{in.next<int64_t>()};
  out.first = in.next<int64_t>();
  out.total_bytes = in.next<uint64_t>();
  out.removed_bytes = in.next<uint64_t>();
  out.max_time = timestamp{in.next<int64_t>()};
  out.max_append = timestamp{in.next<int64_t>()};
  for (auto& range : out.abandoned)
    range = {in.next<int64_t>(), in.next<int64_t>(), timestamp{in.next<int64_t>()}};
  for (auto& block : out.blocks)
    block = {offset{in.next<int64_t>()}, in.next<uint32_t>(), in.next<uint32_t>(),
             timestamp{in.next<int64_t>()}, in.next<uint32_t>()};
  if (!is_consistent(out)) return contradiction;
  return out;
}

// -- blocks ---

result<object_block> decode_block(const bytes& data, const block_entry& entry) {
  const auto damaged = [&entry](const char* how) {
    return error{ec::corrupt_data, joined("the block that ends at offset ", entry.end, how)};
  };
  if (data.size() != entry.size || data.size() < sizeof(uint32_t)) return damaged(" is cut off");
  if (crc32c(data) != entry.crc) return damaged(" has a wrong checksum");
  number_reader in{data};
  const size_t count = in.next<uint32_t>();
  const auto skipped = sizeof(uint32_t) + count * aborted_bytes;
  if (skipped >= data.size()) return damaged(" has no batches");
  object_block out{data.slice(skipped, data.size() - skipped), std::vector<aborted_range>(count)};
  for (auto& range : out.aborted)
    range = {producer_id{in.next<int64_t>()}, offset{in.next<int64_t>()}, offset{in.next<int64_t>()},
             offset{in.next<int64_t>()}};
  auto end = no_offset;
  for (auto rest = out.batches.view(); !rest.empty();) {
    const auto batch = parse_batch_header(rest);
    if (!batch || batch->size() > rest.size()) return damaged(" has a malformed batch");
    end = batch->next_offset();
    rest = rest.subspan(batch->size());
  }
  if (end != entry.end) return damaged(" has other offsets");
  return out;
}

object_builder::object_builder(size_t expected_bytes) {
  data_.reserve(2 * object_header_bytes_max + expected_bytes);
  data_.resize(object_header_bytes_max);
}

void object_builder::add(const object_block& block, timestamp append_time) {
  PESSOA_ASSERT(!block.batches.empty() && entries_.size() < object_blocks_max, entries_.size());
  const auto begin = data_.size();
  append_numbers(data_, static_cast<uint32_t>(block.aborted.size()));
  for (const auto& range : block.aborted)
    append_numbers(data_, range.producer.value(), range.first.value(), range.marker.value(),
                   range.oldest_open.value());
  data_.insert(data_.end(), block.batches.view().begin(), block.batches.view().end());

  block_entry entry;
  entry.position = static_cast<uint32_t>(begin - object_header_bytes_max);
  entry.size = static_cast<uint32_t>(data_.size() - begin);
  entry.crc = crc32c(byte_view{data_}.subspan(begin));
  for (auto rest = block.batches.view(); !rest.empty();) {
    const auto batch = parse_batch_header(rest).value();
    if (!batch.control() && batch.record_count > 0)
      entry.max_time = std::max(entry.max_time, batch.max_timestamp);
    entry.end = batch.next_offset();
    last_batch_ = batch;
    rest = rest.subspan(batch.size());
  }
  entries_.push_back(entry);
  batch_bytes_ += block.batches.size();
  max_append_ = std::max(max_append_, append_time);
}

bytes object_builder::finish(object_header& header) && {
  header.blocks = std::move(entries_);
  header.total_bytes += header.blocks_bytes();
  header.max_append = std::max(header.max_append, max_append_);
  for (const auto& block : header.blocks) {
    header.end = block.end;
    header.max_time = std::max(header.max_time, block.max_time);
  }
  PESSOA_ASSERT(is_consistent(header), header.number, header.base, header.end, header.start);
  const auto encoded = encode_object_header(header);
  const auto begin = object_header_bytes_max - encoded.size();
  std::ranges::copy(encoded, data_.data() + begin);
  const auto all = bytes::take(std::move(data_));
  return all.slice(begin, all.size() - begin);
}

} // namespace pessoa::protocol
