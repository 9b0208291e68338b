#include "actors/follower_read_budget.hpp"

#include "actors/memory_waiters.hpp"

#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace pessoa::actors {

struct follower_read_budget::share {
  share(std::weak_ptr<accounts> owner, node_id node, size_t taken)
      : of(std::move(owner)), follower(node), size(taken) {}
  share(const share&) = delete;
  share& operator=(const share&) = delete;
  ~share() { resize(0); }

  void resize(size_t wanted);

  std::weak_ptr<accounts> of;
  node_id follower;
  size_t size;
  bytes data;
};

struct follower_read_budget::accounts : std::enable_shared_from_this<accounts> {
  struct account {
    size_t used = 0;
    memory_waiters<ticket> waiting;
  };

  explicit accounts(size_t bytes_per_node) : limit(bytes_per_node) {}

  ticket take_if_room(node_id follower, size_t size) {
    auto& used = by_node[follower].used;
    if (used > 0 && used + size > limit) return nullptr;
    used += size;
    return std::make_shared<share>(weak_from_this(), follower, size);
  }

  void admit_waiting(node_id follower, std::unique_lock<std::mutex>& lock) {
    by_node[follower].waiting.grant(lock,
                                    [this, follower](size_t size) { return take_if_room(follower, size); });
  }

  const size_t limit;
  std::mutex mutex;
  std::map<node_id, account> by_node;
  bool closed = false;
};

void follower_read_budget::share::resize(size_t wanted) {
  const auto budget = size != wanted ? of.lock() : nullptr;
  if (budget == nullptr) return;
  std::unique_lock lock{budget->mutex};
  auto& used = budget->by_node[follower].used;
  used = used - std::exchange(size, wanted) + wanted;
  budget->admit_waiting(follower, lock);
}

follower_read_budget::follower_read_budget(size_t bytes_per_node)
    : accounts_(std::make_shared<accounts>(bytes_per_node)) {}

follower_read_budget::ticket follower_read_budget::try_take(node_id follower, size_t size) {
  const std::lock_guard lock{accounts_->mutex};
  return accounts_->by_node[follower].waiting.empty() ? accounts_->take_if_room(follower, size) : nullptr;
}

follower_read_budget::ticket follower_read_budget::try_take_first(node_id follower, size_t size) {
  const std::lock_guard lock{accounts_->mutex};
  auto& used = accounts_->by_node[follower].used;
  if (used > 0 && used + size > accounts_->limit + accounts_->limit / 2) return nullptr;
  used += size;
  return std::make_shared<share>(accounts_, follower, size);
}

void follower_read_budget::take(node_id follower, size_t size, std::function<void(ticket)> admitted) {
  std::unique_lock lock{accounts_->mutex};
  if (accounts_->closed) return;
  accounts_->by_node[follower].waiting.add(size, std::move(admitted));
  accounts_->admit_waiting(follower, lock);
}

void follower_read_budget::close() {
  std::vector<std::deque<memory_waiters<ticket>::waiter>> dropped; // after the lock
  const std::lock_guard lock{accounts_->mutex};
  accounts_->closed = true;
  for (auto& [follower, of] : accounts_->by_node)
    dropped.push_back(of.waiting.take_all());
}

bytes follower_read_budget::attach(const bytes& data, ticket room) {
  room->resize(data.size());
  room->data = data;
  return {std::move(room), data.view()};
}

} // namespace pessoa::actors
