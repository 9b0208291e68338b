// One input partition of a task: its fetched records, the next of them decoded, its position and its share of event time.
#pragma once

#include "schema/seams/clock.hpp"
#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

class task_input final : public time_origin {
public:
  // `marks`: the store of a repartition that has some, else null.
  task_input(task_context& context, uint32_t index, stream_operator& source, store* marks);

  // -- from the fetcher ---
  [[nodiscard]] bool empty() const { return next_ == records_.size(); }
  // Requires: empty(). `position` lies behind the records, of which there may be none. `at_end_as_of`: see partition_read.
  void feed(client::records records, std::optional<int64_t> position, std::optional<instant> at_end_as_of,
            instant now);
  // After a feed that has reached the last stable offset: when the log was last known to have nothing beyond it. None: an
  // open transaction may hide records, so the input is not at its end.
  void confirm_end(std::optional<instant> as_of);
  // The first offset that is not processed; none: nothing was fed yet.
  [[nodiscard]] std::optional<int64_t> position() const {
    return empty() ? position_ : records_[next_].offset;
  }

  // Of the leader that wrote the record before position(), or -1.
  void set_epoch(int32_t epoch) { epoch_ = epoch; }
  [[nodiscard]] int32_t epoch() const { return epoch_; }

  // -- for the task ---
  // Whether the source's gate holds the next record back. Requires: !empty().
  [[nodiscard]] bool is_held() const { return !head_ && node_.gate && !node_.gate(records_[next_]); }
  // Decodes the next record unless that is done. False: it was rejected or skipped, and is gone. Requires: !empty().
  bool decode_next(timestamp wall);
  // Require: decode_next() was true.
  [[nodiscard]] int64_t next_time() const { return head_->time; }
  void process_next();
  // Whether the task may process that input's next record although this one has none.
  [[nodiscard]] bool was_at_end_for(const task_input& other) const;
  [[nodiscard]] bool feeds_table() const { return spec_.feeds_table; }

  // -- instead of decode_next() and process_next(), for a row operator ---
  // Takes the next record in hand, and returns it without a value. Requires: !empty().
  element next_row(timestamp wall);
  void finish_row(int64_t time);
  // The last feed had all that the partition had committed.
  [[nodiscard]] bool has_reached_end() const { return has_reached_end_; }

  [[nodiscard]] progress current() const override;
  [[nodiscard]] bool behind_marks() const override { return marks_.has_value(); }

private:
  void take_in_hand();
  bool decode_mark(const client::received& record);
  bool decode_record(const client::received& record, timestamp wall);

  task_context& context_;
  uint32_t index_;
  const stage_input& spec_;
  const detail::source_node& node_;
  stream_operator& source_;
  std::optional<upstream_marks> marks_;

  client::records records_;
  size_t next_ = 0;
  std::optional<int64_t> position_;
  instant fed_at_{};
  std::optional<detail::source_node::decoded> head_;
  std::optional<mark> head_mark_;

  int64_t time_ = no_time; // the greatest of its records
  std::optional<instant> at_end_as_of_;
  instant confirmed_as_of_ = instant::max();
  std::optional<instant> quiet_since_;
  bool has_reached_end_ = false;
  int32_t epoch_ = -1;
};

} // namespace pessoa::streams
