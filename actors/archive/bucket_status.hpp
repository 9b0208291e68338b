// The bucket as the bucket actor of one node sees it: an immutable snapshot, from node_bucket::status(). Free of CAF.
#pragma once

#include "schema/base/result.hpp"
#include "schema/ids.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::actors {

// Of bucket_chosen::inherited.
inline constexpr std::string_view
    inherited_archive = "this cluster has its objects from a restore, or from disks that were copied or "
                        "moved, and deletes none of them",
    claim_remedy = "when the cluster that wrote them has stopped for good, run 'pessoa bucket claim --yes'";

// Folders that only `pessoa bucket purge` removes.
struct stray_folders {
  std::vector<topic_id> topics;     // in the cluster's archive; neither a topic nor a deletion explains them
  std::vector<archive_id> archives; // beside the cluster's archive
  friend bool operator==(const stray_folders&, const stray_folders&) = default;
};

struct bucket_status {
  enum class state : uint8_t {
    starting,   // for a moment: no archive or no catalog yet, and nothing is wrong
    ready,      // uploads may run
    waiting,    // for a --bucket on other nodes, or for the controller's catalog
    failing,    // requests fail, or the store does not pass its probe
    no_catalog, // the bucket is another one than the cluster's, or was emptied
    shared,     // it has catalogs of a copy of the cluster, or of a history that the cluster has lost
    restoring,  // a restore has taken over the archive, and has not claimed it
    rehearsing  // the archive is another cluster's, and is only read
  };

  state what = state::starting;
  std::string problem =
      {}; // a sentence with bucket, cause and remedy; empty while starting, ready or rehearsing
  archive_id archive = {}; // nil: the cluster has none yet
  bool may_upload = false, has_permit = false, only_reads = false, rehearses = false; // as in bucket_access
  std::string expiry = {};           // a sentence like `problem`, if the store has announced one
  metadata_index catalog_index{-1};  // on the controller's node: the bucket has the topics as of this record
  int32_t listings_to_permit = 0;    // that are still needed, one for each upkeep interval
  std::optional<error> failure = {}; // of the last attempt at any of the actor's duties
  std::vector<std::string> foreign_catalogs = {}; // their keys
  stray_folders strays = {};                      // as of the last survey: the controller's, or a command's
  friend bool operator==(const bucket_status&, const bucket_status&) = default;
};

} // namespace pessoa::actors
