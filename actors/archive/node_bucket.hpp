// The bucket as all actors of one node share it: the store, the memory, the permit, and the reports of the archivers.
// Thread-safe, and free of CAF. docs/internals/protocols/bucket.md
#pragma once

#include "actors/archive/block_cache.hpp"
#include "actors/archive/guarded_store.hpp"
#include "actors/archive/queued_store.hpp"
#include "actors/archive/unsaved_groups.hpp"
#include "actors/archive/upload_answers.hpp"
#include "actors/archive/upload_slots.hpp"

#include <map>
#include <mutex>

namespace pessoa::actors {

struct bucket_status; // actors/archive/bucket_status.hpp

struct bucket_settings {
  duration interval = std::chrono::minutes{10}; // --bucket-interval
  uint64_t memory_bytes = 128U << 20U;          // --bucket-memory
};

// A replica evicts only within this time after its check of the objects.
inline constexpr duration check_trusted_for = std::chrono::seconds{10};

// The findings of the bucket actor.
struct bucket_access {
  archive_id archive; // for which the others hold
  bool may_upload =
      false; // it has seen a catalog at or above this node's registration, and the store has passed its probe
  bool has_permit = false; // no copy of the cluster uses the archive
  bool only_reads =
      false; // the bucket is the right one, but the store has not passed its probe, or this is a rehearsal
  bool rehearses = false;

  // An object that is not found there is missing.
  [[nodiscard]] bool is_confirmed() const { return may_upload || only_reads; }
  friend bool operator==(const bucket_access&, const bucket_access&) = default;
};

// Records that a follower on this node keeps, because its check of their objects fails.
struct kept_records {
  offset from{0}, to{0};
  error why;
  bool is_damage = false; // an object is missing or damaged
  bool is_outrun = false; // the follower cannot go on without giving them up
};

// Of a partition that this node leads.
struct archive_report {
  enum class state : uint8_t {
    listing,     // the newest object is not known yet
    current,     // the bucket has the committed records and the log start
    waiting,     // some of that waits for the end of the interval, or for the permit
    uploading,   // an object is due
    local_only,  // the topic uploads no records
    rehearsing,  // nor does the cluster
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
  offset saved_start = no_offset; // the log start that a restore would have; no_offset as for `uploaded_end`
};

class node_bucket {
public:
  node_bucket(std::unique_ptr<object_store> store, const clock& time, bucket_settings settings,
              read_only_archive read_only = nullptr);

  // Drops the answers that are outstanding, since they hold handles of actors, and ignores later requests.
  void close();

  [[nodiscard]] const bucket_settings& settings() const { return settings_; }
  // Bounds the requests that run, counts them, and refuses the changes of a rehearsal.
  [[nodiscard]] object_store& store() { return guard_; }
  [[nodiscard]] const bucket_counters& counters() const { return *counters_; }
  [[nodiscard]] std::optional<instant> silent_since() const { return store_.silent_since(); }
  [[nodiscard]] block_cache& blocks() { return blocks_; }
  [[nodiscard]] upload_slots& uploads() { return uploads_; }
  // Of both.
  [[nodiscard]] uint64_t memory_in_use() const;

  [[nodiscard]] bucket_access access() const;
  void set_access(const bucket_access& access);
  // Ask after the check of the objects, whose answers may have announced an expiry.
  [[nodiscard]] bool may_evict() const { return access().may_upload && !store_.announced_expiry(); }
  [[nodiscard]] unsaved_groups& groups() { return groups_; }
  [[nodiscard]] const unsaved_groups& groups() const { return groups_; }
  [[nodiscard]] upload_answers& survey_answers() { return survey_answers_; }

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

  [[nodiscard]] std::map<partition_key, kept_records> kept() const;
  // nullopt: the follower keeps none any more.
  void report_kept(const partition_key& key, std::optional<kept_records> records);

private:
  bucket_settings settings_;
  std::shared_ptr<bucket_counters> counters_ = std::make_shared<bucket_counters>();
  block_cache blocks_;
  upload_slots uploads_;
  queued_store store_;
  guarded_store guard_;
  unsaved_groups groups_;
  upload_answers survey_answers_;
  mutable std::mutex mutex_;
  bucket_access access_;
  std::shared_ptr<const bucket_status> status_;
  std::map<partition_key, archive_report> reports_;
  std::map<partition_key, kept_records> kept_;
};

} // namespace pessoa::actors
