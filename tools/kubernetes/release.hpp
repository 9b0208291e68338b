// One installation of the Helm chart, as its Jobs see it: the objects in Kubernetes, and the cluster of its nodes.
#pragma once

#include "services/program/connection.hpp"
#include "services/program/interrupt.hpp"
#include "tools/kubernetes/api_server.hpp"

#include "pessoa/admin.hpp"

namespace pessoa::kubernetes {

inline constexpr const char* name_label = "app.kubernetes.io/name";

client::error with_remedy(ec code, std::string message, std::string remedy);

class release {
public:
  // `name` is that of the StatefulSet and of its Service.
  release(program::console& term, api_server api, std::string name,
          std::optional<std::chrono::milliseconds> timeout);

  [[nodiscard]] program::console& term() const { return term_; }
  [[nodiscard]] api_server& api() { return api_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::string state_name() const { return name_ + "-state"; }
  [[nodiscard]] std::string pod_name(int32_t ordinal) const;
  // None for a node that runs elsewhere.
  [[nodiscard]] std::optional<int32_t> ordinal_of(const client::node_info& node) const;
  // The claims of the nodes' volumes, also of pods that are gone.
  client::result<std::vector<program::json>> claims();

  // A new connection through one of these pods.
  [[nodiscard]] client::result<client::cluster> connect_to_pods(int32_t count) const;
  [[nodiscard]] client::result<client::cluster> connect_to(const std::string& addresses) const;

  // `check` says what it waits for, which is logged, or returns an empty text. Errors: its own; timed_out; shutting_down.
  client::result<void> wait_until(const std::function<client::result<std::string>()>& check);

private:
  program::console& term_;
  api_server api_;
  std::string name_;
  std::optional<std::chrono::milliseconds> timeout_; // of one wait
  program::interrupts signals_;
};

// ": REASON" for a container that waits or has failed; else empty.
std::string trouble_of_pod(const program::json& pod);

} // namespace pessoa::kubernetes
