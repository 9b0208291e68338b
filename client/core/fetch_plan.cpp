#include "client/core/fetch_plan.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::client {

namespace {

// However many partitions share the budget, a fetch asks for this much.
constexpr size_t fetch_bytes_min = 64u << 10;
// A download from the bucket that takes longer is among the troubles.
constexpr duration slow_download_time = std::chrono::seconds{2};

// Once around a line, from behind `start`. The part that was taken may leave the line.
template <class Line>
class turns {
public:
  turns(const Line& line, const topic_partition& start)
      : line_(line), start_(start), at_(line.upper_bound(&start)) {
    wrap();
  }
  // nullptr: all had their turn.
  [[nodiscard]] const topic_partition* next() const { return over_ ? nullptr : *at_; }
  [[nodiscard]] bool comes_before(const turns& other) const {
    return wrapped_ != other.wrapped_ ? !wrapped_ : *next() < *other.next();
  }
  const topic_partition* take() {
    auto taken = *at_++;
    wrap();
    return taken;
  }
  void stop() { over_ = true; }

private:
  void wrap() {
    if (at_ == line_.end() && !wrapped_) {
      wrapped_ = true;
      at_ = line_.begin();
    }
    over_ = at_ == line_.end() || (wrapped_ && start_ < **at_);
  }
  const Line& line_;
  const topic_partition& start_;
  typename Line::const_iterator at_;
  bool wrapped_ = false;
  bool over_ = false;
};

} // namespace

place_to_find fetch_plan::reset_place() const {
  if (settings_.reset == offset_reset::strict || settings_.reset == offset_reset::start) return at_start{};
  return at_end{}; // also with `none`, whose sense is only that out of range is an error
}

void fetch_plan::line_up(part& p) {
  auto stand = [&](line& where, bool here) {
    if (here)
      where.insert(p.at);
    else
      where.erase(p.at);
  };
  bool may_ask = p.asked == 0 && !p.paused && !p.dead;
  auto until = may_ask ? p.not_before : p.silent_at;
  if (until != p.stands_until) {
    if (p.stands_until != instant{}) resting_.erase({p.stands_until, p.at});
    if (until != instant{}) resting_.emplace(until, p.at);
    p.stands_until = until;
  }
  bool now = may_ask && until == instant{};
  stand(to_find_, now && !p.position);
  stand(to_fetch_, now && p.position);
  stand(filled_, !p.paused && !p.chunks.empty());
  stand(failed_, p.failure.has_value());
}

// -- what and where ---

void fetch_plan::assign(const std::vector<std::pair<topic_partition, topic_id>>& partitions) {
  // The lines are made anew below: they point to what goes.
  for (auto* all : {&to_find_, &to_fetch_, &filled_, &failed_})
    all->clear();
  resting_.clear();
  std::map<topic_partition, part> next;
  for (auto& wanted : partitions) {
    auto at = parts_.find(wanted.first);
    if (at != parts_.end() && at->second.topic == wanted.second) {
      next.insert(parts_.extract(at));
      continue;
    }
    part fresh;
    fresh.topic = wanted.second;
    fresh.generation = next_generation_++;
    fresh.place = reset_place();
    if (settings_.reset == offset_reset::none) { // until a seek says where
      fresh.failure = error{ec::offset_out_of_range,
                            to_string(wanted.first) + " has no position, and auto.offset.reset is none"};
      fresh.dead = true;
    }
    next.emplace(wanted.first, std::move(fresh));
  }
  for (auto& entry : parts_) {
    forget(entry.second); // gives back what it holds
    missed_.erase(entry.first);
  }
  parts_.swap(next);
  for (auto& entry : parts_) {
    entry.second.at = &entry.first;
    entry.second.stands_until = {};
    line_up(entry.second);
  }
}

std::vector<topic_partition> fetch_plan::assignment() const {
  std::vector<topic_partition> all;
  for (auto& entry : parts_)
    all.push_back(entry.first);
  return all;
}

