#include "services/mirror/source/source_cluster.hpp"

#include "kafka/codec/column_keys.hpp"
#include "kafka/messages/describe_acls.hpp"
#include "kafka/messages/describe_configs.hpp"
#include "kafka/messages/metadata.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/files/small_file.hpp"
#include "schema/kafka_topic_config.hpp"
#include "services/mirror/source/source_requests.hpp"
#include "services/mirror/source/source_tls.hpp"

#include <algorithm>

namespace pessoa::mirror {

namespace {

using source_topic_settings = std::map<std::string, std::string>;

client::result<source_topic_settings> settings_in(const kafka::describe_configs_response& answer,
                                                  const std::string& topic) {
  const auto subject = "the settings of topic " + pessoa::quoted(topic, 260);
  const auto found =
      std::ranges::find(answer.results, topic, &kafka::describe_configs_response_result::resource_name);
  if (found == answer.results.end())
    return source_error(ec::leader_not_available, subject + " are missing in the source's answer");
  if (found->error_code != 0) return source_refusal(found->error_code, subject);
  source_topic_settings out;
  for (const auto& setting : found->configs)
    if (setting.value) out[setting.name] = *setting.value;
  return out;
}

// Without keys it asks for all.
kafka::describe_configs_request settings_request(std::span<const std::string> topics,
                                                 const std::vector<std::string>& keys) {
  constexpr int8_t topic_resource = 2;
  kafka::describe_configs_request request;
  for (const auto& topic : topics) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = topic_resource;
    resource.resource_name = topic;
    if (!keys.empty()) resource.configuration_keys = keys;
  }
  return request;
}

client::result<std::vector<client::result<source_topic_settings>>>
read_settings(source_brokers& brokers, const std::vector<std::string>& topics,
              const std::vector<std::string>& keys = {}) {
  constexpr size_t topics_per_request = 200;
  PESSOA_TRY(const auto connection, brokers.borrow_any());
  std::vector<client::result<source_topic_settings>> out;
  while (out.size() < topics.size()) {
    const auto some =
        std::span{topics}.subspan(out.size(), std::min(topics_per_request, topics.size() - out.size()));
    PESSOA_TRY(const auto answer, connection->call<kafka::describe_configs_response>(
                                      settings_request(some, keys), brokers.deadline()));
    for (const auto& topic : some)
      out.push_back(settings_in(answer, topic));
  }
  return out;
}

} // namespace

struct source_cluster::state : source_brokers {
  using source_brokers::source_brokers;
};

client::result<std::unique_ptr<source_cluster>> source_cluster::open(const std::string& addresses,
                                                                     const std::string& properties_file,
                                                                     std::chrono::milliseconds timeout) {
  std::vector<host_port> bootstrap;
  for (const auto& text : split_at(addresses, ',')) {
    auto address = parse_host_port(trim_setting(text));
    if (!address)
      return source_error(ec::invalid_argument, "--from: " + address.error().message,
                          "name Kafka listeners, as in old-1:9092,old-2:9092");
    if (std::ranges::count(bootstrap, *address) == 0) bootstrap.push_back(std::move(*address));
  }
  const auto text = properties_file.empty() ? result<std::string>{""} : read_text_file(properties_file);
  if (!text) return source_error(ec::invalid_config, "--from-config: " + text.error().message);
  auto settings = parse_source_settings(*text);
  const auto context = !settings       ? settings.error()
                       : settings->tls ? make_source_context(*settings->tls)
                                       : tls::context_ptr{};
  if (!context)
    return source_error(ec::invalid_config, joined(properties_file, ": ", context.error().message));
  return std::unique_ptr<source_cluster>{new source_cluster{
      std::make_unique<state>(std::move(bootstrap), std::move(*settings), *context, timeout)}};
}

source_cluster::source_cluster(std::unique_ptr<state> made) : state_(std::move(made)) {}
source_cluster::~source_cluster() = default;

client::result<source_metadata>
source_cluster::metadata(const std::optional<std::vector<std::string>>& topics) {
  return state_->metadata(topics);
}

client::result<std::vector<source_fetched>> source_cluster::fetch(const source_fetch& request) {
  return fetch_from_source(*state_, request);
}

std::vector<client::result<int64_t>> source_cluster::offsets(const std::vector<source_place>& places,
                                                             source_bound bound) {
  return list_source_offsets(*state_, places, bound);
}

