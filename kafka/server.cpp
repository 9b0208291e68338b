#include "kafka/server.hpp"

#include "kafka/handlers/handlers.hpp"
#include "schema/topic_config.hpp"

#include <kj/exception.h>

#include <type_traits>

namespace pessoa::kafka {

namespace {

// Without an owner: what is read from it must go before the frame does.
bytes borrowed(const request_frame& frame) { return {nullptr, byte_view{frame.data.get(), frame.size}}; }

template <class Handler>
kj::Promise<answer> decode_and_handle(exchange x, const request_head& head) {
  constexpr bool has_no_payload = std::is_same_v<Handler, fetch_handler>;
  auto asked =
      decode_request<typename Handler::request>(has_no_payload ? borrowed(x.frame) : x.frame.view(), head);
  if (!asked) return closing(asked.error());
  return Handler::handle(std::move(x), std::move(*asked));
}

// How an API is guarded; no row compiles without it. docs/reference/access-rights.md has the rights.
enum class guard : uint8_t {
  before_login,
  login_only,
  by_handler // or by the front: for each topic, group or transactional id
};

struct row {
  api_key key;
  version_range versions;
  kj::Promise<answer> (*serve)(exchange, const request_head&);
  guard guarded;
};

template <class Handler>
constexpr row row_of(guard guarded) {
  return {Handler::key, Handler::versions, decode_and_handle<Handler>, guarded};
}

// For an API that needs one right on the cluster.
template <class Handler, class Response, const api::needs& Operation>
constexpr row cluster_row() {
  static_assert(Operation.cluster.has_value());
  auto serve = [](exchange x, const request_head& head) -> kj::Promise<answer> {
    const auto allowed = api::permit(x.to(), Operation, resource_kind::cluster);
    if (allowed) return decode_and_handle<Handler>(std::move(x), head);
    Response out;
    out.error_code = x.number_of(allowed.error().code);
    if constexpr (requires { out.error_message; }) out.error_message = client_text(allowed.error());
    return reply(x, out);
  };
  return {Handler::key, Handler::versions, serve, guard::login_only};
}

constexpr std::array rows{
    row{produce_handler::key, produce_handler::versions, nullptr,
        guard::by_handler}, // serve_directly() takes it
    row_of<fetch_handler>(guard::by_handler),
    row_of<list_offsets_handler>(guard::by_handler),
    row_of<metadata_handler>(guard::by_handler),
    row_of<find_coordinator_handler>(guard::by_handler),
    row_of<api_versions_handler>(guard::before_login),
    row_of<create_topics_handler>(guard::by_handler),
    row_of<delete_topics_handler>(guard::by_handler),
    row_of<init_producer_id_handler>(guard::by_handler),
    row_of<offset_for_leader_epoch_handler>(guard::by_handler),
    row_of<describe_configs_handler>(guard::by_handler),
    row_of<offset_commit_handler>(guard::by_handler),
    row_of<offset_fetch_handler>(guard::by_handler),
    row_of<join_group_handler>(guard::by_handler),
    row_of<heartbeat_handler>(guard::by_handler),
    row_of<leave_group_handler>(guard::by_handler),
    row_of<sync_group_handler>(guard::by_handler),
    row_of<describe_groups_handler>(guard::by_handler),
    row_of<list_groups_handler>(guard::by_handler),
    row_of<delete_groups_handler>(guard::by_handler),
    row_of<offset_delete_handler>(guard::by_handler),
    row_of<describe_cluster_handler>(guard::login_only),
    cluster_row<elect_leaders_handler, elect_leaders_response, api::rights::operate_cluster>(),
    cluster_row<alter_partition_reassignments_handler, alter_partition_reassignments_response,
                api::rights::operate_cluster>(),
    cluster_row<list_partition_reassignments_handler, list_partition_reassignments_response,
                api::rights::see_cluster>(),
    cluster_row<describe_quorum_handler, describe_quorum_response, api::rights::see_cluster>(),
    cluster_row<unregister_broker_handler, unregister_broker_response, api::rights::operate_cluster>(),
    cluster_row<list_config_resources_handler, list_config_resources_response, api::rights::see_settings>(),
    row_of<describe_topic_partitions_handler>(guard::by_handler),
    row_of<delete_records_handler>(guard::by_handler),
    row_of<create_partitions_handler>(guard::by_handler),
    row_of<alter_configs_handler>(guard::by_handler),
    row_of<incremental_alter_configs_handler>(guard::by_handler),
    cluster_row<describe_log_dirs_handler, describe_log_dirs_response, api::rights::see_cluster>(),
    row_of<consumer_group_heartbeat_handler>(guard::by_handler),
    row_of<consumer_group_describe_handler>(guard::by_handler),
    row_of<add_partitions_to_txn_handler>(guard::by_handler),
    row_of<add_offsets_to_txn_handler>(guard::by_handler),
    row_of<end_txn_handler>(guard::by_handler),
    row_of<write_txn_markers_handler>(guard::by_handler),
    row_of<txn_offset_commit_handler>(guard::by_handler),
    row_of<describe_producers_handler>(guard::by_handler),
    row_of<describe_transactions_handler>(guard::by_handler),
    row_of<list_transactions_handler>(guard::by_handler),
    row_of<sasl_handshake_handler>(guard::before_login),
    cluster_row<describe_acls_handler, describe_acls_response, api::rights::see_access>(),
    row_of<create_acls_handler>(guard::by_handler),
    row_of<delete_acls_handler>(guard::by_handler),
    row_of<sasl_authenticate_handler>(guard::before_login),
    cluster_row<describe_user_scram_credentials_handler, describe_user_scram_credentials_response,
                api::rights::see_access>(),
    row_of<alter_user_scram_credentials_handler>(guard::by_handler),
    cluster_row<describe_client_quotas_handler, describe_client_quotas_response, api::rights::see_quotas>(),
    row_of<alter_client_quotas_handler>(guard::by_handler),
    row_of<share_group_heartbeat_handler>(guard::by_handler),
    row_of<share_group_describe_handler>(guard::by_handler),
    row_of<share_fetch_handler>(guard::by_handler),
    row_of<share_acknowledge_handler>(guard::by_handler),
    row_of<describe_share_group_offsets_handler>(guard::by_handler),
    row_of<alter_share_group_offsets_handler>(guard::by_handler),
    row_of<delete_share_group_offsets_handler>(guard::by_handler),
};
static_assert(rows.size() == api_promises.size(), "what is promised has a handler");

const row* find_row(int16_t key) {
  for (auto& r : rows)
    if (static_cast<int16_t>(r.key) == key) return &r;
  return nullptr;
}

// An API that is not named here waits for all earlier writes, and all later requests wait for it.
request_kind kind_of_api(api_key key) {
  switch (key) {
  case api_key::produce:
    return request_kind::produce;
  case api_key::join_group:
  case api_key::sync_group:
  case api_key::heartbeat:
  case api_key::leave_group:
  case api_key::offset_commit:
  case api_key::consumer_group_heartbeat:
  case api_key::share_group_heartbeat:
    return request_kind::group_member;
  case api_key::share_fetch:
  case api_key::share_acknowledge:
    return request_kind::queue_worker;
  case api_key::metadata: // Kafka too answers before a topic that it creates is there
  case api_key::find_coordinator:
  case api_key::api_versions:
  case api_key::fetch:
  case api_key::list_offsets:
  case api_key::offset_for_leader_epoch:
  case api_key::offset_fetch:
  case api_key::consumer_group_describe:
  case api_key::share_group_describe:
  case api_key::describe_acls:
  case api_key::describe_client_quotas:
  case api_key::describe_cluster:
  case api_key::describe_configs:
  case api_key::describe_groups:
  case api_key::describe_log_dirs:
  case api_key::describe_producers:
  case api_key::describe_quorum:
  case api_key::describe_share_group_offsets:
  case api_key::describe_topic_partitions:
  case api_key::describe_transactions:
  case api_key::describe_user_scram_credentials:
  case api_key::list_config_resources:
  case api_key::list_groups:
  case api_key::list_partition_reassignments:
  case api_key::list_transactions:
    return request_kind::read;
  default:
    return request_kind::other_write;
  }
}

error unknown_request(const request_head& head) {
  auto version = std::to_string(head.version);
  if (head.api == nullptr)
    return {ec::unsupported_version, "unsupported API key " + std::to_string(head.key) + " (version "
                                         + version + "): ApiVersions lists the supported ones"};
  return {ec::unsupported_version, "unsupported version " + version + " of " + std::string{head.api->name}
                                       + ": ApiVersions lists the supported ones"};
}

answer closing_without_login(api_key key) {
  return closing(
      {ec::denied, std::string{info(key).name}
                       + " came without a valid login: set security.protocol and the sasl settings"});
}

// Gives the answer to a promise, for callers that want one.
class promised_answer final : public answer_listener {
public:
  explicit promised_answer(kj::Own<kj::PromiseFulfiller<answer>> to) : to_(kj::mv(to)) {}
  void answered(answer told) override { to_->fulfill(kj::mv(told)); }

private:
  kj::Own<kj::PromiseFulfiller<answer>> to_;
};

class server final : public service {
public:
  explicit server(service_options options)
      : options_(std::make_shared<const service_options>(std::move(options))) {}

