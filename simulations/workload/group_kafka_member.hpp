// A member of a consumer group that speaks Kafka's protocol, as strict as such clients are: it finds the coordinator, joins, asks
// where the group stands, reads, and commits what it has processed.
//
// In the classic protocol one member assigns, and all of them rebalance eagerly (everything is given up before they join) or
// cooperatively. In the newer one (KIP-848) the coordinator assigns, and members follow by their heartbeats
// (group_kafka_follower.cpp). Groups and records have connections of their own: a request that waits for the group holds up
// nothing else.
#pragma once

#include "protocol/group/partition_shares.hpp"
#include "simulations/workload/group_history.hpp"
#include "simulations/workload/kafka_cluster.hpp"

#include <functional>

namespace pessoa::sim {

struct group_kafka_member_options {
  std::string group;
  kafka_session_options session;       // its topics are those that the group reads
  bool newer = false;                  // the protocol in which the coordinator assigns
  bool cooperative = false;            // in the classic one
  std::optional<std::string> instance; // a static member, whose place the next process with this name takes
  world_time session_timeout = 6 * second, rebalance_timeout = 10 * second;
  world_time heartbeats_apart = 300 * millisecond, commits_apart = 500 * millisecond;
  world_time pause_mean = 30 * millisecond; // between two fetches
  uint32_t looks_percent = 10; // of the heartbeats: asks how far the whole group has come, instead
  bool only_looks = false;     // no member, but a program that watches the group
  bool commits_moved = false;  // repeats its last commits for partitions that are another member's by now
  int32_t max_wait_ms = 100, bytes_max = 1 << 20;
};

class group_kafka_member {
public:
  // `in` is its own program; its end is that of a process that is killed.
  group_kafka_member(program& in, history& past, group_history& group, group_kafka_member_options options);

  // The versions that the newer protocol needs, and those that static members do.
  static std::map<kafka::api_key, int16_t> lowest_to_follow(), lowest_to_stay();

  void start(); // inside the loop
  // Commits, leaves the group, and then calls `gone`, inside the loop.
  void leave(std::function<void()> gone) { gone_ = std::move(gone); }
  [[nodiscard]] bool is_replaced() const { return is_replaced_; }
  // Only a JoinGroup without a member id may take the instance id from another process.
  [[nodiscard]] bool joined_anew_since(world_time time) const {
    return joins_anew_ || joined_anew_at_ >= time;
  }

private:
  struct part {
    int64_t next = -1, committed = -1; // -1: not known yet
  };
  using parts = std::map<protocol::topic_part, part>;

  // -- the group: one request after the other, each step says how long to rest after it ---
  void go_on(world_time rest);
  kj::Promise<world_time> step();
  kj::Promise<world_time> find();
  kj::Promise<world_time> join(kafka_session& to);
  kj::Promise<world_time> joined(const kafka::join_group_response& got);
  kj::Promise<world_time> sync(kafka_session& to, std::vector<kafka::sync_group_request_assignment> assigned);
  kj::Promise<world_time> assigned(byte_view assignment);
  kj::Promise<world_time> ask_where(kafka_session& to, const std::vector<protocol::topic_part>& about);
  kj::Promise<world_time> watch(kafka_session& to);
  kj::Promise<world_time> heartbeat(kafka_session& to);
  kj::Promise<world_time> commit(kafka_session& to, const std::vector<protocol::topic_part>& of);
  // Returns their partitions. The coordinator must answer 0 and store nothing, so the history is not told of them.
  std::vector<place> add_stale_commits(kafka::offset_commit_request& asked) const;
  kj::Promise<world_time> say_goodbye(kafka_session& to);
  std::vector<kafka::sync_group_request_assignment> share(const kafka::join_group_response& got);
  // -- the newer protocol ---
  kj::Promise<world_time> follow(kafka_session& to);
  kj::Promise<world_time> beat(kafka_session& to, int32_t epoch);
  kj::Promise<world_time> heard(const kafka::consumer_group_heartbeat_response& got);
  // nullopt: the id of a topic is not known yet.
  std::optional<protocol::topic_parts>
  named(const kafka::consumer_group_heartbeat_response_assigned& assignment);

  // Does what an error asks for: joins again, or looks for the coordinator.
  world_time react(const char* to, int16_t code);
  world_time look_elsewhere();
  void rejoin() { joins_ = true; }
  void lose_place();
  [[nodiscard]] kafka_session* coordinator() const;
  [[nodiscard]] int32_t partitions_of(const std::string& topic) const;
  [[nodiscard]] std::vector<protocol::topic_part> all() const; // that it reads
  [[nodiscard]] std::vector<protocol::topic_part> without_place() const;
  [[nodiscard]] std::vector<protocol::topic_part> everything() const; // of its topics

  // -- records ---
  void read_on();
  kj::Promise<void> fetch_from(size_t session);
  void take(const protocol::topic_part& at, part& from, const kafka::fetch_response::topic::partition& got);

  [[nodiscard]] random_source& random() { return program_.of().random().workload; }
  [[nodiscard]] world_time backoff() { return around(random(), options_.session.backoff_mean); }

  program& program_;
  history& history_;
  group_history& group_;
  const group_kafka_member_options options_;
  std::optional<host_port> coordinator_;
  std::string id_;
  int32_t generation_ = -1;
  bool joins_ = true, leads_ = false;
  bool joins_anew_ = false;                  // a JoinGroup without a member id is in flight
  std::optional<world_time> joined_anew_at_; // when the last one ended
  bool is_replaced_ = false;                 // another process has its instance id
  // The newer protocol: what the next heartbeat says, and topics by their ids.
  bool says_all_ = true, has_let_go_ = false;
  std::map<topic_id, std::string> names_;
  std::map<std::string, int32_t> sizes_; // of the topics, when it assigned them
  parts parts_;                          // that it reads
  std::map<protocol::topic_part, int64_t> last_commits_;
  world_time committed_at_ = 0;
  std::function<void()> gone_;
  kafka_cluster groups_, records_; // last: their end gives up all tasks
};

} // namespace pessoa::sim
