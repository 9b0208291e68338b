#include "tools/kubernetes/adoption.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/program/values.hpp"
#include "tools/kubernetes/rules.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::kubernetes {

namespace {

// Helm keeps the labels of a selector that the chart does not name, and its pods may lack them.
client::result<void> check_selector(release& of, const std::string& kind, const std::string& path) {
  PESSOA_TRY(const auto object, of.api().get(of.api().path_of(kind, of.name())));
  const program::json::json_pointer place{path};
  if (!object.contains(place) || object.at(place).size() <= 1) return {};
  // As YAML, because Helm escapes double quotes when it prints a log.
  const auto patch = joined("[{op: replace, path: ", path, ", value: {", name_label, ": ", of.name(), "}}]");
  return with_remedy(ec::invalid_argument,
                     joined(kind, '/', of.name(), " selects labels that the chart does not know"),
                     joined("kubectl -n ", of.api().namespace_name(), " patch ", kind, '/', of.name(),
                            " --type=json -p '", patch, "'"));
}

client::result<void> check_keeps_settings(const program::json& pod, const wanted_shape& wanted) {
  const auto& container = find_named(field_at(pod, {"containers"}), "pessoa");
  std::map<std::string, std::string> variables;
  for (const auto& each : field_at(container, {"env"}))
    variables[text_at(each, {"name"})] = text_at(each, {"value"});
  std::vector<std::string> arguments;
  for (const auto& each : field_at(container, {"args"}))
    arguments.push_back(text_at(each, {}));
  std::set<std::string> names;
  for (const auto& setting : wanted.settings)
    names.insert(setting.first);
  const auto dropped = find_dropped_settings(variables, arguments, names);
  if (dropped.empty()) return {};
  return with_remedy(ec::invalid_argument,
                     "the nodes would lose their settings "
                         + program::join(std::vector(dropped.begin(), dropped.end()), ", "),
                     "give them in the value settings, or take them out of the StatefulSet first");
}

client::result<void> check_keeps_pod(const program::json& stateful_set, const wanted_shape& wanted) {
  const auto& pod = field_at(stateful_set, {"spec", "template", "spec"});
  const auto& next = field_at(wanted.stateful_set, {"spec", "template", "spec"});
  auto missing = find_missing_metadata(field_at(stateful_set, {"spec", "template", "metadata"}),
                                       field_at(wanted.stateful_set, {"spec", "template", "metadata"}));
  std::ranges::copy(find_missing_values(pod, next), std::back_inserter(missing));
  if (!missing.empty())
    return with_remedy(ec::invalid_argument,
                       "the nodes' pods would lose what these values keep:"
                           + indented(program::join(missing, "\n")),
                       "give these values, and change them in a later upgrade if you like");
  if (const auto foreign = find_foreign_parts(pod, next); !foreign.empty())
    return with_remedy(ec::invalid_argument, "the nodes' pods would lose " + program::join(foreign, ", "),
                       "take that out of the StatefulSet first; the value envFrom can give variables");
  return {};
}

} // namespace

client::result<void> check_adoption(release& of, const program::json& stateful_set,
                                    const wanted_shape& wanted) {
  PESSOA_CHECK(check_selector(of, "services", "/spec/selector"));
  PESSOA_CHECK(check_selector(of, "poddisruptionbudgets", "/spec/selector/matchLabels"));
  PESSOA_CHECK(check_keeps_settings(field_at(stateful_set, {"spec", "template", "spec"}), wanted));
  return check_keeps_pod(stateful_set, wanted);
}

} // namespace pessoa::kubernetes
