// The files of a log's directory besides segments: their names, and how the small ones are encoded.
//
//   00000000000000000000.log      segment, named by its base offset      segment.hpp
//   00000000000000000000.index    what is known about it                 segment_index.hpp
//   state                         both starts, and truncations           log_state
//   epochs                        where each leadership epoch began      epoch_lineage.hpp
//   epochs.stale                  the same, as it was on a full disk     log_sync.cpp
//   checkpoint                    for a start after a clean stop         log_checkpoint
//   00000000000000000000.producers  producers as of that offset          producer_snapshots.hpp
//   00000000000000000000.txn      transactions at the segment's end      transaction_index.hpp
//   markers                       last markers of removed segments       transaction_index.hpp
//   compacted/                    segments being written anew            log_rewrite.hpp
//   high-watermark, purged, recreated   what the replica has learned     replica_marks.hpp
//
// A small file is: magic u32, version u16, kind u16, fields, CRC-32C of all before it; little-endian.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "schema/base/endian.hpp"
#include "schema/ids.hpp"

#include <algorithm>
#include <optional>

namespace pessoa::persistence {

inline constexpr std::string_view segment_suffix = ".log";
inline constexpr std::string_view index_suffix = ".index";
inline constexpr std::string_view producers_suffix = ".producers";
inline constexpr std::string_view transactions_suffix = ".txn";
inline constexpr std::string_view stale_epochs_file = "epochs.stale"; // holds only below the local start
inline constexpr std::string_view rewrite_folder =
    "compacted"; // new segments that have not replaced the old ones yet
inline constexpr std::string_view copy_folder = "copy"; // likewise, of a recovery

// No log reaches this offset. Larger numbers in files are damage, and arithmetic below it cannot overflow.
inline constexpr offset offset_max{INT64_MAX - (int64_t{1} << 33)};

std::string file_name(offset base, std::string_view suffix);
// The offset in `name` if it has that suffix.
std::optional<offset> parse_file_name(std::string_view name, std::string_view suffix);

enum class file_kind : uint16_t {
  state = 1,
  epochs = 2,
  checkpoint = 3,
  high_watermark = 4,
  purged = 5,
  transactions = 6,
  markers = 7
};

class file_writer {
public:
  explicit file_writer(file_kind kind, uint16_t version = 1);
  template <class T>
  void put(T value) {
    data_.resize(data_.size() + sizeof(T));
    store_le<T>(data_.data() + data_.size() - sizeof(T), value);
  }
  void put_rest(byte_view rest) { data_.insert(data_.end(), rest.begin(), rest.end()); }
  std::vector<uint8_t> finish() &&;

private:
  std::vector<uint8_t> data_;
};

class file_reader {
public:
  // Checks magic, version, kind and CRC. Errors: corrupt_data, unsupported_version.
  static result<file_reader> open(byte_view data, file_kind kind, uint16_t newest_version = 1);
  [[nodiscard]] uint16_t version() const { return version_; }
  // Zero once the data is used up; good() is false then.
  template <class T>
  T get() {
    if (data_.size() - at_ < sizeof(T)) {
      good_ = false;
      return T{};
    }
    at_ += sizeof(T);
    return load_le<T>(data_.data() + at_ - sizeof(T));
  }
  [[nodiscard]] byte_view rest() const { return data_.subspan(at_); }
  [[nodiscard]] bool good() const { return good_; }
  [[nodiscard]] bool at_end() const { return good_ && at_ == data_.size(); }

private:
  file_reader(byte_view fields, uint16_t version) : data_(fields), version_(version) {}
  byte_view data_;
  uint16_t version_;
  size_t at_ = 0;
  bool good_ = true;
};

// Decisions about a log that its frames do not show: one record per decision (failures R26). Replaced as a
// whole, durably, before the decision is carried out.
struct log_state {
  offset log_start{0};
  uint32_t generation = 0;
  offset truncated_to{0};
  bool truncating = false; // the truncation to truncated_to may not have been finished
  // Compaction has removed records from some batch. The file then has version 2, because older software would
  // misread the log.
  bool compacted = false;
  offset compacted_to{0}; // below it each key has one record
  offset rewritten_to{
      0}; // a segment that begins below it may be another file than the one that the next was chained to
  // No frame below it is transactional. Once it is set, the file has version 3, which earlier releases refuse.
  offset transactions_from = offset_max;
  // The records from the log start to here are in the bucket only. Once it is set, the file has version 4.
  offset evicted_to{0};
  timestamp evicted_time = no_timestamp; // none of them has a later time

  [[nodiscard]] offset local_start() const { return std::max(log_start, evicted_to); }
  [[nodiscard]] bool has_evicted() const { return evicted_to > log_start; }
  void evict(offset start, timestamp max_time);
  [[nodiscard]] bool has_transactions() const { return transactions_from != offset_max; }
  [[nodiscard]] std::vector<uint8_t> encode() const;
  static result<log_state> decode(byte_view data);
  friend bool operator==(const log_state&, const log_state&) = default;
};

// No file of a log but its segments and indexes is larger.
constexpr size_t small_file_bytes_max = 16u << 20;

// Left by a clean stop, so that the next start reads no segment.
struct log_checkpoint {
  uint32_t generation = 0;
  offset log_end{0};
  offset active_base{0};
  uint64_t active_size = 0;
  uint32_t last_crc = 0;
  bool has_last_crc = false;
  timestamp max_time = no_timestamp;
  timestamp first_append = no_timestamp;
  timestamp last_append = no_timestamp;

  [[nodiscard]] std::vector<uint8_t> encode() const;
  static result<log_checkpoint> decode(byte_view data);
};

} // namespace pessoa::persistence
