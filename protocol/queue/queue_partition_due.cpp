// A partition's cursor follows the index of due times, and opens the jobs that have waited. docs/internals/protocols/index.md
#include "protocol/queue/queue_partition.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::protocol {

namespace {

constexpr duration index_retry_pause = std::chrono::milliseconds{100};
constexpr int64_t clock_look_ms = 1000; // the clock may jump ahead
constexpr int64_t cursor_lead_ms_max = 60'000;

} // namespace

// A progress keeps its cursor, whatever this node knows of the topic.
void queue_partition::begin_timing_if_set() {
  if (!records_->timing() && context_.cluster.has_due_times(key_.topic)) records_->begin_timing();
}

bool queue_partition::has_room_for_next_job() const {
  return !lacks_room_ || room_for_records(*records_, context_.config, context_.memory) > 0;
}

void queue_partition::follow_due_times() {
  begin_timing_if_set();
  note_due_trouble();
  if (due_retry_at_ <= context_.now) due_retry_at_ = instant::min();
  const auto& timing = records_->timing();
  if (!timing || due_question_.task != 0 || due_retry_at_ != instant::min()) return;
  const auto end = records_->end();
  const auto floor = std::clamp(context_.cluster.log_start(key_), timing->floor, end);
  const bool committed = reads_committed();
  due_question_ = {0, end, floor, timing->waiting};
  if (timing->waiting == due_progress::uncounted || (timing->waiting > 0 && floor > timing->floor))
    due_question_.task = context_.start_task(key_, count_jobs{timing->cursor, floor, end, committed});
  else if (lacks_index_ || (next_due_ && *next_due_ <= context_.wall && has_room_for_next_job()))
    due_question_.task = context_.start_task(key_, list_due_jobs{timing->cursor, context_.wall, committed});
}

void queue_partition::finish_due_task(const task_outcome& outcome) {
  due_question_.task = 0;
  index_failure_ =
      outcome || outcome.error().category() == error_category::refresh ? "" : outcome.error().message;
  if (!outcome) {
    due_retry_at_ = context_.now + index_retry_pause;
  } else if (const auto* counts = std::get_if<job_counts_by_time>(&*outcome)) {
    records_->recount(due_question_.floor, due_question_.waiting, counts->overdue + counts->scheduled);
  } else {
    move_cursor(std::get<due_jobs>(*outcome));
  }
}

void queue_partition::move_cursor(const due_jobs& listed) {
  indexed_end_ = std::max(indexed_end_, listed.indexed_end);
  lacks_index_ = lacks_room_ = false;
  next_due_ = listed.next_due;
  auto room = room_for_records(*records_, context_.config, context_.memory);
  for (const auto& job : listed.jobs) {
    const bool opens = records_->waits(job);
    lacks_room_ = opens && room == 0;
    // The transaction of a job that the end has passed meanwhile may have been open when the index answered.
    if (lacks_room_ || (opens && job.position.at >= due_question_.end)) {
      next_due_ = job.position.due;
      return;
    }
    records_->pass(job);
    room -= opens ? 1 : 0;
  }
}

instant queue_partition::next_due_deadline() const {
  if (!records_->timing() || due_question_.task != 0) return instant::max();
  if (due_retry_at_ != instant::min()) return due_retry_at_;
  if (!next_due_) return instant::max();
  const auto wait_ms = has_room_for_next_job()
                           ? std::clamp<int64_t>(*next_due_ - context_.wall, 0, clock_look_ms)
                           : clock_look_ms;
  return context_.now + std::chrono::milliseconds{wait_ms};
}

void queue_partition::note_due_trouble() {
  const auto& cluster = context_.cluster;
  const auto& timing = records_->timing();
  const auto say = [&](const auto&... parts) {
    due_trouble_ = joined(cluster.name_of(key_.topic), "[", key_.index, "]", parts...);
  };
  if (!index_failure_.empty())
    say(" waits for its index: ", index_failure_);
  else if (timing && timing->cursor.due - context_.wall > cursor_lead_ms_max)
    say(" has passed jobs that are due in ", (timing->cursor.due - context_.wall) / 1000,
        " s, so a clock was ahead or is behind: check the nodes' clocks");
  else
    due_trouble_.clear();
}

} // namespace pessoa::protocol
