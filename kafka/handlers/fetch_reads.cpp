#include "kafka/handlers/fetch_reads.hpp"

#include "kafka/handlers/read_ahead.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::kafka {

namespace {

// The least that a parked partition waits with when many share the bound.
constexpr size_t share_min = 64u << 10;
// Partitions are asked for their sizes in growing groups, because the answer may be full after any of them.
constexpr size_t measured_at_first = 8, measured_growth = 4;

kj::Promise<void> all_of(std::vector<kj::Promise<void>> promises) {
  if (promises.empty()) return kj::READY_NOW;
  if (promises.size() == 1) return kj::mv(promises.front());
  auto list = kj::heapArrayBuilder<kj::Promise<void>>(promises.size());
  for (auto& p : promises)
    list.add(kj::mv(p));
  return kj::joinPromises(list.finish());
}

// A read of evicted records ends with its block, so waiting brings no more.
bool has_evicted_batches(const api::front& to, const partition_read& read) {
  if (read.got.batches.empty()) return false;
  const auto known = to.readable_offsets({read.topic, read.partition});
  return known && read.from < known->local_start;
}

} // namespace

std::shared_ptr<actors::fetch_command> partition_read::command(size_t bytes, instant deadline) const {
  auto out = std::make_shared<actors::fetch_command>();
  out->from = from;
  out->bytes_min = 0;
  out->bytes_max = bytes;
  out->whole_batch = false;
  out->deadline = deadline;
  out->known_epoch = known_epoch;
  out->committed = committed;
  out->locality = locality;
  return out;
}

void partition_read::forget_batches() {
  got.batches = {};
  got.aborted.clear();
  got.charge.reset();
  got.next = from;
}

fetch_reads::fetch_reads(api::front& to, const fetch_bounds& bounds,
                         std::function<kj::Promise<answer>()> on_gathered)
    : to_(to), bounds_(bounds), on_gathered_(std::move(on_gathered)) {}

size_t fetch_reads::bytes() const {
  size_t sum = 0;
  for (auto& p : all_)
    sum += p.got.batches.size();
  return sum;
}

// A read keeps the memory for all that it might have brought, which can be much more than its batches.
size_t fetch_reads::room_left() const {
  const auto used = bytes();
  const auto room = bounds_.bytes_max - std::min(used, bounds_.bytes_max);
  if (used < bounds_.bytes_min) return room;
  uint64_t reserved = 0;
  for (const auto& p : all_)
    if (!p.got.batches.empty()) reserved += std::min<uint64_t>(p.bytes_max, p.got.there.bytes_left);
  return std::min<uint64_t>(room,
                            fetch_answer_bytes_max - std::min<uint64_t>(reserved, fetch_answer_bytes_max));
}

// A little room is not worth a message to each of many partitions.
bool fetch_reads::is_full() const {
  const auto used = bytes();
  const auto negligible = all_.size() > measured_at_first ? bounds_.bytes_max / 16 : 0;
  return used > 0 && used >= bounds_.bytes_min && room_left() <= negligible;
}

size_t fetch_reads::count_open() const {
  return static_cast<size_t>(std::count_if(all_.begin(), all_.end(), [](auto& p) { return !p.settled(); }));
}

bool fetch_reads::done() const {
  return rounds_left_ == 0 || late_ || held_back_ || count_open() < all_.size()
         || (all_.empty() && !bounds_.interruption) || bytes() >= bounds_.bytes_min
         || to_.time().now() >= bounds_.deadline
         || std::ranges::any_of(all_, [this](const auto& p) { return has_evicted_batches(to_, p); });
}

kj::Promise<answer> fetch_reads::gather(std::vector<partition_read> all) {
  all_ = std::move(all);
  interrupted_ = late_ = woke_early_ = false;
  rounds_left_ = fetch_rounds_max;
  const bool compares_epochs =
      std::ranges::any_of(all_, [](const auto& p) { return p.last_epoch.has_value(); });
  return compares_epochs ? find_divergence().then([this] { return next_round(); }) : next_round();
}

kj::Promise<answer> fetch_reads::finish() {
  held_back_ = held_back_ || (woke_early_ && bytes() == 0);
  if (!late_) return on_gathered_();
  // The wait may end before a follower has answered. It may have caught up meanwhile; otherwise it refuses now.
  std::vector<kj::Promise<void>> asked;
  for (auto& p : all_)
    if (p.is_ahead()) asked.push_back(ask(p, 0, false));
  return all_of(std::move(asked)).then([this] { return on_gathered_(); });
}

// -- where the client's log parts from ours ---

kj::Promise<void> fetch_reads::find_divergence() {
  std::vector<kj::Promise<void>> asked;
  for (auto& p : all_) {
    if (p.settled() || !p.last_epoch) continue;
    auto query = std::make_shared<actors::epoch_query>();
    query->epoch = *p.last_epoch;
    query->known_epoch = p.known_epoch;
    asked.push_back(to_.find_epoch_end(p.topic, p.partition, std::move(query))
                        .then([&p](result<protocol::epoch_end> found) {
                          if (!found)
                            p.failed = found.error();
                          else if (found->epoch == no_epoch)
                            p.failed = error{ec::offset_out_of_range,
                                             "the epoch of the last record read is not known here"};
                          else if (found->epoch < *p.last_epoch || found->end < p.from)
                            p.diverging = *found;
                        }));
  }
  return all_of(std::move(asked));
}

