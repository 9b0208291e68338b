// A sink's task: one partition, one batch in flight. The group's offset is committed after the write, or for a
// staged sink after its commit.
#pragma once

#include "client/worker/key_survey.hpp"
#include "services/connect/runtime/task.hpp"
#include "services/connect/runtime/topic_staging.hpp"

namespace pessoa::connect {

// The state that the partitions of a sink share.
struct sink_share {
  std::shared_ptr<sink> destination; // for the connector's thread
  batch_limits limits;
  std::map<const task*, size_t> gathering;         // bytes that wait for their batch to fill
  size_t buffered_bytes = 0;                       // those, and the batches in flight
  std::map<client::topic_partition, int64_t> ends; // with -e: where to stop
  positions marks;                                 // as the state topic has them
  bool is_judging_input = false;                   // see replaced_input.hpp
  std::map<topic_id, client::key_survey> surveys;  // of the topics that it keeps as tables
};

class sink_runner final : public task {
public:
  sink_runner(context& shared, std::shared_ptr<sink_share> share, const client::topic_partition& at,
              std::shared_ptr<topic_staging> staging = nullptr)
      : task(shared, to_string(at)), share_(std::move(share)), staging_(std::move(staging)), at_(at) {}

  [[nodiscard]] const std::shared_ptr<topic_staging>& staging() const { return staging_; }

private:
  struct session;
  struct buffer;

  routine<void> serve() override;
  routine<void> open(session& at);
  routine<void> copy_records(session& at);
  routine<void> follow_staging(session& at);
  routine<void> commit_staged(session& at);
  routine<int64_t> find_log_start();
  routine<void> open_selection(session& at);
  routine<int64_t> find_group_offset(session& at);
  routine<void> save_mark(session& at);
  void recover_mark(session& at, int64_t offset, bool is_at_start) const;
  routine<void> check_position(session& at, bool is_stored);
  routine<std::optional<int64_t>> find_truncation(int64_t position, int32_t epoch);
  routine<int32_t> infer_epoch(session& at);
  routine<int32_t> find_epoch_before(int64_t position, int32_t newest);
  routine<std::optional<bool>> has_written_log(session& at, int64_t first, int64_t log_start);
  routine<std::optional<size_t>> compare_batch(session& at, int64_t from, int64_t next, int64_t log_start);
  routine<bool> has_passed_records(const client::topic_info& topic);
  result<bool> gather(session& at);
  routine<void> check_deletions(session& at);
  [[nodiscard]] bool is_due(const session& at) const;
  routine<void> flush(session& at);
  routine<void> check_keys(session& at);
  routine<void> notice_promotion(session& at);
  routine<size_t> write_part(session& at, size_t first, size_t& count_max);
  routine<void> set_aside(session& at, size_t first, size_t last);
  pending<bool> commit(const session& at, int64_t offset);
  [[nodiscard]] bool memory_is_full() const {
    return share_->buffered_bytes >= context_.options.memory_bytes / 2;
  }
  [[nodiscard]] std::string describe(int64_t offset) const;

  std::shared_ptr<sink_share> share_;
  std::shared_ptr<topic_staging> staging_; // null unless the sink is staged
  client::topic_partition at_;
};

} // namespace pessoa::connect
