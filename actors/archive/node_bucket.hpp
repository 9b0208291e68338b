// The bucket as all actors of one node share it: the store, the memory, the permit, and the reports of the archivers.
// Thread-safe, and free of CAF. docs/internals/protocols/bucket.md
#pragma once

#include "actors/archive/block_cache.hpp"
#include "actors/archive/queued_store.hpp"
#include "actors/archive/upload_slots.hpp"

#include <map>
#include <mutex>

namespace pessoa::actors {

struct bucket_status; // actors/archive/bucket_status.hpp

struct bucket_settings {
  duration interval = std::chrono::minutes{10}; // --bucket-interval
  uint64_t memory_bytes = 128U << 20U;          // --bucket-memory
};

// The findings of the bucket actor in the catalogs.
struct bucket_access {
  archive_id archive;      // for which the other two hold
  bool may_upload = false; // it has seen a catalog at or above this node's registration
  bool has_permit = false; // no copy of the cluster uses the archive
  friend bool operator==(const bucket_access&, const bucket_access&) = default;
};

// Of a partition that this node leads.
struct archive_report {
  enum class state : uint8_t {
    listing,     // the newest object is not known yet
    current,     // nothing is due
    uploading,   // an object is due
    local_only,  // the topic uploads no records
    unconfirmed, // waits for bucket_access::may_upload
    no_permit,   // a new log start, or a lost history, waits for the permit
    failing,     // see `failure`
    stuck        // the bucket lacks the records from the log start to the local start
  };

  leader_epoch epoch = no_epoch;
  state what = state::listing;
  offset log_start{0}, local_start{0};
  offset uploaded_end = no_offset;        // no_offset: nothing is uploaded, or it is not known
  uint64_t objects = 0, bucket_bytes = 0; // on the head's path
  uint64_t abandoned_objects = 0;
  uint64_t waiting_bytes = 0;                // on the disk, and not uploaded
  std::optional<instant> waiting_since = {}; // as far as this leader knows
  std::optional<error> failure = {};         // of the last attempt to list, upload or delete
  std::optional<error> damage = {};          // a missing or damaged object, until it is read or removed
};

class node_bucket {
public:
  node_bucket(std::unique_ptr<object_store> store, const clock& time, bucket_settings settings);

  // Drops the answers that are outstanding, since they hold handles of actors, and ignores later requests.
  void close();

  [[nodiscard]] const bucket_settings& settings() const { return settings_; }
  // Bounds the requests that run, and counts them.
  [[nodiscard]] object_store& store() { return store_; }
  [[nodiscard]] const bucket_counters& counters() const { return *counters_; }
  [[nodiscard]] block_cache& blocks() { return blocks_; }
  [[nodiscard]] upload_slots& uploads() { return uploads_; }
  // Of both.
  [[nodiscard]] uint64_t memory_in_use() const;

  [[nodiscard]] bucket_access access() const;
  void set_access(const bucket_access& access);

  // Of the bucket actor; null until that has started.
  [[nodiscard]] std::shared_ptr<const bucket_status> status() const {
    const std::lock_guard lock{mutex_};
    return status_;
  }
  void set_status(std::shared_ptr<const bucket_status> status) {
    const std::lock_guard lock{mutex_};
    status_ = std::move(status);
  }

  [[nodiscard]] std::map<partition_key, archive_report> reports() const;
  [[nodiscard]] std::optional<archive_report> report_of(const partition_key& key) const;
  // The report of a later epoch stays.
  void report(const partition_key& key, const archive_report& report);
  void withdraw(const partition_key& key, leader_epoch epoch);

private:
  bucket_settings settings_;
  std::shared_ptr<bucket_counters> counters_ = std::make_shared<bucket_counters>();
  block_cache blocks_;
  upload_slots uploads_;
  queued_store store_;
  mutable std::mutex mutex_;
  bucket_access access_;
  std::shared_ptr<const bucket_status> status_;
  std::map<partition_key, archive_report> reports_;
};

} // namespace pessoa::actors
