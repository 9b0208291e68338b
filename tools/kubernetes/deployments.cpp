// The last steps of the Job after an upgrade: the workers and servers start, or Helm is let out of its wait for them.
#include "schema/base/joined.hpp"
#include "tools/kubernetes/security.hpp"
#include "tools/kubernetes/steps.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

// Helm 3 looks every two seconds. It may also have given up already.
constexpr std::chrono::seconds helm_reaction_time_max{30};

bool is_available(const program::json& deployment) {
  const auto& status = field_at(deployment, {"status"});
  const auto wanted = number_at(deployment, {"spec", "replicas"});
  return !deployment.is_null()
         && number_at(status, {"observedGeneration"}) >= number_at(deployment, {"metadata", "generation"})
         && number_at(status, {"replicas"}) == wanted && number_at(status, {"updatedReplicas"}) == wanted
         && number_at(status, {"availableReplicas"}) == wanted;
}

client::result<std::string> await_deployment(release& of, const std::string& name) {
  PESSOA_TRY(const auto deployment, of.api().get(of.api().path_of("deployments", name)));
  if (is_available(deployment)) return std::string{};
  PESSOA_TRY(const auto pods, of.api().list("pods", name_label, name));
  // An older pod may only lack the login that came after its start.
  std::string trouble, newest;
  for (const auto& pod : pods) {
    const auto created = text_at(pod, {"metadata", "creationTimestamp"});
    if (created > newest || (created == newest && trouble.empty())) trouble = trouble_of_pod(pod);
    newest = std::max(newest, created);
  }
  for (const auto& condition : field_at(deployment, {"status", "conditions"}))
    if (text_at(condition, {"reason"}) == "FailedCreate") trouble = ": " + text_at(condition, {"message"});
  return joined(name, " to be available", trouble);
}

client::result<std::set<std::string>> addresses_of_pods(release& of, std::vector<std::string> names) {
  names.push_back(of.name() + "-rollout");
  std::set<std::string> addresses;
  for (const auto& name : names) {
    PESSOA_TRY(const auto pods, of.api().list("pods", name_label, name));
    for (const auto& pod : pods)
      for (const auto& each : field_at(pod, {"status", "podIPs"}))
        addresses.insert(text_at(each, {"ip"}));
  }
  return addresses;
}

client::result<client::cluster> await_cluster(release& of) {
  PESSOA_TRY(const auto stateful_set, of.stateful_set());
  std::optional<client::cluster> reached;
  PESSOA_CHECK(of.wait_until([&]() -> client::result<std::string> {
    const auto cluster = of.connect_to_pods(number_at(stateful_set, {"spec", "replicas"}));
    if (!cluster) return "the cluster to answer: " + cluster.error().message;
    reached = *cluster;
    return std::string{};
  }));
  return std::move(reached).value();
}

client::result<void> start_and_await(release& of, const std::vector<std::string>& names) {
  std::map<std::string, std::string> permits;
  for (const auto& name : names)
    permits[name] = "yes";
  PESSOA_CHECK(of.store_entries("configmaps", of.state_name(), "start.", permits));
  for (const auto& name : names)
    PESSOA_CHECK(of.wait_until([&] { return await_deployment(of, name); }));
  return {};
}

client::result<void> scale(release& of, const program::json& deployment, int32_t count) {
  auto patch = program::json::object();
  patch["spec"]["replicas"] = count;
  PESSOA_CHECK(of.api().merge("deployments", name_of(deployment), patch));
  return of.api().restore_managers("deployments", deployment);
}

client::result<void> scale_down_until_hook(release& of, const std::vector<program::json>& deployments,
                                           const std::string& hook) {
  for (const auto& deployment : deployments)
    PESSOA_CHECK(scale(of, deployment, 0));
  for (std::chrono::seconds waited{}; waited < helm_reaction_time_max; ++waited) {
    PESSOA_TRY(const auto job, of.api().get(of.api().path_of("jobs", hook)));
    if (!job.is_null()) break;
    PESSOA_CHECK(of.pause(std::chrono::seconds{1}, "Helm"));
  }
  return {};
}

} // namespace

client::result<void> start_deployments(release& of, const std::vector<std::string>& names,
                                       const deployment_rights& rights) {
  if (!of.is_secured()) {
    PESSOA_CHECK(of.store_entries("configmaps", of.state_name(), login_key_prefix, {}));
    return start_and_await(of, names);
  }
  PESSOA_TRY(const auto without_logins, addresses_of_pods(of, names));
  PESSOA_TRY(const auto cluster, await_cluster(of));
  PESSOA_CHECK(provide_logins(of, cluster, rights));
  PESSOA_CHECK(start_and_await(of, names));
  return enforce_security(of, cluster, without_logins);
}

client::result<void> end_helm_wait(release& of, const std::vector<std::string>& names,
                                   const std::string& revision) {
  PESSOA_TRY(const auto rollout, of.api().get(of.api().path_of("jobs", of.job_name("rollout", revision))));
  const auto hook = of.job_name("result", revision);
  PESSOA_TRY(const auto started, of.api().get(of.api().path_of("jobs", hook)));
  if (!is_applied_by_helm(rollout) || !started.is_null()) return {};
  std::vector<program::json> broken;
  for (const auto& name : names) {
    PESSOA_TRY(const auto deployment, of.api().get(of.api().path_of("deployments", name)));
    if (deployment.is_null() || is_available(deployment)) continue;
    if (number_at(deployment, {"status", "availableReplicas"}) > 0) return {}; // a pod that works must go on
    broken.push_back(deployment);
  }
  if (broken.empty()) return {};
  auto outcome = scale_down_until_hook(of, broken, hook);
  for (const auto& deployment : broken)
    PESSOA_CHECK(scale(of, deployment, number_at(deployment, {"spec", "replicas"})));
  return outcome;
}

} // namespace pessoa::kubernetes
