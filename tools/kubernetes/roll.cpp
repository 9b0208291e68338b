// The Job after an upgrade: replaces the nodes' pods.
#include "schema/base/joined.hpp"
#include "services/program/values.hpp"
#include "tools/kubernetes/leftovers.hpp"
#include "tools/kubernetes/rules.hpp"
#include "tools/kubernetes/security.hpp"
#include "tools/kubernetes/steps.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

// Covers the clients' longest reconnect backoff, because the next node hands its leaderships to the new one.
constexpr std::chrono::seconds ready_time_min{10};
constexpr int replacements_per_pod_max = 2;

const program::json& node_container(const program::json& pod) {
  for (const auto& container : field_at(pod, {"status", "containerStatuses"}))
    if (text_at(container, {"name"}) == "pessoa") return container;
  return pod;
}

// A quota or a policy may refuse the pod. Only an event tells that.
std::string why_not_created(release& of, const program::json& stateful_set, const std::string& pod) {
  const auto events = of.api().get(joined(of.api().path_of("events"),
                                          "?fieldSelector=reason%3DFailedCreate,involvedObject.uid%3D",
                                          text_at(stateful_set, {"metadata", "uid"})));
  if (!events) return {};
  std::string reason;
  for (const auto& event : field_at(*events, {"items"}))
    if (const auto message = text_at(event, {"message"}); message.find(pod + ' ') != std::string::npos)
      reason = ": " + message;
  return reason;
}

class pod_replacer {
public:
  pod_replacer(release& of, bool allows_pause) : of_(of), allows_pause_(allows_pause) {}

  [[nodiscard]] bool is_finished() const { return is_finished_; }
  // Returns what it waits for, or an empty text after it has replaced a pod or finished.
  client::result<std::string> advance();

private:
  client::result<std::vector<pod_state>> read_pods(const program::json& stateful_set);
  void ask_cluster(int32_t count);
  client::result<std::string> replace_if_safe(int32_t ordinal, bool may_pause);
  void announce_pause(const program::json& pod, const std::string& text);
  client::result<std::string> count_replacement(int32_t ordinal);

  release& of_;
  const bool allows_pause_;
  bool is_finished_ = false;
  std::map<int32_t, program::json> pods_;
  // The uids of pods that were in a crash loop at the start. Their cause may be mended, and their backoff lasts minutes.
  std::optional<std::set<std::string>> crashing_;
  std::optional<client::cluster> cluster_;
  std::string connection_trouble_;
  std::map<int32_t, int32_t> ids_up_; // by ordinal
  std::map<int32_t, int> replacements_;
  std::chrono::steady_clock::time_point settled_at_ = {};
};

client::result<std::vector<pod_state>> pod_replacer::read_pods(const program::json& stateful_set) {
  PESSOA_TRY(const auto listed, of_.api().list("pods", name_label, of_.name()));
  const bool is_first = !crashing_;
  if (is_first) crashing_.emplace();
  pods_.clear();
  std::vector<pod_state> states;
  for (const auto& pod : listed) {
    const auto ordinal = ordinal_in(name_of(pod), of_.name());
    if (!ordinal) continue;
    const auto uid = text_at(pod, {"metadata", "uid"});
    const auto& state = field_at(node_container(pod), {"state"});
    if (is_first && text_at(state, {"waiting", "reason"}) == "CrashLoopBackOff") crashing_->insert(uid);
    const bool is_ready = has_condition(pod, "Ready");
    const bool is_current = text_at(pod, {"metadata", "labels", "controller-revision-hash"})
                            == text_at(stateful_set, {"status", "updateRevision"});
    states.push_back({.ordinal = *ordinal,
                      .is_outdated = !is_current || (!is_ready && crashing_->contains(uid)),
                      .is_ready = is_ready,
                      .is_running = !field_at(state, {"running"}).is_null(),
                      .is_terminating = !field_at(pod, {"metadata", "deletionTimestamp"}).is_null()});
    pods_[*ordinal] = pod;
  }
  return states;
}

void pod_replacer::ask_cluster(int32_t count) {
  ids_up_.clear();
  const auto cluster = cluster_ ? client::result<client::cluster>{*cluster_} : of_.connect_to_pods(count);
  const auto info = cluster ? cluster->info() : cluster.error();
  cluster_.reset();
  if (!info) {
    connection_trouble_ = info.error().message;
    return;
  }
  cluster_ = *cluster;
  for (const auto& node : info->nodes)
    if (const auto ordinal = of_.ordinal_of(node); ordinal && node.state != "down")
      ids_up_[*ordinal] = node.id;
}

void pod_replacer::announce_pause(const program::json& pod, const std::string& text) {
  of_.term().warn(text);
  program::json event{{"type", "Warning"}, {"reason", "WritesPause"}, {"message", text}};
  event["metadata"]["generateName"] = name_of(pod) + '.';
  event["involvedObject"] = {{"apiVersion", "v1"},
                             {"kind", "Pod"},
                             {"namespace", of_.api().namespace_name()},
                             {"name", name_of(pod)}};
  if (const auto created = of_.api().create("events", event); !created)
    of_.term().warn(created.error().message);
}

client::result<std::string> pod_replacer::count_replacement(int32_t ordinal) {
  if (++replacements_[ordinal] > replacements_per_pod_max)
    return with_remedy(ec::invalid_argument,
                       of_.pod_name(ordinal) + " is outdated again after each replacement",
                       "stop the program that keeps changing the StatefulSet, and upgrade again");
  of_.term().say("replacing " + of_.pod_name(ordinal));
  return std::string{};
}

