// The state of the mirrors that are not promoted, for /metrics: the figures of `pessoa mirror status`, by topic. Computed for each
// scrape by the coordinator of the group `__mirror`, or by the controller if the cluster has never had a group. As in group_lag.hpp,
// a value that cannot be computed is dropped, never kept.
#pragma once

#include "node/metrics/computed_gauge.hpp"
#include "node/metrics/lag_reader.hpp"

namespace pessoa::node {

class mirror_metrics {
public:
  mirror_metrics(lag_reader reader, metrics_registry& registry)
      : reader_(std::move(reader)), registry_(registry) {}

  // Updates the series, on the reader's loop. All are dropped without a controller, and after a timeout.
  kj::Promise<void> look();

private:
  using committed_reports = std::map<partition_key, protocol::fetched_offset>;
  struct topic_series {
    computed_gauge records, seconds, report_age;
    std::map<std::string_view, computed_gauge> partitions; // by state
  };

  kj::Promise<void> read_reports();
  void show(const committed_reports& reports);
  // Returns whether the topic is healthy.
  bool show_topic(const actors::topic_route& topic, const committed_reports& reports);
  void drop();

  lag_reader reader_;
  metrics_registry& registry_;
  std::map<std::string, topic_series> shown_;
  computed_gauge healthy_;
};

} // namespace pessoa::node
