// Waits for a cluster that has got over a blow: every replica is in sync again, and each partition led by the one that it prefers.
#pragma once

#include "bench/support/processes.hpp"

#include <pessoa/cluster.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace pessoa::bench {

constexpr double patience_seconds = 600; // for anything that a cluster should do by itself

template <class Result>
auto need(Result r, const std::string& doing) {
  if (!r) throw std::runtime_error(doing + ": " + explain(r.error()));
  return std::move(r).value();
}

inline void await_in_sync(const client::cluster& cluster, const std::vector<std::string>& topics) {
  auto settled = [](const client::partition_info& p) {
    return p.leader >= 0 && p.isr.size() == p.replicas.size() && p.leader == p.replicas.front();
  };
  auto end = now_seconds() + patience_seconds;
  for (auto& name : topics)
    for (;;) {
      auto topic = cluster.topic(name);
      if (topic && std::all_of(topic->partitions.begin(), topic->partitions.end(), settled)) break;
      if (now_seconds() >= end)
        throw std::runtime_error("cannot go on: not every replica of " + name + " is in sync");
      std::this_thread::sleep_for(std::chrono::milliseconds{100});
    }
}

} // namespace pessoa::bench
