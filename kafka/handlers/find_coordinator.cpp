// FindCoordinator: which node looks after a group, or a transactional id.
#include "api/groups.hpp"
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/sliced_reply.hpp"

namespace pessoa::kafka {

namespace {

constexpr int8_t of_group = 0, of_transaction = 1;

using entry = find_coordinator_response::coordinator;

entry refused_entry(int16_t code, std::string text) {
  entry out;
  out.node_id = out.port = -1;
  out.error_code = code;
  out.error_message = std::move(text);
  return out;
}

// Whether this node would name itself, although it is cut off from the others.
bool is_cut_off_here(const std::string& group, std::string_view topic,
                     const actors::routing_snapshot& routes) {
  auto partition = api::find_group_partition(routes, group, topic);
  return partition && routes.cut_off(*partition->route);
}

// The coordinator of one group. Clients wait and ask again while there is none.
entry find(const std::string& group, std::string_view topic, const actors::routing_snapshot& routes,
           const std::vector<broker_address>& brokers) {
  if (is_cut_off_here(group, topic, routes))
    return refused_entry(+number::coordinator_not_available,
                         "this node is cut off from the others: ask another broker");
  auto partition = api::find_group_partition(routes, group, topic);
  auto leader = partition ? partition->route->leader : node_id{-1};
  for (auto& broker : brokers) {
    if (broker.node != leader) continue;
    entry out;
    out.node_id = leader.value();
    out.host = broker.at.host;
    out.port = broker.at.port;
    return out;
  }
  return refused_entry(+number::coordinator_not_available, "the partition that holds it has no leader yet");
}

kj::Promise<answer> finish(const exchange& x, const find_coordinator_request& asked,
                           const std::function<entry(const std::string&)>& find) {
  if (x.version >= 4) {
    auto find_one = [keys = asked.coordinator_keys, find](size_t index) {
      auto out = find(keys[index]);
      out.key = keys[index];
      return out;
    };
    return reply_in_slices<find_coordinator_response, entry>(x, asked.coordinator_keys.size(),
                                                             std::move(find_one));
  }
  auto found = find(asked.key);
  find_coordinator_response out;
  out.error_code = found.error_code;
  out.error_message = found.error_message;
  out.node_id = found.node_id;
  out.host = found.host;
  out.port = found.port;
  return reply(x, out);
}

} // namespace

template <>
kj::Promise<answer> find_coordinator_handler::handle(exchange x, find_coordinator_request asked) {
  auto type = x.version >= 1 ? asked.key_type : of_group;
  if (type != of_group && type != of_transaction)
    return finish(x, asked, [](const std::string&) {
      return refused_entry(+number::invalid_request, "there is no such type of coordinator");
    });
  const auto topic = type == of_group ? offsets_topic : transactions_topic;
  return x.to().ensure_internal_topic(topic).then(
      [x, topic, asked = std::move(asked)](result<void> made) -> kj::Promise<answer> {
        if (!made)
          return finish(x, asked, [x, made](const std::string&) {
            return refused_entry(x.number_of(made.error().code), client_text(made.error()));
          });
        auto routes = x.to().routes();
        auto cut_off = [&](const std::string& group) { return is_cut_off_here(group, topic, *routes); };
        // librdkafka repeats the question over the same connection, without asking for metadata.
        if ((x.version < 4 ? cut_off(asked.key) : std::ranges::any_of(asked.coordinator_keys, cut_off))
            && x.to().note_cut_off_request())
          return closing(
              {ec::not_leader, "this node is cut off from the others, so the client has to ask another"});
        auto brokers = broker_addresses(x, *routes);
        return finish(x, asked, [x, routes, topic, brokers](const std::string& group) {
          const auto allowed =
              topic == offsets_topic
                  ? api::permit(x.to(), api::rights::see_group, resource_kind::group, group)
                  : api::permit(x.to(), api::rights::see_transaction, resource_kind::transactional_id, group);
          if (!allowed) return refused_entry(x.number_of(allowed.error().code), client_text(allowed.error()));
          return find(group, topic, *routes, brokers);
        });
      });
}

} // namespace pessoa::kafka
