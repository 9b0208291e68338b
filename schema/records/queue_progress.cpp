#include "schema/records/queue_progress.hpp"

#include "schema/records/field_codec.hpp"

#include <algorithm>

namespace pessoa {

namespace {

constexpr uint8_t progress_version = 1;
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

bool read_retries(field_reader& in, retry_state& out) {
  in.get(out.series);
  for (auto left = in.count(); left > 0; --left) {
    auto& mark = out.marks.emplace_back();
    in.get_all(mark.topic, mark.next);
    if (!in.good() || out.marks.size() > retry_state::marks_max) return false;
  }
  return true;
}

} // namespace

offset retry_state::mark_in(const topic_id& topic) const {
  const auto found = std::ranges::find(marks, topic, &retry_mark::topic);
  return found != marks.end() ? found->next : offset{0};
}

void retry_state::set_mark(const topic_id& topic, offset next) {
  std::erase_if(marks, [&](const retry_mark& mark) { return mark.topic == topic; });
  if (marks.size() == marks_max) marks.erase(marks.begin());
  marks.push_back({topic, next});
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

int64_t queue_progress::open_count() const {
  int64_t out = 0;
  for (const auto& run : open)
    out += run.count;
  return out;
}

std::string encode(const queue_progress& progress) {
  field_writer out{progress_version};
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
  for (const auto& [topic, next_letter] : progress.retries.marks)
    out.put_all(topic, next_letter);
  return std::string{as_text(out.finish())};
}

result<queue_progress> decode_queue_progress(std::string_view data) {
  const error unreadable{ec::corrupt_data, "the progress of a queue cannot be read"};
  field_reader in{as_bytes(data)};
  if (in.byte() > progress_version)
    return error{ec::unsupported_version, "the progress of a queue was written by a newer release"};
  queue_progress out;
  in.get_all(out.end, out.end_epoch, out.dead, out.expired);
  if (out.end < no_offset || out.end > progress_end_max || !read_runs(in, out)) return unreadable;
  auto& letters = out.letters;
  in.get_all(letters.target, letters.chosen_at, letters.producer, letters.sequence, letters.copies);
  if (letters.sequence < 0 || !read_intent(in, out) || !read_retries(in, out.retries) || !in.ended())
    return unreadable;
  return out;
}

} // namespace pessoa
