// One installation of the Helm chart, as its Jobs see it: the objects in Kubernetes, and the cluster of its nodes.
#pragma once

#include "services/program/connection.hpp"
#include "services/program/interrupt.hpp"
#include "tools/kubernetes/api_server.hpp"

#include "pessoa/admin.hpp"

namespace pessoa::kubernetes {

inline constexpr const char* name_label = "app.kubernetes.io/name";
// In the ConfigMap NAME-state, such a key has the path of a Deployment's login once that exists.
inline constexpr std::string_view login_key_prefix = "login.";

enum class occasion : uint8_t {
  upgrade, // or an installation
  rollback,
  plain_apply, // the hooks were applied together with all other objects, as by `helm template | kubectl apply`
};

client::error with_remedy(ec code, std::string message, std::string remedy);

class release {
public:
  // `name` is that of the StatefulSet and of its Service.
  release(program::console& term, api_server api, std::string name,
          std::optional<std::chrono::milliseconds> timeout);

  [[nodiscard]] program::console& term() const { return term_; }
  [[nodiscard]] api_server& api() { return api_; }
  [[nodiscard]] const api_server& api() const { return api_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::string state_name() const { return name_ + "-state"; }
  [[nodiscard]] std::string pod_name(int32_t ordinal) const;
  [[nodiscard]] std::string job_name(std::string_view part, const std::string& revision) const;
  // The file is missing in the hook before an upgrade, until its Secret exists.
  [[nodiscard]] std::string secret_file() const { return term_.variable("PESSOA_SECRET_FILE"); }
  [[nodiscard]] bool is_secured() const { return !secret_file().empty(); }
  // None for a node that runs elsewhere.
  [[nodiscard]] std::optional<int32_t> ordinal_of(const client::node_info& node) const;
  // The claims of the nodes' volumes, also of pods that are gone.
  client::result<std::vector<program::json>> claims();
  // Null if there is none.
  client::result<program::json> stateful_set();
  client::result<occasion> find_occasion(const std::string& revision);
  // In a ConfigMap or a Secret, these become all the keys that begin with `prefix`.
  client::result<void> store_entries(std::string_view kind, const std::string& name, std::string_view prefix,
                                     const std::map<std::string, std::string>& entries);

  // A new connection through one of these pods.
  [[nodiscard]] client::result<client::cluster> connect_to_pods(int32_t count) const;
  [[nodiscard]] client::result<client::cluster> connect_to(const std::string& addresses) const;

  // `check` says what it waits for, which is logged, or returns an empty text. Errors: its own; timed_out; shutting_down.
  client::result<void> wait_until(const std::function<client::result<std::string>()>& check);
  // Error: shutting_down.
  [[nodiscard]] client::result<void> pause(std::chrono::seconds time, const std::string& awaited) const;

private:
  program::console& term_;
  api_server api_;
  std::string name_;
  std::optional<std::chrono::milliseconds> timeout_; // of one wait
  program::interrupts signals_;
};

bool is_applied_by_helm(const program::json& object);
// ": REASON" for a container that waits or has failed; else empty.
std::string trouble_of_pod(const program::json& pod);

} // namespace pessoa::kubernetes
