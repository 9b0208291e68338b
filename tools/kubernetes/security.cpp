#include "tools/kubernetes/security.hpp"

#include "client/access_control.hpp"
#include "schema/access/cluster_secret.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/files/small_file.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

// The chart mounts two keys of the Secret there.
constexpr std::string_view login_folder = "/etc/pessoa-login/";
constexpr const char* authority_key = "authority.pem";
// Replaced pods may need the first span to end. The second lets a client that pauses between its requests show up.
constexpr std::chrono::seconds ending_time{10}, watching_time{20};
// The hook's message keeps only the last 2 KiB of a log.
constexpr size_t holders_shown_max = 6;

size_t count_mode(const std::vector<node_security_status>& nodes, security_mode mode) {
  return static_cast<size_t>(std::ranges::count(nodes, mode, &node_security_status::mode));
}

// A new secret means a new authority, which no client knows.
client::error refuse_new_secret(const release& of, nodes_secret found) {
  const bool is_certain = found == nodes_secret::mounted;
  return with_remedy(
      ec::invalid_argument,
      joined(is_certain ? "the nodes have a secret" : "the kept volumes may be those of a secured cluster",
             ", and there is no Secret ", of.name()),
      joined(
          "restore that Secret, or name theirs in the value secret. ",
          is_certain ? "If it is lost" : "If it is lost, or the cluster was open",
          ", create the Secret with the output of 'pessoa security secret' as its key 'secret'; all clients "
          "then need the new authority",
          is_certain ? "" : ". An open cluster stays open with the value insecure"));
}

std::string login_text(const std::string& deployment, const program::needed_rights& rights,
                       const std::string& secret_key, bool has_authority) {
  std::string text = "security.protocol=SASL_SSL\n";
  if (has_authority) text += joined("ssl.ca.location=", login_folder, authority_key, '\n');
  if (rights.all().empty()) return text;
  return joined(text, "sasl.mechanism=SCRAM-SHA-256\nsasl.username=", user_of(deployment),
                "\nsasl.password=", password_of(deployment, secret_key), '\n');
}

client::result<void> change_users(release& of, const client::access_control& control,
                                  const std::vector<access_changed>& changes) {
  for (const auto& change : changes) {
    PESSOA_CHECK(control.change(change));
    for (const auto& rule : change.added)
      of.term().say("added the rule " + to_string(rule));
    for (const auto& rule : change.removed)
      of.term().say("removed the rule " + to_string(rule));
  }
  return {};
}

// Kubernetes replaces the pods only if the checksum is new.
client::result<void> restart_if_changed(release& of, const std::string& deployment,
                                        const std::string& login) {
  auto patch = program::json::object();
  patch["spec"]["template"]["metadata"]["annotations"]["checksum/login"] =
      to_hex(digest_of(digest_kind::sha256, login));
  return of.api().merge("deployments", deployment, patch);
}

client::error held_open(const release& of, std::vector<std::string> holders) {
  if (const auto count = holders.size(); count > holders_shown_max) {
    holders.resize(holders_shown_max - 1);
    holders.push_back(joined("and ", count - holders.size(), " more"));
  }
  const auto pessoa =
      joined("kubectl -n ", of.api().namespace_name(), " exec ", of.pod_name(0), " -- pessoa ");
  return with_remedy(ec::denied,
                     "the cluster has its secret, but still serves everyone, by default for 8 days, because "
                     "these clients would be refused:"
                         + indented(program::join(holders, "\n")),
                     joined("give each a login with '", pessoa, "user create'; when '", pessoa,
                            "security status' lists none, which takes ", recent_time.count(),
                            " minutes, upgrade again"));
}

} // namespace

client::result<bool> needs_new_secret(release& of, nodes_secret by_objects,
                                      const std::optional<client::cluster>& cluster) {
  PESSOA_TRY(const auto secret, of.api().get(of.api().path_of("secrets", of.name())));
  if (!text_at(secret, {"data", "secret"}).empty()) return false;
  if (!secret.is_null())
    return with_remedy(ec::invalid_argument,
                       joined("the Secret ", of.name(), " exists, and lacks the key 'secret'"),
                       "add that key with the output of 'pessoa security secret', or name another Secret in "
                       "the value secret");
  auto found = by_objects;
  if (cluster)
    if (const auto nodes = client::access_control{*cluster}.status())
      found = count_mode(*nodes, security_mode::none) < nodes->size() ? nodes_secret::mounted
                                                                      : nodes_secret::none;
  if (found != nodes_secret::none) return refuse_new_secret(of, found);
  return true;
}

