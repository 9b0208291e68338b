#include "tools/console/api/topic_feed.hpp"

#include "schema/base/assert.hpp"
#include "tools/console/api/record_stream.hpp"

#include <condition_variable>

namespace pessoa::console {

namespace {

constexpr std::chrono::seconds feed_tick{1};
constexpr size_t feed_bytes_max = 1U << 20U, portion_entries_max = 256;

size_t kept_bytes(const client::received& record) {
  return size_of(record) + sizeof(topic_feed::entry)
         + record.headers.size() * (sizeof(client::header) + sizeof(client::header_ref));
}

} // namespace

void topic_feed::run(const std::stop_token& stop, const std::function<bool()>& goes_on) {
  for (auto ended = follow(stop, goes_on); !ended; ended = follow(stop, goes_on)) {
    std::unique_lock lock{mutex_};
    if (!failure_) failure_ = ended.error();
    lock.unlock();
    wake(true);
    lock.lock();
    std::condition_variable_any{}.wait_for(lock, stop, feed_tick, [] { return false; });
    lock.unlock();
    if (stop.stop_requested() || !goes_on()) return;
  }
}

client::result<void> topic_feed::follow(const std::stop_token& stop, const std::function<bool()>& goes_on) {
  scan_request wanted{.topic = topic_, .range = {{formats::place::kind::end}}, .follow = true};
  PESSOA_TRY(auto scan, record_scan::open(cluster_, wanted));
  if (scan.cursor().topic_id != topic_id_) return {ec::unknown_topic_id, "topic " + topic_ + " was deleted"};
  {
    const std::lock_guard lock{mutex_};
    ++run_;
    failure_.reset();
    firsts_ = ends_ = scan.cursor().positions;
    dropped_ += std::exchange(entries_, {}).size();
    bytes_ = 0;
  }
  for (auto tick_at = std::chrono::steady_clock::now(); !stop.stop_requested();) {
    PESSOA_TRY(const auto* record, scan.next());
    if (record != nullptr) add(*record);
    if (scan.has_buffered()) continue;
    {
      const std::lock_guard lock{mutex_};
      ends_ = scan.cursor().positions;
    }
    const bool is_tick = std::chrono::steady_clock::now() >= tick_at;
    if (record != nullptr || is_tick) wake(is_tick);
    if (!is_tick) continue;
    tick_at = std::chrono::steady_clock::now() + feed_tick;
    if (!goes_on()) break;
    if (const auto now = cluster_.topic(topic_);
        now && now->partitions.size() > scan.cursor().positions.size()) {
      wanted.cursor = scan.cursor().text();
      PESSOA_TRY(scan, record_scan::open(cluster_, wanted));
      const std::lock_guard lock{mutex_};
      ends_ = scan.cursor().positions;
      firsts_.resize(ends_.size(), 0);
    }
  }
  return {};
}

void topic_feed::add(const client::received& record) {
  auto added = std::make_shared<entry>(record.to_record(), record);
  added->record.topic = topic_;
  added->record.key = added->owned.key;
  added->record.value = added->owned.value;
  added->record.headers.clear();
  for (const auto& each : added->owned.headers)
    added->record.headers.push_back({each.key, each.value});
  const std::lock_guard lock{mutex_};
  for (bytes_ += kept_bytes(record); bytes_ > feed_bytes_max && !entries_.empty(); ++dropped_) {
    const auto& oldest = entries_.front()->record;
    firsts_.at(static_cast<size_t>(oldest.partition)) = oldest.offset + 1;
    bytes_ -= kept_bytes(oldest);
    entries_.pop_front();
  }
  entries_.push_back(std::move(added));
}

topic_feed::portion topic_feed::read(topic_cursor& cursor, place& at) const {
  const std::lock_guard lock{mutex_};
  const auto end = dropped_ + entries_.size();
  if (run_ == 0 || (failure_ && at.run != run_)) return {};
  cursor.grow_to(firsts_.size());
  if (cursor.positions.size() > firsts_.size()) return {};
  for (size_t i = 0; i < cursor.positions.size(); ++i)
    if (cursor.positions[i] != topic_cursor::unread && cursor.positions[i] < firsts_[i]) return {};
  at = {run_, at.run == run_ ? std::max(at.next, dropped_) : dropped_};
  PESSOA_ASSERT(at.next <= end, at.next, end);
  const auto first = entries_.begin() + static_cast<ptrdiff_t>(at.next - dropped_);
  portion out{
      true, {first, first + static_cast<ptrdiff_t>(std::min<uint64_t>(end - at.next, portion_entries_max))}};
  if (!out.entries.empty()) return out;
  for (size_t i = 0; i < cursor.positions.size(); ++i)
    if (cursor.positions[i] != topic_cursor::unread)
      cursor.positions[i] = std::max(cursor.positions[i], ends_[i]);
  out.failure = failure_;
  return out;
}

void topic_feed::notify(std::function<void()> wake, std::optional<place> at) {
  std::unique_lock lock{mutex_};
  if (!at || at->next == dropped_ + entries_.size())
    return (at ? awaiting_entries_ : awaiting_tick_).push_back(std::move(wake));
  lock.unlock();
  wake();
}

void topic_feed::wake(bool is_tick) {
  std::unique_lock lock{mutex_};
  auto waiting = std::exchange(awaiting_entries_, {});
  if (is_tick) waiting.append_range(std::exchange(awaiting_tick_, {}));
  lock.unlock();
  for (const auto& each : waiting)
    each();
}

} // namespace pessoa::console
