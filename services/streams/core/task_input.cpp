#include "services/streams/core/task_input.hpp"

#include "schema/error_reasons.hpp"
#include "services/streams/core/bad_row.hpp"

namespace pessoa::streams {

namespace {

constexpr int64_t future_ms_max = 3'600'000;

} // namespace

task_input::task_input(task_context& context, uint32_t index, stream_operator& source, store* marks)
    : context_(context), index_(index), spec_(context.stage().inputs[index]),
      node_(std::get<detail::source_node>(context.options.of->graph.nodes[spec_.node].kind)),
      source_(source) {
  if (marks != nullptr) marks_.emplace(*marks);
}

void task_input::feed(client::records records, std::optional<int64_t> position,
                      std::optional<instant> at_end_as_of, instant now) {
  records_ = std::move(records);
  next_ = 0;
  position_ = position;
  fed_at_ = context_.now = now;
  if (!context_.woken_at) context_.woken_at = now;
  at_end_as_of_ = at_end_as_of;
  has_reached_end_ = at_end_as_of.has_value();
  if (at_end_as_of && !quiet_since_) quiet_since_ = now;
}

void task_input::confirm_end(std::optional<instant> as_of) {
  if (as_of) {
    confirmed_as_of_ = *as_of;
  } else {
    at_end_as_of_.reset();
    quiet_since_.reset();
  }
}

bool task_input::was_at_end_for(const task_input& other) const {
  return at_end_as_of_ && *at_end_as_of_ + context_.options.end_validity >= other.fed_at_;
}

void task_input::take_in_hand() {
  context_.present = {index_, records_[next_].offset};
  context_.original = &records_[next_];
  context_.carried_bytes = 0;
}

bool task_input::decode_next(timestamp wall) {
  if (head_) return true;
  take_in_hand();
  const auto& record = records_[next_];
  const bool is_mark = spec_.written_by && !record.key;
  if (is_mark ? decode_mark(record) : decode_record(record, wall)) return true;
  if (!is_mark) ++context_.counts.read;
  ++next_;
  return false;
}

bool task_input::decode_mark(const client::received& record) {
  head_mark_ = mark::decode(record.value.value_or(""));
  if (!head_mark_) {
    context_.reject(ec::invalid_record, "it has no key, and is not a mark",
                    error_reason::foreign_repartition_record);
    return false;
  }
  head_.emplace().time = head_mark_->time;
  return true;
}

bool task_input::decode_record(const client::received& record, timestamp wall) {
  if (!record.key && !node_.accepts_null_keys) {
    context_.count(context_.counts.nulls);
    return false;
  }
  context_.check_table_key();
  detail::source_node::decoded decoded;
  try {
    decoded = node_.decode(record);
  } catch (const bad_row& e) {
    context_.reject_undecodable(e.what());
    auto tombstone = record;
    tombstone.value.reset();
    decoded = node_.decode(tombstone);
  } catch (const std::exception& e) {
    context_.reject_undecodable(e.what());
    return false;
  }
  // A repartitioned record was judged upstream, by another machine's clock.
  const bool too_far_ahead = !spec_.written_by && decoded.time > wall.value() + future_ms_max;
  if (decoded.time < 0 || too_far_ahead) {
    context_.reject(ec::invalid_record,
                    joined("its time, ", decoded.time, " ms, is ",
                           too_far_ahead ? "more than an hour ahead" : "before 1970"),
                    error_reason::record_time_out_of_range);
    return false;
  }
  head_ = std::move(decoded);
  return true;
}

void task_input::process_next() {
  take_in_hand();
  const auto& record = records_[next_];
  if (const auto upstream = std::exchange(head_mark_, std::nullopt)) {
    if (marks_ && marks_->idle() && !upstream->idle) context_.woken_at = context_.now;
    if (marks_ && marks_->apply(*upstream)) quiet_since_.reset();
  } else {
    ++context_.counts.read;
    context_.has_own_time = head_->time != record.timestamp_ms;
    if (head_->is_unmatched) ++context_.counts.unmatched;
    if (!head_->drop_reason.empty()) context_.keep_dropped(head_->drop_reason);
    if (head_->value) {
      time_ = std::max(time_, head_->time);
      quiet_since_.reset();
    }
    // Decoded state has no size until it is encoded: it is taken to grow by its input.
    if (record.value && !context_.stage().stores.empty()) context_.state_bytes += record.value->size();
    source_.push({record.key, head_->value.get(), head_->time,
                  spec_.written_by ? without_provenance(record.headers) : std::span{record.headers}},
                 0);
  }
  head_.reset();
  ++next_;
}

// A row counts whatever its timestamp is.
element task_input::next_row(timestamp wall) {
  take_in_hand();
  const auto& record = records_[next_];
  const auto time = record.timestamp_ms > wall.value() + future_ms_max ? wall.value() : record.timestamp_ms;
  return {record.key, nullptr, std::max<int64_t>(time, 0), record.headers};
}

void task_input::finish_row(int64_t time) {
  ++context_.counts.read;
  time_ = std::max(time_, time);
  quiet_since_.reset();
  ++next_;
}

// Quiet time is measured up to the newest fetch that found nothing: a worker that is cut off or paused is not idle.
progress task_input::current() const {
  using std::chrono::milliseconds;
  const auto& options = context_.options;
  progress out{.time = time_, .quiet_ms = 0};
  const bool at_end = empty() && at_end_as_of_ && quiet_since_;
  if (at_end)
    out.quiet_ms =
        std::max<int64_t>(0, (std::min(*at_end_as_of_, confirmed_as_of_) - *quiet_since_) / milliseconds{1});
  if (marks_ && context_.waits_for_idle_tasks())
    return {marks_->least_time(), marks_->least_time(), false, out.quiet_ms};
  if (marks_) return {marks_->time(), marks_->idle() ? never : marks_->time(), marks_->idle(), out.quiet_ms};
  const auto idle_after = std::min(options.idle_after, options.close_when_idle.value_or(milliseconds::max()));
  out.idle = context_.finishing || (at_end && out.quiet_ms >= idle_after.count());
  return out;
}

} // namespace pessoa::streams
