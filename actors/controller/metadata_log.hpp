// The metadata log on disk: the same segments and frames as any partition's, under a topic id of its own, and beside them this
// node's vote and snapshots of the state. One batch is one proposal; a record's offset is its metadata index, a batch's epoch its
// Raft term.
#pragma once

#include "persistence/commit/commit_service.hpp"
#include "persistence/log/partition_log.hpp"
#include "persistence/snapshot_files.hpp"
#include "persistence/vote_file.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "protocol/raft/raft_log.hpp"
#include "schema/records/metadata_records.hpp"

#include <memory>
#include <vector>

namespace pessoa::actors {

// The key under which frames of the metadata log are written. No topic ever has this id (draw_uuid sets version bits).
partition_key metadata_key();

struct metadata_state {
  protocol::raft_snapshot snapshot; // end 0: there is none
  protocol::metadata_image image;   // that it stands for
};

struct metadata_log_settings {
  uint64_t snapshot_bytes = 4u << 20; // of log between two snapshots
  bool cut = false;                   // the log on the disk loses what snapshots replace
  persistence::log_extents* extents = nullptr;
  bool accepts_lost_journal = false; // entries that only the journal had may be missing
};

struct metadata_log {
  std::unique_ptr<persistence::partition_log> log;
  std::unique_ptr<persistence::vote_file> votes;
  std::shared_ptr<persistence::snapshot_files> snapshots;
  metadata_state state; // of the newest snapshot that can be read
  // The log behind that, committed or not.
  std::vector<protocol::raft_entry> entries;
  std::vector<metadata_record> records;
  std::vector<std::string> damage; // snapshots that cannot be read
  bool cut = false;                // of the settings
  bool recovering = false;         // the node has lost its log (protocol::raft_start)
};

// Opens and recovers the log, and reads it from the newest good snapshot on. Blocking. Errors as partition_log::open and
// vote_file::open; corrupt_data or unsupported_version for a record that cannot be read, and when the log has lost its beginning
// and no snapshot replaces it.
result<metadata_log> open_metadata_log(persistence::storage_env& disk, const std::string& directory,
                                       persistence::commit_service& commits, bool clean_stop,
                                       persistence::recovery_report& report,
                                       const metadata_log_settings& wanted);

// The image after the whole log, committed or not. Error: internal, for a record that contradicts it.
result<protocol::metadata_image> image_at_end(const metadata_log& opened);

// The image after all records below `end`, as it is kept and sent.
bytes encode_state(const protocol::metadata_image& image, leader_epoch last_term);
// Errors: corrupt_data, unsupported_version.
result<metadata_state> decode_state(bytes data);
// Makes a snapshot of the leader this node's own: durable when it returns, with a log that goes on behind it. Can be repeated.
// Blocking; no other write to the log is under way.
result<void> install(const protocol::raft_snapshot& snapshot, persistence::snapshot_files& files,
                     persistence::partition_log& log);

// In force after these records. A log without a record about voters has one: the node that created the cluster.
voters_changed voters_of(const protocol::metadata_image& image);

// One proposal as a stamped batch. Requires: records.
bytes encode_proposal(const std::vector<metadata_record>& records, offset base, leader_epoch term,
                      timestamp now);
// Errors: corrupt_data, unsupported_version.
result<std::vector<metadata_record>> decode_proposal(byte_view batch);
// For the commit service; the same on every node.
persistence::frame_input frame_of(const bytes& batch);

// The change of voters in a proposal, if it has one. A proposal that cannot be read has none; it is fatal
// when it is committed.
std::optional<voters_changed> voters_in(byte_view batch);

} // namespace pessoa::actors
