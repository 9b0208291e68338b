#include "tools/kubernetes/objects.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "tools/kubernetes/rules.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

using program::json;

// Kubernetes merges a list by this field of its elements. Null: it replaces the list as a whole.
const char* merge_key_of(std::string_view list_name, const json& list) {
  if (!list.is_array() || list.empty()) return nullptr;
  if (list_name == "topologySpreadConstraints") return "topologyKey";
  if (list_name == "volumeMounts") return "mountPath";
  if (list_name == "ports") return list.front().contains("containerPort") ? "containerPort" : "port";
  return list.front().contains("name") ? "name" : nullptr;
}

// Two constraints may have one topologyKey if they differ in this.
bool has_same_effect(const json& one, const json& other) {
  return field_at(one, {"whenUnsatisfiable"}) == field_at(other, {"whenUnsatisfiable"});
}

const json& find_counterpart(const json& list, const json& element, const char* key) {
  static const json missing;
  const json* found = &missing;
  for (const auto& each : list)
    if (field_at(each, {key}) == field_at(element, {key})
        && (found->is_null() || has_same_effect(each, element)))
      found = &each;
  return *found;
}

void remove_stale_elements(json& live, const json& earlier, const json& wanted, const char* key) {
  auto kept = json::array();
  for (auto& element : live) {
    const auto& former = find_counterpart(earlier, element, key);
    const auto& present = find_counterpart(wanted, element, key);
    if (!former.is_null()
        && (present.is_null() || (has_same_effect(former, element) && !has_same_effect(present, element))))
      continue;
    remove_stale_fields(element, former, present);
    kept.push_back(std::move(element));
  }
  live = std::move(kept);
}

std::string scalar_text(const json& value) {
  return value.is_string() ? value.get<std::string>() : program::print(value);
}

// Kubernetes rewrites quantities.
bool covers(const json& wanted, const json& live) {
  if (live.is_null()) return true;
  if (live.is_array())
    return std::all_of(live.begin(), live.end(), [&wanted](const json& element) {
      return std::any_of(wanted.begin(), wanted.end(),
                         [&element](const json& each) { return covers(each, element); });
    });
  if (!live.is_object()) {
    const auto quantity = parse_quantity(scalar_text(live));
    return wanted == live || (quantity && quantity == parse_quantity(scalar_text(wanted)));
  }
  for (auto field = live.begin(); field != live.end(); ++field)
    if (!covers(field_at(wanted, {field.key().c_str()}), *field)) return false;
  return true;
}

// As YAML, because Helm escapes double quotes when it prints a log.
std::string as_value(std::string_view name, const json& value) {
  auto text = program::print(value);
  std::ranges::replace(text, '"', '\'');
  return joined(name, ": ", text);
}

const json& node_container_in(const json& pod_spec) {
  return find_named(field_at(pod_spec, {"containers"}), "pessoa");
}

bool mounts_secret(const json& pod) {
  return !find_named(field_at(pod, {"spec", "volumes"}), "secret").is_null();
}

} // namespace

const json& field_at(const json& object, field_path path) {
  static const json missing;
  const json* at = &object;
  for (const auto* name : path) {
    const auto found = at->find(name);
    if (found == at->end()) return missing;
    at = &*found;
  }
  return *at;
}

std::string text_at(const json& object, field_path path) {
  const auto& field = field_at(object, path);
  return field.is_string() ? field.get<std::string>() : std::string{};
}

int32_t number_at(const json& object, field_path path) {
  const auto& field = field_at(object, path);
  return field.is_number_integer() ? field.get<int32_t>() : 0;
}

std::string name_of(const json& object) { return text_at(object, {"metadata", "name"}); }

bool has_condition(const json& object, std::string_view type) {
  const auto& conditions = field_at(object, {"status", "conditions"});
  return std::any_of(conditions.begin(), conditions.end(), [type](const json& condition) {
    return text_at(condition, {"type"}) == type && text_at(condition, {"status"}) == "True";
  });
}

const json& find_named(const json& list, std::string_view name) {
  static const json missing;
  for (const auto& element : list)
    if (text_at(element, {"name"}) == name) return element;
  return missing;
}

client::result<bool> has_any_item(const std::function<client::result<json>(const std::string&)>& read_page) {
  for (std::string token;;) {
    PESSOA_TRY(const auto page, read_page(token));
    if (!field_at(page, {"items"}).empty()) return true;
    token = text_at(page, {"metadata", "continue"});
    if (token.empty()) return false;
  }
}

