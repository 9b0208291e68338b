// The term of this node and its vote in it, which Raft must know after a crash; and the newest record of the metadata log that
// the node has acted on.
//
// Two slots in one file, written in turn: a torn write leaves the older one. docs/internals/formats/vote.md shows the
// bytes.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "schema/records/metadata_records.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace pessoa::persistence {

struct cast_vote {
  leader_epoch term = no_epoch;
  std::optional<voter> given; // in that term
  friend bool operator==(const cast_vote&, const cast_vote&) = default;
};

struct applied_record {
  metadata_index index{-1}; // -1: none was saved
  uint64_t nonce = 0;       // of the term that wrote it
  friend bool operator==(const applied_record&, const applied_record&) = default;
};

class vote_file {
public:
  // Opens or creates it, and syncs what is there before it counts. Blocking. Errors: storage_failed, disk_full, corrupt_data (no
  // slot can be read), unsupported_version.
  static result<std::unique_ptr<vote_file>> open(storage_env& env, const std::string& path);

  // Not beside a write.
  [[nodiscard]] const cast_vote& last() const { return last_; } // no_epoch: none was ever cast
  [[nodiscard]] const applied_record& applied() const { return applied_; }

  // On disk when it returns ok; after an error, unknown. Needs no room. Each keeps the other's value. Blocking, thread-safe.
  result<void> write(const cast_vote& vote);
  result<void> write_applied(const applied_record& applied);

private:
  explicit vote_file(std::unique_ptr<random_file> file) : file_(std::move(file)) {}

  result<void> write_slot(const cast_vote& vote, const applied_record& applied);

  std::mutex mutex_;
  std::unique_ptr<random_file> file_;
  cast_vote last_;
  applied_record applied_;
  uint64_t number_ = 0; // of the newest write
};

} // namespace pessoa::persistence
