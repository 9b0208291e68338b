#include "persistence/index/index_entries.hpp"

#include "schema/base/endian.hpp"
#include "schema/records/field_codec.hpp"

#include <array>

namespace pessoa::persistence {

namespace {

constexpr uint8_t index_format = 1, format_with_loss_end = 2;

} // namespace

std::string index_source::encode() const {
  field_writer out{kinds.keys ? format_with_loss_end : index_format};
  out.put_all(instance, kinds.keys, kinds.due, kinds.partitions, position, epoch, crc, key_entries,
              swept_start, swept_compacted);
  if (kinds.keys) out.put_all(loss_end);
  return std::string{as_text(out.finish())};
}

std::optional<index_source> index_source::decode(std::string_view data) {
  field_reader in{as_bytes(data)};
  const auto format = in.byte();
  index_source out;
  in.get_all(out.instance, out.kinds.keys, out.kinds.due, out.kinds.partitions, out.position, out.epoch,
             out.crc, out.key_entries, out.swept_start, out.swept_compacted);
  if (format != (out.kinds.keys ? format_with_loss_end : index_format)) return std::nullopt;
  if (out.kinds.keys) in.get_all(out.loss_end);
  return in.ended() ? std::optional{out} : std::nullopt;
}

std::string source_key_of(const partition_key& partition) {
  return with_number(std::string{sources_prefix}.append(as_text(partition.topic.raw())),
                     static_cast<uint64_t>(partition.index.value()));
}

partition_key partition_in(std::string_view source_key) {
  topic_id::bytes_type id{};
  std::ranges::copy(as_bytes(source_key.substr(sources_prefix.size(), id.size())), id.begin());
  return {topic_id{id}, partition_id{static_cast<int32_t>(number_in(source_key))}};
}

std::string instance_prefix(uint64_t instance) { return with_number(std::string{entries_prefix}, instance); }

std::string kind_prefix(uint64_t instance, entry_kind kind) {
  return instance_prefix(instance) + static_cast<char>(kind);
}

std::string with_number(std::string prefix, uint64_t number) {
  std::array<uint8_t, sizeof number> digits{};
  store_be(digits.data(), number);
  prefix.append(as_text(digits));
  return prefix;
}

uint64_t number_in(std::string_view key, size_t skipped) {
  return load_be<uint64_t>(as_bytes(key.substr(key.size() - (skipped + 1) * sizeof(uint64_t))).data());
}

std::string due_key_of(uint64_t instance, const due_entry& entry) {
  return with_number(
      with_number(kind_prefix(instance, entry_kind::due), static_cast<uint64_t>(entry.due.value())),
      ascending(entry.at));
}

std::string due_value_of(const due_entry& entry) {
  return entry.producer == no_producer ? std::string{}
                                       : with_number({}, static_cast<uint64_t>(entry.producer.value()));
}

due_entry decode_due_entry(std::string_view key, std::string_view value) {
  return {ascending_offset_in(key), timestamp{static_cast<int64_t>(number_in(key, 1))},
          value.empty() ? no_producer : producer_id{static_cast<int64_t>(number_in(value))}};
}

// Each as its distance from the one before.
std::string encode_due_run(const std::vector<due_entry>& entries) {
  field_writer out{index_format};
  out.put(entries.size());
  due_entry last{offset{0}, timestamp{0}};
  for (const auto& entry : entries) {
    out.put_all(entry.at - last.at, entry.due - last.due, entry.producer);
    last = entry;
  }
  return std::string{as_text(out.finish())};
}

std::vector<due_entry> decode_due_run(std::string_view value) {
  field_reader in{as_bytes(value)};
  in.byte();
  std::vector<due_entry> out;
  due_entry last{offset{0}, timestamp{0}};
  for (auto left = in.count(); left > 0 && in.good(); --left) {
    int64_t offsets = 0, time = 0;
    in.get_all(offsets, time, last.producer);
    last.at += offsets;
    last.due += time;
    out.push_back(last);
  }
  return out;
}

} // namespace pessoa::persistence
