// The state of the queues that this node coordinates, for /metrics: their workers and, for each topic, their lag and their records
// by state. Computed for each scrape. As in group_lag.hpp, a value that cannot be computed is dropped, never kept, and an age may be
// that of a few scrapes ago.
#pragma once

#include "actors/log_status.hpp"
#include "api/queues.hpp"
#include "node/metrics/computed_gauge.hpp"
#include "node/metrics/lag_reader.hpp"

namespace pessoa::node {

class queue_metrics {
public:
  queue_metrics(lag_reader reader, metrics_registry& registry)
      : reader_(std::move(reader)), registry_(registry) {}

  // Updates the series, on the reader's loop. All are dropped without a controller, and after a timeout.
  kj::Promise<void> look();

private:
  struct topic_state { // sums over its partitions
    int64_t ready = 0, delayed = 0, held = 0, dying = 0, dead = 0, expired = 0;
    lag_reader::ranges unread;
    lag_reader::ranges pending; // from the oldest record that is unfinished or unread
    // -- with index.due ---
    int64_t overdue = 0, scheduled_unread = 0;
    timestamp first_overdue = actors::no_record_follows;
    std::map<lag_reader::place, timestamp> due_times; // of the first pending records
    bool has_extents = true, has_positions = true;

    // Returns what to ask the partition's index, if it has one. None: the queue has no position.
    std::optional<count_jobs> add(const api::queue_partition_report& partition,
                                  const share_settings& settings, const lag_reader::extents& logs);
    void add_jobs(const lag_reader::place& first_pending, const result<job_counts_by_time>& counts);
  };
  struct queue_state {
    int32_t workers = 0;
    std::map<std::string, topic_state> topics = {};
  };
  using queue_states = std::map<std::string, queue_state>;
  struct topic_series {
    computed_gauge records, seconds, ready, delayed, held, dying, dead, expired;
    timestamp oldest = no_timestamp; // pending record, as of the last look at all partitions
  };
  struct queue_series {
    computed_gauge workers;
    std::map<std::string, topic_series> topics;
  };

  kj::Promise<void> look_at(const protocol::groups_listed& groups);
  kj::Promise<void> measure(std::map<std::string, api::queue_report> reports);
  kj::Promise<void> find_times(std::shared_ptr<queue_states> now);
  void show(const queue_states& now);
  [[nodiscard]] std::optional<timestamp> oldest_time(const topic_state& now) const;
  void show_lag(topic_series& series, const metric_labels& labels, const topic_state& now);
  void show_counts(topic_series& series, const metric_labels& labels, const topic_state& now);

  lag_reader reader_;
  metrics_registry& registry_;
  std::map<std::string, queue_series> shown_;
};

} // namespace pessoa::node
