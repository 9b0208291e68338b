#include "services/mirror/source/source_brokers.hpp"

#include "kafka/messages/metadata.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::mirror {

namespace {

// For each broker and use. After a failover all checking threads borrow at once.
constexpr size_t idle_connections_max = 2;

source_topic source_topic_of(const kafka::metadata_response_topic& told) {
  source_topic out{told.name.value_or(""), told.topic_id, told.is_internal, {}, {}};
  if (told.error_code != 0)
    out.error = source_refusal(told.error_code, "topic " + pessoa::quoted(out.name, 260));
  out.partitions.resize(told.partitions.size());
  for (const auto& partition : told.partitions)
    if (const auto index = static_cast<size_t>(partition.partition_index); index < out.partitions.size())
      out.partitions[index] = {partition.leader_id, partition.leader_epoch};
  return out;
}

} // namespace

client::result<source_metadata> metadata_of(broker_connection& connection,
                                            const std::optional<std::vector<std::string>>& topics,
                                            source_deadline deadline) {
  kafka::metadata_request request;
  request.allow_auto_topic_creation = false;
  if (topics) {
    request.topics.emplace();
    for (const auto& name : *topics)
      request.topics->emplace_back().name = name;
  }
  PESSOA_TRY(const auto answer, connection.call<kafka::metadata_response>(request, deadline));
  // Until its controller has spoken, a broker also denies that there are topics. Redpanda then has a provisional cluster id.
  if (answer.brokers.empty() || answer.cluster_id == "redpanda.initializing")
    return source_error(ec::leader_not_available, connection.name() + " is still starting");
  source_metadata out{answer.cluster_id.value_or(""), {}, {}};
  for (const auto& broker : answer.brokers) {
    if (!is_host(broker.host) || broker.port <= 0 || broker.port > UINT16_MAX)
      return source_error(ec::invalid_config,
                          joined("broker ", broker.node_id, " of the source advertises the host ",
                                 pessoa::quoted(broker.host), " and the port ", broker.port),
                          "correct its advertised.listeners");
    out.brokers[broker.node_id] = {broker.host, static_cast<uint16_t>(broker.port)};
  }
  for (const auto& topic : answer.topics)
    out.topics.push_back(source_topic_of(topic));
  std::ranges::sort(out.topics, {}, &source_topic::name);
  return out;
}

source_brokers::source_brokers(std::vector<host_port> bootstrap, source_settings settings,
                               tls::context_ptr context, std::chrono::milliseconds timeout)
    : bootstrap_(std::move(bootstrap)),
      timeout_(timeout), access_{std::move(settings), std::move(context), {}} {}

client::result<source_metadata>
source_brokers::metadata(const std::optional<std::vector<std::string>>& topics) {
  const auto addresses = addresses_in_turn();
  const auto end = deadline();
  std::optional<client::error> failure;
  for (size_t i = 0; i < addresses.size() && (i == 0 || source_clock::now() < end); ++i) {
    // An address that stays silent leaves time for the next one.
    const auto limit = i + 1 == addresses.size() ? end : end - (end - source_clock::now()) / 2;
    const auto connection = borrow_at(addresses[i], broker_use::others, limit);
    auto found = connection ? metadata_of(**connection, topics, limit) : connection.error();
    const mutex_lock lock{mutex_};
    informant_ = addresses[found ? i : (i + 1) % addresses.size()];
    if (found) {
      brokers_ = found->brokers;
      std::erase_if(idle_, [](const auto& entry) { return !entry.second->is_reusable(); });
      return found;
    }
    if (found.error().code == ec::shutting_down) return found;
    if (!failure || (is_transient(*failure) && !is_transient(found.error()))) failure = found.error();
  }
  return *failure;
}

client::result<source_brokers::borrowed> source_brokers::borrow(int32_t broker, broker_use use) {
  auto address = address_of(broker);
  if (!address && broker >= 0) {
    PESSOA_CHECK(metadata(std::vector<std::string>{}));
    address = address_of(broker);
  }
  if (!address)
    return source_error(ec::leader_not_available,
                        broker < 0 ? "the source has no leader for it"
                                   : joined("broker ", broker, " of the source is not running"));
  auto out = borrow_at(*address, use, deadline());
  if (!out) change_informant(*address);
  return out;
}

client::result<source_brokers::borrowed> source_brokers::borrow_any() {
  PESSOA_CHECK(metadata(std::vector<std::string>{}));
  return borrow_at(addresses_in_turn().front(), broker_use::others, deadline());
}

void source_brokers::prefer(int32_t broker) {
  const auto address = address_of(broker);
  const mutex_lock lock{mutex_};
  if (address) informant_ = *address;
}

client::result<source_brokers::borrowed> source_brokers::borrow_at(const host_port& address, broker_use use,
                                                                   source_deadline deadline) {
  const std::pair key{to_string(address), use};
  std::unique_ptr<broker_connection> connection;
  {
    const mutex_lock lock{mutex_};
    for (auto found = idle_.find(key); !connection && found != idle_.end(); found = idle_.find(key))
      if (auto taken = std::move(idle_.extract(found).mapped()); taken->is_reusable())
        connection = std::move(taken);
  }
  if (!connection) {
    connection = std::make_unique<broker_connection>(address, access_);
    PESSOA_CHECK(connection->open(deadline));
    PESSOA_CHECK(check_cluster(*connection, deadline));
  }
  return borrowed{connection.release(), [this, key](broker_connection* used) {
                    std::unique_ptr<broker_connection> back{used};
                    const mutex_lock lock{mutex_};
                    if (back->is_reusable() && idle_.count(key) < idle_connections_max)
                      idle_.emplace(key, std::move(back));
                  }};
}

client::result<void> source_brokers::check_cluster(broker_connection& connection, source_deadline deadline) {
  const auto found = metadata_of(connection, std::vector<std::string>{}, deadline);
  if (!found && found.error().code == ec::disconnected && !access_.settings.login)
    return source_error(
        ec::disconnected, found.error().message,
        "if this listener needs a login, give security.protocol and the sasl properties in --from-config");
  PESSOA_CHECK(found);
  const mutex_lock lock{mutex_};
  if (!cluster_id_) cluster_id_ = found->cluster_id;
  if (*cluster_id_ == found->cluster_id) return {};
  return source_error(ec::wrong_cluster,
                      joined(connection.name(), " belongs to the cluster ", pessoa::quoted(found->cluster_id),
                             ", and the source was ", pessoa::quoted(*cluster_id_)));
}

// A broker that is cut off from its controller would name a dead leader for ever.
void source_brokers::change_informant(const host_port& unreachable) {
  const auto addresses = addresses_in_turn();
  const auto next = std::find_if(addresses.begin() + 1, addresses.end(),
                                 [&](const auto& each) { return each != unreachable; });
  const mutex_lock lock{mutex_};
  if (next != addresses.end()) informant_ = *next;
}

std::vector<host_port> source_brokers::addresses_in_turn() {
  const mutex_lock lock{mutex_};
  auto out = bootstrap_;
  for (const auto& [id, address] : brokers_)
    if (std::ranges::count(out, address) == 0) out.push_back(address);
  std::rotate(out.begin(), std::ranges::find(out, informant_), out.end());
  return out;
}

std::optional<host_port> source_brokers::address_of(int32_t broker) {
  const mutex_lock lock{mutex_};
  const auto found = brokers_.find(broker);
  return found == brokers_.end() ? std::nullopt : std::optional{found->second};
}

} // namespace pessoa::mirror
