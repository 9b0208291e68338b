// A Kafka client's way to a cluster: a session with each node, all of them kept up, and what they have told together.
//
// Requests for a partition go to its leader; those that any node can answer go to one that is connected. In a cluster with
// racks the client names one, and fetches as Java's consumer does: from the replica that the leader has named, until an
// error, a lost connection, or the age of its metadata.
#pragma once

#include "simulations/workload/kafka_session.hpp"

#include <functional>
#include <memory>
#include <set>
#include <vector>

namespace pessoa::sim {

class kafka_cluster {
public:
  static constexpr const char* positions = "followers_keep_positions";
  static constexpr const char* positions_about =
      "a follower never tells a consumer that its offset is out of range, or that its log has diverged";

  // Draws the versions that the client would like to speak.
  kafka_cluster(program& in, const history& past, kafka_session_options options);

  std::function<void()> on_up; // one more node is connected
  void begin();                // inside the loop

  [[nodiscard]] const std::vector<std::unique_ptr<kafka_session>>& sessions() const { return sessions_; }
  // One that is connected; null: none is.
  [[nodiscard]] kafka_session* any() const;
  // The version that it speaks with every node.
  template <class Request>
  [[nodiscard]] int16_t wish() const {
    return wishes_.at(Request::message_key);
  }
  // The one to the leader; null: the leader is unknown, or not connected.
  [[nodiscard]] kafka_session* leader_of(const place& at) const;
  // The one to fetch from: that of the read replica, or else leader_of().
  [[nodiscard]] kafka_session* replica_of(const place& at);
  void return_to_leader(const place& at) { read_replicas_.erase(at); }
  [[nodiscard]] bool names_rack() const { return !rack_.empty(); }
  [[nodiscard]] size_t place_of(const kafka_session& session) const; // in sessions()
  [[nodiscard]] const kafka_view& view() const { return *view_; }
  // Something was not where it should be: asks for metadata again, soon, one node after the other.
  void refresh();

  // Both follow the leader hints in the answer. Topics have names in the request and in the answer, also where the version
  // sends ids. Requires: `to` is up, and the view has the topics.
  kj::Promise<result<kafka::fetch_response>> fetch(kafka_session& to, kafka::fetch_request asked);
  kj::Promise<result<kafka::produce_response>> produce(kafka_session& to,
                                                       const kafka::produce_request& asked);

private:
  struct read_replica {
    int32_t node = -1;
    world_time expires = 0;
  };

  [[nodiscard]] kafka_session* session_with(int32_t node) const; // null: unknown, or not connected
  // The partitions that are read there from a follower, as far as the client knows.
  [[nodiscard]] std::set<place> followed_at(const kafka_session& session) const;
  void follow_redirect(kafka_session& from, const place& at,
                       const kafka::fetch_response::topic::partition& told, bool is_follower);
  template <class Partition, class Endpoints>
  void follow_hint(kafka_session& from, const place& at, const Partition& told, const Endpoints* endpoints);

  program& program_;
  const std::string rack_;
  const world_time metadata_age_;
  std::map<place, read_replica> read_replicas_;
  std::map<kafka::api_key, int16_t> wishes_;
  std::shared_ptr<kafka_view> view_ = std::make_shared<kafka_view>();
  std::vector<std::unique_ptr<kafka_session>> sessions_;
  size_t asked_ = 0;
};

} // namespace pessoa::sim
