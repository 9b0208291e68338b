// The commits of one topic of a staged sink. The tasks of its partitions share this object, and any of them may drive a call.
//
// A topic with cuts is staged from one cut to the next, and committed only at one. docs/internals/protocols/cuts.md
#pragma once

#include "services/connect/runtime/staged_sink.hpp"
#include "services/connect/runtime/staging.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace pessoa::connect {

class topic_staging final : public staging {
public:
  topic_staging(context& shared, std::shared_ptr<sink> destination, std::string topic);
  topic_staging(const topic_staging&) = delete;
  topic_staging& operator=(const topic_staging&) = delete;
  ~topic_staging() override;

  // Opens the topic in the sink, unless another partition has it open. Returns the generation. leave() must follow.
  routine<uint64_t> join(client::topic_info topic, int32_t partition);
  void leave(const client::topic_partition& at) override { members_.erase(at.partition); }
  // After a failed write or commit.
  void fail(uint64_t generation, const error& why);

  // -- of one partition ---
  // `remaining` counts offsets. `has_arrived`: it has staged all that it has to read for now.
  void note_progress(int32_t partition, int64_t remaining, bool has_arrived);
  // An end has moved, so the next commit does not wait for the interval.
  void catch_up_again() { has_caught_up_ = false; }

  // -- of all ---
  [[nodiscard]] cut_gate* gate() override { return gate_ ? &*gate_ : nullptr; }
  [[nodiscard]] std::string describe_wait() const override { return gate_ ? gate_->awaited() : ""; }
  // Commits, or looks for the next cut, if that is due.
  routine<void> advance(uint64_t generation);
  // The staged records show no part of a transaction of the topic's owner.
  [[nodiscard]] bool may_commit() const;
  [[nodiscard]] duration until_commit() const { return commit_at_ - context_.cluster.now(); }
  // Commits, or waits for the call that is under way. Requires: may_commit().
  routine<void> commit(uint64_t generation);
  // In this generation.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  [[nodiscard]] duration interval() const { return interval_; }

private:
  struct arrival {
    int64_t remaining = 0;
    bool has_arrived = false;
  };

  routine<void> finish_call();
  routine<void> run_opening(client::topic_info topic);
  routine<void> run_commit();
  routine<void> run_search();
  routine<std::string> find_owner();
  template <class Call>
  routine<void> call_sink(Call call);
  [[nodiscard]] bool is_commit_due() const;
  [[nodiscard]] bool needs_cut();
  [[nodiscard]] bool have_all_arrived() const;
  [[nodiscard]] bool has_staged() const;

  std::shared_ptr<sink> destination_;
  std::string topic_, topic_id_; // the id is empty while the sink does not have the topic open
  duration interval_;
  size_t partition_count_ = 0;
  std::set<int32_t> members_;
  std::map<int32_t, arrival> arrivals_;
  instant commit_at_{}, report_at_{};
  bool has_caught_up_ = false, was_idle_ = false;
  std::optional<cut_gate> gate_; // a task that has left stays in it, with its last reading
  std::optional<routine<void>> call_;
};

} // namespace pessoa::connect