// -- one round ---

kj::Promise<answer> fetch_reads::next_round() {
  held_back_ = false;
  --rounds_left_;
  for (auto& p : all_) {
    p.got = {};
    p.read = false;
    p.published_in.reset();
  }
  // A consumer that keeps up finds nothing to read, and skips the steps below.
  const auto is_at_end = [this](auto& p) {
    return !p.settled() && take_published_offsets(p) && !p.has_data();
  };
  if (std::all_of(all_.begin(), all_.end(), is_at_end) && !done()) return wait();
  return first_wave()
      .then([this] { return hand_out_room(true, measured_at_first); })
      .then([this] { return ask_held_back_for_facts(); })
      .then([this] { return end_round(); });
}

kj::Promise<answer> fetch_reads::end_round() {
  drop_excess();
  held_back_ = held_back_ && !is_full();
  return done() ? finish() : wait();
}

// Asks the partitions whose published offsets do not tell. If everything that they may give fits into the answer, they return data; otherwise they say
// only how much they have.
kj::Promise<void> fetch_reads::first_wave() {
  size_t wanted = 0;
  for (auto& p : all_)
    if (!p.settled()) wanted += p.bytes_max;
  bool alone = count_open() == 1;
  bool all_fit = wanted <= bounds_.bytes_max || alone;
  std::vector<kj::Promise<void>> asked;
  for (auto& p : all_)
    if (!p.settled() && !take_published_offsets(p))
      asked.push_back(ask(p, all_fit ? std::min(p.bytes_max, bounds_.bytes_max) : 0, alone));
  return all_of(std::move(asked));
}

bool fetch_reads::take_published_offsets(partition_read& which) const {
  if (!which.locality.nearby.empty()) return false; // the leader may name one of them
  const auto known = to_.readable_offsets({which.topic, which.partition});
  if (!known || which.known_epoch.value_or(known->epoch) != known->epoch) return false;
  if (which.from < known->log_start || which.from > known->high_watermark) return false;
  which.published_in = known->epoch;
  which.got.next = which.from;
  which.got.log_start = known->log_start;
  which.got.last_stable = known->last_stable;
  which.got.high_watermark = known->high_watermark;
  return true;
}

// In the order of the request, which clients rotate: each gets what it has and may give, whole batches at a time, as long as
// there is room. One of unknown size counts with all that it may give, so nothing is read in vain. Room that was not used is
// handed out again.
kj::Promise<void> fetch_reads::hand_out_room(bool first_pass, size_t measured_max) {
  if (held_back_) return kj::READY_NOW;
  const size_t room_before = room_left();
  auto room = room_before;
  const bool full = is_full();
  bool first = true;
  std::vector<kj::Promise<void>> asked;
  for (auto& p : all_) {
    if (!p.has_data() || p.got.downloading) continue;
    bool must_give = std::exchange(first, false);
    if (p.read || !p.got.batches.empty()) continue;
    auto given = std::min(p.bytes_max, room);
    if (p.published_in) {
      // Otherwise many partitions with few records would take a pass each.
      const bool has_ample_room = first_pass || room_before / measured_at_first >= p.bytes_max;
      if (!must_give && full) break;
      if (!must_give && (p.bytes_max > room || !has_ample_room)) {
        if (!asked.empty()) break;
        return measure(measured_max).then([this, measured_max] {
          return hand_out_room(false, measured_max * measured_growth);
        });
      }
      asked.push_back(read_unmeasured(p, given, must_give));
      p.read = must_give; // otherwise it may yet become the first, and give a batch that did not fit
    } else {
      const auto next = p.got.there.first_bytes;
      given = std::min<uint64_t>(given, p.got.there.bytes_left);
      if (next == 0 || (next > given && !must_give)) continue;
      asked.push_back(ask(p, given, must_give));
      given = std::max(given, next);
      p.read = true;
    }
    room -= std::min(room, given);
  }
  if (asked.empty()) return kj::READY_NOW;
  return all_of(std::move(asked)).then([this, measured_max] { return hand_out_room(false, measured_max); });
}

kj::Promise<void> fetch_reads::measure(size_t count) {
  std::vector<kj::Promise<void>> asked;
  for (auto p = all_.begin(); p != all_.end() && asked.size() < count; ++p)
    if (p->has_data() && p->published_in) asked.push_back(ask(*p, 0, false));
  return all_of(std::move(asked));
}

// The first batch may have been larger than the room that was counted for it.
void fetch_reads::drop_excess() {
  size_t used = 0;
  for (auto& p : all_) {
    if (used == 0 || used + p.got.batches.size() <= bounds_.bytes_max)
      used += p.got.batches.size();
    else
      p.forget_batches();
  }
}

