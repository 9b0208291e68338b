// A sink's task: one partition, one batch in flight. The group's offset is committed after the write, or for a
// staged or stepping sink after its commit.
#pragma once

#include "services/connect/runtime/cut_steps.hpp"
#include "services/connect/runtime/topic_staging.hpp"

namespace pessoa::connect {

class sink_runner final : public task {
public:
  sink_runner(context& shared, std::shared_ptr<sink_share> share, const client::topic_partition& at,
              std::shared_ptr<connect::staging> together = nullptr)
      : task(shared, to_string(at)), share_(std::move(share)), staging_(std::move(together)),
        topic_staging_(std::dynamic_pointer_cast<topic_staging>(staging_)),
        steps_(std::dynamic_pointer_cast<cut_steps>(staging_)), at_(at) {}

  [[nodiscard]] const std::shared_ptr<topic_staging>& staging() const { return topic_staging_; }
  [[nodiscard]] const std::shared_ptr<cut_steps>& steps() const { return steps_; }

private:
  struct session;
  struct buffer;

  routine<void> serve() override;
  routine<void> serve_session();
  routine<void> open(session& at);
  routine<void> copy_records(session& at);
  routine<void> follow_staging(session& at);
  routine<void> commit_staged(session& at);
  routine<void> commit_durable(session& at);
  routine<void> follow_steps(session& at);
  routine<void> leave_steps(session& at);
  void show_wait();
  [[nodiscard]] cut_gate* gate() const { return staging_ ? staging_->gate() : nullptr; }
  routine<void> check_no_cuts(session& at);
  routine<int64_t> find_log_start();
  routine<void> open_conversion(session& at, client::topic_info& topic);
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
  result<void> fetch(session& at);
  void take_fetched(session& at, int64_t end);
  routine<void> check_deletions(session& at);
  [[nodiscard]] bool is_due(const session& at) const;
  routine<void> flush(session& at);
  routine<void> save_checked_select(std::string topic_id);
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
  std::shared_ptr<connect::staging> staging_; // null, or one of the next two
  std::shared_ptr<topic_staging> topic_staging_;
  std::shared_ptr<cut_steps> steps_;
  client::topic_partition at_;
  bool shows_wait_ = false; // the status has that in place of an error
  // The offsets and times of the dead letters since the last commit, so that a step that starts again does not repeat them.
  std::set<std::pair<int64_t, int64_t>> dead_letters_;
};

} // namespace pessoa::connect
