// Metadata: brokers, topics, leaders. By name, by id (12), or all; topics come into being when they are asked for, where the
// node and the request allow it. How answers speed up a client's failover: docs/internals/protocols/links.md.
#include "kafka/handlers/handlers.hpp"
#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::kafka {

namespace {

using topic_entry = metadata_response::topic;

// After a link has broken, answers wait this long at most for the leaders that replace the node behind it.
constexpr duration failover_wait_max = std::chrono::milliseconds{500};
constexpr duration failover_poll = std::chrono::milliseconds{5};
// A client may notice a leader's end, and ask, before this node has seen its own link to the leader break.
constexpr duration link_break_lag_max = std::chrono::milliseconds{20};
// librdkafka forgets a partition's new leader if the same answer drops the old one from the brokers.
constexpr duration fenced_listing_max = std::chrono::seconds{2};
// An answer about an unknown topic waits this long at most for metadata that the node has received and not yet applied.
constexpr duration metadata_wait_max = std::chrono::seconds{2};

// One topic that was asked for, by name or by id.
struct wanted {
  std::optional<std::string> name;
  topic_id id;
  friend auto operator<=>(const wanted&, const wanted&) = default;
};

struct metadata_question {
  bool all = false;
  std::vector<wanted>
      topics; // each once, in the order of the request: one name a thousand times is one answer
  bool create = false;
  bool topic_rights = false, cluster_rights = false;
  bool omit_self = false;
};

metadata_question read(const exchange& x, const metadata_request& asked) {
  metadata_question out;
  out.all = !asked.topics || (x.version == 0 && asked.topics->empty());
  out.create = asked.allow_auto_topic_creation;
  out.topic_rights = asked.include_topic_authorized_operations;
  out.cluster_rights = asked.include_cluster_authorized_operations;
  if (out.all) return out;
  std::set<wanted> seen;
  for (auto& topic : *asked.topics) {
    wanted next{topic.name, topic.topic_id};
    // Beside an id some clients send no name, others an empty one. Before version 12 there are no questions by id.
    if (x.version >= 12 && !next.id.is_nil())
      next.name.reset();
    else if (next.name)
      next.id = {};
    if (seen.insert(next).second) out.topics.push_back(std::move(next));
  }
  return out;
}

// A failover takes so much longer between sites.
duration failover_distance(const api::front& to) {
  const auto routes = to.routes();
  const auto own = routes->nodes.find(to.self());
  if (own == routes->nodes.end()) return duration{0};
  return 6 * std::chrono::milliseconds{own->second.registration.round_trip_ms};
}

std::set<node_id> links_broken_within(const api::front& to, duration span) {
  std::set<node_id> out;
  for (auto& [node, at] : to.broken_links())
    if (to.time().now() - at < span + failover_distance(to)) out.insert(node);
  return out;
}

// Whether a partition in question is about to get a usable leader. Told the dead one, or none, librdkafka asks
// again only a second later.
bool fails_over(const api::front& to, const metadata_question& q) {
  auto broken = links_broken_within(to, failover_wait_max);
  auto routes = to.routes();
  if (broken.empty() || routes->links.isolated) return false;
  auto changes = [&](const actors::topic_route* topic) {
    if (topic == nullptr) return false;
    for (auto& partition : topic->partitions) {
      const bool opening = partition.leader == to.self() && partition.local == nullptr && !partition.offline;
      if (opening || broken.contains(partition.leader)) return true;
    }
    return false;
  };
  if (q.all)
    for (auto& [id, topic] : routes->topics)
      if (changes(topic.get())) return true;
  return std::ranges::any_of(q.topics, [&](const wanted& topic) {
    return changes(topic.name ? routes->find(*topic.name) : routes->find(topic.id));
  });
}

// Whether the request may be librdkafka's reaction to a failure that this node is about to notice. Other clients ask again soon.
bool may_precede_failover(const exchange& x, const metadata_question& q) {
  if (!x.from->is_librdkafka()) return false;
  const auto& to = x.to();
  if (!links_broken_within(to, failover_wait_max).empty()) return false;
  const auto routes = to.routes();
  return std::ranges::any_of(q.topics, [&](const wanted& asked) {
    const auto* topic = asked.name ? routes->find(*asked.name) : routes->find(asked.id);
    if (topic == nullptr) return false;
    for (const auto& partition : topic->partitions)
      if (partition.leader != to.self() && partition.isr.size() > 1) return true;
    return false;
  });
}

// Nodes that were fenced a moment ago. Tools that go on to ask every broker name no topics, and are not told of them.
std::vector<broker_address> departing_brokers(const exchange& x, const metadata_question& q,
                                              const actors::routing_snapshot& routes) {
  std::vector<broker_address> out;
  if (q.topics.empty()) return out;
  auto& to = x.to();
  auto broken = links_broken_within(to, fenced_listing_max);
  for (auto& [id, node] : routes.nodes) {
    if (id == to.self() || !node.fenced || !(broken.contains(id) || (node.left && node.linked))) continue;
    if (auto at = listener_address(x, node.registration))
      out.push_back({id, std::move(*at), node.registration.rack});
  }
  return out;
}

class answer_builder {
public:
  answer_builder(const exchange& x, const metadata_question& q, const api::creation_errors& failed)
      : exchange_(x), q_(q), failed_(failed), routes_(x.to().routes()),
        brokers_(broker_addresses(x, *routes_)) {
    if (q.omit_self) omit_own_side();
  }

