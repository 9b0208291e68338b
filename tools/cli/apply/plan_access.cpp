// Plans users, access rules and quotas. Limits and denials come before the users, so that a run that ends half-way leaves no
// new user with more rights than the file gives it.
#include "schema/access/match_checks.hpp"
#include "schema/access/scram.hpp"
#include "schema/base/joined.hpp"
#include "tools/cli/access/access_values.hpp"
#include "tools/cli/apply/planner.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

bool is_verifier(const std::optional<scram_verifier>& stored) { return stored && stored->iterations > 0; }

bool has_same_password(const user_change& user, const std::optional<std::string>& password) {
  return std::ranges::all_of(scram_digests, [&](digest_kind kind) {
    const auto& stored = user.verifiers.at(static_cast<size_t>(kind));
    if (!password || !is_verifier(stored)) return !password && !is_verifier(stored);
    const auto salted = pbkdf2(kind, *password, stored->salt, stored->iterations);
    return verifier_of_salted(kind, salted, stored->salt, stored->iterations) == *stored;
  });
}

// For the checks of names, which only ask whether there is a password.
user_change outline_of(const std::string& name, const wanted_user& user) {
  user_change out{name, user_change::action::create, user.admin};
  if (user.password) out.verifiers[0].emplace().iterations = scram_iterations_min;
  return out;
}

class access_planner {
public:
  explicit access_planner(planner& p) : p_(p) {}

  void run() {
    identity_map existing;
    for (const auto& [name, user] : p_.found.users)
      existing[name] = identity_of(user);
    pruned_users_ = p_.settle(kinds::user, names_in(p_.wanted.users), existing);
    for (const auto& [name, user] : p_.wanted.users)
      future_users_.push_back(outline_of(name, user));
    for (const auto& [name, user] : p_.found.users)
      if (!p_.wanted.users.contains(name) && !pruned_users_.contains(name)) future_users_.push_back(user);
    if (p_.found.is_open) refuse_open_cluster();
    prune_users();
    name_former_users(p_);
    plan_rules();
    plan_quotas();
    for (const auto& [name, user] : p_.wanted.users)
      plan_user(name, user);
    check_last_administrator();
    const bool knows_users = !future_users_.empty() || !p_.wanted.rules.empty();
    for (auto& doubt : find_doubts(news_, knows_users ? std::optional{future_users_} : std::nullopt))
      p_.note(std::move(doubt));
  }

private:
  void accept(line_number line, const result<void>& checked) {
    if (!checked) p_.refuse(line, checked.error().message);
  }

  void refuse_open_cluster() {
    const auto& wanted = p_.wanted;
    if (wanted.users.empty() && wanted.rules.empty()) return;
    p_.refuse(wanted.users.empty() ? wanted.rules.begin()->second : wanted.users.begin()->second.lines.first,
              "this cluster has no secret, and so neither users nor access rules: start its nodes with "
              "--secret-file, or leave them out");
  }

  void plan_rules() {
    std::set<std::string> listed;
    identity_map existing;
    for (const auto& [rule, line] : p_.wanted.rules) {
      listed.insert(to_string(rule));
      if (p_.found.rules.contains(rule)) continue;
      accept(line, check_can_match(rule, future_users_));
      news_.added.push_back(rule);
    }
    std::ranges::stable_sort(news_.added, std::greater{}, &access_rule::deny);
    for (const auto& rule : news_.added)
      p_.out.changes.push_back({verb::create, {kinds::rule, to_string(rule)}, access_update{{{}, {rule}}}});
    for (const auto& rule : p_.found.rules)
      existing[to_string(rule)];
    adopt_rights();
    plan_revocations(p_);
    const auto pruned = p_.settle(kinds::rule, listed, existing);
    for (const bool denies : {false, true})
      for (const auto& rule : p_.found.rules) {
        if (rule.deny != denies) continue;
        const resource what{kinds::rule, to_string(rule)};
        // A certificate or a token would still have it.
        const bool loses_user =
            !denies && pruned_users_.contains(user_of(rule)) && !listed.contains(what.name);
        if (pruned.contains(what.name) || (loses_user && p_.other_files_listing(what).empty()))
          p_.removals.push_back({verb::remove, what, access_update{{{}, {}, {rule}}}});
        else if (loses_user)
          p_.leave(what, "outlives its user, because the file " + p_.other_files_listing(what).front()
                             + " gives it");
        else if (denies && p_.wanted.users.contains(user_of(rule)) && !listed.contains(what.name))
          leave_limit(what, "acl remove");
      }
  }

