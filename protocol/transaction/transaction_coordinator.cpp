// The life of transactional ids: loading, deciding, writing, and time. Requests of clients are in
// transaction_coordinator_requests.cpp, messages of participants in transaction_coordinator_markers.cpp, those of backups in
// transaction_coordinator_pauses.cpp.
#include "protocol/transaction/transaction_coordinator.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr duration late_record_delay = std::chrono::seconds{1};
constexpr duration inherited_timeout_min = std::chrono::seconds{10};
constexpr duration producer_id_pause = std::chrono::milliseconds{100};
// By the monotonic clock, so that a jump of the wall clock expires no id that is in use.
constexpr duration expiry_idle_min = std::chrono::hours{1};

} // namespace

result<std::vector<transaction_log_record>> read_transactions(table_view& table) {
  std::vector<transaction_log_record> out;
  result<void> decoded;
  PESSOA_CHECK(table.scan({}, {}, [&](std::string_view key, std::string_view value) {
    auto record = decode_transaction_record(as_bytes(key), as_bytes(value));
    if (record)
      out.push_back(std::move(*record));
    else
      decoded = record.error();
    return decoded.ok();
  }));
  PESSOA_CHECK(decoded);
  return out;
}

transaction_coordinator::transaction_coordinator(transaction_coordinator_start start,
                                                 const std::vector<transaction_log_record>& records,
                                                 const context& at)
    : start_(start) {
  for (const auto& each : records) {
    if (const auto* losses = std::get_if<losses_handled>(&each)) losses_handled_ = losses->checksum;
    const auto* record = std::get_if<transaction_record>(&each);
    if (record == nullptr) continue;
    auto& loaded = add_entry(*record, at.now);
    if (loaded.state.is_open()) {
      PESSOA_PROBE("open_transaction_inherited");
      const int64_t timeout_ms = record->timeout_ms;
      const duration left = std::chrono::milliseconds{
          timeout_ms - std::clamp<int64_t>(at.wall - record->started, 0, timeout_ms)};
      loaded.timeout_at =
          at.now
          + std::min<duration>(std::max(left, inherited_timeout_min), std::chrono::milliseconds{timeout_ms});
    }
    send_markers(loaded, at);
    schedule(loaded);
  }
}

// -- ids ---

transaction_coordinator::entry& transaction_coordinator::add_entry(transaction_record record, instant now) {
  auto id = record.id;
  auto& made = entries_.emplace(std::move(id), entry{{std::move(record), now}, start_.next_connection, now})
                   .first->second;
  const auto& stored = made.state.record();
  index_producer(made, stored.current.producer);
  index_producer(made, stored.previous.producer);
  for (const auto& owed : stored.owed)
    index_producer(made, owed.marker.producer);
  return made;
}

void transaction_coordinator::index_producer(entry& of, producer_id producer) {
  if (producer != no_producer && by_producer_.emplace(producer, &of).second)
    of.producer_ids.push_back(producer);
}

