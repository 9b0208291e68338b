// Any bytes as a coordinator's record, a transaction table, a group's record, or fetched batches with markers.
// Input: a choice, the length of the key, then the bytes. What is decoded survives another round trip.
#include "schema/records/group_records.hpp"
#include "schema/records/transaction_records.hpp"
#include "schema/records/transaction_table.hpp"
#include "tests/fuzz/byte_source.hpp"

using namespace pessoa;

namespace {

void check_record(byte_view key, std::optional<byte_view> value) {
  (void)decode_group_record(key, value);
  const auto record = decode_transaction_record(key, value);
  if (!record) return;
  const auto again = encode_transaction_record(*record);
  const auto same = decode_transaction_record(again.key, again.value ? std::optional<byte_view>{*again.value}
                                                                     : std::nullopt);
  PESSOA_ASSERT(same.ok() && *same == *record);
}

void check_table(byte_view data) {
  const auto table = transaction_table::decode(data);
  if (!table) return;
  PESSOA_ASSERT(transaction_table::decode(table->encode()).value() == *table);
  for (const auto& [first, producer] : table->open())
    PESSOA_ASSERT(table->find(producer)->first == first);
  std::vector<aborted_range> ranges;
  table->find_aborted(offset{0}, offset{100}, ranges);
}

void check_batches(byte_view data) {
  if (const auto marker = read_marker(data))
    PESSOA_ASSERT(read_marker(make_marker_batch(*marker, leader_epoch{0}, timestamp{0})) == marker);
  const std::vector<aborted_range> ranges{{producer_id{0}, offset{0}, offset{100}}};
  PESSOA_ASSERT(without_aborted(bytes::copy(data), ranges).size() <= data.size());
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::byte_source in{data, size};
  const auto choice = in.byte() % 4;
  const size_t key_bytes = in.byte();
  const auto rest = in.rest();
  const auto key = rest.first(std::min(key_bytes, rest.size()));
  if (choice == 0) check_record(key, rest.subspan(key.size()));
  if (choice == 1) check_record(key, std::nullopt);
  if (choice == 2) check_table(rest);
  if (choice == 3) check_batches(rest);
  return 0;
}