void fetch_plan::pause(const topic_partition& at, bool paused) {
  auto& p = parts_.at(at);
  if (p.paused == paused) return;
  p.paused = paused;
  // The records of a paused partition do not block the others.
  if (paused)
    buffered_ -= p.buffered;
  else
    buffered_ += p.buffered;
  line_up(p);
}

// Drops fetched records and open requests: the partition begins anew.
void fetch_plan::forget(part& p) {
  p.generation = next_generation_++;
  if (!p.paused) buffered_ -= p.buffered;
  p.buffered = 0;
  p.chunks.clear();
  if (p.asked != 0) {
    asked_.erase(p.asked);
    reserved_ -= p.reserved;
    p.asked = 0;
    p.reserved = 0;
  }
  p.silent_at = {};
  asked_ends_.erase(std::exchange(p.asked_end, 0));
  p.leader_end.reset();
  p.failure.reset();
  p.dead = p.is_at_gap = p.wants_start = p.is_first_start = false;
  p.lost_from.reset();
  p.chunks_taken = 0;
  p.failures = 0;
  p.empty = 0;
  p.downloading_since.reset();
  p.is_download_slow = false;
  p.not_before = {};
  p.epochs = {};
  p.truncated_at.reset();
  p.at_end_as_of.reset();
}

// A node that has no place for another waiting fetch answers at once (`parked-fetches-max`), and so it does when
// it was not to wait. Asking again at once would keep both busy for nothing: an empty partition is asked as often
// as if the node had waited, after pauses that grow up to that.
void fetch_plan::nothing_new(part& p, instant now, random_source& random) {
  auto again =
      p.asked_at
      + std::max(std::min(settings_.backoff.pause(++p.empty, random), settings_.wait), backoff_policy::least);
  if (again > now) p.not_before = again;
}

void fetch_plan::note_download(part& p, const fetched& answer, instant now) {
  if (!answer.downloading)
    p.downloading_since.reset();
  else if (!p.downloading_since)
    p.downloading_since = p.asked_at;
  p.is_download_slow = p.downloading_since && now - *p.downloading_since >= slow_download_time;
}

std::vector<std::string> fetch_plan::troubles() const {
  auto all = troubles_;
  const auto slow = std::ranges::find_if(
      parts_, [](const auto& entry) { return entry.second.is_download_slow && !entry.second.paused; });
  if (slow != parts_.end())
    all.add(to_string(slow->first) + ": the records at offset " + std::to_string(slow->second.fetch_next)
            + " have not come from the bucket yet; 'pessoa bucket' tells more");
  return all.list();
}

void fetch_plan::settle_at(part& p, int64_t offset) {
  p.position = offset;
  p.fetch_next = offset;
}

void fetch_plan::seek(const topic_partition& at, int64_t offset, int32_t epoch,
                      const std::optional<deletion_watch>& deletions) {
  auto& p = parts_.at(at);
  if (deletions || p.position != offset) {
    p.deletions = deletions.value_or(deletion_watch{});
    missed_.erase(at);
  }
  // A program that was told of a truncation may go on where it likes.
  const auto reached = p.failure ? p.fetch_next : p.truncated_at.value_or(p.fetch_next);
  auto epochs = std::exchange(p.epochs, {});
  if (epoch < 0 && offset <= reached)
    epochs.rewind(offset);
  else
    epochs.reset(offset, epoch);
  forget(p);
  p.epochs = std::move(epochs);
  p.resets = 0;
  settle_at(p, offset);
  line_up(p);
}

void fetch_plan::seek(const topic_partition& at, place_to_find place) {
  auto& p = parts_.at(at);
  forget(p);
  p.deletions = {};
  missed_.erase(at);
  p.resets = 0;
  p.position.reset();
  p.place = place;
  line_up(p);
}

