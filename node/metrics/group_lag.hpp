// How far behind consumer groups are, for /metrics: of each group that this node coordinates, the records of
// each topic that it has not read, and the age of the oldest. Computed for each scrape; a topic is left out if
// this node lacks an in-sync copy of one of its partitions. A value that cannot be computed is dropped, never kept: a
// frozen lag would look like a group that keeps up.
//
// Ages come from the disk. A group that stands still is looked up once, and a scrape reads a limited number of
// the others: with thousands of busy groups an age may be that of a few scrapes ago, and is then too high.
#pragma once

#include "api/front.hpp"
#include "node/metrics/metrics.hpp"

#include <atomic>
#include <map>
#include <set>
#include <string>

namespace pessoa::node {

class group_lag {
public:
  // Except for the constructor, only on the loop of `node`.
  group_lag(std::unique_ptr<api::front> node, metrics_registry& registry)
      : to_(std::move(node)), registry_(registry) {}

  // Updates the series. All are dropped without a controller, and after a timeout.
  kj::Promise<void> look();

private:
  using place = std::pair<partition_key, offset>;
  using group_topic = std::pair<std::string, std::string>;
  struct extent { // of the records that can be read
    offset start, end;
  };
  struct lag {
    int64_t records = 0;
    std::vector<place> unread; // where the group stands in the partitions that have more
  };
  using lags = std::map<group_topic, lag>;
  struct gauge {
    std::shared_ptr<std::atomic<double>> value;
    metric_handle shown;
  };
  struct series {
    gauge records, seconds;
    timestamp oldest = no_timestamp; // unread record, as of the last look at all partitions
  };

  kj::Promise<void> look_at(const protocol::groups_listed& groups);
  kj::Promise<std::map<partition_key, extent>> find_extents(const std::set<partition_key>& partitions);
  // Fills in `times_` for the unread records of these.
  kj::Promise<void> find_times(const lags& now);
  void show(const lags& now);
  void set(gauge& which, const char* name, const char* help, const group_topic& of, double value);

  std::unique_ptr<api::front> to_;
  metrics_registry& registry_;
  std::map<group_topic, series> shown_;
  std::map<place, timestamp> times_;
  std::optional<place> last_read_; // the next scrape goes on behind it
};

} // namespace pessoa::node
