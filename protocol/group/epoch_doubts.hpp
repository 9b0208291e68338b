// The committed offsets whose leader epoch is missing or may be outdated, until their partitions' leaders have been asked. Pure.
//
// A consumer notices lost records by the epoch of its offset. Without one it skips the records that reuse those offsets, and with an
// outdated one it reads records again. No commit waits for a leader. Doubts are not stored.
#pragma once

#include "protocol/group/group_context.hpp"

#include <map>

namespace pessoa::protocol {

class epoch_doubts {
public:
  using key = std::pair<std::string, partition_key>; // group, partition
  static constexpr duration answer_wait = std::chrono::seconds{2};

  // For a new commit. Without an epoch it gets the partition's present one, so that a loss in the next moment is noticed too.
  // `by_hand`: its client may not have read up to it.
  void complete(offset_committed& record, bool by_hand, const group_topics& topics, instant now);
  // For a commit of a transaction, where a wrong guess would repeat records.
  void note(const offset_committed& record, const group_topics& topics, instant now);

  // They are due again after `answer_wait`, unless they are forgotten.
  std::vector<key> take_due(instant now);
  // nullopt: the offset needs no question.
  [[nodiscard]] std::optional<epoch_question> question(const key& which, const fetched_offset& stored,
                                                       const group_topics& topics) const;
  // The epoch that the offset is to have.
  [[nodiscard]] leader_epoch judge(const found_epoch& found, const group_topics& topics) const;
  void forget(const key& which);

  [[nodiscard]] bool has_any_of(const std::string& group) const;
  [[nodiscard]] instant next_deadline() const { return due_.empty() ? instant::max() : due_.begin()->first; }

private:
  struct doubt {
    instant due = {};
    int32_t attempts = 0;
    bool may_be_ahead = false; // its epoch is a guess, and the log may not reach the offset
  };

  void add(const offset_committed& record, bool may_be_ahead, instant now);
  void schedule(const key& which, doubt& entry, instant due);
  [[nodiscard]] bool may_be_ahead(const key& which) const;

  std::map<key, doubt> doubts_;
  std::set<std::pair<instant, key>> due_;
};

} // namespace pessoa::protocol