client::result<void> create_secret(release& of) {
  // Argo CD would prune a Secret with the label of the instance.
  auto secret = program::json::object();
  secret["metadata"]["name"] = of.name();
  secret["metadata"]["labels"][name_label] = of.name();
  secret["data"]["secret"] = to_base64(cluster_secret::generate() + '\n');
  PESSOA_CHECK(of.api().create("secrets", secret));
  of.term().say("created the Secret " + of.name());
  return {};
}

client::result<void> provide_logins(release& of, const client::cluster& cluster,
                                    const deployment_rights& wanted) {
  PESSOA_TRY(const auto text, read_text_file(of.secret_file()));
  PESSOA_TRY(const auto secret, cluster_secret::parse(text, of.secret_file()));
  const auto& key = secret.keys().front();
  const client::access_control control{cluster};
  PESSOA_TRY(const auto present, control.list());
  PESSOA_TRY(const auto changes, plan_users(wanted, key, present.users, present.rules));
  PESSOA_CHECK(change_users(of, control, changes));

  std::map<std::string, std::string> logins, files{{authority_key, to_base64(present.authorities)}}, paths;
  for (const auto& [deployment, rights] : wanted) {
    logins[deployment] = login_text(deployment, rights, key, !present.authorities.empty());
    files[deployment] = to_base64(logins[deployment]);
    paths[deployment] = joined(login_folder, "settings");
  }
  PESSOA_CHECK(of.store_entries("secrets", of.name() + "-logins", "", files));
  PESSOA_CHECK(of.store_entries("configmaps", of.state_name(), login_key_prefix, paths));
  for (const auto& [deployment, rights] : wanted)
    PESSOA_CHECK(
        restart_if_changed(of, deployment, joined(logins[deployment], present.authorities, rights.text())));
  return {};
}

void provide_logins_early(release& of, const deployment_rights& wanted) {
  const auto provided = [&]() -> client::result<void> {
    PESSOA_TRY(const auto stateful_set, of.stateful_set());
    if (number_at(stateful_set, {"status", "readyReplicas"}) == 0) return {};
    PESSOA_TRY(const auto cluster, of.connect_to_pods(number_at(stateful_set, {"spec", "replicas"})));
    PESSOA_TRY(const auto nodes, client::access_control{cluster}.status());
    if (count_mode(nodes, security_mode::none) > 0) return {};
    return provide_logins(of, cluster, wanted);
  }();
  if (!provided) of.term().say("the logins follow when the nodes are replaced: " + provided.error().message);
}

client::result<void> enforce_security(release& of, const client::cluster& cluster,
                                      const std::set<std::string>& own_addresses) {
  const client::access_control control{cluster};
  const auto watched_at = std::chrono::steady_clock::now() + ending_time + watching_time;
  for (bool has_said = false;; has_said = true) {
    PESSOA_TRY(const auto nodes, control.status());
    if (count_mode(nodes, security_mode::enforcing) == nodes.size()) return {};
    if (!has_said) of.term().say("watching for clients without a login");
    if (std::chrono::steady_clock::now() >= watched_at) break;
    PESSOA_CHECK(of.pause(std::chrono::seconds{2}, "clients without a login"));
  }
  PESSOA_CHECK(of.wait_until([&]() -> client::result<std::string> {
    PESSOA_TRY(const auto nodes, control.status());
    if (auto holders = find_holders(nodes, own_addresses, watching_time); !holders.empty())
      return held_open(of, std::move(holders));
    const auto silent = std::ranges::find(nodes, false, &node_security_status::answered);
    return silent == nodes.end() ? std::string{}
                                 : joined("node ", silent->node, " to say whom it would refuse");
  }));
  PESSOA_CHECK(control.change({.users = {}, .mode = security_mode::enforcing}));
  of.term().say("the cluster enforces TLS, login and its rules");
  return of.wait_until([&]() -> client::result<std::string> {
    const auto nodes = control.status();
    return std::string{
        nodes && count_mode(*nodes, security_mode::enforcing) == nodes->size() ? "" : "all nodes to enforce"};
  });
}

} // namespace pessoa::kubernetes