  metadata_response build() {
    metadata_response out;
    auto listed = brokers_;
    // Its replacement may have its address. librdkafka keeps one broker per address, and would switch between the two ids.
    for (auto& broker : departing_brokers(exchange_, q_, *routes_))
      if (std::ranges::count(listed, broker.at, &broker_address::at) == 0)
        listed.push_back(std::move(broker));
    for (auto& broker : listed) {
      auto& entry = out.brokers.emplace_back();
      entry.node_id = broker.node.value();
      entry.host = broker.at.host;
      entry.port = broker.at.port;
      if (!broker.rack.empty()) entry.rack = broker.rack;
    }
    out.cluster_id = to_string(routes_->cluster);
    out.controller_id = reachable(routes_->controller) ? routes_->controller.value() : -1;
    if (q_.cluster_rights)
      out.cluster_authorized_operations = exchange_.allowed_of(cluster_operations, resource_kind::cluster);
    if (q_.all)
      for (auto& [id, route] : routes_->topics)
        if (exchange_.sees_topic(route->name)) out.topics.push_back(describe(*route));
    for (auto& topic : q_.topics)
      out.topics.push_back(find(topic));
    return out;
  }

private:
  // Without a majority, the nodes that this one still reaches are cut off with it, such as the others of its site.
  // A client that was told of them would stay among them.
  void omit_own_side() {
    const auto is_linked = [&](node_id id) {
      const auto found = routes_->nodes.find(id);
      return found != routes_->nodes.end() && found->second.linked;
    };
    const auto is_near = [&](const broker_address& broker) { return is_linked(broker.node); };
    std::erase_if(brokers_, [&](auto& broker) { return broker.node == exchange_.to().self(); });
    if (2 * std::ranges::count_if(routes_->voters, is_linked) <= std::ssize(routes_->voters)
        && !std::ranges::all_of(brokers_, is_near))
      std::erase_if(brokers_, is_near);
  }

  topic_entry find(const wanted& topic) {
    if (topic.name) {
      if (const auto denied = exchange_.denial_of(api::rights::see_topic, resource_kind::topic, *topic.name))
        return missing(topic, denied);
      if (auto* route = routes_->find(*topic.name)) return describe(*route);
      return missing(topic, exchange_.number_of(why_missing(*topic.name)));
    }
    if (exchange_.version < 12) return missing({"", topic.id}, +number::invalid_request);
    if (auto* route = routes_->find(topic.id))
      return exchange_.sees_topic(route->name) ? describe(*route)
                                               : missing(topic, exchange_.number_of(ec::topic_denied));
    return missing(topic, exchange_.number_of(ec::unknown_topic_id));
  }
  ec why_missing(const std::string& name) const {
    if (auto valid = check_topic_name(name); !valid) return valid.error().code;
    if (auto found = failed_.find(name); found != failed_.end()) return found->second.code;
    return ec::unknown_topic;
  }
  topic_entry missing(const wanted& topic, int16_t code) const {
    topic_entry out;
    out.error_code = code;
    out.name = topic.name;
    out.topic_id = topic.id;
    return out;
  }