  [[nodiscard]] request_kind kind_of(const caller& from, int16_t key_number) const override {
    if (from.is_login_raw) return request_kind::other_write;
    const auto key = static_cast<api_key>(key_number);
    return key == api_key::fetch && from.fetches != nullptr ? request_kind::session_fetch : kind_of_api(key);
  }

  kj::Promise<answer> serve(const std::shared_ptr<caller>& from, request_frame frame) override {
    if (is_produce(frame)) {
      auto made = kj::newPromiseAndFulfiller<answer>();
      if (serve_directly(from, frame, std::make_shared<promised_answer>(kj::mv(made.fulfiller))))
        return kj::mv(made.promise);
    }
    exchange x;
    x.options = options_;
    x.from = from;
    x.frame = std::move(frame);
    auto log_bug = [options = options_, from](kj::Exception&& e) { return bug(*options, *from, e); };
    return kj::evalNow([&] { return begin(std::move(x)); })
        .then(
            [this_options = options_](answer&& out) {
              if (out.close) this_options->count_refused();
              return kj::mv(out);
            },
            std::move(log_bug));
  }

  bool serve_directly(const std::shared_ptr<caller>& from, request_frame& frame,
                      const std::shared_ptr<answer_listener>& to) override {
    if (!is_produce(frame) || from->is_login_raw) return false;
    const auto message = borrowed(frame);
    auto head = read_request_head(message);
    if (!head || !is_served(*head)) return false;
    note_client(*from, *head);
    if (!from->to->admit_request()) {
      options_->count_refused();
      to->answered(closing_without_login(api_key::produce));
      return true;
    }
    auto asked = decode_request<produce_request>(message, *head);
    if (!asked) {
      options_->count_refused();
      to->answered(closing(asked.error()));
      return true;
    }
    exchange x{options_, from, std::move(frame), api_key::produce, head->version, head->correlation_id};
    KJ_IF_MAYBE (e, kj::runCatchingExceptions([&] { serve_produce(std::move(x), std::move(*asked), to); }))
      to->answered(bug(*options_, *from, *e));
    return true;
  }

private:
  static bool is_produce(const request_frame& frame) {
    constexpr auto key = static_cast<int16_t>(api_key::produce);
    return frame.size >= sizeof key && load_be<int16_t>(frame.data.get()) == key;
  }
  static answer bug(const service_options& options, const caller& from, const kj::Exception& e) {
    options.log->fail("kafka", "a request of " + to_string(from.to->who()) + " ended with "
                                   + e.getDescription().cStr());
    return closing({ec::internal, "the request could not be served"});
  }
  static void note_client(caller& from, const request_head& head) {
    if (head.client_id && *head.client_id != from.to->who().client_id)
      from.to->identify(api::client_protocol::kafka, *head.client_id);
  }
  [[nodiscard]] bool is_served(const request_head& head) const {
    auto allowed = options_->apis.find(head.key);
    return find_row(head.key) != nullptr && allowed && head.version_known && allowed->contains(head.version);
  }

  kj::Promise<answer> begin(exchange x) {
    if (x.from->is_login_raw) return serve_raw_login(x);
    auto head = read_request_head(borrowed(x.frame));
    if (!head) return closing(head.error());
    x.key = static_cast<api_key>(head->key);
    x.version = head->version;
    x.correlation_id = head->correlation_id;
    note_client(*x.from, *head);
    if (!is_served(*head)) {
      if (x.key == api_key::api_versions) return unknown_api_versions(x);
      return closing(unknown_request(*head));
    }
    const auto* found = find_row(head->key);
    if (found->guarded != guard::before_login && !x.to().admit_request()) return closing_without_login(x.key);
    return found->serve(std::move(x), *head);
  }

  std::shared_ptr<const service_options> options_;
};

} // namespace

std::unique_ptr<service> make_service(service_options options) {
  PESSOA_ASSERT(options.log != nullptr);
  return std::make_unique<server>(std::move(options));
}

} // namespace pessoa::kafka
