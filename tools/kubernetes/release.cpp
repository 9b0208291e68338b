#include "tools/kubernetes/release.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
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
    if (!signals_.wait_for(std::chrono::seconds{1}))
      return with_remedy(ec::shutting_down, "stopped while waiting for " + awaited, "upgrade again");
  }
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