  // A right that the file lists, or has listed, is its own from then on. So pruning takes back what was given by hand before.
  void adopt_rights() {
    for (const auto& rule : p_.found.rules) {
      const resource what{kinds::rule, to_string(rule)};
      if (!rule.deny
          && (p_.wanted.rules.contains(rule) || p_.found.owned.listings.contains({what, p_.wanted.owner})))
        p_.out.owned.creators.try_emplace(what, creator{p_.wanted.owner});
    }
  }

  void leave_limit(const resource& what, const char* command) {
    if (p_.out.leftovers.contains(what)) return;
    const auto files = p_.other_files_listing(what);
    p_.leave(
        what,
        files.empty() ? joined(
            "is not in the file, and stays, because it limits the user: add it to the file, or run 'pessoa ",
            command, "'")
                      : "is not in this file, and stays, because the file " + files.front() + " lists it");
  }

  void plan_quotas() {
    std::set<std::string> listed;
    identity_map existing;
    for (const auto& [key, quota] : p_.wanted.quotas) {
      listed.insert(to_string(key));
      const auto present = p_.found.quotas.find(key);
      const bool is_new = present == p_.found.quotas.end();
      if (!is_new && present->second == quota.rate) continue;
      accept(quota.line, check_can_match(key, future_users_));
      const quota_change next{key, quota.rate};
      news_.quotas.push_back(next);
      p_.out.changes.push_back(
          {is_new ? verb::create : verb::alter,
           {kinds::quota, to_string(key)},
           access_update{{{}, {}, {}, {next}}},
           {(is_new ? "" : "from " + format_quota({key, present->second}) + " to ") + format_quota(next)}});
    }
    for (const auto& entry : p_.found.quotas)
      existing[to_string(entry.first)];
    const auto pruned = p_.settle(kinds::quota, listed, existing);
    for (const auto& [key, rate] : p_.found.quotas)
      if (const resource what{kinds::quota, to_string(key)}; pruned.contains(what.name))
        p_.removals.push_back({verb::remove, what, access_update{{{}, {}, {}, {{key}}}}});
      else if (key.user && p_.wanted.users.contains(*key.user) && !listed.contains(what.name))
        leave_limit(what, "quota remove");
  }

  void plan_user(const std::string& name, const wanted_user& user) {
    const auto present = p_.found.users.find(name);
    const bool is_new = present == p_.found.users.end();
    user_change request{name, is_new ? user_change::action::create : user_change::action::alter, user.admin};
    access_update update{{}, std::nullopt, name == p_.found.login};
    std::vector<std::string> details;
    if (is_new) {
      news_.users.push_back(outline_of(name, user));
      accept(user.lines.first, check_can_match(access_changed{{news_.users.back()}}, future_users_));
    }
    if (is_new || !has_same_password(present->second, user.password)) {
      update.password = user.password;
      request.verifiers = {scram_verifier{}, scram_verifier{}};
      details.emplace_back(!user.password ? "no password" : is_new ? "with a password" : "new password");
    }
    if (user.admin != (!is_new && present->second.admin == true))
      details.emplace_back(user.admin ? "administrator" : "no longer an administrator");
    if (details.empty()) return;
    update.change.users.push_back(std::move(request));
    p_.out.changes.push_back(
        {is_new ? verb::create : verb::alter, {kinds::user, name}, std::move(update), std::move(details)});
  }

  void prune_users() {
    for (const auto& name : pruned_users_) {
      if (name == p_.found.login)
        p_.refuse(0, joined("user ", name,
                            " cannot be pruned with its own login: log in as another administrator"));
      p_.removals.push_back(
          {verb::remove, {kinds::user, name}, access_update{{{{name, user_change::action::remove}}}}});
    }
  }

  void check_last_administrator() {
    if (std::ranges::any_of(future_users_, [](const user_change& user) { return user.admin == true; }))
      return;
    for (const auto& [name, user] : p_.found.users) {
      if (user.admin != true) continue;
      const auto listed = p_.wanted.users.find(name);
      return p_.refuse(listed == p_.wanted.users.end() ? 0 : listed->second.lines.of("admin"),
                       joined("user ", name,
                              " is the last administrator: keep it in the file with admin = true, or "
                              "make another user an administrator"));
    }
  }

  planner& p_;
  std::set<std::string> pruned_users_;
  user_list future_users_;
  access_changed news_; // all that is created or set
};

} // namespace

void plan_access(planner& p) { access_planner{p}.run(); }

} // namespace pessoa::cli::apply
