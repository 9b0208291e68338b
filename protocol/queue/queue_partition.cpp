#include "protocol/queue/queue_partition.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr duration stage_retry_pause = std::chrono::milliseconds{25};
constexpr duration refused_claim_pause = std::chrono::milliseconds{500};
constexpr duration read_retry_pause = std::chrono::milliseconds{50};
constexpr duration cache_idle_max = std::chrono::seconds{1};
constexpr duration cache_turn = std::chrono::milliseconds{500}; // while others wait for memory
constexpr size_t read_bytes_min = 16U << 10U, read_bytes_max = 1U << 20U;

} // namespace

void queue_partition::on_outcome(uint64_t task, const task_outcome& outcome) {
  if (task == stage_task_) {
    stage_task_ = 0;
    finish_stage(outcome);
  } else if (task == tail_read_.task || task == back_read_.task) {
    finish_read(std::exchange(task == tail_read_.task ? tail_read_ : back_read_, {}), outcome);
  } else if (task == letter_task_) {
    letter_task_ = 0;
    finish_letter_task(outcome);
  } else if (task == due_question_.task) {
    finish_due_task(outcome);
  }
}

void queue_partition::advance() {
  if (!serves()) return start_stage();
  if (read_retry_at_ <= context_.now) read_retry_at_ = instant::min();
  if (letter_retry_at_ <= context_.now) letter_retry_at_ = instant::min();
  records_->tick(context_.now);
  write_letters();
  follow_due_times();
  trim_cache();
  if (const auto bytes = records_->bytes(); std::exchange(charged_bytes_, bytes) != bytes)
    records_charge_ = context_.memory.records->charge(bytes);
}

instant queue_partition::next_deadline() const {
  if (!serves()) return stage_task_ == 0 ? stage_retry_at_ : instant::max();
  auto out = std::min(records_->next_deadline(), next_due_deadline());
  for (const auto retry_at : {read_retry_at_, letter_retry_at_})
    if (retry_at != instant::min()) out = std::min(out, retry_at);
  return cache_.empty() ? out : std::min(out, cache_expiry());
}

queue_progress queue_partition::progress() const {
  auto out = records_->progress();
  out.letters = letters_->state();
  out.retries = retries_;
  return out;
}

// -- from the claim to the first delivery ---

void queue_partition::start_stage() {
  using place = find_position::place;
  if (stage_task_ != 0 || context_.now < stage_retry_at_) return;
  const auto age = context_.config.from_age;
  if (stage_ == stage::claiming)
    stage_task_ =
        context_.start_task(key_, call_node{peer::claim_partition{key_, led_.epoch, led_.topic_partitions}});
  else if (stage_ == stage::confirming)
    stage_task_ = context_.start_task(key_, find_position{place::end});
  else if (stage_ == stage::checking)
    stage_task_ = context_.start_task(key_, find_position{place::epoch_end, no_timestamp, stored_end_epoch_});
  else if (age && !added_later_)
    stage_task_ = context_.start_task(
        key_, find_position{place::time,
                            std::max(timestamp{0}, context_.wall - *age / std::chrono::milliseconds{1})});
  else
    stage_task_ = context_.start_task(key_, find_position{place::start});
}

void queue_partition::finish_stage(const task_outcome& outcome) {
  lacks_queue_ = stage_ == stage::claiming && !outcome && outcome.error().code == ec::not_found;
  if (const auto* claimed = answer_in<peer::partition_claimed>(outcome)) return take_claim(*claimed);
  const auto* found = outcome ? std::get_if<offset>(&*outcome) : nullptr;
  if (found == nullptr) {
    const bool is_refused = !outcome && outcome.error().category() == error_category::request;
    stage_retry_at_ = context_.now + (is_refused ? refused_claim_pause : stage_retry_pause);
    return;
  }
  const auto end = records_->end();
  if (stage_ == stage::positioning) return begin_serving(*found != no_offset ? *found : high_watermark_);
  if (stage_ == stage::checking)
    return begin_serving(std::min({end, high_watermark_, *found != no_offset ? *found : end}));
  high_watermark_ = *found;
  const auto& config = context_.config;
  if (end != no_offset)
    stage_ = stage::checking;
  else if (added_later_ || config.from_earliest || config.from_age)
    stage_ = stage::positioning;
  else
    begin_serving(high_watermark_);
}

void queue_partition::take_claim(const peer::partition_claimed& claimed) {
  auto stored = decode_queue_progress(claimed.progress);
  if (!stored) {
    stage_retry_at_ = context_.now + refused_claim_pause;
    return fail_read(stored.error());
  }
  if (!stored->open.empty()) PESSOA_PROBE("queue_claimed_with_open_records");
  claim_ = claimed.claim;
  claimed_at_ = context_.now;
  added_later_ = claimed.added_later;
  stored_end_epoch_ = stored->end_epoch;
  records_.emplace(*stored, led_.epoch, context_.config, context_.events, context_.now);
  letters_.emplace(std::move(stored->letters));
  retries_ = std::move(stored->retries);
  stage_ = stage::confirming;
}

