// Carries out the decisions of protocol::raft: writes votes and entries, sends messages to other nodes, and
// logs its changes of state.
//
// Each call returns the news for the controller. One write is under way at a time; its end is reported to the
// function given at construction, on any thread, and must be passed to finished().
#pragma once

#include "actors/controller/metadata_log.hpp"
#include "actors/environment.hpp"
#include "actors/peers.hpp"
#include "protocol/raft/raft.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace pessoa::actors {

class consensus {
public:
  struct news {
    std::optional<protocol::raft_snapshot> installed; // replaces all that was committed before
    std::vector<protocol::raft_entry> committed;      // in order, each once
    bool elected = false;                             // this node leads: propose the term's first entry
    std::optional<error> withdrawn;                   // the newest proposal was undone: the reason
    std::optional<offset> cut; // records from here on were never committed and have been replaced
    std::optional<std::string> contradiction; // the leader lacks what is committed here
  };

  consensus(environment* env, metadata_log opened, std::function<void(persistence::commit_outcome)> written);

  news begin();
  news hear(node_id from, const peer::raft_message& what);
  news hear(const peer_changed& changed);
  news tick();
  // Of the node that has most. A change of all of them keeps every controller busy, which must not look like silence.
  void note_replicas(size_t count);
  // Requires: raft().may_propose(), records.
  news propose(const std::vector<metadata_record>& records);
  news hand_over(const std::set<node_id>& excluded = {});
  news recovered();
  std::pair<uint64_t, news> ask_confirmation();
  // It is on disk.
  news snapshot_taken(protocol::raft_snapshot taken);
  // Calls `fatal` for a failure that is not a full disk.
  news finished(const persistence::commit_outcome& outcome);

  [[nodiscard]] const protocol::raft& raft() const { return *raft_; }
  [[nodiscard]] bool is_writing() const { return writing_; }
  [[nodiscard]] const std::shared_ptr<persistence::snapshot_files>& snapshots() const { return snapshots_; }
  [[nodiscard]] const std::shared_ptr<persistence::vote_file>& votes() const { return votes_; }
  // The log, to be closed. Requires: !is_writing(). Nothing else is called afterwards.
  std::shared_ptr<persistence::partition_log> release() { return std::move(log_); }

private:
  news carry_out(protocol::raft_effects effects);
  void write(protocol::raft_write what);
  [[nodiscard]] instant now() const { return env_->time->now(); }

  environment* env_;
  std::shared_ptr<persistence::partition_log> log_;
  std::shared_ptr<persistence::vote_file> votes_;
  std::shared_ptr<persistence::snapshot_files> snapshots_;
  bool cut_; // the log loses its beginning on the disk, too
  std::function<void(persistence::commit_outcome)> written_;
  std::optional<protocol::raft> raft_;
  bool writing_ = false;
  std::optional<offset> truncation_; // until it is on the disk: a full one may refuse it
  bool truncating_ = false;          // the running write includes it
  std::optional<error> refusal_;     // of the last write
};

} // namespace pessoa::actors
