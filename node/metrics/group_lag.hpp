// How far behind consumer groups are, for /metrics: of each group that this node coordinates, the records of
// each topic that it has not read, and the age of the oldest. Computed for each scrape, from this
// node's in-sync replicas and otherwise from the leaders; a topic is left out if one of its partitions does not answer. A
// partition without a committed offset counts from its start, if the group has one in the same topic. A value that cannot be computed is dropped, never kept: a
// frozen lag would look like a group that keeps up.
//
// Records are counted by offsets, but a partition in which only markers and aborted records are left counts as 0.
//
// Ages come from the disk. A group that stands still is looked up once, and a scrape reads a limited number of
// the others: with thousands of busy groups an age may be that of a few scrapes ago, and is then too high.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"
#include "node/metrics/metrics.hpp"

#include <atomic>
#include <map>
#include <set>
#include <string>

namespace pessoa::node {

class group_lag {
public:
  // Except for the constructor, only on the loop of `node`.
  group_lag(std::unique_ptr<api::front> node, std::shared_ptr<api::other_nodes> others,
            metrics_registry& registry)
      : to_(std::move(node)), others_(std::move(others)), registry_(registry) {}

  // Updates the series. All are dropped without a controller, and after a timeout.
  kj::Promise<void> look();

private:
  using place = std::pair<partition_key, offset>;
  using group_topic = std::pair<std::string, std::string>;
  struct extent { // of the records that can be read
    offset start, end;
  };
  using extents = std::map<partition_key, extent>;
  using positions = std::map<partition_id, offset>; // of a group in a topic
  // Where the group stands in the partitions that have more offsets, and where these end.
  using lag = std::map<place, offset>;
  struct first_record { // from a place on
    timestamp time;     // or actors::no_record_follows
    offset end;         // of the log that was searched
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
  kj::Promise<extents> find_extents(const std::set<topic_id>& topics);
  // nullopt: the extent of a partition is not known.
  static std::optional<lag> lag_in(const actors::topic_route& topic, const positions& committed,
                                   const extents& logs);
  // Fills in `times_` for the unread records of these.
  kj::Promise<void> find_times(const lags& now);
  void show(const lags& now);
  void set(gauge& which, const char* name, const char* help, const group_topic& of, double value);

  std::unique_ptr<api::front> to_;
  std::shared_ptr<api::other_nodes> others_;
  metrics_registry& registry_;
  std::map<group_topic, series> shown_;
  std::map<place, first_record> times_;
  std::optional<place> last_read_; // the next scrape goes on behind it
};

} // namespace pessoa::node
