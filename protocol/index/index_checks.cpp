#include "protocol/index/index_checks.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/due_time.hpp"
#include "schema/error_reasons.hpp"
#include "schema/records/index_requests.hpp"

namespace pessoa::protocol {

namespace {

result<void> check_due_header(const record_view& record, const topic_config& config, timestamp wall) {
  const auto* header = find_due_header(record);
  if (header == nullptr) return {};
  const auto text = as_text(header->value.value_or(byte_view{}));
  const auto due = parse_due_time(text);
  if (due && *due - wall <= config.index_due_max_ms) return {};
  return error{ec::invalid_record,
               joined("the header ", due_header, '=', pessoa::quoted(text), ' ',
                      due ? joined("lies more than index.due.max.ms=", config.index_due_max_ms,
                                   " ahead: check that it is in milliseconds, or raise that setting")
                          : due.error().message)};
}

} // namespace

result<std::vector<uint64_t>> check_indexed_batch(byte_view batch, const topic_config& config,
                                                  const index_place& place, timestamp wall,
                                                  bool is_dead_letters) {
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  std::vector<uint64_t> hashes;
  for (;;) {
    PESSOA_TRY(const auto entry, reader.next());
    if (!entry) return hashes;
    if (config.index_due && !is_dead_letters) PESSOA_CHECK(check_due_header(entry->record, config, wall));
    const auto& key = entry->record.key;
    if (!config.index_keys || !key) continue;
    if (const auto right = partition_of_key(*key, place.partitions); right != place.partition)
      return error{ec::invalid_record,
                   joined("key ", pessoa::quoted(as_text(*key)), " belongs into partition ", right, ", not ",
                          place.partition,
                          ", because the topic has index.keys: name no partition, and with librdkafka set "
                          "partitioner=murmur2_random"),
                   error_reason::key_misplaced};
    hashes.push_back(index_hash_of(*key));
  }
}

} // namespace pessoa::protocol
