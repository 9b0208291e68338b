// The hook before an upgrade: refuses what cannot work, creates the secret, removes the nodes beyond the count, and grows the volumes.
#include "client/access_control.hpp"
#include "node/settings/settings.hpp"
#include "schema/access/cluster_secret.hpp"
#include "schema/base/joined.hpp"
#include "services/program/values.hpp"
#include "tools/kubernetes/adoption.hpp"
#include "tools/kubernetes/leftovers.hpp"
#include "tools/kubernetes/rules.hpp"
#include "tools/kubernetes/security.hpp"
#include "tools/kubernetes/steps.hpp"

#include "pessoa/bucket_admin.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

std::string requested_size(const program::json& claim) {
  return text_at(claim, {"spec", "resources", "requests", "storage"});
}

// By the node's own rules. It only warns of an unknown variable, but refuses an unknown flag.
client::result<void> check_settings(const release& of, const wanted_shape& wanted) {
  node::settings_sources sources{.flags = wanted.settings};
  sources.flags["data"] = "/var/lib/pessoa/data";
  if (const auto file = sources.flags.extract("config")) sources.config_file = file.mapped();
  if (of.is_secured()) sources.environment["PESSOA_SECRET"] = cluster_secret::generate();
  const auto loaded = node::load_settings(sources);
  if (loaded) return {};
  return with_remedy(ec::invalid_argument, "the nodes would not start: " + loaded.error().message,
                     "mend the value settings or bucket; docs/reference/settings.md lists the settings");
}

// Helm would delete the nodes, and start empty ones under the new name. A release may have this chart under several aliases.
client::result<void> check_not_renamed(release& of, const wanted_shape& wanted) {
  constexpr const char* instance_label = "app.kubernetes.io/instance";
  const auto alias_of = [](const program::json& object) {
    return text_at(object, {"metadata", "annotations", "pessoa/chart"});
  };
  PESSOA_TRY(const auto others,
             of.api().list("statefulsets", instance_label,
                           text_at(wanted.stateful_set, {"metadata", "labels", instance_label})));
  for (const auto& other : others) {
    const auto& pod = field_at(other, {"spec", "template", "spec"});
    if (text_at(other, {"metadata", "labels", "app.kubernetes.io/part-of"}) == "pessoa"
        && !find_named(field_at(pod, {"containers"}), "pessoa").is_null()
        && (alias_of(other).empty() || alias_of(other) == alias_of(wanted.stateful_set)))
      return with_remedy(ec::invalid_argument,
                         joined("the release's cluster is called ", name_of(other),
                                ", and an empty one called ", of.name(), " would replace it"),
                         "set the value fullnameOverride to " + name_of(other));
  }
  return {};
}

// None if the cluster does not answer and need not, so that an upgrade can repair it.
client::result<std::optional<client::cluster>> reach_cluster(release& of, int32_t count, bool must_answer) {
  // A DNS cache may still have the former addresses of pods.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{45};
  std::optional<client::cluster> reached;
  PESSOA_CHECK(of.wait_until([&]() -> client::result<std::string> {
    const auto cluster = of.connect_to_pods(count);
    const auto info = cluster ? cluster->info() : cluster.error();
    if (info) reached = *cluster;
    if (!info && info.error().code == ec::unsupported_version) return info.error();
    if (info || !must_answer) return std::string{};
    if (std::chrono::steady_clock::now() < deadline) return std::string{"the cluster to answer"};
    auto silence = info.error();
    silence.message = "the cluster does not answer: " + silence.message;
    silence.hint = "check that its pods run, and that the value secret names its Secret; before it can take "
                   "the value insecure, run 'pessoa security relax'";
    return silence;
  }));
  return reached;
}

client::result<void> check_no_downgrade(const release& of, const client::cluster& cluster) {
  PESSOA_TRY(const auto info, cluster.info());
  for (const auto& node : info.nodes) {
    if (node.state == "down") continue;
    const auto direct = of.connect_to(node.rpc);
    if (direct && is_earlier_release(PESSOA_VERSION, direct->node_version()))
      return with_remedy(
          ec::invalid_argument,
          joined("node ", node.id, " runs ", direct->node_version(),
                 ", and this image has " PESSOA_VERSION ", which may not read its data"),
          "Pessoa cannot be downgraded: upgrade with the earlier values and the present image");
  }
  return {};
}

// A cluster that cannot tell may need the upgrade for its repair.
client::result<void> check_keeps_bucket(const client::cluster& cluster, const wanted_shape& wanted) {
  if (wanted.settings.contains("bucket")) return {};
  const auto status = client::bucket_admin{cluster}.status();
  if (!status || status->archive.empty()) return {};
  return with_remedy(
      ec::invalid_argument,
      joined("the cluster has records in its bucket ", status->bucket, ", which the values do not name"),
      "set bucket.url, and bucket.secret if it needs keys");
}