std::optional<int64_t> fetch_plan::position(const topic_partition& at) const {
  return parts_.at(at).position;
}
uint64_t fetch_plan::generation(const topic_partition& at) const { return parts_.at(at).generation; }

// -- questions ---

void fetch_plan::wake_rested(instant now) {
  while (!resting_.empty() && resting_.begin()->first <= now) {
    auto& rested = parts_.at(*resting_.begin()->second);
    if (rested.asked != 0) {
      PESSOA_PROBE("reader_left_silent_follower");
      answering(rested.asked);
      rested.replica.follower_failed(now);
    }
    rested.not_before = {};
    line_up(rested);
  }
}

void fetch_plan::ask_for_ends(instant now, std::vector<question>& out) {
  for (const auto& at : std::exchange(ends_to_ask_, {})) {
    const auto found = parts_.find(at);
    if (found == parts_.end() || found->second.asked_end != 0) continue;
    auto& p = found->second;
    p.asked_end = next_id_++;
    p.asked_end_at = now;
    asked_ends_.emplace(p.asked_end, at);
    out.push_back({p.asked_end, at, p.topic, place_to_find{at_end{}}});
  }
}

std::vector<fetch_plan::question> fetch_plan::questions(instant now) {
  std::vector<question> out;
  if (parts_.empty()) return out;
  wake_rested(now);
  ask_for_ends(now, out);
  auto share = settings_.ahead_bytes_max / (2 * parts_.size());
  auto bytes_max = std::clamp(share, std::min(fetch_bytes_min, settings_.bytes_max), settings_.bytes_max);
  auto per_part = std::max(2 * bytes_max, settings_.ahead_bytes_max / parts_.size());
  bool in_turns = bytes_max > settings_.ahead_bytes_max / parts_.size();

  auto ask = [&](part& p, auto what) {
    question q{next_id_++, *p.at, p.topic, what};
    p.asked = q.id;
    p.asked_at = now;
    p.asked_epoch = p.leader_epoch;
    asked_.emplace(q.id, *p.at);
    last_asked_ = *p.at;
    line_up(p);
    out.push_back(std::move(q));
  };
  // Of each line the one whose turn it is; the two take turns as if they were one.
  auto before = last_asked_;
  turns places{to_find_, before}, fetches{to_fetch_, before};
  while (places.next() != nullptr || fetches.next() != nullptr) {
    if (fetches.next() == nullptr || (places.next() != nullptr && places.comes_before(fetches))) {
      auto& p = parts_.at(*places.take());
      p.asked_target = {};
      ask(p, p.place);
      continue;
    }
    // One fetch may always go when nothing is held, or a large batch could never come.
    bool nothing_held = buffered_ + reserved_ == 0;
    if (!nothing_held && buffered_ + reserved_ + bytes_max > settings_.ahead_bytes_max) {
      fetches.stop();
      continue;
    }
    auto& p = parts_.at(*fetches.take());
    if (!nothing_held && p.buffered + bytes_max > per_part) continue;
    p.reserved = bytes_max;
    reserved_ += bytes_max;
    const auto wait = in_turns ? duration{} : settings_.wait;
    p.asked_target = settings_.has_rack ? p.replica.target(now) : fetch_target{};
    if (p.asked_target.follower) p.silent_at = now + wait + replica_choice::silence_max;
    ask(p, ask_fetch{p.fetch_next, p.epochs.before(p.fetch_next), bytes_max, wait, p.asked_target});
  }
  return out;
}

fetch_plan::part* fetch_plan::answering(uint64_t id) {
  auto at = asked_.find(id);
  if (at == asked_.end()) return nullptr; // from before a seek
  auto& p = parts_.at(at->second);
  asked_.erase(at);
  reserved_ -= p.reserved;
  p.reserved = 0;
  p.asked = 0;
  p.silent_at = {};
  return &p;
}

fetch_plan::part* fetch_plan::answering_end(uint64_t id) {
  const auto asked = asked_ends_.extract(id);
  if (asked.empty()) return nullptr;
  auto& p = parts_.at(asked.mapped());
  p.asked_end = 0;
  return &p;
}

