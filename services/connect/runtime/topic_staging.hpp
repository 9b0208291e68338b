// The commits of one topic of a staged sink. The tasks of its partitions share this object, and any of them may drive a call.
//
// A failed write or commit drops what all of them have staged. So it starts a new generation, and tasks of the old one fail.
#pragma once

#include "services/connect/runtime/context.hpp"
#include "services/connect/runtime/staged_sink.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace pessoa::connect {

class topic_staging {
public:
  topic_staging(context& shared, std::shared_ptr<sink> destination, std::string topic);
  topic_staging(const topic_staging&) = delete;
  topic_staging& operator=(const topic_staging&) = delete;
  ~topic_staging();

  // Opens the topic in the sink, unless another partition has it open. Returns the generation. leave() must follow.
  routine<uint64_t> join(client::topic_info topic, int32_t partition);
  void leave(int32_t partition) { members_.erase(partition); }
  // Error: the one that has ended this generation.
  [[nodiscard]] result<void> check(uint64_t generation) const;
  void fail(uint64_t generation, const error& why);

  // -- of one partition ---
  void note_opened(int32_t partition, int64_t offset);
  void note_staged(int32_t partition, int64_t next, const record_counts& counts);
  // `remaining` counts offsets. `has_arrived`: it has staged all that it has to read for now.
  void note_progress(int32_t partition, int64_t remaining, bool has_arrived);
  // An end has moved, so the next commit does not wait for the interval.
  void catch_up_again() { has_caught_up_ = false; }
  // Requires: note_opened() in this generation.
  [[nodiscard]] int64_t durable_offset(int32_t partition) const { return progress_.at(partition).durable; }

  // -- of all ---
  [[nodiscard]] bool is_commit_due() const;
  [[nodiscard]] duration until_commit() const { return commit_at_ - context_.cluster.now(); }
  // Commits, or waits for the call that is under way.
  routine<void> commit(uint64_t generation);
  // In this generation.
  [[nodiscard]] bool has_committed() const { return has_committed_; }
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  [[nodiscard]] duration interval() const { return interval_; }

private:
  struct partition_progress {
    int64_t durable = 0, staged = 0, remaining = 0;
    bool has_arrived = false;
  };

  routine<void> finish_call();
  routine<void> run_opening(client::topic_info topic);
  routine<void> run_commit();
  template <class Call>
  routine<void> call_sink(Call call);
  [[nodiscard]] bool have_all_arrived() const;
  [[nodiscard]] bool has_staged() const;

  context& context_;
  std::shared_ptr<sink> destination_;
  std::string topic_, topic_id_; // the id is empty while the sink does not have the topic open
  duration interval_;
  size_t partition_count_ = 0;
  uint64_t generation_ = 0;
  error failure_;
  std::set<int32_t> members_;
  std::map<int32_t, partition_progress> progress_;
  record_counts uncommitted_;
  instant commit_at_{}, report_at_{};
  bool has_committed_ = false, has_caught_up_ = false, was_idle_ = false;
  std::optional<routine<void>> call_;
};

} // namespace pessoa::connect
