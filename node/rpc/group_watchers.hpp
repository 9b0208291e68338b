// Tells the native members of a group that one of them joins or leaves.
//
// They all live on the coordinator's node, so they need not wait for a heartbeat to learn of a rebalance. It
// is only a hint: heartbeats still find every change. Any thread.
#pragma once

#include "schema/seams/io_loop.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace pessoa::node {

class group_watchers : public std::enable_shared_from_this<group_watchers> {
public:
  // Runs `changed` on `loop` after the next notify(), once, so that a rebalance costs one call for each member.
  // Dropping the returned handle, on that loop, cancels it.
  [[nodiscard]] std::shared_ptr<void> watch(const std::string& group, io_loop& loop,
                                            std::function<void()> changed);
  void notify(const std::string& group);

private:
  using key = std::pair<std::string, uint64_t>; // group, number
  struct watcher {
    io_loop* loop;
    std::weak_ptr<std::function<void()>> changed;
  };

  std::mutex mutex_;
  std::map<key, watcher> watchers_;
  uint64_t next_number_ = 0;
};

} // namespace pessoa::node
