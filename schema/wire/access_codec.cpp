#include "schema/wire/access_codec.hpp"

#include "schema/base/bytes.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::wire {

namespace {

constexpr unsigned access_entries_max = 20'000;

capnp::Text::Reader access_text(const std::string& text) { return {text.c_str(), text.size()}; }
std::string access_string(capnp::Text::Reader in) { return {in.begin(), in.size()}; }
std::string access_bytes(capnp::Data::Reader in) { return {in.begin(), in.end()}; }

void write_verifier(const scram_verifier& verifier, ScramVerifier::Builder out) {
  out.setSalt(access_text(verifier.salt).asBytes());
  out.setIterations(verifier.iterations);
  out.setStoredKey(access_text(verifier.stored_key).asBytes());
  out.setServerKey(access_text(verifier.server_key).asBytes());
}

scram_verifier read_verifier(ScramVerifier::Reader in) {
  return {access_bytes(in.getSalt()), in.getIterations(), access_bytes(in.getStoredKey()),
          access_bytes(in.getServerKey())};
}

void write_rules(const std::vector<access_rule>& rules, capnp::List<AccessRule>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    write_rule(rules[i], out[i]);
}

result<std::vector<access_rule>> read_rules(capnp::List<AccessRule>::Reader in) {
  std::vector<access_rule> out;
  for (auto each : in) {
    PESSOA_TRY(out.emplace_back(), read_rule(each));
  }
  return out;
}

} // namespace

void write_rule(const access_rule& rule, AccessRule::Builder out) {
  out.setPrincipal(access_text(rule.principal));
  out.setResource(access_text(std::string{name_of(rule.kind)}));
  out.setName(access_text(rule.name));
  out.setPrefixed(rule.prefixed);
  out.setOperation(access_text(std::string{name_of(rule.operation)}));
  out.setDeny(rule.deny);
  out.setHost(access_text(rule.host));
}

result<access_rule> read_rule(AccessRule::Reader in) {
  const auto kind = resource_named(access_string(in.getResource()));
  const auto operation = operation_named(access_string(in.getOperation()));
  if (!kind)
    return error{ec::invalid_argument, pessoa::quoted(access_string(in.getResource()))
                                           + " is not one of topic, group, cluster, transactional-id"};
  if (!operation)
    return error{ec::invalid_argument,
                 pessoa::quoted(access_string(in.getOperation()))
                     + " is not one of all, read, write, create, delete, alter, describe, cluster-action, "
                       "describe-configs, alter-configs, idempotent-write"};
  return access_rule{access_string(in.getPrincipal()),
                     *kind,
                     access_string(in.getName()),
                     in.getPrefixed(),
                     *operation,
                     in.getDeny(),
                     access_string(in.getHost())};
}

void write_access_change(const access_changed& change, AccessChange::Builder out) {
  auto users = out.initUsers(static_cast<unsigned>(change.users.size()));
  for (unsigned i = 0; i < users.size(); ++i) {
    const auto& [name, what, admin, verifiers, created] = change.users[i];
    users[i].setName(access_text(name));
    users[i].setAction(static_cast<UserChange::Action>(what));
    users[i].setCreated(created);
    if (admin) users[i].setAdmin(*admin ? 1 : 0);
    if (const auto& verifier = verifiers[0]) write_verifier(*verifier, users[i].initSha256());
    if (const auto& verifier = verifiers[1]) write_verifier(*verifier, users[i].initSha512());
  }
  write_rules(change.added, out.initAdded(static_cast<unsigned>(change.added.size())));
  write_rules(change.removed, out.initRemoved(static_cast<unsigned>(change.removed.size())));
  write_quotas(change.quotas, out.initQuotas(static_cast<unsigned>(change.quotas.size())));
  out.setMode(static_cast<SecurityMode>(change.mode));
  out.setRelaxed(change.relaxed);
}