void remove_stale_fields(json& live, const json& earlier, const json& wanted) {
  if (!live.is_object() || !earlier.is_object()) return;
  for (auto former = earlier.begin(); former != earlier.end(); ++former) {
    const auto field = live.find(former.key());
    if (field == live.end()) continue;
    const auto& present = field_at(wanted, {former.key().c_str()});
    const auto* merge_key = merge_key_of(former.key(), *former);
    if (merge_key != nullptr && field->is_array()) remove_stale_elements(*field, *former, present, merge_key);
    remove_stale_fields(*field, *former, present);
    const bool may_be_shared = former->is_object() || merge_key != nullptr;
    if (present.is_null() && !former->is_null() && (!may_be_shared || field->empty()))
      live.erase(former.key());
  }
}

nodes_secret find_secret_before_apply(const json& stateful_set, const std::vector<json>& claims) {
  if (stateful_set.is_null()) return claims.empty() ? nodes_secret::none : nodes_secret::unknown;
  return mounts_secret(field_at(stateful_set, {"spec", "template"})) ? nodes_secret::mounted
                                                                     : nodes_secret::none;
}

nodes_secret find_secret_after_apply(const json& stateful_set, const std::vector<json>& claims,
                                     const std::vector<json>& pods, bool has_rolled_out) {
  // A pod that waits for the missing Secret is pending.
  const auto has_started_with_secret = [](const json& pod) {
    return mounts_secret(pod) && text_at(pod, {"status", "phase"}) == "Running";
  };
  if (std::ranges::any_of(pods, has_started_with_secret)) return nodes_secret::mounted;
  if (!std::ranges::all_of(pods, mounts_secret)) return nodes_secret::none;
  const auto has_data = [&](const json& claim) {
    return has_rolled_out || stateful_set.is_null()
           || text_at(claim, {"metadata", "creationTimestamp"})
                  < text_at(stateful_set, {"metadata", "creationTimestamp"});
  };
  return std::ranges::any_of(claims, has_data) ? nodes_secret::unknown : nodes_secret::none;
}

std::vector<std::string> find_missing_values(const json& live, const json& wanted) {
  std::vector<std::string> missing;
  const auto compare = [&missing](const json& has, const json& gets, const char* field,
                                  std::string_view value) {
    if (!covers(field_at(gets, {field}), field_at(has, {field})))
      missing.push_back(as_value(value, field_at(has, {field})));
  };
  for (const auto* field : {"resources", "envFrom"})
    compare(node_container_in(live), node_container_in(wanted), field, field);
  for (const auto* field : {"nodeSelector", "tolerations", "affinity", "topologySpreadConstraints",
                            "priorityClassName", "imagePullSecrets"})
    compare(live, wanted, field, field);
  compare(live, wanted, "securityContext", "podSecurityContext");
  return missing;
}

std::vector<std::string> find_missing_metadata(const json& live, const json& wanted) {
  std::vector<std::string> missing;
  for (const auto& [field, value] : {std::pair{"labels", "podLabels"}, {"annotations", "podAnnotations"}}) {
    auto own = field_at(live, {field});
    if (!own.is_object()) continue;
    for (const auto* key :
         {"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/part-of",
          "app.kubernetes.io/component", "kubectl.kubernetes.io/restartedAt"})
      own.erase(key);
    if (!covers(field_at(wanted, {field}), own)) missing.push_back(as_value(value, own));
  }
  return missing;
}

std::vector<std::string> find_foreign_parts(const json& live, const json& wanted) {
  std::vector<std::string> foreign;
  for (const auto& [list, word] :
       {std::pair{"containers", "container"}, {"initContainers", "container"}, {"volumes", "volume"}})
    for (const auto& each : field_at(live, {list}))
      if (const auto name = text_at(each, {"name"}); find_named(field_at(wanted, {list}), name).is_null())
        foreign.push_back(joined("the ", word, ' ', name));
  for (const auto& each : field_at(node_container_in(live), {"env"})) {
    const auto name = text_at(each, {"name"});
    const bool is_of_the_base =
        name == "POD_NAMESPACE" || text_at(each, {"valueFrom", "secretKeyRef", "name"}) == "pessoa-bucket";
    if (!name.starts_with("PESSOA_") && !is_of_the_base
        && find_named(field_at(node_container_in(wanted), {"env"}), name).is_null())
      foreign.push_back("the variable " + name);
  }
  return foreign;
}

} // namespace pessoa::kubernetes
