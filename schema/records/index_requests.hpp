// The questions that the index of one partition answers, and its answers. docs/internals/protocols/index.md
#pragma once

#include "schema/base/crc32c.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/batch/record_page.hpp"
#include "schema/records/due_jobs.hpp"

#include <algorithm>
#include <variant>

namespace pessoa {

// It is stored, so it must be the same in every release.
inline uint64_t index_hash_of(byte_view key) {
  return uint64_t{static_cast<uint32_t>(murmur2(key))} << 32U | crc32c(key);
}

// A record of a transaction.
struct transactional_record {
  producer_id producer = no_producer;
  offset at{0};
};

// The transactions whose outcome the leader did not know at one moment, because they had no committed marker.
struct undecided_transactions {
  offset high_watermark{0};
  std::vector<transactional_record> firsts = {};

  [[nodiscard]] bool contain(const transactional_record& record) const {
    return record.at >= high_watermark || std::ranges::any_of(firsts, [&](const transactional_record& first) {
             return first.producer == record.producer && first.at <= record.at;
           });
  }
};

// -- keys ---

struct find_newest {
  std::vector<std::string> keys;
  bool wants_content = true; // else the records have only their offsets
};
// Of the first keys: fewer than were asked for if their records are large. nullopt: the key is absent.
struct newest_records {
  std::vector<std::optional<decoded_record>> records;
};

struct find_history {
  std::string key;
  offset from{0};
  size_t records_max = 0;
};
struct key_history {
  std::vector<decoded_record> records; // ascending, with tombstones
  offset next{0};
  bool has_more = false;
  bool may_lack_records = false; // from `from` on, the log has lost records of some key
};

// The first record whose key belongs into another partition.
struct find_misplaced {};
struct misplaced_record {
  offset at = no_offset; // no_offset: there is none
  friend bool operator==(const misplaced_record&, const misplaced_record&) = default;
};

// A lookup has to wait for the end of this record's transaction.
struct awaited_transaction {
  transactional_record record;
};

// A lookup has met a record beyond the retention, and has to wait until the log start has passed it.
struct awaited_expiry {
  offset at{0};
  offset end{0}; // all records below it are beyond the retention
};

// A record that no answer has room for.
struct oversized_record {
  offset at{0};
};

// -- due times ---

// The first offset whose due time is after `cutoff`; or a place below `below` up to which none is.
struct find_retained {
  timestamp cutoff = no_timestamp;
  offset below{0};
};

using index_request =
    std::variant<find_newest, find_history, find_misplaced, list_due_jobs, count_jobs, find_retained>;
using index_answer = std::variant<newest_records, key_history, misplaced_record, awaited_transaction,
                                  awaited_expiry, oversized_record, due_jobs, job_counts_by_time, offset>;

} // namespace pessoa
