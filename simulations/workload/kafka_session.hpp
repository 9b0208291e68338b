// A Kafka client's session with one node: the connection, the common versions, and the metadata.
// kafka_cluster.hpp has one session for each node.
//
// After each connect it asks ApiVersions and Metadata as real clients do, then calls on_up; when the link is lost it calls
// on_down, waits and connects again, for ever. The versions that a client would like are lowered to what the node offers.
#pragma once

#include "simulations/workload/history.hpp"
#include "simulations/workload/kafka_link.hpp"

#include <functional>
#include <map>
#include <memory>

namespace pessoa::sim {

// The lowest version that these clients can use at all: batches of version 2, ListOffsets with one offset. Of several nodes
// they must know whose word is older, for which Metadata has to tell the epochs of leaders.
int16_t least_version(kafka::api_key key, bool several);

struct kafka_session_options {
  std::vector<std::string> topics;
  std::vector<host_port> nodes{{"10.0.0.1", 9092}}; // of the cluster: their Kafka listeners
  world_time connect_timeout = second;
  world_time request_timeout = 2 * second;
  world_time backoff_mean = 100 * millisecond;
  world_time metadata_age = 10 * second;      // after which it is asked for again
  std::map<kafka::api_key, int16_t> versions; // that the client would like to speak
  std::map<kafka::api_key, int16_t> lowest; // that it can use at all, where that is more than least_version()
  std::map<kafka::api_key, int16_t> highest; // that it knows, where that is less than the newest
};

// A client's metadata from all nodes. Of a partition it never goes back to an older epoch.
struct kafka_view {
  struct partition {
    int16_t error = 0;
    int32_t leader = -1, epoch = -1;
  };
  struct topic {
    topic_id id; // all zeros when the version says none
    std::vector<partition> partitions;
  };
  std::map<std::string, topic> topics;
  std::map<int32_t, host_port> brokers;

  void learn(const std::string& name, topic told);
  // A leader hint; it counts only if its epoch is newer. Returns whether it did.
  bool learn_leader(const place& at, int32_t leader, int32_t epoch);
  // Null: not known, or without a leader now.
  [[nodiscard]] const partition* leader_of(const place& at) const;
};

class kafka_session {
public:
  // With the node at `node`. Lives as long as its program; `past` knows which topics were dropped.
  kafka_session(program& in, const history& past, kafka_session_options options, host_port node,
                std::shared_ptr<kafka_view> view);
  ~kafka_session();
  KJ_DISALLOW_COPY(kafka_session);

  std::function<void()> on_up, on_down;
  void begin(); // inside the loop

  [[nodiscard]] bool up() const { return up_; }
  // Requires: up().
  template <class Request>
  kj::Promise<result<kafka_answer_of<Request>>> ask(const Request& asked, world_time extra = 0) {
    return link_->ask(asked, version<Request>(), extra);
  }
  // The version used with this node. Requires: up().
  template <class Request>
  [[nodiscard]] int16_t version() const {
    return versions_.at(Request::message_key);
  }

  // Something was not where it should be: asks for metadata again, soon.
  void refresh();

  [[nodiscard]] const host_port& node() const { return node_; }
  [[nodiscard]] random_source& random() { return program_.of().random().workload; }
  // Something that no honest client may be told.
  void wrong(const std::string& what);

private:
  kj::Promise<void> live();
  kj::Promise<void> greet();
  kj::Promise<void> ask_versions();
  kj::Promise<void> ask_metadata();
  void read_versions(const kafka::api_versions_response& got);
  bool read_metadata(const kafka::metadata_response& got);
  kafka::metadata_request metadata_question();

  program& program_;
  const history& history_;
  const kafka_session_options options_;
  const host_port node_;
  const std::shared_ptr<kafka_view> view_;
  std::map<kafka::api_key, int16_t> versions_;
  std::unique_ptr<kafka_link> link_;
  bool up_ = false, asking_ = false;
  uint64_t connection_ = 0; // of which an answer is
};

} // namespace pessoa::sim
