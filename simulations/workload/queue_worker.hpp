// A worker of a queue that speaks Kafka's protocol, as Java's share consumer does: heartbeats to the coordinator, and a
// share session with each leader, in which one request is in flight.
//
// It accepts most records, releases or rejects some, and is slow with a few, with or without renewing their locks.
#pragma once

#include "simulations/workload/queue_connection.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::sim {

struct acknowledged_job {
  job_id id;
  job_verdict says = job_verdict::accept;
  queue_moment asked; // for its delivery
};

class queue_worker {
public:
  // Inside the loop of `in`, which outlives it.
  queue_worker(program& in, const history& past, queue_history& jobs);

  // Forgets all, and goes on under a new member id. The caller resets its connections.
  void restart();
  // Closes its sessions, leaves the queue, and restarts.
  void close() { closing_ = true; }
  // From now on it accepts everything at once.
  void hurry();

private:
  struct held_job {
    job_verdict says = job_verdict::accept;
    world_time due = 0;
    std::optional<world_time> renewal = {}; // the next one
    queue_moment asked = {};
  };
  struct share_session {
    int32_t epoch = 0;
    std::set<place> partitions;
  };
  using verdicts = std::map<place, std::vector<acknowledged_job>>;
  // A request in flight.
  struct exchange {
    kafka_session* with = nullptr;
    uint64_t life = 0;
    queue_moment asked;
    verdicts acknowledged;
    int32_t records_max = 0;
  };

  void heartbeat();
  world_time take_heartbeat(kafka_session& from, const kafka::share_group_heartbeat_response& got);
  void leave();

  void serve(kafka_session& node);
  void serve_after(kafka_session& node, world_time pause);
  std::set<place> led_by(const kafka_session& node);
  verdicts take_due(kafka_session& node);
  template <class Request>
  Request begin_request(const exchange& sent, int32_t epoch);
  void acknowledge(kafka_session& node, verdicts due, int32_t epoch);
  void fetch(kafka_session& node, verdicts due, const std::set<place>& wanted);

  template <class Response>
  bool take_session_result(const exchange& sent, const result<Response>& got);
  void take_verdict_result(const exchange& sent, const place& at, int16_t code);
  size_t take_fetched(const exchange& sent, const kafka::share_fetch_response& got);
  size_t take_records(const exchange& sent, queue_moment answered, const place& at,
                      const kafka::share_fetch_response_partition& got);
  held_job draw_job(const job_id& id);

  [[nodiscard]] std::string member() const;
  [[nodiscard]] std::string topic_named(const topic_id& id) const;
  [[nodiscard]] random_source& random() { return program_.of().random().workload; }

  program& program_;
  queue_history& history_;
  kafka_cluster cluster_;
  queue_coordinator coordinator_{program_, cluster_};
  // Unlike Java's, it acknowledges records at their next leader, and over its next connection.
  bool keeps_jobs_ = false;
  uint64_t life_ = 1;
  int32_t member_epoch_ = 0;
  std::vector<kafka::share_group_heartbeat_response_topic> assigned_;
  std::map<std::string, topic_id> topic_ids_;
  std::map<size_t, share_session> sessions_; // by kafka_cluster::place_of()
  std::map<job_id, std::pair<const kafka_session*, held_job>> held_;
  bool closing_ = false, hurries_ = false;
};

} // namespace pessoa::sim