client::result<std::string> pod_replacer::replace_if_safe(int32_t ordinal, bool may_pause) {
  const auto& pod = pods_.at(ordinal);
  if (!cluster_) return "the cluster to answer: " + connection_trouble_;
  if (!ids_up_.contains(ordinal)) return "the node of " + name_of(pod) + " to be up";
  const auto verdict = client::admin{*cluster_}.can_stop({ids_up_.at(ordinal)});
  if (!verdict) return "the cluster to answer: " + verdict.error().message;
  if (!verdict->obstacles.empty() && !may_pause)
    return joined(name_of(pod), " to be able to stop (the value upgrade.allowPause stops it anyway): ",
                  program::join(verdict->obstacles, "; "));
  // An eviction also counts the pods that a drain is stopping at this moment.
  if (has_condition(pod, "Ready")) {
    PESSOA_TRY(const bool is_evicted, of_.api().evict(pod));
    if (!is_evicted) return "the disruption budget to release " + name_of(pod);
  } else {
    PESSOA_CHECK(of_.api().remove("pods", pod, "Background"));
  }
  auto effects = verdict->obstacles;
  effects.insert(effects.end(), verdict->notes.begin(), verdict->notes.end());
  if (!effects.empty())
    announce_pause(pod,
                   joined("writes pause while ", name_of(pod), " restarts: ", program::join(effects, "; ")));
  return count_replacement(ordinal);
}

client::result<std::string> pod_replacer::advance() {
  using kind = rollout_step::kind;
  PESSOA_TRY(const auto stateful_set, of_.stateful_set());
  if (stateful_set.is_null()
      || number_at(stateful_set, {"status", "observedGeneration"})
             < number_at(stateful_set, {"metadata", "generation"}))
    return "Kubernetes to read the StatefulSet " + of_.name();
  const auto count = number_at(stateful_set, {"spec", "replicas"});
  PESSOA_TRY(const auto states, read_pods(stateful_set));
  std::optional<std::set<int32_t>> nodes_up;
  if (std::ranges::any_of(states, &pod_state::is_outdated)) ask_cluster(count);
  if (cluster_) {
    nodes_up.emplace();
    for (const auto& [ordinal, id] : ids_up_)
      nodes_up->insert(ordinal);
  }
  const auto step = next_rollout_step(states, count, nodes_up);
  const auto now = std::chrono::steady_clock::now();
  if (step.action == kind::replace_broken) {
    PESSOA_CHECK(of_.api().remove("pods", pods_.at(step.ordinal), "Background"));
    return count_replacement(step.ordinal);
  }
  if (step.action == kind::wait_for_pod) {
    if (!replacements_.empty()) settled_at_ = now + ready_time_min;
    const auto name = of_.pod_name(step.ordinal);
    const auto& pod = pods_[step.ordinal];
    return joined(name, " to be ready",
                  pod.is_null() ? why_not_created(of_, stateful_set, name) : trouble_of_pod(pod));
  }
  if (now < settled_at_) return std::string{"the new pod to stay ready"};
  if (step.action == kind::replace_if_safe) return replace_if_safe(step.ordinal, allows_pause_ || count < 3);
  is_finished_ = true;
  of_.term().say(joined(count, count == 1 ? " pod is" : " pods are", " up to date and ready"));
  return std::string{};
}

// Helm lowers the count without the hook before it, if that is switched off or its Job is deleted.
client::result<std::string> check_no_stranded_member(release& of) {
  PESSOA_TRY(const auto stateful_set, of.stateful_set());
  const auto count = number_at(stateful_set, {"spec", "replicas"});
  const auto cluster = of.connect_to_pods(count);
  const auto info = cluster ? cluster->info() : cluster.error();
  if (!info) return "the cluster to answer: " + info.error().message;
  for (const auto& node : info->nodes)
    if (const auto ordinal = of.ordinal_of(node); ordinal >= count)
      return with_remedy(
          ec::node_needed,
          joined("node ", node.id, " of ", of.pod_name(*ordinal), " is still a member, but replicas=", count),
          "upgrade to the earlier count, and then lower it with Helm's hooks");
  return std::string{};
}

client::result<std::string> await_volumes(release& of) {
  PESSOA_TRY(const auto pods, of.api().list("pods", name_label, of.name()));
  PESSOA_TRY(const auto claims, of.claims());
  for (const auto& claim : claims) {
    // A file system grows only while it is mounted.
    const bool is_used = std::any_of(pods.begin(), pods.end(), [&](const program::json& pod) {
      return "data-" + name_of(pod) == name_of(claim);
    });
    const auto has = parse_quantity(text_at(claim, {"status", "capacity", "storage"}));
    if (is_used && has && has < parse_quantity(text_at(claim, {"spec", "resources", "requests", "storage"})))
      return name_of(claim) + " to grow; some storage drivers need the pod to be evicted";
  }
  return std::string{};
}

} // namespace

client::result<void> roll(release& of, bool allows_pause, const deployment_rights& rights) {
  PESSOA_CHECK(remove_leftovers(of));
  if (of.is_secured()) provide_logins_early(of, rights);
  for (pod_replacer replacer{of, allows_pause}; !replacer.is_finished();)
    PESSOA_CHECK(of.wait_until([&] { return replacer.advance(); }));
  PESSOA_CHECK(of.wait_until([&] { return check_no_stranded_member(of); }));
  return of.wait_until([&] { return await_volumes(of); });
}

} // namespace pessoa::kubernetes
