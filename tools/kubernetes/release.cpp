#include "tools/kubernetes/release.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/files/small_file.hpp"
#include "tools/kubernetes/rules.hpp"

namespace pessoa::kubernetes {

client::error with_remedy(ec code, std::string message, std::string remedy) {
  client::error failure{code, std::move(message)};
  failure.hint = std::move(remedy);
  return failure;
}

release::release(program::console& term, api_server api, std::string name,
                 std::optional<std::chrono::milliseconds> timeout)
    : term_(term), api_(std::move(api)), name_(std::move(name)), timeout_(timeout) {}

std::string release::pod_name(int32_t ordinal) const { return joined(name_, '-', ordinal); }

std::string release::job_name(std::string_view part, const std::string& revision) const {
  return joined(name_, '-', part, '-', revision);
}

std::optional<int32_t> release::ordinal_of(const client::node_info& node) const {
  const auto ordinal = ordinal_in(node.peer, name_);
  if (!ordinal
      || !node.peer.starts_with(joined(pod_name(*ordinal), '.', name_, '.', api_.namespace_name(), ".svc")))
    return std::nullopt;
  return ordinal;
}

client::result<std::vector<program::json>> release::claims() {
  PESSOA_TRY(const auto all, api_.list("persistentvolumeclaims", name_label, name_));
  std::vector<program::json> own;
  for (const auto& claim : all)
    if (ordinal_in(name_of(claim), "data-" + name_)) own.push_back(claim);
  return own;
}

client::result<program::json> release::stateful_set() {
  return api_.get(api_.path_of("statefulsets", name_));
}

// The mark is a hook that only a rollback runs.
client::result<occasion> release::find_occasion(const std::string& revision) {
  const auto job = job_name("rollout", revision);
  PESSOA_TRY(const auto mark, api_.get(api_.path_of("configmaps", name_ + "-rollback")));
  if (text_at(mark, {"data", job.c_str()}).empty()) return occasion::upgrade;
  PESSOA_TRY(const auto rollout, api_.get(api_.path_of("jobs", job)));
  return rollout.is_null() || is_applied_by_helm(rollout) ? occasion::rollback : occasion::plain_apply;
}

client::result<void> release::store_entries(std::string_view kind, const std::string& name,
                                            std::string_view prefix,
                                            const std::map<std::string, std::string>& entries) {
  PESSOA_TRY(const auto object, api_.get(api_.path_of(kind, name)));
  auto patch = program::json::object();
  const auto& stored = field_at(object, {"data"});
  for (auto entry = stored.begin(); entry != stored.end(); ++entry)
    if (entry.key().starts_with(prefix)) patch["data"][entry.key()] = nullptr;
  for (const auto& [key, value] : entries)
    patch["data"][joined(prefix, key)] = value;
  return api_.merge(kind, name, patch);
}

client::result<client::cluster> release::connect_to_pods(int32_t count) const {
  std::string addresses;
  for (int32_t ordinal = 0; ordinal < std::min(count, 5); ++ordinal)
    addresses += joined(ordinal == 0 ? "" : ",", pod_name(ordinal), '.', name_, '.', api_.namespace_name(),
                        ".svc:18880");
  return connect_to(addresses);
}

client::result<client::cluster> release::connect_to(const std::string& addresses) const {
  program::connection_options options;
  options.bootstrap = addresses;
  PESSOA_TRY(auto to, program::resolve(options, term_));
  if (const auto secret = read_small_file(secret_file());
      is_secured() && !secret && secret.error().code == ec::not_found)
    to.settings.clear();
  const auto attempt = [&to] {
    auto settings = program::settings_for(to);
    settings.set("socket.connection.setup.timeout.ms", "3000").value();
    settings.set("default.api.timeout.ms", "10000").value();
    return client::cluster::connect(settings);
  };
  auto connected = attempt();
  if (connected || to.settings.empty()) return connected;
  // The upgrade that gives a cluster its secret meets nodes without TLS.
  to.settings.clear();
  if (auto open = attempt(); open || open.error().code == ec::unsupported_version) return open;
  return connected;
}

client::result<void> release::wait_until(const std::function<client::result<std::string>()>& check) {
  const auto began = std::chrono::steady_clock::now();
  for (std::string logged;;) {
    PESSOA_TRY(const auto awaited, check());
    if (awaited.empty()) return {};
    if (awaited != logged) term_.say("waiting for " + awaited);
    logged = awaited;
    if (timeout_ && std::chrono::steady_clock::now() - began >= *timeout_)
      return with_remedy(ec::timed_out, joined("waited ", timeout_->count() / 1000, " s for ", awaited),
                         "mend the cause and upgrade again, or raise the value upgrade.timeout");
    PESSOA_CHECK(pause(std::chrono::seconds{1}, awaited));
  }
}

client::result<void> release::pause(std::chrono::seconds time, const std::string& awaited) const {
  if (signals_.wait_for(time)) return {};
  return with_remedy(ec::shutting_down, "stopped while waiting for " + awaited, "upgrade again");
}

bool is_applied_by_helm(const program::json& object) {
  return !text_at(object, {"metadata", "annotations", "meta.helm.sh/release-name"}).empty();
}

std::string trouble_of_pod(const program::json& pod) {
  for (const auto* list : {"initContainerStatuses", "containerStatuses"})
    for (const auto& container : field_at(pod, {"status", list})) {
      const auto name = text_at(container, {"name"});
      const auto reason = text_at(container, {"state", "waiting", "reason"});
      const auto& end =
          field_at(container, {reason == "CrashLoopBackOff" ? "lastState" : "state", "terminated"});
      if (const auto status = number_at(end, {"exitCode"}); status != 0)
        return joined(": its container ", name, " ended with status ", status, " ('kubectl logs ",
                      name_of(pod), " -c ", name, "' says why)", indented(text_at(end, {"message"})));
      if (!reason.empty())
        return joined(": ", reason, ' ', text_at(container, {"state", "waiting", "message"}));
    }
  for (const auto& condition : field_at(pod, {"status", "conditions"}))
    if (text_at(condition, {"reason"}) == "Unschedulable") return ": " + text_at(condition, {"message"});
  return {};
}

} // namespace pessoa::kubernetes
