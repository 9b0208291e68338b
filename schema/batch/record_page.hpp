// Decodes stored batches into a bounded list of plain records, for clients that have no batch decoder.
//
// Pure. It expands one compressed batch at a time, which may take long: call it on a thread that may block.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa {

struct decoded_record {
  struct header {
    std::string key;
    std::optional<std::string> value;
  };
  offset at;
  leader_epoch epoch = no_epoch;
  timestamp time = no_timestamp;
  std::optional<std::string> key, value;
  std::vector<header> headers;
};

// Sizes are those of page_bytes().
struct page_limits {
  size_t records_max = SIZE_MAX;
  size_t bytes_max = SIZE_MAX;
  // The first record may exceed both limits above, so that a consumer makes progress, but not this one.
  size_t record_bytes_max = SIZE_MAX;
};

struct record_page {
  std::vector<decoded_record> records;
  size_t bytes = 0;
  offset next{0};                     // where the next page begins; compaction leaves gaps between offsets
  leader_epoch last_epoch = no_epoch; // of the last batch that the page has advanced in
};

// The bytes of key, value and headers, plus an upper bound for their framing in an RPC reply.
[[nodiscard]] size_t page_bytes(const record_view& record);
[[nodiscard]] size_t page_bytes(const decoded_record& record);

// Returns the records from offset `from` on. Requires: `batches` holds whole batches in the order of the log.
// Errors: message_too_large (the first record), and those of batch_reader.
result<record_page> read_record_page(byte_view batches, offset from, const page_limits& limits);

} // namespace pessoa
