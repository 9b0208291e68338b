// Keeps a view's cache up to date, in slices of time. All calls come on one thread.
#pragma once

#include "services/view/view_cache.hpp"

#include <mutex>

namespace pessoa::view {

struct bad_causes {
  std::string row, result; // empty: there is none

  friend bool operator==(const bad_causes&, const bad_causes&) = default;
};

class view_driver {
public:
  // Blocks until the access has news. Empty: the driver never blocks, as in the simulator.
  using waiter = std::function<void(client::cluster_access&)>;

  view_driver(const std::shared_ptr<client::engine>& core, const client::client_config& config,
              view_setup setup, waiter wait);
  view_driver(const view_driver&) = delete;
  view_driver& operator=(const view_driver&) = delete;

  // Works for a fraction of a second at most. True: a step has ended. After an error the cache is dropped, and the next call
  // begins a new one. Errors: outdated(), and those of the statement.
  result<bool> advance();
  // The next step that ends will have begun after this call, and have at least this time.
  void renew(int64_t earliest_micros);
  // Before the worker ends.
  void save();
  // After the cache has thrown. Its saved state goes too.
  void drop_cache();
  // As advance(), for other work with cluster(). True: it has ended.
  template <class T>
  bool work_on(routine<T>& work) {
    return work_until([&work] { return work.poll(); });
  }

  // Null before the first advance(), and after an error until it has a new plan.
  [[nodiscard]] view_cache* cache() { return cache_.get(); }
  // Those of its latest plan, as a topology's record has them. Any thread may call both.
  [[nodiscard]] std::string types() const;
  [[nodiscard]] std::set<std::string> read_columns() const;
  // The first bad row and result of its latest step; none if that has not given results. Any thread may call it.
  [[nodiscard]] std::optional<bad_causes> causes() const;
  // By all its caches.
  [[nodiscard]] uint64_t records_read() const {
    return formerly_read_ + (cache_ ? cache_->reader().records_read() : 0);
  }
  [[nodiscard]] client::cluster_access& cluster() { return cluster_; }
  [[nodiscard]] const view_setup& setup() const { return setup_; }

private:
  result<bool> step_or_drop_cache();
  result<bool> work_on_step();
  bool work_until(const std::function<bool()>& is_done);
  void explain_wait();
  void note_causes();

  view_setup setup_;
  waiter wait_;
  client::cluster_access cluster_;
  std::unique_ptr<view_cache> cache_;
  std::optional<routine<void>> step_;
  instant plans_at_{};
  bool needs_whole_step_ = true;
  int64_t earliest_micros_ = 0;
  uint64_t formerly_read_ = 0;
  mutable std::mutex mutex_; // for the next two, and for the read columns
  std::string types_;
  std::optional<bad_causes> causes_;
  std::optional<instant> explain_at_; // while a step waits for a cut
};

// "topic orders, partition 0, offset 3: division by zero", for the first bad row.
std::string describe_failure(const view_cache& cache);
// That a bad row holds the results back, with the way on.
client::error describe_any_hold();
// The same with the row that holds the results back. Requires: is_held().
client::error describe_hold(const view_cache& cache);

} // namespace pessoa::view
