#include "services/streams/core/operators.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr std::string_view time_key = "t";

} // namespace

timed_operator::timed_operator(task_context& context, store& state, time_origins origins, int64_t delay)
    : stream_operator(context), state_(state), origins_(std::move(origins)), delay_(delay),
      behind_marks_(std::ranges::any_of(origins_, &time_origin::behind_marks)) {
  if (const auto stored = state_.find(time_key)) {
    time_ = saved_time_ = stored->time;
    sequence_ = stored->extra;
  }
}

void timed_operator::prepare_commit() {
  if (!has_changes() && !state_.has_changes()) return;
  const auto stored = state_.put(time_key);
  stored->time = saved_time_ = time_;
  stored->extra = sequence_;
}

// Behind a repartition, records arrive in the order of their tasks' commits, and say nothing about time.
int64_t timed_operator::observe(int64_t time) {
  if (behind_marks_) time = combine(origins_).time;
  quiet_base_.reset();
  return time_ = std::max(time_, time);
}

void timed_operator::late(const element& record, output to) {
  context_.note_late(!edges(to).empty());
  forward(to, record);
}

const std::string& timed_operator::index_key(int64_t due, std::string_view rest) {
  index_key_.assign(1, 'x');
  append_sortable(index_key_, due);
  return index_key_ += rest;
}

void timed_operator::scheduled(const std::string& key) {
  if (key < index_from_ || next_due_ == never) index_from_ = key;
  next_due_ = std::min(next_due_, read_sortable(key, 1));
}

bool timed_operator::close_due(size_t& budget) {
  const bool follows_wall = context_.finishing || context_.options.close_when_idle;
  const auto input = behind_marks_ || follows_wall ? combine(origins_) : progress{};
  if (behind_marks_) time_ = std::max(time_, input.time);
  while (index_changed_ || next_due_ <= time_ || (follows_wall && follow_wall_time(input))) {
    if (budget == 0) return false;
    index_changed_ = false;
    const auto first = state_.first_in(index_from_, "y");
    next_due_ = first ? read_sortable(first.key(), 1) : never;
    if (!first) break;
    index_from_ = first.key();
    if (next_due_ > time_) continue;
    --budget;
    expire(first, next_due_);
  }
  closed_time_ = time_;
  return true;
}

// Moves T to the next result, and no further: a quiet application writes nothing while nothing closes.
bool timed_operator::follow_wall_time(const progress& input) {
  if (!context_.finishing && input.quiet_ms < context_.options.close_when_idle->count()) {
    quiet_base_.reset();
    return false;
  }
  if (!has_pending_results() || time_ == no_time || next_due_ > input.cap) return false;
  quiet_base_ = std::max(quiet_base_.value_or(time_), behind_marks_ ? input.time : no_time);
  if (!context_.finishing && next_due_ - *quiet_base_ > input.quiet_ms) return false;
  time_ = next_due_;
  return true;
}

// Without pending results it follows its input. Otherwise a task whose operator gets no records would hold all others up.
progress timed_operator::current() const {
  auto out = combine(origins_);
  const bool pending = has_pending_results();
  const auto reached = pending ? closed_time_ : std::max(closed_time_, out.time);
  out.time = reached == no_time ? no_time : reached - delay_;
  out.idle = out.idle && !pending;
  out.cap = out.idle ? never : out.time;
  return out;
}

} // namespace pessoa::streams
