// The decisions of the Helm chart's Jobs. Pure: the callers ask Kubernetes and the cluster.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::kubernetes {

// N, if `name` is "PREFIX-N", alone or as the first label of an address.
std::optional<int32_t> ordinal_in(std::string_view name, std::string_view prefix);
// The bytes or CPUs of a Kubernetes quantity, such as "20Gi" or "500m".
std::optional<double> parse_quantity(const std::string& text);
// Compares major and minor numbers only, because data formats do not change within those.
bool is_earlier_release(const std::string& version, const std::string& than);

// The settings that a pod of the plain manifests has from its user, and that `wanted` lacks. It does not see the bucket.
std::set<std::string> find_dropped_settings(const std::map<std::string, std::string>& variables,
                                            const std::vector<std::string>& arguments,
                                            const std::set<std::string>& wanted);

struct pod_state {
  int32_t ordinal = -1;
  bool is_outdated = false;
  bool is_ready = false;
  bool is_running = false; // its node's process
  bool is_terminating = false;
};

struct rollout_step {
  enum class kind : uint8_t {
    finish,
    wait_for_pod,
    replace_broken, // its node is down, so there is nothing to ask
    replace_if_safe,
  };
  kind action = kind::finish;
  int32_t ordinal = -1;

  friend bool operator==(const rollout_step&, const rollout_step&) = default;
};

// A working node is replaced only while every updated pod is ready. `nodes_up` has ordinals; none: the cluster does not answer.
rollout_step next_rollout_step(std::vector<pod_state> pods, int32_t count,
                               const std::optional<std::set<int32_t>>& nodes_up);

} // namespace pessoa::kubernetes
