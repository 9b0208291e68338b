#include "schema/batch/stored_batches.hpp"

#include "schema/base/joined.hpp"
#include "schema/limits.hpp"

namespace pessoa {

result<batch_header> check_stored_batch(byte_view batch) {
  PESSOA_TRY(auto header, parse_batch_header(batch));
  auto corrupt = [&](std::string_view what) {
    return error{ec::corrupt_message, joined("the batch at offset ", header.base_offset, " ", what)};
  };
  if (header.size() != batch.size() || header.size() > message_bytes_max)
    return corrupt("has a wrong length");
  if (!batch_crc_matches(batch)) return corrupt("does not match its checksum");
  // Half of the range is left for the records that follow a restore.
  if (header.last_offset_delta < 0 || header.base_offset < offset{0}
      || header.base_offset > offset{INT64_MAX / 2})
    return corrupt("has impossible offsets");
  return header;
}

result<std::vector<stored_batch>> split_stored_batches(byte_view data, size_t batches_max) {
  std::vector<stored_batch> out;
  while (!data.empty()) {
    if (out.size() == batches_max)
      return error{ec::message_too_large, joined("more than ", batches_max, " batches")};
    PESSOA_TRY(auto claimed, parse_batch_header(data));
    const auto batch = data.first(std::min(claimed.size(), data.size()));
    PESSOA_TRY(auto header, check_stored_batch(batch));
    if (!out.empty() && header.base_offset != out.back().header.next_offset())
      return error{ec::corrupt_message,
                   joined("a batch begins at offset ", header.base_offset, ", and the one before ends at ",
                          out.back().header.next_offset())};
    out.push_back({header, batch});
    data = data.subspan(batch.size());
  }
  return out;
}

result<batch_facts> prepare_for_restore(std::span<uint8_t> batch) {
  PESSOA_TRY(auto header, check_stored_batch(batch));
  if (header.control() || header.transactional())
    return error{ec::invalid_record,
                 joined("the batch at offset ", header.base_offset, " belongs to a transaction")};
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  for (bool more = true; more;) {
    PESSOA_TRY(auto entry, reader.next());
    more = entry.has_value();
  }
  header.producer = no_producer;
  header.pepoch = producer_epoch{-1};
  header.base_sequence = -1;
  write_batch_header(batch.data(), header);
  seal_batch(batch);
  batch_facts facts;
  PESSOA_TRY(facts.header, parse_batch_header(batch));
  facts.max_timestamp = header.max_timestamp;
  return facts;
}

} // namespace pessoa
