#include "actors/archive/block_cache.hpp"

#include "actors/memory_waiters.hpp"

#include <list>
#include <map>
#include <mutex>

namespace pessoa::actors {

class block_cache::state : public std::enable_shared_from_this<state> {
public:
  using lock_type = std::unique_lock<std::mutex>;
  using block_key = std::pair<owner, offset>; // with its end
  using header_key = std::pair<owner, protocol::object_number>;

  struct block_slot {
    std::shared_ptr<const cached_block> block;
    uint64_t size = 0;
    std::optional<instant> safe_until;
    std::list<block_key>::iterator place; // in `safe` or `idle`
  };
  struct header_slot {
    header_ptr header;
    std::list<header_key>::iterator place;
  };
  struct reserved_bytes {
    reserved_bytes(std::weak_ptr<state> cache, uint64_t bytes) : of(std::move(cache)), size(bytes) {}
    reserved_bytes(const reserved_bytes&) = delete;
    reserved_bytes& operator=(const reserved_bytes&) = delete;
    ~reserved_bytes() {
      const auto cache = size > 0 ? of.lock() : nullptr;
      if (cache == nullptr) return;
      lock_type lock{cache->mutex};
      cache->pinned_bytes -= size;
      cache->grant(lock);
    }
    std::weak_ptr<state> of;
    uint64_t size;
  };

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
      pinned_bytes -= slot.size;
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

  reservation pin(uint64_t size) {
    pinned_bytes += size;
    while (!idle.empty() && pinned_bytes + idle_bytes > blocks_limit)
      drop(blocks.find(idle.front()));
    return std::make_shared<reserved_bytes>(weak_from_this(), size);
  }

  // A block that is larger than the whole memory is downloaded alone.
  void grant(lock_type& lock) {
    waiting.grant(lock, [this](uint64_t size) {
      end_safe_times();
      return pinned_bytes == 0 || pinned_bytes + size <= blocks_limit ? pin(size) : nullptr;
    });
  }

  const uint64_t headers_limit, blocks_limit;
  const clock& time;
  std::mutex mutex;
  owner last_owner = 0;
  std::map<block_key, block_slot> blocks;
  std::list<block_key> safe, idle; // the oldest first
  uint64_t pinned_bytes = 0;       // reserved or safe
  uint64_t idle_bytes = 0;
  std::map<header_key, header_slot> headers;
  std::list<header_key> header_order;
  uint64_t header_bytes = 0;
  memory_waiters<reservation> waiting;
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
  std::deque<memory_waiters<reservation>::waiter> dropped;
  const std::lock_guard lock{state_->mutex};
  state_->closed = true;
  dropped = state_->waiting.take_all();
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

void block_cache::reserve(uint64_t size, std::function<void(reservation)> granted) {
  state::lock_type lock{state_->mutex};
  if (state_->closed) return;
  state_->waiting.add(size, std::move(granted));
  state_->grant(lock);
}

block_cache::reservation block_cache::reserve_spare(uint64_t size) {
  auto& all = *state_;
  const std::lock_guard lock{all.mutex};
  all.end_safe_times();
  return all.waiting.empty() && all.pinned_bytes + size <= all.blocks_limit / 2 ? all.pin(size) : nullptr;
}

void block_cache::expire() {
  state::lock_type lock{state_->mutex};
  state_->grant(lock);
}

void block_cache::add(owner whose, std::vector<cached_block> blocks, reservation reserved) {
  auto& all = *state_;
  auto& left = static_cast<state::reserved_bytes*>(reserved.get())->size;
  const std::lock_guard lock{all.mutex};
  for (auto& block : blocks) {
    const state::block_key key{whose, block.end};
    if (all.blocks.contains(key)) continue;
    const auto size = std::min<uint64_t>(left, block.content.batches.size()
                                                   + block.content.aborted.size() * sizeof(aborted_range));
    left -= size;
    all.blocks.emplace(key,
                       state::block_slot{std::make_shared<const cached_block>(std::move(block)), size,
                                         all.time.now() + safe_time, all.safe.insert(all.safe.end(), key)});
  }
}

std::shared_ptr<const cached_block> block_cache::find(owner whose, offset at) {
  const std::lock_guard lock{state_->mutex};
  const auto found = state_->covering(whose, at);
  if (found == state_->blocks.end()) return nullptr;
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