client::result<std::vector<client::result<source_topic_settings>>>
source_cluster::settings(const std::vector<std::string>& topics) {
  return read_settings(*state_, topics);
}

client::result<std::vector<source_cluster::writer_facts>>
source_cluster::writers(const std::vector<std::string>& topics) {
  const std::string digest{kafka::columns_digest_key};
  const std::string owner{kafka::owner_key};
  const std::string committed_only{kafka::committed_only_key};
  PESSOA_TRY(const auto found, read_settings(*state_, topics, {digest, owner, committed_only}));
  std::vector<writer_facts> out(found.size());
  for (size_t i = 0; i < found.size(); ++i) {
    if (!found[i]) continue;
    const auto& told = *found[i];
    if (told.contains(digest)) out[i].columns_digest = std::strtoull(told.at(digest).c_str(), nullptr, 10);
    if (told.contains(owner) && told.contains(committed_only))
      out[i].ownership = topic_ownership{told.at(owner), false, told.at(committed_only) == "true"};
  }
  return out;
}

client::result<client::published_columns> source_cluster::columns(const std::string& topic) {
  const auto subject = "the columns of topic " + pessoa::quoted(topic, 260);
  PESSOA_TRY(const auto connection, state_->borrow_any());
  PESSOA_TRY(const auto answer,
             connection->call<kafka::describe_configs_response>(
                 settings_request({&topic, 1}, {std::string{kafka::columns_key}}), state_->deadline()));
  if (answer.results.size() == 1 && answer.results.front().error_code != 0)
    return source_refusal(answer.results.front().error_code, subject);
  if (answer.results.size() != 1 || answer.results.front().configs.size() < 2)
    return source_error(ec::leader_not_available, subject + " are missing in the source's answer");
  const auto& parts = answer.results.front().configs;
  client::published_columns out{parts[0].value.value_or(""), "", parts[1].value.value_or("")};
  for (size_t i = 2; i < parts.size(); ++i)
    out.json += parts[i].value.value_or("");
  return out;
}

client::result<std::vector<source_group>> source_cluster::groups() { return list_source_groups(*state_); }

client::result<bool> source_cluster::may_describe_cluster() {
  constexpr int16_t first_with_cluster_rights = 8, last_with_cluster_rights = 10;
  constexpr uint32_t describe_right = 1U << 8U;
  PESSOA_TRY(const auto connection, state_->borrow_any());
  const auto version = std::min(connection->version(kafka::api_key::metadata), last_with_cluster_rights);
  if (version < first_with_cluster_rights) {
    if (!connection->offers(kafka::api_key::describe_acls))
      return source_error(ec::unsupported_version,
                          connection->name() + " offers neither Metadata 8 nor DescribeAcls");
    // The list of rules needs the same right.
    const auto rules = topics_in_rules();
    if (!rules && rules.error().code != ec::denied) return rules.error();
    return rules.ok();
  }
  kafka::metadata_request request;
  request.topics.emplace();
  request.allow_auto_topic_creation = false;
  request.include_cluster_authorized_operations = true;
  PESSOA_TRY(const auto answer,
             connection->call<kafka::metadata_response>(request, state_->deadline(), version));
  return (static_cast<uint32_t>(answer.cluster_authorized_operations) & describe_right) != 0;
}

client::result<std::vector<source_rule_name>> source_cluster::topics_in_rules() {
  constexpr int8_t any = 1, topic_resource = 2, prefixed = 4;
  constexpr int16_t security_disabled = 54;
  kafka::describe_acls_request request;
  request.resource_type = topic_resource;
  request.pattern_type = request.operation = request.permission_type = any;
  PESSOA_TRY(const auto connection, state_->borrow_any());
  std::vector<source_rule_name> out;
  if (!connection->offers(kafka::api_key::describe_acls)) return out;
  PESSOA_TRY(const auto answer, connection->call<kafka::describe_acls_response>(request, state_->deadline()));
  if (answer.error_code != 0 && answer.error_code != security_disabled)
    return source_refusal(answer.error_code, "the list of access rules");
  for (const auto& resource : answer.resources)
    out.push_back({resource.resource_name, resource.pattern_type == prefixed});
  return out;
}

std::vector<client::result<source_group_offsets>>
source_cluster::committed(const std::vector<std::string>& groups, bool require_stable) {
  return fetch_source_commits(*state_, groups, require_stable);
}

void source_cluster::interrupt() { state_->interrupt(); }

} // namespace pessoa::mirror
