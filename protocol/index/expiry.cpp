#include "protocol/index/expiry.hpp"

namespace pessoa::protocol {

namespace {

// A replica's ages are too low by this share of the retention at most, and its copy takes as many more answers.
constexpr int64_t answers_per_retention = 100;
constexpr int64_t answer_span_ms_min = 50;

} // namespace

timestamp key_retention::cutoff(timestamp wall) const {
  const auto present = ms_ >= 0 && ms_ < wall.value() ? wall - ms_ : no_timestamp;
  return ended_ ? std::max(present, ended_->cutoff(wall)) : present;
}

timestamp key_retention::age_end(timestamp first) const {
  const auto end =
      ms_ < 0 ? timestamp{INT64_MAX} : first + std::max(ms_ / answers_per_retention, answer_span_ms_min);
  const auto ended = ended_ ? ended_->cutoff(ended_->replaced) : no_timestamp;
  return first < ended ? std::min(end, ended) : end;
}

// One start is awaited at a time, so that a start that keeps moving does settle.
void settled_start::follow(const partition_leader& leader) {
  settle(leader);
  if (settled_ != next_ || leader.wanted_start() == next_.start) return;
  next_ = {leader.wanted_start(), leader.log_end()};
  settle(leader);
}

void settled_start::settle(const partition_leader& leader) {
  if (settled_ == next_) return;
  next_.end = std::min(next_.end, leader.log_end()); // a full disk undoes appends
  if (leader.removable() >= next_.start && leader.high_watermark() >= next_.end) settled_ = next_;
}

} // namespace pessoa::protocol