// An end that goes back means lost records. The ones that take their offsets must not count as done.
void queue_partition::begin_serving(offset end) {
  records_->move_end(end);
  letters_->cut(end, *records_);
  stage_ = stage::serving;
}

// -- deliveries ---

record_selection queue_partition::select(selection_request asked) {
  constexpr duration memory_retry_pause = std::chrono::milliseconds{100};
  cache_used_at_ = context_.now;
  records_->expire_below(context_.cluster.log_start(key_));
  begin_timing_if_set();
  asked.indexed_end = indexed_end_;
  asked.now = context_.now;
  asked.wall = context_.wall;
  auto out = select_records(*records_, cache_, context_.config, context_.memory, asked);
  if (!out) {
    cache_.clear();
    fail_read(out.error());
    return {};
  }
  if (out->unread) read(*out->unread);
  lacks_index_ = lacks_index_ || out->lacks_index;
  // The next request acknowledges these records. If it finds more, one store does for both.
  if (!out->offsets.empty() && cache_.find(records_->end()) == nullptr) read(records_->end());
  if (out->lacks_memory) read_retry_at_ = context_.now + memory_retry_pause;
  note_room_trouble(out->lacks_memory && out->offsets.empty());
  return std::move(*out);
}

void queue_partition::note_room_trouble(bool waits_for_memory) {
  if (!waits_for_memory || room_for_records(*records_, context_.config, context_.memory) > 0)
    return room_trouble_.clear();
  if (!room_trouble_.empty()) return;
  room_trouble_ = joined(context_.cluster.name_of(key_.topic), "[", key_.index,
                         "] starts no more jobs, because unfinished ones fill the node's memory for them: "
                         "mend what makes jobs fail, "
                         "or lower share.delivery.count.limit");
}

std::vector<acquired_range> queue_partition::hold(std::span<const offset> offsets, int64_t holder) {
  std::vector<acquired_range> out;
  auto wanted = offsets.begin();
  for (auto& record : records_->between(offsets.front(), offsets.back())) {
    if (record.at != *wanted) continue;
    ++wanted;
    records_->hold(record, holder);
    const auto deliveries = record.status.deliveries;
    if (!out.empty() && out.back().last + 1 == record.at && out.back().deliveries == deliveries)
      out.back().last = record.at;
    else
      out.push_back({record.at, record.at, deliveries});
  }
  return out;
}

// -- reads ---

void queue_partition::read(offset from) {
  const bool is_tail = from >= records_->end();
  auto& running = is_tail ? tail_read_ : back_read_;
  if (running.task != 0 || context_.now < read_retry_at_) return;
  // With half of the memory, all partitions can have a read each.
  const auto& memory = context_.memory.batches;
  auto bytes = std::clamp(memory->limit() / 2 / context_.partitions, read_bytes_min, read_bytes_max);
  // Jobs that have become due may lie far apart.
  constexpr int64_t nearby = 100;
  if (!is_tail && records_->timing() && records_->between(from + 1, from + nearby).empty())
    bytes = read_bytes_min;
  running = {context_.start_task(key_, read_from_log{from, reads_committed(), is_tail, bytes, memory}), from,
             context_.now};
}

void queue_partition::finish_read(const running_read& done, const task_outcome& outcome) {
  if (!outcome) return fail_read(outcome.error());
  const auto& [batches, charge] = std::get<batches_read>(*outcome);
  read_trouble_.clear();
  cache_filled_at_ = cache_used_at_ = context_.now;
  if (batches.empty()) read_retry_at_ = done.began + read_retry_pause;
  if (auto added = cache_.add(done.from, batches, charge); !added) fail_read(added.error());
}

void queue_partition::fail_read(const error& why) {
  read_retry_at_ = context_.now + read_retry_pause;
  if (why.retriable() || why.category() == error_category::unknown || why.code == ec::offset_out_of_range)
    return;
  read_trouble_ =
      joined(context_.cluster.name_of(key_.topic), "[", key_.index, "] cannot be read: ", why.message);
}

void queue_partition::forget_batches() {
  cache_.clear();
  tail_read_ = back_read_ = {};
}

instant queue_partition::cache_expiry() const {
  const bool is_tight = context_.memory.batches->is_full() || context_.memory.indexes->is_full();
  return is_tight ? cache_filled_at_ + cache_turn : cache_used_at_ + cache_idle_max;
}

// A record that comes back is read again, so a held one keeps no batch in memory.
void queue_partition::trim_cache() {
  if (cache_.empty()) return;
  if (context_.now >= cache_expiry()) return cache_.clear();
  const auto needs_batch = [ordered = context_.config.orders_by_key](const open_record& record) {
    return record.status.state != delivery_state::held
           || (ordered && record.key == open_record::key_state::unread);
  };
  cache_.keep_only([&](const cached_range& range) {
    return range.end > records_->end()
           || std::ranges::any_of(records_->between(range.begin, range.end - 1), needs_batch);
  });
}

} // namespace pessoa::protocol
