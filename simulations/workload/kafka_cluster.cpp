#include "simulations/workload/kafka_cluster.hpp"

#include "kafka/codec/promises.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr int16_t first_fetch_with_rack = 11, first_fetch_with_endpoints = 16;
constexpr int16_t out_of_range_number = 1;
constexpr int16_t not_leader = 6, fenced_leader_epoch = 74;

} // namespace

kafka_cluster::kafka_cluster(program& in, const history& past, kafka_session_options options)
    : program_(in), rack_(in.of().net().sites().rack_of_client(in.of().seed(), in.name())),
      metadata_age_(options.metadata_age) {
  if (names_rack()) options.lowest.emplace(kafka::api_key::fetch, first_fetch_with_rack);
  for (auto& promise : kafka::api_promises) {
    auto lowest = std::max(promise.versions.min, least_version(promise.key, options.nodes.size() > 1));
    if (auto own = options.lowest.find(promise.key); own != options.lowest.end())
      lowest = std::max(lowest, own->second);
    const auto known = options.highest.find(promise.key);
    const auto highest = known == options.highest.end() ? promise.versions.max : known->second;
    wishes_[promise.key] = static_cast<int16_t>(between(in.of().random().knobs, lowest, highest));
  }
  if (wishes_.at(kafka::api_key::fetch) >= kafka::first_fetch_with_topic_ids) {
    auto& metadata = wishes_.at(kafka::api_key::metadata);
    metadata = std::max(metadata, kafka::first_metadata_with_topic_ids);
  }
  options.versions = wishes_;
  for (auto& node : options.nodes) {
    sessions_.push_back(std::make_unique<kafka_session>(in, past, options, node, view_));
    sessions_.back()->on_up = [this] {
      if (on_up) on_up();
    };
  }
}

void kafka_cluster::begin() {
  for (auto& session : sessions_)
    session->begin();
}

kafka_session* kafka_cluster::any() const {
  auto found = std::find_if(sessions_.begin(), sessions_.end(), [](auto& session) { return session->up(); });
  return found == sessions_.end() ? nullptr : found->get();
}

kafka_session* kafka_cluster::leader_of(const place& at) const {
  const auto* known = view_->leader_of(at);
  return known == nullptr ? nullptr : session_with(known->leader);
}

kafka_session* kafka_cluster::replica_of(const place& at) {
  const auto found = read_replicas_.find(at);
  if (found == read_replicas_.end() || view_->leader_of(at) == nullptr) return leader_of(at);
  if (auto* session = session_with(found->second.node);
      session != nullptr && program_.of().now() < found->second.expires)
    return session;
  read_replicas_.erase(found);
  return leader_of(at);
}

kafka_session* kafka_cluster::session_with(int32_t node) const {
  const auto broker = view_->brokers.find(node);
  if (broker == view_->brokers.end()) return nullptr;
  for (auto& session : sessions_)
    if (session->node() == broker->second) return session->up() ? session.get() : nullptr;
  return nullptr;
}

size_t kafka_cluster::place_of(const kafka_session& session) const {
  auto found =
      std::find_if(sessions_.begin(), sessions_.end(), [&](auto& one) { return one.get() == &session; });
  return static_cast<size_t>(found - sessions_.begin());
}

void kafka_cluster::refresh() {
  for (size_t i = 0; i < sessions_.size(); ++i) {
    auto& next = *sessions_[asked_++ % sessions_.size()];
    if (next.up()) return next.refresh();
  }
}

// `endpoints` is null where the version has none.
template <class Partition, class Endpoints>
void kafka_cluster::follow_hint(kafka_session& from, const place& at, const Partition& told,
                                const Endpoints* endpoints) {
  auto& hint = told.current_leader;
  if (hint.leader_id < 0) return;
  if (told.error_code != not_leader && told.error_code != fenced_leader_epoch)
    return from.wrong("a leader hint comes with error " + std::to_string(told.error_code));
  if (endpoints != nullptr) {
    auto found = std::find_if(endpoints->begin(), endpoints->end(),
                              [&](auto& endpoint) { return endpoint.node_id == hint.leader_id; });
    if (found == endpoints->end()) return from.wrong("a leader hint comes without the leader's address");
    host_port address{found->host, static_cast<uint16_t>(found->port)};
    if (std::none_of(sessions_.begin(), sessions_.end(), [&](auto& one) { return one->node() == address; }))
      return from.wrong("a leader hint names " + to_string(address) + ", where nobody listens");
    view_->brokers[hint.leader_id] = address;
  }
  if (view_->learn_leader(at, hint.leader_id, hint.leader_epoch)) PESSOA_PROBE("kafka_leader_hint_followed");
}