void fetch_plan::compare_with_leader_end(part& p) {
  p.at_end_as_of.reset();
  if (!p.leader_end) return;
  p.end = std::max(p.end, p.leader_end->offset);
  if (p.fetch_next >= p.end) p.at_end_as_of = p.leader_end->as_of;
}

// A follower's high watermark may be stale. So when it has no more, the leader is asked, beside the next fetch.
void fetch_plan::note_end(part& p, const fetched& answer, instant now) {
  p.end = answer.readable_end;
  if (!p.asked_target.follower)
    p.leader_end = p.end >= 0 ? std::optional{known_end{p.end, p.asked_at}} : std::nullopt;
  else if (tells_ends_ && p.fetch_next >= p.end && now - p.asked_end_at >= settings_.wait / 2)
    ends_to_ask_.insert(*p.at);
  compare_with_leader_end(p);
}

bool fetch_plan::part_arrived(uint64_t id, instant now, bool downloading) {
  const auto found = asked_.find(id);
  if (found == asked_.end()) return false;
  auto& p = parts_.at(found->second);
  if (p.asked_target.follower) p.silent_at = now + settings_.wait + replica_choice::silence_max;
  if (downloading && !p.downloading_since) p.downloading_since = now; // the earlier parts have come in time
  note_download(p, fetched{.downloading = downloading}, now);
  line_up(p);
  return true;
}

void fetch_plan::epoch_found(const question& asked, int64_t end, int32_t epoch) {
  const auto found = parts_.find(asked.at);
  if (found == parts_.end() || found->second.topic != asked.topic) return;
  auto& p = found->second;
  if (p.position > 0 && p.fetch_next <= end && p.epochs.before(p.fetch_next) < 0)
    p.epochs.reset(p.fetch_next, epoch);
}

void fetch_plan::truncated(const topic_partition& at, int64_t offset) {
  auto& p = parts_.at(at);
  p.truncated_at = offset;
  p.failure =
      error{ec::offset_out_of_range,
            joined(to_string(at), ": the partition has lost its newest records, and others take offsets ",
                   offset, " to ", p.fetch_next - 1, ", which the reader had passed")};
  p.failure->hint = joined("seek to offset ", offset, " to read them");
  p.dead = true;
  p.at_end_as_of.reset();
  line_up(p);
}

bool fetch_plan::leaves_follower(part& p, const result<fetched>& answer, instant now) {
  // The leader will tell if there is more to it than this follower's state.
  if (!answer.ok() || (!answer->batches.empty() && answer->next_offset <= p.fetch_next)) {
    PESSOA_PROBE("reader_left_follower");
    p.replica.follower_failed(now);
    return true;
  }
  const auto epoch = p.epochs.before(p.fetch_next);
  if (epoch < 0 || answer->epochs.empty() || answer->epochs.front().epoch <= epoch) return false;
  p.replica.epoch_changed();
  return true;
}

std::string fetch_plan::remedy_for_gap(const topic_partition& at) const {
  const auto seek = settings_.group.empty()
                        ? "call seek_to_start()"
                        : "stop the group's members and run "
                              + cited(command_for("group seek", settings_.group, "--topic", at.topic,
                                                  "--partition", at.partition, "--to start"));
  return "to go on at the oldest record, " + seek
         + "; auto.offset.reset=earliest always does that, and is needed where keys keep expiring";
}

