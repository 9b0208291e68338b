#include "actors/archive/block_cache.hpp"

#include <atomic>
#include <list>
#include <map>
#include <mutex>
#include <set>
#include <utility>

namespace pessoa::actors {

class block_cache::state : public std::enable_shared_from_this<state> {
public:
  using lock_type = std::unique_lock<std::mutex>;
  using block_key = std::pair<owner, offset>; // with its end
  using header_key = std::pair<owner, protocol::object_number>;

  struct block_slot {
    std::shared_ptr<const cached_block> block;
    uint64_t size = 0;
    reader holder = 0;
    std::optional<instant> safe_until;
    std::list<block_key>::iterator place; // in `safe` or `idle`
    std::optional<instant> used_at = {};

    [[nodiscard]] instant arrival() const { return *safe_until - safe_time; }
  };
  struct waiting_download {
    uint64_t size = 0;
    std::function<void(reservation)> granted;
    std::vector<reader> readers;
  };
  struct turn {
    reader who = 0;
    claim download = 0;
    uint64_t held = 0; // by that reader
  };
  struct header_slot {
    header_ptr header;
    std::list<header_key>::iterator place;
  };
  struct reserved_bytes {
    reserved_bytes(std::weak_ptr<state> cache, reader who, uint64_t bytes)
        : of(std::move(cache)), holder(who), size(bytes) {}
    reserved_bytes(const reserved_bytes&) = delete;
    reserved_bytes& operator=(const reserved_bytes&) = delete;
    ~reserved_bytes() {
      const auto cache = size > 0 ? of.lock() : nullptr;
      if (cache == nullptr) return;
      lock_type lock{cache->mutex};
      cache->unpin(holder, size);
      cache->grant(lock);
    }
    std::weak_ptr<state> of;
    reader holder;
    uint64_t size;
  };

  // How many times the free memory a reader may hold.
  static constexpr uint64_t share_on_demand = 3, share_ahead = 1;

  state(uint64_t memory_bytes, const clock& clock)
      : headers_limit(memory_bytes / 8), blocks_limit(memory_bytes - headers_limit), time(clock) {}

  static uint64_t size_of(const protocol::object_header& header) {
    return header.encoded_size() * 5 / 4 + 256;
  }

  // The first block that ends above `at`, if it has that offset.
  std::map<block_key, block_slot>::iterator covering(owner whose, offset at) {
    const auto found = blocks.upper_bound({whose, at});
    return found != blocks.end() && found->first.first == whose && found->second.block->begin <= at
               ? found
               : blocks.end();
  }

  void make_idle(block_slot& slot) {
    if (slot.safe_until) {
      unpin(slot.holder, slot.size);
      idle_bytes += slot.size;
    }
    idle.splice(idle.end(), slot.safe_until ? safe : idle, slot.place);
    slot.safe_until.reset();
  }

  auto drop(std::map<block_key, block_slot>::iterator found) {
    make_idle(found->second);
    idle_bytes -= found->second.size;
    idle.erase(found->second.place);
    return blocks.erase(found);
  }

  auto drop(std::map<header_key, header_slot>::iterator found) {
    header_bytes -= size_of(*found->second.header);
    header_order.erase(found->second.place);
    return headers.erase(found);
  }

  void end_safe_times() {
    while (!safe.empty() && *blocks.at(safe.front()).safe_until <= time.now())
      make_idle(blocks.at(safe.front()));
  }

  [[nodiscard]] uint64_t held_by(reader who) const {
    const auto found = held.find(who);
    return found == held.end() ? 0 : found->second;
  }

  [[nodiscard]] bool is_within_share(reader who, uint64_t size, uint64_t share) const {
    return pinned_bytes + size <= blocks_limit
           && held_by(who) + size <= share * (blocks_limit - pinned_bytes - size);
  }

  void unpin(reader who, uint64_t size) {
    pinned_bytes -= size;
    if ((held[who] -= size) == 0) held.erase(who);
  }

