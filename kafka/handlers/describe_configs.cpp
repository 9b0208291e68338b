// DescribeConfigs: the settings of topics and queues, and of this cluster's nodes what exists here under Kafka's names.
// A setting without effect is listed only for a topic that was given it.
#include "api/queue_settings.hpp"
#include "kafka/codec/column_keys.hpp"
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/sliced_reply.hpp"
#include "kafka/handlers/topic_settings.hpp"
#include "schema/records/queue_defaults.hpp"

#include <charconv>

namespace pessoa::kafka {

namespace {

using resource_question = describe_configs_request::resource;
using resource_entry = describe_configs_response::result;
using config_entry = resource_entry::config;

// Null and an empty list both mean all, as in Kafka.
bool wants(const resource_question& asked, std::string_view name) {
  auto& keys = asked.configuration_keys;
  return !keys || keys->empty() || std::find(keys->begin(), keys->end(), name) != keys->end();
}

config_entry entry_of(const describe_configs_request& asked, std::string_view name, std::string value,
                      config_source source, config_type type, std::string_view about) {
  config_entry out;
  out.name = name;
  out.value = std::move(value);
  out.config_source = static_cast<int8_t>(source);
  out.is_default = source == config_source::default_value;
  out.config_type = static_cast<int8_t>(type);
  if (asked.include_documentation) out.documentation = std::string{about};
  return out;
}

void add_synonym(config_entry& to, std::string_view name, std::string value, config_source source) {
  auto& out = to.synonyms.emplace_back();
  out.name = name;
  out.value = std::move(value);
  out.source = static_cast<int8_t>(source);
}

// -- topics ---

void describe(const describe_configs_request& asked, const resource_question& in,
              const actors::topic_route& topic, bool has_bucket, resource_entry& out) {
  auto replicas = topic.partitions.empty() ? size_t{1} : topic.partitions.front().replicas.size();
  for (auto& setting : show_settings(topic.config, topic.chosen, replicas, has_bucket)) {
    if (!wants(in, setting.name)) continue;
    auto source = setting.chosen ? config_source::topic : config_source::default_value;
    auto entry = entry_of(asked, setting.name, setting.value, source, setting.type, setting.about);
    // So that MirrorMaker does not copy ids to a cluster where they mean nothing.
    entry.read_only = setting.name == key_guard_setting || setting.name == value_guard_setting
                      || setting.name == keys_unchecked_setting;
    if (asked.include_synonyms) {
      if (setting.chosen) add_synonym(entry, setting.name, setting.value, config_source::topic);
      if (!setting.broker_name.empty())
        add_synonym(entry, setting.broker_name, setting.default_value, config_source::default_value);
    }
    out.configs.push_back(std::move(entry));
  }
}

result<void> describe_columns(const exchange& x, const describe_configs_request& asked,
                              const resource_question& in, const actors::topic_route& topic,
                              resource_entry& out) {
  const auto names = [&](std::string_view key) {
    return in.configuration_keys && std::ranges::count(*in.configuration_keys, key) > 0;
  };
  const auto add = [&](std::string_view key, std::string value) {
    out.configs.push_back(entry_of(asked, key, std::move(value), config_source::topic, config_type::string,
                                   "for Pessoa's mirror"));
    out.configs.back().read_only = true;
  };
  if (names(columns_digest_key)) add(columns_digest_key, std::to_string(topic.columns.digest()));
  const auto& ownership = topic.config.ownership;
  if (names(owner_key)) add(owner_key, ownership.settled_owner());
  if (names(committed_only_key)) add(committed_only_key, ownership.committed_only ? "true" : "false");
  if (!names(columns_key) || asked.resources.size() > 1) return {};
  PESSOA_CHECK(api::permit(x.to(), api::rights::see_columns, topic.id));
  const auto& [publisher, owner, json] = topic.columns.get();
  add(columns_key, publisher);
  add(columns_key, owner);
  for (size_t at = 0; at < json.size(); at += columns_part_bytes_max)
    add(columns_key, json.substr(at, columns_part_bytes_max));
  return {};
}

// -- queues ---

void describe(const describe_configs_request& asked, const resource_question& in, share_settings chosen,
              resource_entry& out) {
  using type = api::queue_setting::type;
  // A queue that exists has stored its defaults.
  auto defaults = chosen.empty() ? with_queue_defaults(in.resource_name) : share_settings{};
  for (const auto& setting : api::queue_setting_table()) {
    const auto given = chosen.extract(std::string{setting.name});
    if (!wants(in, setting.name)) continue;
    const auto source = given ? config_source::group : config_source::default_value;
    const auto& otherwise =
        defaults.try_emplace(std::string{setting.name}, setting.default_value).first->second;
    auto entry = entry_of(asked, setting.name, given ? given.mapped() : otherwise, source,
                          setting.is == type::number ? config_type::int32
                          : setting.is == type::flag ? config_type::boolean
                                                     : config_type::string,
                          setting.about);
    if (asked.include_synonyms && given) add_synonym(entry, setting.name, given.mapped(), source);
    out.configs.push_back(std::move(entry));
  }
  for (const auto& [name, value] : chosen)
    if (wants(in, name))
      out.configs.push_back(
          entry_of(asked, name, value, config_source::group, config_type::string, "it has no effect"));
}

// -- nodes ---

void describe(const exchange& x, const describe_configs_request& asked, const resource_question& in,
              const actors::node_route& node, const std::vector<broker_address>& addresses,
              resource_entry& out) {
  auto add = [&](std::string_view name, std::string value, config_source source, config_type type,
                 std::string_view about) {
    if (!wants(in, name)) return;
    auto entry = entry_of(asked, name, std::move(value), source, type, about);
    entry.read_only = true;
    if (asked.include_synonyms) add_synonym(entry, name, *entry.value, source);
    out.configs.push_back(std::move(entry));
  };
  using s = config_source;
  using t = config_type;
  auto& known = node.registration;
  auto id = std::to_string(known.node.value());
  for (auto& address : addresses)
    if (address.node == known.node)
      add("advertised.listeners",
          (x.options->listener.empty() ? "PLAINTEXT" : x.options->listener) + "://" + to_string(address.at),
          s::broker, t::string, "the addresses that clients use for this node");
  if (known.node == x.to().self())
    add("auto.create.topics.enable", x.to().auto_create() ? "true" : "false", s::broker, t::boolean,
        "whether writing to an unknown topic creates it");
  add("broker.id", id, s::broker, t::int32, "the node's id in the cluster");
  if (!known.rack.empty()) add("broker.rack", known.rack, s::broker, t::string, "the node's rack");
  const auto replicas = std::min<size_t>(x.to().routes()->nodes.size(), protocol::replicas_wanted_default);
  add("default.replication.factor", std::to_string(replicas), s::default_value, t::int32,
      "the default for new topics: three, or the number of nodes while there are fewer");
  add("delete.topic.enable", "true", s::default_value, t::boolean, "whether topics can be deleted");
  add("inter.broker.protocol.version", "4.0", s::default_value, t::string,
      "the Kafka release whose client protocol is served; nodes use their own protocol between them");
  add("node.id", id, s::broker, t::int32, "the node's id in the cluster");
  auto partitions = x.to().default_partitions();
  add("num.partitions", std::to_string(partitions), partitions == 1 ? s::default_value : s::broker, t::int32,
      "the default for new topics");
  if (known.node == x.to().self()) {
    auto lag = x.options->replica_lag_max;
    add("replica.lag.time.max.ms", std::to_string(lag / std::chrono::milliseconds{1}),
        lag == service_options{}.replica_lag_max ? s::default_value : s::broker, t::int64,
        "how long a replica may be behind before it leaves the in-sync set");
  }
  // The defaults of new topics, the same for every node.
  std::map<std::string, std::string> chosen;
  if (const auto kept = x.to().default_retention_ms(); kept >= 0)
    chosen["retention.ms"] = std::to_string(kept);
  for (auto& setting : show_settings({}, chosen, 1, x.to().has_bucket()))
    if (!setting.broker_name.empty())
      add(setting.broker_name, setting.value, setting.chosen ? s::broker : s::default_value, setting.type,
          setting.about);
}

result<void> describe_node(const exchange& x, const describe_configs_request& asked,
                           const resource_question& in, const actors::routing_snapshot& routes,
                           resource_entry& out) {
  if (in.resource_name.empty()) return {}; // what was set for all brokers: nothing can be
  int32_t id = -1;
  auto* end = in.resource_name.data() + in.resource_name.size();
  auto parsed = std::from_chars(in.resource_name.data(), end, id);
  auto found = routes.nodes.find(node_id{id});
  if (parsed.ec != std::errc{} || parsed.ptr != end || found == routes.nodes.end())
    return {ec::invalid_argument, "there is no broker " + pessoa::quoted(in.resource_name)};
  describe(x, asked, in, found->second, broker_addresses(x, routes), out);
  return {};
}

result<void> describe_resource(const exchange& x, const describe_configs_request& asked,
                               const resource_question& in, const actors::routing_snapshot& routes,
                               resource_entry& out) {
  PESSOA_CHECK(permit_settings(x.to(), api::rights::see_settings, in.resource_type, in.resource_name));
  switch (in.resource_type) {
  case topic_resource: {
    PESSOA_CHECK(check_topic_name(in.resource_name));
    PESSOA_TRY(auto* topic, routes.topic_named(in.resource_name));
    describe(asked, in, *topic, x.to().has_bucket(), out);
    return describe_columns(x, asked, in, *topic, out);
  }
  case broker_resource:
    return describe_node(x, asked, in, routes, out);
  case logger_resource:
  case client_metrics_resource:
  case group_resource:
    return {}; // they exist; only queues have settings, which their coordinator knows
  default:
    return {ec::invalid_argument, "resources of type " + std::to_string(in.resource_type)
                                      + " have no settings here: topics (2) and brokers (4) have"};
  }
}

resource_entry refused(const exchange& x, const error& why, resource_entry entry) {
  entry.error_code = x.number_of(why.code);
  entry.error_message = client_text(why);
  return entry;
}

} // namespace

template <>
kj::Promise<answer> describe_configs_handler::handle(exchange x, describe_configs_request asked) {
  const size_t count = asked.resources.size();
  auto describe_one = [x, routes = x.to().routes(),
                       asked = std::make_shared<const describe_configs_request>(std::move(asked))](
                          size_t index) -> kj::Promise<resource_entry> {
    const auto& in = asked->resources[index];
    resource_entry entry;
    entry.resource_type = in.resource_type;
    entry.resource_name = in.resource_name;
    if (auto done = describe_resource(x, *asked, in, *routes, entry); !done)
      return refused(x, done.error(), std::move(entry));
    if (in.resource_type != group_resource) return entry;
    return x.to()
        .queue_settings(in.resource_name)
        .then([x, asked, &in, entry](const result<peer::queue_configured>& found) mutable {
          if (!found) return refused(x, found.error(), std::move(entry));
          if (!found->is_consumer_group) describe(*asked, in, found->settings, entry);
          return std::move(entry);
        });
  };
  return reply_in_slices<describe_configs_response, resource_entry>(x, count, std::move(describe_one));
}

} // namespace pessoa::kafka