// A new node has the secret at once, and cannot join nodes that lack it. They are replaced only when it is ready.
client::result<void> check_can_join(const release& of, const client::cluster& cluster, int32_t count) {
  if (!of.is_secured()) return {};
  const auto nodes = client::access_control{cluster}.status();
  if (!nodes || std::ranges::count(*nodes, security_mode::none, &node_security_status::mode) == 0) return {};
  return with_remedy(ec::invalid_argument, "the cluster cannot get its secret and more nodes in one upgrade",
                     joined("set replicas to ", count, ", and raise it in another upgrade"));
}

client::result<void> end_earlier_rollouts(release& of, const std::string& spared_revision = {}) {
  return of.wait_until([&]() -> client::result<std::string> {
    std::string awaited;
    for (const auto* part : {"result", "rollout"}) {
      PESSOA_TRY(const auto jobs, of.api().list("jobs", name_label, joined(of.name(), '-', part)));
      for (const auto& job : jobs) {
        if (name_of(job) == of.job_name(part, spared_revision)) continue;
        PESSOA_CHECK(of.api().remove("jobs", job, "Foreground"));
        awaited = "the Job of the last upgrade to end";
      }
    }
    return awaited;
  });
}

// Helm keeps the objects of hooks when it uninstalls, and a new installation repeats the names of the Jobs.
client::result<void> forget_rollback(release& of) {
  PESSOA_TRY(const auto mark, of.api().get(of.api().path_of("configmaps", of.name() + "-rollback")));
  if (mark.is_null()) return {};
  return of.api().remove("configmaps", mark, "Background");
}

client::result<void> store_count(release& of, int32_t count) {
  auto patch = program::json::object();
  patch["data"]["replicas"] = std::to_string(count);
  return of.api().merge("configmaps", of.state_name(), patch);
}

// Of the pods from `begin` to below `end`.
std::vector<int32_t> ids_of_nodes(const release& of, const client::cluster_info& info, int32_t begin,
                                  int32_t end, bool are_leaving) {
  std::vector<int32_t> ids;
  for (const auto& node : info.nodes)
    if (const auto ordinal = of.ordinal_of(node);
        ordinal && *ordinal >= begin && *ordinal < end
        && (std::ranges::count(node.marks, "leaving") > 0) == are_leaving)
      ids.push_back(node.id);
  return ids;
}

client::result<std::string> await_removals(const release& of, const client::admin& admin,
                                           const wanted_shape& wanted) {
  PESSOA_TRY(const auto info, admin.info());
  // A pod that started before the count fell may have joined meanwhile.
  if (const auto late = ids_of_nodes(of, info, wanted.replicas, INT32_MAX, false); !late.empty()) {
    PESSOA_CHECK(admin.remove_nodes(late, wanted.lowers_replication));
    return "the removal of node " + program::join(late, ", ");
  }
  const auto leaving = ids_of_nodes(of, info, wanted.replicas, INT32_MAX, true);
  if (leaving.empty()) return std::string{};
  PESSOA_TRY(const auto moves, admin.moves());
  auto awaited = "the removal of node " + program::join(leaving, ", ");
  for (const auto& removal : moves.removals)
    awaited += joined("; node ", removal.node, " has ", removal.replicas, " replicas",
                      removal.waits_for.empty() ? "" : ": ", removal.waits_for);
  return awaited;
}

// `stored` is the count that pods read at their start. It falls first, so that a removed node does not rejoin.
client::result<void> resize_cluster(release& of, const client::cluster& cluster, int32_t stored,
                                    const wanted_shape& wanted) {
  const client::admin admin{cluster};
  PESSOA_TRY(const auto info, admin.info());
  if (const auto kept = ids_of_nodes(of, info, stored, wanted.replicas, true); !kept.empty()) {
    PESSOA_CHECK(admin.cancel_removal(kept));
    of.term().say("cancelled the removal of node " + program::join(kept, ", "));
  }
  PESSOA_CHECK(store_count(of, wanted.replicas));
  auto surplus = ids_of_nodes(of, info, wanted.replicas, INT32_MAX, false);
  if (wanted.lowers_replication)
    std::ranges::copy(ids_of_nodes(of, info, wanted.replicas, INT32_MAX, true), std::back_inserter(surplus));
  if (!surplus.empty()) {
    const auto begun = admin.remove_nodes(surplus, wanted.lowers_replication);
    if (!begun && !begun.error().in_doubt()) {
      PESSOA_CHECK(store_count(of, stored));
      auto refusal = begun.error();
      if (refusal.code == ec::node_needed && !wanted.lowers_replication)
        refusal.hint = "raise replicas, or set the value allowLowerReplication, which passes that flag";
      return refusal;
    }
  }
  return of.wait_until([&]() -> client::result<std::string> {
    const auto awaited = await_removals(of, admin, wanted);
    if (awaited || awaited.error().code == ec::node_needed) return awaited;
    return "the cluster to answer: " + awaited.error().message;
  });
}