  reservation pin(reader who, uint64_t size) {
    pinned_bytes += size;
    held[who] += size;
    while (!idle.empty() && pinned_bytes + idle_bytes > blocks_limit)
      drop(blocks.find(idle.front()));
    return std::make_shared<reserved_bytes>(weak_from_this(), who, size);
  }

  // A reader's only block stays until its first use, so that every reader gets on.
  [[nodiscard]] bool is_stale(const block_slot& slot, instant now) const {
    return slot.used_at.value_or(slot.arrival()) + stale_time <= now
           && (slot.used_at || held_by(slot.holder) > slot.size);
  }

  // Whether there is room then. A block that is larger than the whole memory is downloaded alone.
  bool take_stale_blocks(uint64_t size) {
    const auto has_room = [&] { return pinned_bytes == 0 || pinned_bytes + size <= blocks_limit; };
    const auto now = time.now();
    for (auto next = safe.begin(); next != safe.end() && !has_room();) {
      auto& slot = blocks.at(*next++);
      if (slot.arrival() + stale_time > now) break;
      if (is_stale(slot, now)) make_idle(slot);
    }
    return has_room();
  }

  // Of the readers that wait and are not beyond their share, the one that holds least; of equal ones, the one that came first.
  [[nodiscard]] std::optional<turn> next_turn() const {
    std::optional<turn> best;
    for (const auto& [who, claims] : claims_of) {
      const turn its{who, *claims.begin(), held_by(who)};
      if (its.held > 0 && !is_within_share(who, waiting.at(its.download).size, share_on_demand)) continue;
      if (!best || std::pair{its.held, its.download} < std::pair{best->held, best->download}) best = its;
    }
    return best;
  }

  waiting_download take_waiting(claim download) {
    auto taken = std::move(waiting.extract(download).mapped());
    for (const auto who : taken.readers) {
      auto& claims = claims_of.at(who);
      claims.erase(download);
      if (claims.empty()) claims_of.erase(who);
    }
    return taken;
  }

  // The callbacks run without the lock.
  void grant(lock_type& lock) {
    if (std::exchange(granting, true)) return;
    while (!waiting.empty()) {
      end_safe_times();
      const auto next = next_turn();
      if (!next || !take_stale_blocks(waiting.at(next->download).size)) break;
      auto download = take_waiting(next->download);
      auto reserved = pin(next->who, download.size);
      lock.unlock();
      std::exchange(download.granted, nullptr)(std::move(reserved));
      lock.lock();
    }
    granting = false;
  }

