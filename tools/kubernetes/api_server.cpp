#include "tools/kubernetes/api_server.hpp"

#include "schema/base/joined.hpp"
#include "schema/files/small_file.hpp"

#include <thread>

namespace pessoa::kubernetes {

namespace {

constexpr std::string_view account_folder = "/var/run/secrets/kubernetes.io/serviceaccount/";
constexpr long http_not_found = 404, http_conflict = 409, http_too_many_requests = 429;
constexpr int attempts_max = 15;

result<std::string> read_account_file(std::string_view name) {
  PESSOA_TRY(auto text, read_text_file(joined(account_folder, name)));
  text.erase(text.find_last_not_of(" \r\n") + 1);
  return text;
}

program::json only_this_one(const program::json& object) {
  auto options = program::json::object();
  options["preconditions"]["uid"] = text_at(object, {"metadata", "uid"});
  return options;
}

client::error refusal_of(const std::string& request, const http_response& response) {
  const auto message = text_at(json_io::try_parse<program::json>(response.body), {"message"});
  const bool is_denied = response.status == 401 || response.status == 403;
  client::error refusal{is_denied ? ec::denied : ec::invalid_argument,
                        joined("Kubernetes answered ", response.status, " to ", request, ": ", message)};
  refusal.hint.clear();
  return refusal;
}

} // namespace

api_server::api_server(std::string url, std::string namespace_name)
    : url_(std::move(url)), namespace_(std::move(namespace_name)),
      transport_({.user_agent = "pessoa",
                  .ca_file = joined(account_folder, "ca.crt"),
                  .ca_setting = "the service account's ca.crt",
                  .response_bytes_max = size_t{64} << 20U,
                  .request_time_max = std::chrono::seconds{30}}) {}

client::result<api_server> api_server::in_pod(const program::console& term) {
  const auto host = term.variable("KUBERNETES_SERVICE_HOST"), port = term.variable("KUBERNETES_SERVICE_PORT");
  if (host.empty() || port.empty())
    return {
        ec::invalid_argument,
        "KUBERNETES_SERVICE_HOST or its port is not set: this command runs in the pods of the Helm chart"};
  PESSOA_TRY(auto name, read_account_file("namespace"));
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return api_server{joined("https://", is_ipv6 ? joined('[', host, ']') : host, ':', port), std::move(name)};
}

std::string api_server::path_of(std::string_view kind, const std::string& name) const {
  const auto* group = kind == "statefulsets" || kind == "deployments" ? "/apis/apps/v1"
                      : kind == "jobs"                                ? "/apis/batch/v1"
                      : kind == "poddisruptionbudgets"                ? "/apis/policy/v1"
                      : kind == "roles" || kind == "rolebindings"     ? "/apis/rbac.authorization.k8s.io/v1"
                      : kind == "podmonitors"                         ? "/apis/monitoring.coreos.com/v1"
                                                                      : "/api/v1";
  return joined(group, "/namespaces/", namespace_, '/', kind, name.empty() ? "" : "/", name);
}

client::result<http_response> api_server::send(const std::string& method, const std::string& path,
                                               const program::json& body, const std::set<long>& tolerated) {
  const auto text = program::print(body);
  for (int attempt = 1;; ++attempt) {
    PESSOA_TRY(const auto token, read_account_file("token")); // the kubelet renews it
    http_request request{.method = method, .url = url_ + path, .avoids_proxy = true};
    request.headers = {
        {"Authorization", "Bearer " + token},
        {"Content-Type", method == "PATCH" ? "application/merge-patch+json" : "application/json"}};
    if (!body.is_null()) request.body = text;
    const auto response = transport_.send(request);
    if (response && (response->succeeded() || tolerated.contains(response->status))) return *response;
    const bool may_pass = response ? response->may_pass() : response.error().code == ec::disconnected;
    if (!may_pass || attempt == attempts_max)
      return response ? refusal_of(joined(method, ' ', path), *response) : client::error{response.error()};
    std::this_thread::sleep_for(std::chrono::seconds{2});
  }
}

client::result<program::json> api_server::get(const std::string& path) {
  PESSOA_TRY(const auto response, send("GET", path, nullptr, {http_not_found}));
  if (response.status == http_not_found) return program::json(nullptr);
  auto object = json_io::try_parse<program::json>(response.body);
  if (!object.is_object())
    return {ec::disconnected, "Kubernetes answered GET " + path + " without a JSON object"};
  return object;
}

client::result<program::json> api_server::list(std::string_view kind, const std::string& label,
                                               const std::string& value) {
  PESSOA_TRY(const auto found, get(joined(path_of(kind), "?labelSelector=", label, "%3D", value)));
  return program::json(field_at(found, {"items"}));
}

client::result<void> api_server::create(std::string_view kind, const program::json& object) {
  PESSOA_CHECK(send("POST", path_of(kind), object));
  return {};
}

client::result<void> api_server::merge(std::string_view kind, const std::string& name,
                                       const program::json& patch) {
  PESSOA_CHECK(send("PATCH", path_of(kind, name), patch));
  return {};
}

client::result<bool> api_server::replace(std::string_view kind, const program::json& object) {
  PESSOA_TRY(const auto response, send("PUT", path_of(kind, name_of(object)), object, {http_conflict}));
  return response.status != http_conflict;
}

client::result<void> api_server::restore_managers(std::string_view kind, const program::json& former) {
  auto patch = program::json::object();
  patch["metadata"]["managedFields"] = field_at(former, {"metadata", "managedFields"});
  return merge(kind, name_of(former), patch);
}

client::result<void> api_server::remove(std::string_view kind, const program::json& object,
                                        std::string_view propagation) {
  auto options = only_this_one(object);
  options["propagationPolicy"] = propagation;
  PESSOA_CHECK(send("DELETE", path_of(kind, name_of(object)), options, {http_not_found, http_conflict}));
  return {};
}

client::result<bool> api_server::evict(const program::json& pod) {
  program::json eviction{{"apiVersion", "policy/v1"}, {"kind", "Eviction"}};
  eviction["metadata"]["name"] = name_of(pod);
  eviction["deleteOptions"] = only_this_one(pod);
  PESSOA_TRY(const auto response, send("POST", path_of("pods", name_of(pod)) + "/eviction", eviction,
                                       {http_not_found, http_conflict, http_too_many_requests}));
  return response.status != http_too_many_requests;
}

} // namespace pessoa::kubernetes