fetch_plan::effect fetch_plan::out_of_range(part& p, const error& why, instant now, random_source& random) {
  // If the start has moved since it was looked up, the reader still wants the start, whatever the reset policy.
  if (!p.wants_start) {
    const bool resets = skips_gaps();
    // Records fetched before are still valid; the reset is asked for again when its turn comes.
    if (!p.chunks.empty() || (resets && p.chunks_taken > 0)) {
      p.not_before = now + settings_.backoff.pause(1, random);
      return {};
    }
    if (!resets) {
      p.failure = error{ec::offset_out_of_range, to_string(*p.at) + ": " + why.message, why.reason};
      p.dead = true;
      p.is_at_gap = settings_.reset == offset_reset::strict;
      if (p.is_at_gap) {
        p.failure->hint = remedy_for_gap(*p.at);
        p.not_before = now + settings_.backoff.pause(++p.resets, random);
      }
      return {.ready = true};
    }
  }
  PESSOA_PROBE("reader_reset");
  troubles_.add(to_string(*p.at) + ": " + to_string(why));
  const auto place = p.wants_start ? at_start{} : reset_place();
  const auto lost_from = p.is_first_start ? std::nullopt : std::optional{p.fetch_next};
  forget(p);
  p.position.reset();
  p.place = place;
  p.lost_from = lost_from;
  // Where a reset leads is out of range again only if the node contradicts itself, and it may for long.
  if (p.resets++ > 0) p.not_before = now + settings_.backoff.pause(p.resets, random);
  return {};
}

void fetch_plan::note_gap(const topic_partition& at, int64_t from, int64_t to) {
  if (to <= from) return; // the position was beyond the log's end
  const auto before =
      std::ranges::find_if(gaps_, [&](const auto& gap) { return gap.at == at && gap.to == from; });
  if (before != gaps_.end())
    before->to = to;
  else
    gaps_.push_back({at, from, to});
}

void fetch_plan::check_deletions(part& p, const fetched& answer) {
  if (auto found = p.deletions.check(*p.at, p.fetch_next, answer.log_start, answer.marks)) {
    const auto [known, is_first] = missed_.try_emplace(*p.at, *found);
    if (!is_first && found->is_certain && !known->second.is_certain) known->second = *found;
    if (found->is_certain == known->second.is_certain)
      known->second.to = std::max(known->second.to, found->to);
  }
  if (!answer.batches.empty()) p.deletions.note_records();
}

fetch_plan::effect fetch_plan::fetch_answered(uint64_t id, const result<fetched>& answer, instant now,
                                              random_source& random) {
  auto found = asked_.find(id);
  if (found == asked_.end()) return {};
  auto at = found->second;
  auto& p = *answering(id);
  lining_up after{*this, p};
  if (p.asked_target.follower && leaves_follower(p, answer, now)) return {};
  if (!answer.ok()) {
    if (answer.error().code == ec::offset_out_of_range) return out_of_range(p, answer.error(), now, random);
    return failed(p, at, answer.error(), now, random);
  }
  if (const auto cut = answer->truncated_at) {
    truncated(at, *cut);
    return {.ready = true};
  }
  p.failures = 0;
  troubles_.clear();
  if (!p.asked_target.follower) p.replica.leader_answered();
  const auto from = p.fetch_next;
  const bool forward = answer->next_offset > from;
  check_deletions(p, *answer);
  if (forward) p.fetch_next = answer->next_offset;
  note_end(p, *answer, now);
  note_download(p, *answer, now);
  if (p.asked_target.follower) {
    p.replica.follower_answered();
  } else if (answer->read_replica && answer->batches.empty() && !forward && p.asked_target.names_rack) {
    p.replica.redirected(*answer->read_replica, now);
    return {};
  }
  p.wants_start = p.is_first_start = false;
  if (forward) {
    // Skipped gaps may belong to later epochs, and an earlier one would look like a truncation to the leader.
    if (answer->batches.empty() && answer->epochs.empty()) p.epochs = {};
    if (!answer->epochs.empty() && answer->epochs.front().offset > from)
      p.epochs.add({answer->epochs.front().epoch, from});
    for (const auto& start : answer->epochs)
      p.epochs.add(start);
  }
  if (answer->batches.empty()) {
    // Nothing but gaps (compaction): go on behind them, but only after what lies before has been handed out.
    if (forward && p.chunks.empty() && *p.position == from) p.position = answer->next_offset;
    if (!forward) nothing_new(p, now, random);
    return {.ready = forward};
  }
  if (!forward) {
    return failed(p, at,
                  {ec::malformed_message,
                   "the node sent batches that do not continue from offset " + std::to_string(p.fetch_next)},
                  now, random);
  }
  p.empty = p.resets = 0;
  chunk c{at, p.generation, from, answer->next_offset, answer->batches};
  p.buffered += c.data.size();
  if (!p.paused) buffered_ += c.data.size();
  p.chunks.push_back(std::move(c));
  return {.ready = true};
}