// Kubernetes changes neither the claim templates of a StatefulSet nor its owner. A new one adopts the pods.
client::result<void> orphan_pods(release& of, const program::json& stateful_set) {
  PESSOA_CHECK(of.api().remove("statefulsets", stateful_set, "Orphan"));
  return of.wait_until([&]() -> client::result<std::string> {
    PESSOA_TRY(const auto left, of.stateful_set());
    return std::string{left.is_null() ? "" : "the StatefulSet to release its pods"};
  });
}

// Helm would do this too, unless it is interrupted. Meanwhile nothing would replace a deleted pod.
client::result<void> create_again(release& of, const program::json& former, const std::string& size) {
  auto next = former;
  next.erase("status");
  for (const auto* field : {"uid", "resourceVersion", "creationTimestamp", "generation", "managedFields"})
    next["metadata"].erase(field);
  next["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"] = size;
  PESSOA_CHECK(of.api().create("statefulsets", next));
  return of.api().restore_managers("statefulsets", former);
}

// A request may also fall, to end an expansion that the storage driver cannot make.
client::result<void> resize_claims(release& of, const std::vector<program::json>& claims,
                                   const std::string& size, bool may_lower) {
  auto patch = program::json::object();
  patch["spec"]["resources"]["requests"]["storage"] = size;
  for (const auto& claim : claims) {
    const auto requested = parse_quantity(requested_size(claim)), wanted = parse_quantity(size);
    if (requested == wanted || (requested > wanted && !may_lower)) continue;
    if (text_at(claim, {"status", "phase"}) != "Bound") {
      of.term().warn(name_of(claim) + " has no volume yet, so Kubernetes cannot change its size");
      continue;
    }
    PESSOA_CHECK(of.api().merge("persistentvolumeclaims", name_of(claim), patch));
    of.term().say(joined(name_of(claim), " changes from ", requested_size(claim), " to ", size));
  }
  return {};
}

client::result<void> check_not_smaller(const std::vector<program::json>& claims, const std::string& size) {
  for (const auto& claim : claims)
    if (const auto capacity = text_at(claim, {"status", "capacity", "storage"});
        parse_quantity(size) < parse_quantity(capacity))
      return with_remedy(ec::invalid_argument, "volumes cannot shrink to " + size,
                         "set storage.size to " + capacity);
  return {};
}

// An installation on kept volumes would leave nodes with replicas behind.
client::result<void> check_kept_claims(const release& of, const std::vector<program::json>& claims,
                                       int32_t count) {
  for (const auto& claim : claims)
    if (ordinal_in(name_of(claim), "data-" + of.name()) >= count)
      return with_remedy(ec::invalid_argument,
                         joined("the kept claim ", name_of(claim), " is beyond replicas=", count,
                                ", and its node may still be a member"),
                         "install with the earlier count and lower it afterwards, or delete the claim if its "
                         "node was removed");
  return {};
}

// An adoption creates the StatefulSet again, so it may name the class that the claims have by default.
client::result<void> check_same_class(const program::json& claim_template,
                                      const std::vector<program::json>& claims, const wanted_shape& wanted,
                                      bool adopts) {
  const auto is_wanted = [&wanted](const program::json& claim) {
    return text_at(claim, {"spec", "storageClassName"}) == wanted.storage_class;
  };
  if (is_wanted(claim_template) || (adopts && std::ranges::all_of(claims, is_wanted))) return {};
  return with_remedy(
      ec::invalid_argument, "volumes cannot change their storage class",
      joined("set storage.class to \"", text_at(claim_template, {"spec", "storageClassName"}), '"'));
}

client::result<void> provide_secret(release& of, const wanted_shape& wanted, nodes_secret by_objects,
                                    const std::optional<client::cluster>& cluster) {
  if (!wanted.creates_secret) return {};
  PESSOA_TRY(const bool is_missing, needs_new_secret(of, by_objects, cluster));
  if (!is_missing) return {};
  return create_secret(of);
}

