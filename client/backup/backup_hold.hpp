// A backup's hold on compaction and DeleteRecords, which is renewed for as long as this lives. On the loop, but for is_lost().
#pragma once

#include "client/rpc/engine.hpp"

#include <atomic>

namespace pessoa::client {

class backup_hold : public std::enable_shared_from_this<backup_hold> {
public:
  explicit backup_hold(engine& core) : core_(core) {}

  // After each of these three, the client's metadata has every change that was made before the call.
  // Holds all topics, in place of an earlier hold. Error also: denied.
  kj::Promise<result<bool>> begin();
  // Error of both also: not_found, if the hold has not lasted until now.
  kj::Promise<result<bool>> add_new_topics() { return change(wire::HoldAction::ADD_NEW_TOPICS); }
  kj::Promise<result<bool>> confirm() { return change(wire::HoldAction::RENEW); }

  // With the next renewal.
  void release(const topic_id& topic) { released_.insert(topic); }
  // Waits only briefly, because the hold also ends by itself.
  kj::Promise<result<bool>> end();

  [[nodiscard]] bool is_lost() const { return lost_; }

private:
  kj::Promise<result<bool>> change(wire::HoldAction action);
  static kj::Promise<void> keep_renewing(engine& core, std::weak_ptr<backup_hold> hold, metadata_index id);

  engine& core_;
  metadata_index id_{-1};
  std::set<topic_id> released_; // until the cluster has confirmed it
  std::atomic<bool> lost_{false};
};

} // namespace pessoa::client
