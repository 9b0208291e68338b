#include "actors/follower_read_budget.hpp"

#include <deque>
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
  struct waiting_read {
    size_t size = 0;
    std::function<void(ticket)> admitted;
  };
  struct account {
    size_t used = 0;
    std::deque<waiting_read> waiting;
    bool admitting = false; // a ticket that is dropped at once must not lead to recursion
  };

  explicit accounts(size_t bytes_per_node) : limit(bytes_per_node) {}

  [[nodiscard]] bool fits(const account& of, size_t size) const {
    return of.used == 0 || of.used + size <= limit;
  }

  void admit_waiting(node_id follower, std::unique_lock<std::mutex>& lock) {
    auto& of = by_node[follower];
    if (std::exchange(of.admitting, true)) return;
    while (!of.waiting.empty() && fits(of, of.waiting.front().size)) {
      auto [size, admitted] = std::move(of.waiting.front());
      of.waiting.pop_front();
      of.used += size;
      lock.unlock();
      std::exchange(admitted, nullptr)(std::make_shared<share>(weak_from_this(), follower, size));
      lock.lock();
    }
    of.admitting = false;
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
  auto& of = accounts_->by_node[follower];
  if (!of.waiting.empty() || !accounts_->fits(of, size)) return nullptr;
  of.used += size;
  return std::make_shared<share>(accounts_, follower, size);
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
  accounts_->by_node[follower].waiting.push_back({size, std::move(admitted)});
  accounts_->admit_waiting(follower, lock);
}

void follower_read_budget::close() {
  std::vector<std::deque<accounts::waiting_read>> dropped; // after the lock
  const std::lock_guard lock{accounts_->mutex};
  accounts_->closed = true;
  for (auto& [follower, of] : accounts_->by_node)
    dropped.push_back(std::exchange(of.waiting, {}));
}

bytes follower_read_budget::attach(const bytes& data, ticket room) {
  room->resize(data.size());
  room->data = data;
  return {std::move(room), data.view()};
}

} // namespace pessoa::actors
