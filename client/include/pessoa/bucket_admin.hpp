// Shows what a cluster has uploaded to its bucket, and makes the decisions that the nodes leave to a person. Every function
// waits for its answer, as those of `admin` do, and has their errors. docs/reference/bucket.md
#pragma once

#include "pessoa/admin.hpp"

namespace pessoa::client {

struct bucket_node {
  int32_t id = -1;
  // "ready", "starting", "waiting", "failing", "no_catalog", "shared", "restoring", "rehearsing", "no_bucket".
  // "unknown": see `error`.
  std::string state;
  std::string bucket;      // "s3://events/prod", or a directory; empty: it runs without --bucket
  bool may_upload = false; // it has found this cluster's catalog there
  bool has_permit = false; // it may delete objects, because no copy of the cluster uses the archive
  std::vector<std::string> foreign_catalogs; // keys that a copy of the cluster has written
  std::string problem;                       // not of single partitions; with its remedy
  uint64_t memory_bytes = 0;
  std::optional<client::error> error; // it did not answer
  bool may_evict = false; // it may upload, its store has passed the probe, and no expiry is announced
  std::vector<std::string> eviction_problems = {}; // why it keeps records that are due to leave its disk
};

struct bucket_partition {
  topic_partition at;
  int32_t leader = -1;
  // "current", "waiting", "uploading", "listing", "local_only", "rehearsing", "unconfirmed", "no_permit", "failing", "stuck".
  // "unknown": no leader has answered, and the numbers mean nothing.
  std::string state;
  std::string reason; // why it waits, with the remedy
  int64_t log_start = -1;
  int64_t local_start = -1;  // records below it are in the bucket only
  int64_t uploaded_end = -1; // -1: nothing is uploaded, or it is not known
  uint64_t objects = 0, bucket_bytes = 0;
  uint64_t abandoned_objects = 0;                       // of a history that the log has lost
  uint64_t waiting_bytes = 0;                           // on the disks, and not uploaded yet
  std::optional<std::chrono::milliseconds> waiting_for; // as far as this leader knows
  std::string damage;                                   // names a missing or damaged object
  int64_t saved_start = -1; // the log start that a restore would have; -1: as for `uploaded_end`
};

// Something that a restore from the bucket would lack now.
struct bucket_lack {
  std::string kind;   // waiting: "group_offsets", "catalog". Left out: "topic", "queues", "access"
  std::string name;   // of a topic; else empty
  std::string reason; // with the remedy, if there is one
  int32_t node = -1;  // that has to save it
  std::optional<std::chrono::milliseconds> waiting_for;
};

struct bucket_status {
  std::string bucket;  // empty: the cluster has none
  std::string archive; // the cluster's folder in it; empty: it has not chosen one
  std::vector<bucket_node> nodes;
  std::vector<bucket_partition> partitions; // of the topics that the caller may describe, in order
  std::vector<std::string> folders;        // ids of topics that the bucket has and this cluster does not know
  std::vector<std::string> other_archives; // of other clusters, or earlier ones of this cluster
  std::optional<client::error> survey_error; // those two could not be listed now
  bool rehearsal = false;                    // the cluster only reads the archive
  std::vector<bucket_lack> waiting = {};     // is still to be saved, besides the partitions
  std::vector<bucket_lack> left_out = {};    // is never saved

  // Whether every node and the leader of every partition has answered.
  [[nodiscard]] bool complete() const;
};

class bucket_admin {
public:
  explicit bucket_admin(cluster on) : cluster_(std::move(on)) {}

  // Of a cluster without a bucket, it has no partitions. With `survey` the bucket's folders are listed now, which costs a
  // request for each; else they are those that the controller saw last.
  result<bucket_status> status(bool survey = false) const;
  // As status(true), but it waits for the listing however long that takes.
  result<bucket_status> status_after_survey() const;
  // Removes the catalogs that copies of this cluster have written, so that this one may delete objects again. Only for
  // copies that have stopped for good. Also accepts a bucket that was emptied. Error: not_found (the cluster has no bucket).
  result<decision> claim() const;
  // Deletes one of the status's folders or other archives. After timed_out it goes on, and another call waits for it.
  // Error: not_found.
  result<decision> purge(std::string_view folder) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client