  const uint64_t headers_limit, blocks_limit;
  const clock& time;
  std::mutex mutex;
  owner last_owner = 0;
  std::atomic<reader> last_reader = 0; // readers of the disks never take the mutex
  claim last_claim = 0;
  std::map<block_key, block_slot> blocks;
  std::list<block_key> safe, idle; // the oldest first
  uint64_t pinned_bytes = 0;       // reserved or safe
  std::map<reader, uint64_t> held; // of those
  uint64_t idle_bytes = 0;
  std::map<header_key, header_slot> headers;
  std::list<header_key> header_order;
  uint64_t header_bytes = 0;
  std::map<claim, waiting_download> waiting;
  std::map<reader, std::set<claim>> claims_of; // of those; none is empty
  bool granting = false; // a reservation that is dropped at once must not lead to recursion
  bool closed = false;
};

block_cache::block_cache(uint64_t memory_bytes, const clock& time)
    : state_(std::make_shared<state>(memory_bytes, time)) {}

uint64_t block_cache::bytes_in_use() const {
  const std::lock_guard lock{state_->mutex};
  return state_->pinned_bytes + state_->idle_bytes + state_->header_bytes;
}

block_cache::owner block_cache::new_owner() {
  const std::lock_guard lock{state_->mutex};
  return ++state_->last_owner;
}

block_cache::reader block_cache::new_reader() { return ++state_->last_reader; }

void block_cache::forget(owner whose) {
  auto& all = *state_;
  state::lock_type lock{all.mutex};
  for (auto at = all.blocks.lower_bound({whose, offset{0}});
       at != all.blocks.end() && at->first.first == whose;)
    at = all.drop(at);
  for (auto at = all.headers.lower_bound({whose, 0}); at != all.headers.end() && at->first.first == whose;)
    at = all.drop(at);
  all.grant(lock);
}

void block_cache::close() {
  std::map<claim, state::waiting_download> dropped; // after the lock: a callback may hold a reservation
  const std::lock_guard lock{state_->mutex};
  state_->closed = true;
  dropped = std::exchange(state_->waiting, {});
  state_->claims_of.clear();
}

// -- headers ---

block_cache::header_ptr block_cache::find_header(owner whose, protocol::object_number number) {
  auto& all = *state_;
  const std::lock_guard lock{all.mutex};
  const auto found = all.headers.find({whose, number});
  if (found == all.headers.end()) return nullptr;
  all.header_order.splice(all.header_order.end(), all.header_order, found->second.place);
  return found->second.header;
}

void block_cache::add_header(owner whose, header_ptr header) {
  auto& all = *state_;
  const std::lock_guard lock{all.mutex};
  const state::header_key key{whose, header->number};
  if (all.headers.contains(key)) return;
  all.header_bytes += state::size_of(*header);
  all.headers.emplace(
      key, state::header_slot{std::move(header), all.header_order.insert(all.header_order.end(), key)});
  while (all.header_bytes > all.headers_limit)
    all.drop(all.headers.find(all.header_order.front()));
}

// -- blocks ---

block_cache::claim block_cache::reserve(reader who, uint64_t size, std::function<void(reservation)> granted) {
  auto& all = *state_;
  state::lock_type lock{all.mutex};
  if (all.closed) return 0;
  const auto download = ++all.last_claim;
  all.waiting.emplace(download, state::waiting_download{size, std::move(granted), {who}});
  all.claims_of[who].insert(download);
  all.grant(lock);
  return download;
}

void block_cache::join(claim download, reader who) {
  auto& all = *state_;
  state::lock_type lock{all.mutex};
  const auto found = all.waiting.find(download);
  if (found == all.waiting.end() || !all.claims_of[who].insert(download).second) return;
  found->second.readers.push_back(who);
  all.grant(lock);
}

block_cache::reservation block_cache::reserve_spare(reader who, uint64_t size) {
  auto& all = *state_;
  const std::lock_guard lock{all.mutex};
  all.end_safe_times();
  if (!all.is_within_share(who, size, state::share_ahead)) return nullptr;
  return all.next_turn() ? nullptr : all.pin(who, size);
}

void block_cache::expire() {
  state::lock_type lock{state_->mutex};
  state_->grant(lock);
}

void block_cache::add(owner whose, std::vector<cached_block> blocks, reservation reserved) {
  auto& all = *state_;
  auto& memory = *static_cast<state::reserved_bytes*>(reserved.get());
  const std::lock_guard lock{all.mutex};
  for (auto& block : blocks) {
    const state::block_key key{whose, block.end};
    if (all.blocks.contains(key)) continue;
    const auto size = std::min<uint64_t>(
        memory.size, block.content.batches.size() + block.content.aborted.size() * sizeof(aborted_range));
    memory.size -= size;
    all.blocks.emplace(key, state::block_slot{std::make_shared<const cached_block>(std::move(block)), size,
                                              memory.holder, all.time.now() + safe_time,
                                              all.safe.insert(all.safe.end(), key)});
  }
}

std::shared_ptr<const cached_block> block_cache::find(owner whose, offset at) {
  const std::lock_guard lock{state_->mutex};
  const auto found = state_->covering(whose, at);
  if (found == state_->blocks.end()) return nullptr;
  found->second.used_at = state_->time.now();
  if (!found->second.safe_until) state_->make_idle(found->second);
  return found->second.block;
}

bool block_cache::has(owner whose, offset at) const {
  const std::lock_guard lock{state_->mutex};
  return state_->covering(whose, at) != state_->blocks.end();
}

void block_cache::mark_read(owner whose, offset end) {
  state::lock_type lock{state_->mutex};
  if (const auto found = state_->blocks.find({whose, end}); found != state_->blocks.end())
    state_->make_idle(found->second);
  state_->grant(lock);
}

} // namespace pessoa::actors