client::result<void> prepare_objects(release& of, const wanted_shape& wanted,
                                     const program::json& stateful_set, const program::json& state) {
  PESSOA_TRY(const auto claims, of.claims());
  const auto pods = number_at(stateful_set, {"spec", "replicas"});
  const auto stored = program::parse_integer(text_at(state, {"data", "replicas"}), 1, INT32_MAX, "a count");
  const bool is_installed = stored.ok();
  const auto count = std::max(pods, is_installed ? static_cast<int32_t>(*stored) : 0);

  const auto& templates = field_at(stateful_set, {"spec", "volumeClaimTemplates"});
  const auto size = parse_quantity(wanted.storage);
  const auto size_before = templates.empty() ? size : parse_quantity(requested_size(templates.front()));
  const bool changes_size = size != size_before;
  if (size < size_before) PESSOA_CHECK(check_not_smaller(claims, wanted.storage));
  if (!templates.empty()) PESSOA_CHECK(check_same_class(templates.front(), claims, wanted, !is_installed));
  if (!is_installed && !stateful_set.is_null()) PESSOA_CHECK(check_adoption(of, stateful_set, wanted));
  // Moves can outlast Helm, which then would not lower the count of the new StatefulSet.
  const bool recreates = !stateful_set.is_null() && (changes_size || !is_installed);
  if (recreates && count > wanted.replicas)
    return with_remedy(ec::invalid_argument,
                       joined("the cluster has ", count, " nodes, and cannot shrink while ",
                              is_installed ? "its volumes grow" : "the chart adopts it"),
                       joined("set replicas to ", count, ", and lower it in another upgrade"));
  if (!is_installed && stateful_set.is_null()) {
    PESSOA_CHECK(check_not_renamed(of, wanted));
    PESSOA_CHECK(check_kept_claims(of, claims, wanted.replicas));
  }
  // Ready pods that do not answer mean a wrong or forgotten secret, with which no new pod would start.
  const bool must_answer = number_at(stateful_set, {"status", "readyReplicas"}) > 0
                           || (is_installed && count > std::min<int64_t>(*stored, wanted.replicas));
  std::optional<client::cluster> cluster;
  if (count > 0) {
    PESSOA_TRY(cluster, reach_cluster(of, count, must_answer));
  }
  if (cluster) {
    PESSOA_CHECK(check_no_downgrade(of, *cluster));
    PESSOA_CHECK(check_keeps_bucket(*cluster, wanted));
    if (wanted.replicas > count) PESSOA_CHECK(check_can_join(of, *cluster, count));
  }

  PESSOA_CHECK(provide_secret(of, wanted, find_secret_before_apply(stateful_set, claims), cluster));
  PESSOA_CHECK(end_earlier_rollouts(of));
  if (is_installed) PESSOA_CHECK(remember_objects(of, state));
  if (!is_installed) PESSOA_CHECK(forget_rollback(of));
  PESSOA_CHECK(resize_claims(of, claims, wanted.storage, size < size_before));
  if (is_installed)
    PESSOA_CHECK(cluster ? resize_cluster(of, *cluster, static_cast<int32_t>(*stored), wanted)
                         : store_count(of, wanted.replicas));
  if (recreates) PESSOA_CHECK(orphan_pods(of, stateful_set));
  if (recreates && is_installed) PESSOA_CHECK(create_again(of, stateful_set, wanted.storage));
  return {};
}

// The objects have changed already, and their rollout runs. A Job cannot change, so this one makes room for the next.
client::result<void> prepare_beside_rollout(release& of, const wanted_shape& wanted,
                                            const std::string& revision, const program::json& stateful_set,
                                            const program::json& state) {
  PESSOA_TRY(const auto claims, of.claims());
  PESSOA_TRY(const auto pods, of.api().list("pods", name_label, of.name()));
  const auto by_objects = find_secret_after_apply(stateful_set, claims, pods, has_rolled_out(state));
  PESSOA_CHECK(provide_secret(of, wanted, by_objects, std::nullopt));
  PESSOA_CHECK(end_earlier_rollouts(of, revision));
  PESSOA_TRY(const auto own, of.api().get(of.api().path_of("jobs", of.name() + "-prepare")));
  if (own.is_null()) return {};
  return of.api().remove("jobs", own, "Background");
}

} // namespace

client::result<void> prepare(release& of, const wanted_shape& wanted, const std::string& revision) {
  PESSOA_CHECK(check_settings(of, wanted));
  PESSOA_TRY(const auto run_as, of.find_occasion(revision));
  PESSOA_TRY(const auto stateful_set, of.stateful_set());
  PESSOA_TRY(const auto state, of.api().get(of.api().path_of("configmaps", of.state_name())));
  if (run_as == occasion::plain_apply)
    return prepare_beside_rollout(of, wanted, revision, stateful_set, state);
  return prepare_objects(of, wanted, stateful_set, state);
}

} // namespace pessoa::kubernetes
