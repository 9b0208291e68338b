#include "kafka/handlers/handler.hpp"

#include "schema/limits.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::kafka {

result<const actors::topic_route*> exchange::topic_for(const api::needs& operation,
                                                       const actors::routing_snapshot& routes,
                                                       const std::string& name) const {
  PESSOA_CHECK(api::permit(to(), operation, resource_kind::topic, name));
  return routes.topic_named(name);
}

int16_t exchange::denial_of(const api::needs& operation, resource_kind kind, std::string_view name) const {
  const auto allowed = api::permit(to(), operation, kind, name);
  return allowed ? int16_t{0} : number_of(allowed.error().code);
}

int32_t exchange::allowed_of(int32_t offered, resource_kind kind, std::string_view name) const {
  for (int each = 0; each <= static_cast<int>(access_operation::idempotent_write); ++each)
    if ((offered & bit(each)) != 0 && !to().may(static_cast<access_operation>(each), kind, name))
      offered &= ~bit(each);
  return offered;
}

instant exchange::deadline_in(int32_t ms) const {
  return to().deadline_in(static_cast<uint32_t>(std::max(ms, 0)));
}

instant exchange::deadline_of_change(int32_t ms) const { return deadline_in(std::max(ms, 1000)); }

answer closing(error why) {
  answer out;
  out.close = std::move(why);
  return out;
}

kj::Promise<answer> in_room(exchange x, std::function<answer()> build, int tries) {
  auto made = build();
  if (!made.message || made.message->size <= unreserved_reply_bytes_max) return made;
  if (auto place = x.to().reserve_reply(made.message->size)) {
    made.charges.push_back(std::move(place));
    return made;
  }
  if (tries <= 1)
    return closing({ec::overloaded, "an answer of " + std::to_string(made.message->size)
                                        + " bytes exceeds the free memory for responses"});
  return x.to().after(reply_memory_pause).then([x, build = std::move(build), tries]() mutable {
    return in_room(x, std::move(build), tries - 1);
  });
}

result<void> check_partition_count(size_t count, size_t limit) {
  if (count <= limit) return {};
  return {ec::malformed_message, "the request names " + std::to_string(count) + " partitions; at most "
                                     + std::to_string(limit) + " are allowed"};
}

std::optional<partition_key> partition_of(const actors::topic_route* topic, int32_t index) {
  if (topic == nullptr || topic->find(partition_id{index}) == nullptr) return std::nullopt;
  return partition_key{topic->id, partition_id{index}};
}

std::optional<host_port> listener_address(const exchange& x, const node_registered& node) {
  std::string_view address = node.kafka;
  if (const auto& name = x.options->listener; !name.empty()) {
    const auto found = node.kafka_listeners.find(name);
    if (found == node.kafka_listeners.end()) return std::nullopt;
    address = found->second;
  }
  auto parsed = parse_host_port(address);
  return parsed ? std::optional{std::move(*parsed)} : std::nullopt;
}

std::vector<broker_address> broker_addresses(const exchange& x, const actors::routing_snapshot& routes) {
  std::vector<broker_address> out;
  for (auto& [id, node] : routes.nodes) {
    auto& known = node.registration;
    if (id == x.to().self()) {
      // This node is reachable at the address that the client has just used.
      out.push_back({id, x.options->advertised.value_or(x.from->reached), known.rack});
    } else if (node.fenced) {
      continue; // tools that ask every broker, as for all groups, would wait for it in vain
    } else if (auto at = listener_address(x, known)) {
      out.push_back({id, std::move(*at), known.rack});
    }
  }
  return out;
}

bool is_among(const std::vector<broker_address>& brokers, node_id node) {
  return std::any_of(brokers.begin(), brokers.end(), [node](auto& b) { return b.node == node; });
}

} // namespace pessoa::kafka