fetch_plan::effect fetch_plan::place_answered(uint64_t id, const result<std::optional<int64_t>>& answer,
                                              instant now, random_source& random) {
  if (auto* p = answering_end(id)) {
    if (!answer.ok()) return {.refresh = judge(answer.error()) == next_step::refresh};
    if (*answer) p->leader_end = known_end{**answer, p->asked_end_at};
    compare_with_leader_end(*p);
    return {};
  }
  auto found = asked_.find(id);
  if (found == asked_.end()) return {};
  auto at = found->second;
  auto& p = *answering(id);
  lining_up after{*this, p};
  if (!answer.ok()) return failed(p, at, answer.error(), now, random);
  p.failures = 0;
  p.wants_start = std::holds_alternative<at_start>(p.place);
  p.is_first_start = p.wants_start && !p.lost_from;
  if (*answer) {
    settle_at(p, **answer);
    if (const auto from = std::exchange(p.lost_from, std::nullopt)) note_gap(at, *from, **answer);
  } else {
    p.place = at_end{}; // no record is that young
  }
  return {.ready = true};
}

fetch_plan::effect fetch_plan::not_asked(uint64_t id, const error& why, instant now, random_source& random) {
  if (answering_end(id) != nullptr) return {};
  auto found = asked_.find(id);
  if (found == asked_.end()) return {};
  auto at = found->second;
  auto& p = *answering(id);
  lining_up after{*this, p};
  if (!p.asked_target.follower)
    troubles_.add(to_string(at) + ": " + to_string(why));
  else if (!p.replica.awaits_connection(now)) {
    p.not_before = now; // no event follows, so the alarm has to
    return {};
  }
  p.not_before = now + settings_.backoff.pause(std::max(p.failures, 1u), random);
  return {};
}

fetch_plan::effect fetch_plan::failed(part& p, const topic_partition& at, const error& e, instant now,
                                      random_source& random) {
  troubles_.add(to_string(at) + ": " + to_string(e));
  note_download(p, {}, now);
  auto step = judge(e);
  if (step == next_step::give_up || step == next_step::end) {
    p.failure = e;
    p.failure->message = to_string(at) + ": " + e.message;
    p.dead = true;
    return {.ready = true};
  }
  if (p.asked_epoch == p.leader_epoch) p.not_before = now + settings_.backoff.pause(++p.failures, random);
  return {.refresh = step != next_step::repeat};
}

void fetch_plan::retry_now() {
  std::vector<part*> rested;
  for (auto& entry : resting_)
    if (auto& p = parts_.at(*entry.second); p.failures == 0) rested.push_back(&p);
  for (auto* p : rested) {
    p->not_before = {};
    line_up(*p);
  }
}

void fetch_plan::led_in(const topic_partition& at, int32_t epoch) {
  auto found = parts_.find(at);
  if (found == parts_.end() || std::exchange(found->second.leader_epoch, epoch) == epoch) return;
  found->second.replica.leader_changed();
  found->second.failures = 0;
  found->second.not_before = {};
  line_up(found->second);
}

void fetch_plan::lost(const topic_partition& at, const error& why) {
  auto found = parts_.find(at);
  if (found == parts_.end() || (found->second.dead && !found->second.is_at_gap)) return;
  forget(found->second);
  found->second.failure = why;
  found->second.dead = true;
  line_up(found->second);
}