std::set<place> kafka_cluster::followed_at(const kafka_session& session) const {
  std::set<place> out;
  for (const auto& [at, replica] : read_replicas_)
    if (session_with(replica.node) == &session && leader_of(at) != &session) out.insert(at);
  return out;
}

// The fetch has named the leader's epoch, so a node that has become the leader since judges no offset either.
void kafka_cluster::follow_redirect(kafka_session& from, const place& at,
                                    const kafka::fetch_response::topic::partition& told, bool is_follower) {
  if (is_follower && (told.error_code == out_of_range_number || told.diverging_epoch.epoch >= 0))
    return program_.of().fail(positions,
                              joined(program_.name(), ", ", at.topic, "[", at.partition,
                                     "]: the follower at ", from.node().host, " rejects its offset"));
  if (told.error_code != 0) return return_to_leader(at);
  const auto named = told.preferred_read_replica;
  if (named < 0) return;
  const auto is_elsewhere = [&](const node_place& node) {
    return node.id() == node_id{named} && node.settings().rack != rack_;
  };
  // A follower may name the leader, wherever that is.
  if (!names_rack() || (!is_follower && std::ranges::any_of(program_.of().nodes(), is_elsewhere)))
    return from.wrong(joined("a consumer in rack '", rack_, "' is sent on to node ", named));
  PESSOA_PROBE("kafka_read_replica_followed");
  read_replicas_[at] = {named, program_.of().now() + metadata_age_};
}

kj::Promise<result<kafka::fetch_response>> kafka_cluster::fetch(kafka_session& to,
                                                                kafka::fetch_request asked) {
  auto version = to.version<kafka::fetch_request>();
  std::map<topic_id, std::string> names;
  asked.rack_id = rack_;
  for (auto& topic : asked.topics) {
    topic.topic_id = view_->topics.at(topic.topic).id;
    for (auto& partition : topic.partitions)
      if (const auto* known = view_->leader_of({topic.topic, partition.partition});
          known != nullptr && names_rack())
        partition.current_leader_epoch = known->epoch;
  }
  for (const auto& [name, topic] : view_->topics) // a session has more than the request names
    names.emplace(topic.id, name);
  return to.ask(asked, asked.max_wait_ms * millisecond)
      .then([this, &to, version, names = std::move(names),
             followed = followed_at(to)](result<kafka::fetch_response> got) {
        if (!got) {
          for (const auto& at : followed)
            return_to_leader(at);
          return got;
        }
        auto* endpoints = version >= first_fetch_with_endpoints ? &got->node_endpoints : nullptr;
        for (auto& topic : got->topics) {
          if (version >= kafka::first_fetch_with_topic_ids) {
            PESSOA_PROBE("kafka_fetch_by_topic_id");
            if (auto name = names.find(topic.topic_id); name != names.end())
              topic.topic = name->second;
            else
              to.wrong("Fetch answers with a topic id that the client does not know");
          }
          for (auto& partition : topic.partitions) {
            const place at{topic.topic, partition.partition_index};
            follow_hint(to, at, partition, endpoints);
            follow_redirect(to, at, partition, followed.contains(at));
          }
        }
        return got;
      });
}

kj::Promise<result<kafka::produce_response>> kafka_cluster::produce(kafka_session& to,
                                                                    const kafka::produce_request& asked) {
  return to.ask(asked).then([this, &to](result<kafka::produce_response> got) {
    if (!got) return got;
    for (auto& topic : got->topics)
      for (auto& partition : topic.partitions)
        follow_hint(to, {topic.name, partition.index}, partition, &got->node_endpoints);
    return got;
  });
}

} // namespace pessoa::sim