kj::Promise<void> fetch_reads::read_unmeasured(partition_read& which, size_t bytes_max, bool whole_batch) {
  auto early = bounds_.ahead ? bounds_.ahead->take(which) : std::nullopt;
  if (!early) return ask(which, bytes_max, whole_batch);
  return early->then([=, this, &which](result<actors::fetched> read) -> kj::Promise<void> {
    if (!read || read->batches.empty() || read->batches.size() > bytes_max)
      return ask(which, bytes_max, whole_batch);
    read->last_stable = std::max(read->stable_end(), which.got.last_stable);
    read->high_watermark = std::max(read->high_watermark, which.got.high_watermark);
    read->log_start = std::max(read->log_start, which.got.log_start);
    take(which, std::move(read));
    return kj::READY_NOW;
  });
}

// A client takes an answer without a high watermark for the end of the partition.
kj::Promise<void> fetch_reads::ask_held_back_for_facts() {
  std::vector<kj::Promise<void>> asked;
  for (auto& p : all_)
    if (p.failed && p.failed->code == ec::overloaded) {
      p.failed.reset();
      asked.push_back(ask(p, 0, false));
    }
  return all_of(std::move(asked));
}

kj::Promise<void> fetch_reads::ask(partition_read& which, size_t bytes_max, bool whole_batch) {
  auto command = which.command(bytes_max, bounds_.deadline);
  command->whole_batch = whole_batch;
  return to_.fetch(which.topic, which.partition, std::move(command))
      .then([this, &which](result<actors::fetched> outcome) { take(which, std::move(outcome)); });
}

void fetch_reads::take(partition_read& which, result<actors::fetched> outcome) {
  which.published_in.reset();
  if (outcome) {
    which.got = std::move(*outcome);
    return;
  }
  if (outcome.error().code == ec::overloaded) held_back_ = true;
  which.failed = outcome.error();
}

// -- between rounds ---

kj::Promise<answer> fetch_reads::wait() {
  const auto missing = bounds_.bytes_min - bytes();
  // A leader answers at the deadline, or is reading records by then, so a lone partition needs no timer.
  if (all_.size() == 1 && all_.front().published_in && all_.front().bytes_max > 0 && !bounds_.interruption)
    return park(all_.front(), missing).then([this](result<actors::fetched> outcome) {
      take(all_.front(), std::move(outcome));
      return woken();
    });
  auto bell = std::make_shared<kj::PromiseFulfillerPair<void>>(kj::newPromiseAndFulfiller<void>());
  parked_.reserve(all_.size());
  for (auto& p : all_) {
    if (p.bytes_max == 0) continue; // never gives anything
    parked_.push_back(park(p, missing)
                          .then([this, &p, bell](result<actors::fetched> outcome) {
                            take(p, std::move(outcome));
                            bell->fulfiller->fulfill();
                          })
                          .eagerlyEvaluate(nullptr));
  }
  // Partitions that wake at the same moment are read together.
  auto late = to_.after(bounds_.deadline - to_.time().now()).then([this] { late_ = true; });
  if (bounds_.interruption)
    late = late.exclusiveJoin(bounds_.interruption().then([this] { interrupted_ = true; }));
  return kj::mv(bell->promise)
      .exclusiveJoin(kj::mv(late))
      .attach(kj::mv(bell)) // also when no partition is left to ring it
      .then([this] { return all_.size() == 1 ? woken() : kj::evalLater([this] { return woken(); }); });
}

// Waits for this partition's part of the bytes that are missing.
kj::Promise<result<actors::fetched>> fetch_reads::park(partition_read& which, size_t bytes_missing) {
  const auto count = all_.size();
  const auto bytes_min = which.got.batches.size() + (bytes_missing + count - 1) / count;
  const auto share = std::max(share_min, bounds_.bytes_max / count);
  auto command = which.command(std::max(std::min({which.bytes_max, share, bounds_.bytes_max}), bytes_min),
                               bounds_.deadline);
  command->bytes_min = bytes_min;
  command->whole_batch = count == 1;
  which.forget_batches();
  return to_.fetch(which.topic, which.partition, std::move(command));
}

kj::Promise<answer> fetch_reads::woken() {
  parked_.clear();
  late_ |= to_.time().now() >= bounds_.deadline;
  const auto found = bytes();
  const bool failed = count_open() < all_.size();
  interrupted_ = interrupted_ && !held_back_ && !failed && found < bounds_.bytes_min;
  if (held_back_) return ask_held_back_for_facts().then([this] { return finish(); });
  if (interrupted_) return finish();
  // The usual end: the client asked for any record at all, and one has come, or the time is up.
  if (found >= bounds_.bytes_min || failed || (late_ && bounds_.bytes_min <= 1)) return finish();
  // Otherwise everything is read once more. A partition that woke early without data had reached a bound and
  // could not wait, and would not the next time.
  if (!late_ && found == 0) {
    woke_early_ = true;
    rounds_left_ = 1;
  }
  return next_round();
}

} // namespace pessoa::kafka