transaction_coordinator::entry* transaction_coordinator::find(const std::string& id) {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

transaction_coordinator::entry* transaction_coordinator::find(producer_id producer) {
  const auto found = by_producer_.find(producer);
  return found == by_producer_.end() ? nullptr : found->second;
}

bool transaction_coordinator::lacks_producer_id(const entry& of) {
  const bool lacks = of.state.needs_producer_id() && free_ids_.empty();
  wants_ids_ = wants_ids_ || lacks;
  return lacks;
}

void transaction_coordinator::add_producer_ids(producer_id first, int64_t count, const context& at) {
  for (auto id = first.value(); id < first.value() + count; ++id)
    if (id % start_.partition_count == start_.index.value()) free_ids_.emplace_back(id);
  wants_ids_ = false;
  retry_waiting(at);
}

// -- decisions ---

void transaction_coordinator::begin(entry& of, const context& at) {
  of.last_request = at.now;
  if (of.state.is_open()) return;
  of.state.begin(at.wall);
  of.timeout_at = at.now + std::chrono::milliseconds{of.state.record().timeout_ms};
  write_later(of, at.now);
}

void transaction_coordinator::decide(entry& of, transaction_state::decision how, const context& at) {
  if (how.raises_epoch && of.state.needs_producer_id()) {
    PESSOA_ASSERT(!free_ids_.empty());
    how.next_producer = free_ids_.front();
    free_ids_.pop_front();
    index_producer(of, how.next_producer);
  }
  if (how.result == transaction_result::committed)
    ++totals_.committed;
  else if (of.state.is_open())
    ++totals_.aborted;
  of.state.decide(how, at.now);
  of.timeout_at.reset();
  of.backoff = {};
  write(of);
  send_markers(of, at);
}

bool transaction_coordinator::fence(entry& of, const context& at) {
  if (lacks_producer_id(of)) return false;
  decide(of, {.result = transaction_result::fenced}, at);
  return true;
}

void transaction_coordinator::write(entry& of) {
  log_.add({encode_transaction_record(of.state.record())});
  of.written = log_.decided();
  of.note_at.reset();
}

void transaction_coordinator::write_later(entry& of, instant now) {
  if (!of.note_at) of.note_at = now + late_record_delay;
  schedule(of);
}

// The numbers in the log may be older than those at the participants, so no producer id may go on.
void transaction_coordinator::handle_losses(uint32_t checksum, const context& at) {
  if (checksum == std::exchange(losses_handled_, checksum)) return;
  for (auto& [id, of] : entries_) {
    of.state.decide({.result = transaction_result::fenced, .raises_epoch = false, .new_instance = true},
                    at.now);
    of.state.drop_producer_id();
    of.timeout_at.reset();
    of.backoff = {};
    write(of);
    send_markers(of, at);
    schedule(of);
  }
  log_.add({encode_transaction_record(losses_handled{checksum})});
}

// -- what may be told ---

void transaction_coordinator::tell_proven(output what) {
  if (!log_.has_unsent()) log_.add({encode_transaction_record(transaction_barrier{})});
  told_.emplace(log_.decided(), std::move(what));
}

std::vector<transaction_coordinator::output> transaction_coordinator::take_output() {
  std::vector<output> out;
  const auto end = told_.upper_bound(log_.committed_so_far());
  for (auto each = told_.begin(); each != end; ++each)
    out.push_back(std::move(each->second));
  told_.erase(told_.begin(), end);
  return out;
}

// -- time ---

void transaction_coordinator::schedule(entry& of) {
  std::optional<instant> due;
  auto consider = [&due](std::optional<instant> when) {
    if (when) due = std::min(due.value_or(*when), *when);
  };
  consider(of.timeout_at);
  consider(of.note_at);
  consider(of.resend_at);
  for (const auto& wait : of.waits)
    consider(wait.deadline);
  if (due == of.due) return;
  const auto& id = of.state.record().id;
  if (of.due) due_.erase({*of.due, id});
  of.due = due;
  if (due) due_.emplace(*due, id);
}

void transaction_coordinator::tick(entry& of, const context& at) {
  auto is_due = [&at](std::optional<instant> when) { return when && *when <= at.now; };
  if (is_due(of.timeout_at)) {
    PESSOA_PROBE("transaction_timed_out");
    of.timeout_at = at.now + producer_id_pause;
    if (fence(of, at)) ++totals_.timed_out;
  }
  if (is_due(of.resend_at)) send_markers(of, at);
  if (is_due(of.note_at)) {
    of.note_at.reset();
    log_.add({encode_transaction_record(of.state.record())});
  }
  std::erase_if(of.waits, [&](const marker_wait& wait) {
    if (wait.deadline > at.now) return false;
    answer_now(wait.id,
               {ec::overloaded, "a partition has not acknowledged the end of the previous transaction yet"});
    return true;
  });
  schedule(of);
}

void transaction_coordinator::tick(const context& at) {
  expire_pauses(at);
  while (!due_.empty() && due_.begin()->first <= at.now)
    tick(entries_.at(due_.begin()->second), at);
  for (; !waiting_.empty() && waiting_.front().deadline <= at.now; waiting_.pop_front())
    answer_now(waiting_.front().id,
               {ec::overloaded,
                "the coordinator waits for producer ids, for earlier transactions, or for a backup"});
}

std::optional<instant> transaction_coordinator::next_deadline() const {
  std::optional<instant> first;
  if (!due_.empty()) first = due_.begin()->first;
  if (!waiting_.empty()) first = std::min(first.value_or(instant::max()), waiting_.front().deadline);
  for (const auto& [id, pause] : pauses_)
    first = std::min(first.value_or(instant::max()), pause.deadline());
  return first;
}

void transaction_coordinator::expire_ids(const context& at) {
  const auto cutoff = at.wall - start_.settings.id_expiry / std::chrono::milliseconds{1};
  const auto idle_min = std::min(expiry_idle_min, start_.settings.id_expiry);
  for (auto each = entries_.begin(); each != entries_.end();) {
    auto& of = each->second;
    const auto& record = of.state.record();
    const bool expired = record.used <= cutoff && at.now - of.last_request >= idle_min;
    if (expired && !record.registered.empty() && fence(of, at)) schedule(of);
    if (!expired || !record.registered.empty() || !record.owed.empty() || !of.waits.empty()) {
      ++each;
      continue;
    }
    log_.add({encode_transaction_record(transaction_removed{record.id})});
    for (const auto producer : of.producer_ids)
      by_producer_.erase(producer);
    if (of.due) due_.erase({*of.due, record.id});
    each = entries_.erase(each);
  }
}

} // namespace pessoa::protocol