result<access_changed> read_access_change(AccessChange::Reader in) {
  if (std::max({in.getUsers().size(), in.getAdded().size(), in.getRemoved().size(), in.getQuotas().size()})
      > access_entries_max)
    return error{ec::invalid_argument, "the change has too many users or rules"};
  access_changed out;
  for (auto user : in.getUsers()) {
    if (user.getAction() > UserChange::Action::REMOVE)
      return error{ec::invalid_argument, "a user's action is not one of put, create, alter, remove"};
    auto& added = out.users.emplace_back(
        user_change{access_string(user.getName()), static_cast<user_change::action>(user.getAction())});
    added.created = user.getCreated();
    if (user.getAdmin() >= 0) added.admin = user.getAdmin() == 1;
    if (user.hasSha256()) added.verifiers[0] = read_verifier(user.getSha256());
    if (user.hasSha512()) added.verifiers[1] = read_verifier(user.getSha512());
  }
  PESSOA_TRY(out.added, read_rules(in.getAdded()));
  PESSOA_TRY(out.removed, read_rules(in.getRemoved()));
  PESSOA_TRY(out.quotas, read_quotas(in.getQuotas()));
  PESSOA_TRY(out.mode, read_security_mode(in.getMode()));
  out.relaxed = in.getRelaxed();
  return out;
}

void write_quotas(const std::vector<quota_change>& quotas, capnp::List<Quota>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    const auto& [user, client_id, kind] = quotas[i].key;
    if (user) out[i].setUser(access_text(*user));
    if (client_id) out[i].setClientId(access_text(*client_id));
    out[i].setKind(access_text(std::string{name_of(kind)}));
    out[i].setRate(quotas[i].rate);
  }
}

result<std::vector<quota_change>> read_quotas(capnp::List<Quota>::Reader in) {
  std::vector<quota_change> out;
  for (auto each : in) {
    const auto kind = quota_named(access_string(each.getKind()));
    if (!kind)
      return error{ec::invalid_argument,
                   pessoa::quoted(access_string(each.getKind()))
                       + " is not one of producer_byte_rate, consumer_byte_rate, controller_mutation_rate"};
    auto& key = out.emplace_back(quota_change{{{}, {}, *kind}, each.getRate()}).key;
    if (each.hasUser()) key.user = access_string(each.getUser());
    if (each.hasClientId()) key.client_id = access_string(each.getClientId());
  }
  return out;
}

result<security_mode> read_security_mode(SecurityMode in) {
  if (in > SecurityMode::ENFORCING)
    return error{ec::invalid_argument, "the mode is not one of none, permissive, enforcing"};
  return static_cast<security_mode>(in);
}

void write_security_status(const std::vector<node_security_status>& nodes,
                           capnp::List<NodeSecurity>::Builder out) {
  for (unsigned n = 0; n < out.size(); ++n) {
    out[n].setNode(nodes[n].node);
    out[n].setMode(static_cast<SecurityMode>(nodes[n].mode));
    out[n].setAnswered(nodes[n].answered);
    out[n].setEnforceAfterMs(nodes[n].enforce_after_ms);
    out[n].setEnforcesInMs(nodes[n].enforces_in_ms);
    auto callers = out[n].initTolerated(static_cast<unsigned>(nodes[n].tolerated.size()));
    for (unsigned i = 0; i < callers.size(); ++i) {
      const auto& caller = nodes[n].tolerated[i];
      callers[i].setPrincipal(access_text(caller.principal));
      callers[i].setHost(access_text(caller.host));
      callers[i].setListener(access_text(caller.listener));
      callers[i].setClientId(access_text(caller.client_id));
      callers[i].setReason(access_text(caller.reason));
      callers[i].setAgeMs(caller.age_ms);
    }
  }
}

result<std::vector<node_security_status>> read_security_status(capnp::List<NodeSecurity>::Reader in) {
  std::vector<node_security_status> out;
  for (auto node : in) {
    PESSOA_TRY(const auto mode, read_security_mode(node.getMode()));
    auto& status = out.emplace_back(node_security_status{node.getNode(), mode, node.getAnswered()});
    status.enforce_after_ms = node.getEnforceAfterMs();
    status.enforces_in_ms = node.getEnforcesInMs();
    for (auto caller : node.getTolerated())
      status.tolerated.push_back({access_string(caller.getPrincipal()), access_string(caller.getHost()),
                                  access_string(caller.getListener()), access_string(caller.getClientId()),
                                  access_string(caller.getReason()), caller.getAgeMs()});
  }
  return out;
}

} // namespace pessoa::wire