std::optional<instant> fetch_plan::next_wakeup() const {
  if (resting_.empty()) return std::nullopt;
  return resting_.begin()->first;
}

// -- what poll() takes ---

bool fetch_plan::rewind_truncated() {
  std::vector<part*> due;
  for (const auto* at : failed_)
    if (auto& p = parts_.at(*at); rewinds(p)) due.push_back(&p);
  for (auto* p : due) {
    seek(*p->at, std::min(p->position.value_or(0), p->truncated_at.value_or(0)));
    p->wants_start = skips_gaps();
  }
  return !due.empty();
}

std::optional<chunk> fetch_plan::take() {
  if (filled_.empty()) return std::nullopt;
  auto next = filled_.upper_bound(&last_taken_);
  if (next == filled_.end()) next = filled_.begin();
  auto& p = parts_.at(**next);
  last_taken_ = *p.at;
  auto taken = std::move(p.chunks.front());
  p.chunks.pop_front();
  ++p.chunks_taken;
  p.buffered -= taken.data.size(); // `buffered_` keeps it until release()
  line_up(p);
  return taken;
}

result<partition_read> fetch_plan::take_from(const topic_partition& at) {
  auto& p = parts_.at(at);
  tells_ends_ = true;
  partition_read out;
  if (!p.chunks.empty()) {
    const lining_up after{*this, p};
    out.data = std::move(p.chunks.front());
    p.chunks.pop_front();
    p.buffered -= out.data->data.size();
    if (!p.paused) buffered_ -= out.data->data.size();
    p.position = out.data->next;
  } else if (p.failure) {
    const lining_up after{*this, p};
    return *std::exchange(p.failure, std::nullopt);
  }
  if (p.chunks.empty() && p.position) {
    p.position = p.fetch_next;
    out.at_end_as_of = p.at_end_as_of;
  }
  out.position = p.position;
  out.end = p.end;
  if (const auto gap = std::ranges::find(gaps_, at, &offset_gap::at); gap != gaps_.end()) {
    out.gap = *gap;
    gaps_.erase(gap);
  }
  if (auto missed = missed_.extract(at)) out.missed = std::move(missed.mapped());
  return out;
}

bool fetch_plan::advance(const chunk& taken, int64_t position) {
  auto found = parts_.find(taken.at);
  if (found == parts_.end() || found->second.generation != taken.generation) return false;
  auto& p = found->second;
  PESSOA_ASSERT(position >= *p.position, to_string(taken.at), position, *p.position);
  p.position = position;
  return true;
}

bool fetch_plan::release(const chunk& taken) {
  buffered_ -= taken.data.size();
  if (const auto found = parts_.find(taken.at);
      found != parts_.end() && found->second.generation == taken.generation) {
    auto& p = found->second;
    // Gaps that were fetched while this chunk waited.
    if (--p.chunks_taken == 0 && p.chunks.empty() && p.position == taken.next) p.position = p.fetch_next;
  }
  return !to_fetch_.empty();
}

std::vector<offset_gap> fetch_plan::take_gaps() { return std::exchange(gaps_, {}); }

std::vector<missed_deletions> fetch_plan::take_missed_deletions() {
  std::vector<missed_deletions> out;
  for (auto& entry : std::exchange(missed_, {}))
    out.push_back(std::move(entry.second));
  return out;
}

std::optional<error> fetch_plan::take_error() {
  for (auto* at : failed_) {
    auto& p = parts_.at(*at);
    if (!p.chunks.empty() || p.paused || rewinds(p)) continue;
    auto e = std::move(p.failure);
    p.failure.reset();
    // Otherwise a program that polls on would take the partition for an empty one.
    if (std::exchange(p.is_at_gap, false)) p.dead = false;
    line_up(p);
    return e;
  }
  return std::nullopt;
}

} // namespace pessoa::client
