// The kinds of faults that a scenario may ask for.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace pessoa::sim {

struct fault_kind {
  const char* name;
  const char* about;
  uint32_t percent = 50; // of the seeds in which it happens, in a scenario that names no faults
};
const std::vector<fault_kind>& fault_kinds();
// After it, one replica lacks committed records until it has copied them again.
constexpr bool takes_a_copy(std::string_view kind) {
  return kind == "directory_goes_back" || kind == "folder_removed" || kind == "replica_damage"
         || kind == "node_replaced" || kind == "journal_removed";
}
// It needs a scenario with a bucket.
constexpr bool strikes_bucket(std::string_view kind) { return kind.starts_with("bucket_"); }

// The ways in which a cluster with a bucket loses committed records (loss_run.hpp), or is lost altogether (restore_run.hpp).
// The last two need no bucket (worker_loss_run.hpp).
enum class loss_kind : uint8_t {
  older_disks,
  unclean_election,
  unsynced_writes,
  all_disks,
  changelog,
  source_output,
  changelog_election,
  source_positions
};
inline constexpr std::string_view loss_kinds[] = {"older_disks",        "unclean_election", "unsynced_writes",
                                                  "all_disks",          "changelog",        "source_output",
                                                  "changelog_election", "source_positions"};
constexpr bool strikes_workers(loss_kind kind) { return kind >= loss_kind::changelog; }

// The events that a fault may wait for. It then strikes the node that had the event.
enum class moment : uint8_t {
  election,   // a node begins to lead a partition
  proposal,   // a leader asks for another in-sync set
  admission,  // a replica has joined an in-sync set
  controller, // a node begins to lead the metadata log
  candidacy,  // another node has heard that this one asks for votes
  voters,     // the leader of the metadata log has proposed other voters
};
inline constexpr std::string_view moments[] = {"election",   "proposal",  "admission",
                                               "controller", "candidacy", "voters"};

} // namespace pessoa::sim