  topic_entry describe(const actors::topic_route& route) const {
    topic_entry out;
    out.name = route.name;
    out.topic_id = route.id;
    out.is_internal = is_internal_topic(route.name);
    if (q_.topic_rights)
      out.topic_authorized_operations =
          exchange_.allowed_of(topic_operations, resource_kind::topic, route.name);
    for (size_t i = 0; i < route.partitions.size(); ++i)
      out.partitions.push_back(describe(static_cast<int32_t>(i), route.partitions[i]));
    return out;
  }
  metadata_response::topic::partition describe(int32_t index, const actors::partition_route& route) const {
    metadata_response::topic::partition out;
    out.partition_index = index;
    out.leader_epoch = route.epoch.value();
    for (auto& node : route.replicas) {
      out.replica_nodes.push_back(node.value());
      bool here = node == exchange_.to().self();
      if (!reachable(node) || (here && route.offline)) out.offline_replicas.push_back(node.value());
    }
    for (auto& node : route.isr)
      out.isr_nodes.push_back(node.value());
    out.leader_id = route.leader.value();
    // A leader that is known and cannot be used: the client shall wait and ask again.
    bool closed = route.leader == exchange_.to().self() && (route.local == nullptr || q_.omit_self);
    auto leader = routes_->nodes.find(route.leader);
    bool down = leader != routes_->nodes.end() && (leader->second.fenced || q_.omit_self);
    if (route.leader == node_id{-1} || closed || (down && !reachable(route.leader)))
      out.error_code = +number::leader_not_available;
    else if (!reachable(route.leader))
      out.error_code = exchange_.version >= 6 ? +number::listener_not_found : +number::leader_not_available;
    if (out.error_code != 0) out.leader_id = -1;
    return out;
  }
  [[nodiscard]] bool reachable(node_id node) const { return is_among(brokers_, node); }

  const exchange& exchange_;
  const metadata_question& q_;
  const api::creation_errors& failed_;
  std::shared_ptr<const actors::routing_snapshot> routes_;
  std::vector<broker_address> brokers_;
};

kj::Promise<answer> answer_now(exchange x, metadata_question q, api::creation_errors failed) {
  return in_room(x, [x, q = std::move(q), failed = std::move(failed)] {
    return reply(x, answer_builder{x, q, failed}.build());
  });
}

kj::Promise<answer> answer_after_failover(exchange x, metadata_question q, instant deadline) {
  if (x.to().time().now() >= deadline || !fails_over(x.to(), q)) return answer_now(x, std::move(q), {});
  return x.to().after(failover_poll).then([x, q = std::move(q), deadline]() mutable {
    return answer_after_failover(x, std::move(q), deadline);
  });
}

kj::Promise<answer> answer_after_creation(exchange x, metadata_question q) {
  constexpr int32_t patience_ms = 10'000; // Metadata has no timeout of its own
  std::set<std::string> missing;
  if (q.create && x.to().auto_create()) {
    auto routes = x.to().routes();
    for (auto& topic : q.topics)
      if (topic.name && routes->find(*topic.name) == nullptr && check_topic_name(*topic.name).ok()
          && x.sees_topic(*topic.name))
        missing.insert(*topic.name);
  }
  if (missing.empty()) {
    const auto deadline = x.to().time().now() + failover_wait_max + failover_distance(x.to());
    if (!may_precede_failover(x, q)) return answer_after_failover(x, std::move(q), deadline);
    return x.to().after(link_break_lag_max).then([x, q = std::move(q), deadline]() mutable {
      return answer_after_failover(x, std::move(q), deadline);
    });
  }
  return x.to()
      .create_topics(std::move(missing), x.deadline_in(patience_ms))
      .then([x, q = std::move(q)](api::creation_errors failed) mutable {
        return answer_now(x, std::move(q), std::move(failed));
      });
}

// librdkafka fails the records that it has queued for a topic if one node knows the topic and the next does not.
bool may_miss_new_topic(const exchange& x, const metadata_question& q) {
  const auto routes = x.to().routes();
  const auto is_unknown = [&](const wanted& topic) {
    if (!topic.name) return routes->find(topic.id) == nullptr;
    return routes->find(*topic.name) == nullptr && x.sees_topic(*topic.name);
  };
  return std::ranges::any_of(q.topics, is_unknown) && !routes->links.isolated
         && routes->index < x.to().metadata_received();
}

kj::Promise<answer> answer_when_applied(exchange x, metadata_question q, instant deadline) {
  if (!may_miss_new_topic(x, q) || x.to().time().now() >= deadline)
    return answer_after_creation(x, std::move(q));
  return x.to().after(failover_poll).then([x, q = std::move(q), deadline]() mutable {
    return answer_when_applied(x, std::move(q), deadline);
  });
}

} // namespace

template <>
kj::Promise<answer> metadata_handler::handle(exchange x, metadata_request asked) {
  auto q = read(x, asked);
  if (auto how = x.to().take_redirect();
      how != api::redirect::none && broker_addresses(x, *x.to().routes()).size() > 1) {
    if (how == api::redirect::disconnect)
      return closing(
          {ec::not_leader, "this node is cut off from the others, so the client has to ask another"});
    q.omit_self = true;
  }
  return answer_when_applied(x, std::move(q), x.to().time().now() + metadata_wait_max);
}

} // namespace pessoa::kafka
