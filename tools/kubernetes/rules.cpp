#include "tools/kubernetes/rules.hpp"

#include "schema/base/text.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <sstream>

namespace pessoa::kubernetes {

namespace {

std::pair<int, int> release_of(const std::string& version) {
  std::pair<int, int> numbers{};
  char dot = 0;
  std::istringstream{version} >> numbers.first >> dot >> numbers.second;
  return numbers;
}

} // namespace

std::optional<int32_t> ordinal_in(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(std::string{prefix} + '-')) return std::nullopt;
  name.remove_prefix(prefix.size() + 1);
  name = name.substr(0, name.find_first_of(".:"));
  int32_t ordinal = -1;
  const auto parsed = std::from_chars(name.data(), name.data() + name.size(), ordinal);
  if (parsed.ptr != name.data() + name.size() || ordinal < 0) return std::nullopt;
  return ordinal;
}

std::optional<double> parse_quantity(const std::string& text) {
  double number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc{} || !std::isfinite(number) || number <= 0) return std::nullopt;
  const std::string_view unit{parsed.ptr, text.data() + text.size()};
  if (unit.empty()) return number;
  // Kubernetes writes 1.1Gi with this unit too, and such a size is rounded as the others are.
  if (unit == "m") return number < 1e9 ? number / 1000 : std::round(number / 1000);
  const bool is_binary = unit.substr(1) == "i";
  const auto power = std::string_view{is_binary ? "KMGTPE" : "kMGTPE"}.find(unit.front());
  if (power == std::string_view::npos || (unit.size() > 1 && !is_binary)) return std::nullopt;
  return std::round(number * std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(power + 1)));
}

bool is_earlier_release(const std::string& version, const std::string& than) {
  return release_of(version) < release_of(than);
}

std::set<std::string> find_dropped_settings(const std::map<std::string, std::string>& variables,
                                            const std::vector<std::string>& arguments,
                                            const std::set<std::string>& wanted) {
  static const std::set<std::string> of_the_chart{"advertise", "bucket", "data",       "host",
                                                  "insecure",  "join",   "new",        "peer-advertise",
                                                  "rejoin",    "secret", "secret-file"};
  constexpr std::string_view prefix = "PESSOA_",
                             usual_names = "pessoa,pessoa.$(POD_NAMESPACE),$(DOMAIN),$(DOMAIN).cluster.local";
  std::set<std::string> dropped;
  for (const auto& [variable, value] : variables) {
    if (!variable.starts_with(prefix) || value == usual_names) continue;
    auto name = lower_case(variable.substr(prefix.size()));
    std::ranges::replace(name, '_', '-');
    dropped.insert(name);
  }
  for (const auto& each : arguments)
    if (each.starts_with("--")) dropped.insert(each.substr(2, each.find('=') - 2));
  std::erase_if(dropped,
                [&](const auto& name) { return of_the_chart.contains(name) || wanted.contains(name); });
  return dropped;
}

rollout_step next_rollout_step(std::vector<pod_state> pods, int32_t count,
                               const std::optional<std::set<int32_t>>& nodes_up) {
  using kind = rollout_step::kind;
  std::erase_if(pods, [count](const pod_state& pod) { return pod.ordinal >= count; });
  std::ranges::sort(pods, std::greater{}, &pod_state::ordinal);
  const bool is_any_ready = std::ranges::any_of(pods, &pod_state::is_ready);
  for (const auto& pod : pods) {
    if (!pod.is_outdated || pod.is_ready || pod.is_terminating) continue;
    if (nodes_up ? !nodes_up->contains(pod.ordinal) : !pod.is_running || !is_any_ready)
      return {kind::replace_broken, pod.ordinal};
  }
  for (int32_t ordinal = count - 1; ordinal >= 0; --ordinal) {
    const auto pod = std::ranges::find(pods, ordinal, &pod_state::ordinal);
    if (pod == pods.end() || pod->is_terminating || (!pod->is_ready && !pod->is_outdated))
      return {kind::wait_for_pod, ordinal};
  }
  // Pods that are not ready go first, since the others may be unable to stop until then.
  for (const bool is_ready : {false, true})
    for (const auto& pod : pods)
      if (pod.is_outdated && pod.is_ready == is_ready) return {kind::replace_if_safe, pod.ordinal};
  return {};
}

} // namespace pessoa::kubernetes
