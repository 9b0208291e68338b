#include "schema/records/queue_progress.hpp"

#include "schema/records/field_codec.hpp"

#include <algorithm>
#include <utility>

namespace pessoa {

namespace {

constexpr uint8_t plain_progress_version = 1, ranged_progress_version = 2, timed_progress_version = 3;
constexpr offset progress_end_max{INT64_MAX / 2};

// Each run begins with its distance from the one before.
bool read_runs(field_reader& in, queue_progress& out) {
  offset next{0};
  int64_t total = 0;
  for (auto left = in.count(); left > 0; --left) {
    int64_t distance = 0;
    uint8_t state = 0;
    auto& run = out.open.emplace_back();
    in.get_all(distance, run.count, state, run.status.deliveries, run.status.suspect);
    run.status.state = static_cast<delivery_state>(state);
    if (run.status.state == delivery_state::held) in.get(run.status.holder);
    total += run.count;
    if (!in.good() || run.status.state > delivery_state::rejected || run.status.deliveries < 0
        || run.count <= 0 || total > open_records_max || distance < 0
        || distance > out.end - next - run.count)
      return false;
    run.first = next + distance;
    next = run.first + run.count;
  }
  return true;
}

// Every offset of the intent is a dying record.
bool read_intent(field_reader& in, queue_progress& out) {
  auto run = out.open.begin();
  auto last = no_offset;
  for (auto left = in.count(); left > 0; --left) {
    int64_t distance = 0;
    in.get(distance);
    if (!in.good() || distance <= 0 || distance >= out.end - last) return false;
    last += distance;
    while (run != out.open.end() && run->first + run->count <= last)
      ++run;
    if (run == out.open.end() || run->first > last || !run->status.is_dying()) return false;
    out.letters.intent.push_back(last);
  }
  return true;
}

// Each range begins with its distance from the mark, or from the range before.
bool read_letter_ranges(field_reader& in, retry_mark& out) {
  auto last = out.next;
  for (auto left = in.count(); left > 0; --left) {
    int64_t distance = 0, length = 0;
    in.get_all(distance, length);
    if (!in.good() || out.ranges.size() == retry_mark::ranges_max || last < offset{0} || distance <= 0
        || length <= 0 || distance > INT64_MAX - last.value() || length > INT64_MAX - last.value() - distance)
      return false;
    out.ranges.push_back({last + distance, last + distance + length});
    last = out.ranges.back().end;
  }
  return true;
}

bool read_retries(field_reader& in, uint8_t version, retry_state& out) {
  in.get(out.series);
  for (auto left = in.count(); left > 0; --left) {
    auto& mark = out.marks.emplace_back();
    in.get_all(mark.topic, mark.next);
    if (!in.good() || out.marks.size() > retry_state::marks_max) return false;
    if (version >= ranged_progress_version && !read_letter_ranges(in, mark)) return false;
  }
  return true;
}

void write_letter_ranges(const retry_mark& mark, field_writer& out) {
  out.put(mark.ranges.size());
  auto last = mark.next;
  for (const auto& [begin, end] : mark.ranges) {
    out.put_all(begin - last, end - begin);
    last = end;
  }
}

template <class Marks>
auto find_mark(Marks& marks, const topic_id& topic) {
  return std::find_if(marks.begin(), marks.end(),
                      [&topic](const retry_mark& mark) { return mark.topic == topic; });
}

retry_mark mark_with_range(const retry_state& state, const topic_id& topic, letter_range added) {
  const auto found = find_mark(state.marks, topic);
  auto out = found != state.marks.end() ? *found : retry_mark{topic};
  auto all = std::exchange(out.ranges, {});
  all.insert(std::partition_point(all.begin(), all.end(),
                                  [added](const letter_range& each) { return each.begin < added.begin; }),
             added);
  for (const auto& range : all) {
    auto& last = out.ranges.empty() ? out.next : out.ranges.back().end;
    if (range.begin <= last)
      last = std::max(last, range.end);
    else
      out.ranges.push_back(range);
  }
  return out;
}

} // namespace

void retry_mark::truncate(offset end) {
  next = std::min(next, end);
  std::erase_if(ranges, [end](const letter_range& range) { return range.begin >= end; });
  if (!ranges.empty()) ranges.back().end = std::min(ranges.back().end, end);
}

offset retry_state::mark_in(const topic_id& topic) const {
  const auto found = find_mark(marks, topic);
  return found != marks.end() ? found->next : offset{0};
}

bool retry_state::has_retried(const topic_id& topic, offset letter) const {
  const auto mark = find_mark(marks, topic);
  if (mark == marks.end()) return false;
  const auto range = std::partition_point(mark->ranges.begin(), mark->ranges.end(),
                                          [letter](const letter_range& each) { return each.end <= letter; });
  return letter < mark->next || (range != mark->ranges.end() && range->begin <= letter);
}

bool retry_state::has_ranges() const {
  return std::any_of(marks.begin(), marks.end(), [](const retry_mark& mark) { return !mark.ranges.empty(); });
}

bool retry_state::has_room(const topic_id& topic, letter_range retried) const {
  return retried.begin == offset{0}
         || mark_with_range(*this, topic, retried).ranges.size() <= retry_mark::ranges_max;
}

void retry_state::add(const topic_id& topic, letter_range retried) {
  set_mark(mark_with_range(*this, topic, retried));
}

void retry_state::truncate(const topic_id& topic, offset end) {
  if (const auto mark = find_mark(marks, topic); mark != marks.end()) mark->truncate(end);
}

void retry_state::set_mark(retry_mark mark) {
  std::erase_if(marks, [&](const retry_mark& each) { return each.topic == mark.topic; });
  if (marks.size() == marks_max) marks.erase(marks.begin());
  marks.push_back(std::move(mark));
}

open_counts queue_progress::count_by_state() const {
  open_counts out;
  for (const auto& [first, count, status] : open) {
    if (status.is_dying())
      out.dying += count;
    else if (status.state == delivery_state::held)
      out.held += count;
    else
      (status.deliveries > 0 ? out.delayed : out.ready) += count;
  }
  return out;
}

queue_progress queue_progress::for_restore() const {
  auto out = *this;
  out.end_epoch = no_epoch;
  out.letters = {};
  for (auto& run : out.open) {
    if (run.status.state == delivery_state::held) run.status.state = delivery_state::ready;
    run.status.holder = 0;
  }
  return out;
}

offset queue_progress::start() const {
  const auto first = open.empty() ? end : open.front().first;
  return timing && timing->waiting != 0 ? std::min(first, timing->floor) : first;
}

bool queue_progress::may_revive_letters(offset position) const {
  return retries.series != 0 && position < end && (dead > 0 || !letters.intent.empty());
}

error seek_needs_upgrade() {
  return {ec::invalid_argument,
          "the queue was not moved, because its dead jobs would still count as dead while the cluster has "
          "nodes of release 0.6: first retry or discard them, or finish the upgrade"};
}

queue_progress queue_progress::moved_to(offset position, timestamp keeps_due_after) const {
  queue_progress out{.end = position, .dead = dead, .expired = expired, .retries = retries};
  const bool keeps = keeps_due_after != no_timestamp;
  if (!timing && !keeps) return out;
  auto [cursor, floor, waiting] = timing.value_or(due_progress{.floor = std::max(end, offset{0})});
  if (keeps && position >= end) cursor = std::max(cursor, due_position{keeps_due_after + 1, no_offset});
  floor = keeps ? std::min(floor, position) : position;
  out.timing = {cursor, floor, floor == position ? 0 : due_progress::uncounted};
  return out;
}

int64_t queue_progress::open_count() const {
  int64_t out = 0;
  for (const auto& run : open)
    out += run.count;
  return out;
}

std::string encode(const queue_progress& progress) {
  const bool has_ranges = progress.timing || progress.retries.has_ranges();
  field_writer out{progress.timing ? timed_progress_version
                   : has_ranges    ? ranged_progress_version
                                   : plain_progress_version};
  out.put_all(progress.end, progress.end_epoch, progress.dead, progress.expired, progress.open.size());
  offset next{0};
  for (const auto& [first, count, status] : progress.open) {
    out.put_all(first - next, count, static_cast<uint8_t>(status.state), status.deliveries, status.suspect);
    if (status.state == delivery_state::held) out.put(status.holder);
    next = first + count;
  }
  const auto& letters = progress.letters;
  out.put_all(letters.target, letters.chosen_at, letters.producer, letters.sequence, letters.copies,
              letters.intent.size());
  auto last = no_offset;
  for (const auto at : letters.intent) {
    out.put(at - last);
    last = at;
  }
  out.put_all(progress.retries.series, progress.retries.marks.size());
  for (const auto& mark : progress.retries.marks) {
    out.put_all(mark.topic, mark.next);
    if (has_ranges) write_letter_ranges(mark, out);
  }
  if (const auto& timing = progress.timing)
    out.put_all(timing->cursor.due, timing->cursor.at, timing->floor, timing->waiting);
  return std::string{as_text(out.finish())};
}

result<queue_progress> decode_queue_progress(std::string_view data) {
  const error unreadable{ec::corrupt_data, "the progress of a queue cannot be read"};
  field_reader in{as_bytes(data)};
  const auto version = in.byte();
  if (version > timed_progress_version)
    return error{ec::unsupported_version, "the progress of a queue was written by a newer release"};
  queue_progress out;
  in.get_all(out.end, out.end_epoch, out.dead, out.expired);
  if (out.end < no_offset || out.end > progress_end_max || !read_runs(in, out)) return unreadable;
  auto& letters = out.letters;
  in.get_all(letters.target, letters.chosen_at, letters.producer, letters.sequence, letters.copies);
  if (letters.sequence < 0 || !read_intent(in, out) || !read_retries(in, version, out.retries))
    return unreadable;
  if (version == timed_progress_version) {
    auto& timing = out.timing.emplace();
    in.get_all(timing.cursor.due, timing.cursor.at, timing.floor, timing.waiting);
    if (timing.floor < offset{0} || timing.floor > out.end || timing.waiting < due_progress::uncounted)
      return unreadable;
  }
  if (!in.ended()) return unreadable;
  return out;
}

} // namespace pessoa
