// Plans the removal of rights that a user's entry does not have. Denials and quotas are no rights: without them the user could
// do more, so they are only pruned.
#include "schema/apply_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "tools/cli/apply/planner.hpp"

#include <algorithm>
#include <filesystem>

namespace pessoa::cli::apply {

namespace {

bool is_path(const std::string& file) { return file.starts_with('/'); }

bool allows_access_changes(const access_rule& rule) {
  return !rule.deny && rule.kind == resource_kind::cluster
         && (rule.operation == access_operation::alter || rule.operation == access_operation::all);
}

// The user behind a certificate or a token is not known here, so it may be any.
bool may_be_needed_by_run(const planner& p, const access_rule& rule) {
  const bool covers_records =
      rule.prefixed ? apply_topic.starts_with(rule.name) : rule.name == "*" || rule.name == apply_topic;
  return user_of(rule) == p.found.login || rule.kind == resource_kind::cluster
         || (rule.kind == resource_kind::topic && covers_records);
}

bool would_lock_out(const planner& p, const access_rule& removed) {
  const auto account = p.found.users.find(p.found.login);
  if (user_of(removed) != p.found.login || !allows_access_changes(removed)
      || p.wanted.users.at(p.found.login).admin
      || (account != p.found.users.end() && account->second.admin == true))
    return false;
  return std::ranges::none_of(p.wanted.rules, [&](const auto& kept) {
    return kept.first.principal == removed.principal && allows_access_changes(kept.first);
  });
}

void revoke(planner& p, const access_rule& rule) {
  const resource what{kinds::rule, to_string(rule)};
  const auto user = user_of(rule);
  change next{verb::remove, what,
              access_update{{{}, {}, {rule}}, std::nullopt, may_be_needed_by_run(p, rule)}};
  const auto others = p.other_files_listing(what);
  for (const auto& file : others) {
    if (!p.found.owned.listings.contains({{kinds::user, user}, file})) {
      p.leave(what, joined("stays, because the file ", file,
                           " gives it: take it out there, or run 'pessoa acl remove'"));
      if (const auto by = p.out.owned.creators.find(what);
          by != p.out.owned.creators.end() && p.is_this_file(by->second.file))
        by->second.file = file;
      return;
    }
    // One without a name may be this file, in the folder of an earlier checkout.
    if (!is_path(file))
      next.risks.push_back(joined("the file ", file, " also lists user ", user, ", and gives it this right"));
  }
  if (would_lock_out(p, rule))
    p.refuse(p.wanted.users.at(user).lines.first,
             joined("user ", user, " would lose the right to apply this file, \"", what.name,
                    "\": add it to the file, or log in as an administrator"));
  // Before the first change, because the run may not be able to write after this one.
  p.out.owned.creators.erase(what);
  p.out.owned.listings.erase({what, p.wanted.path});
  for (const auto& file : others)
    p.out.owned.listings.erase({what, file});
  p.out.changes.push_back(std::move(next));
}

} // namespace

std::string user_of(const access_rule& rule) { return rule.principal.substr(rule.principal.find(':') + 1); }

void plan_revocations(planner& p) {
  for (const auto& rule : p.found.rules) {
    if (rule.deny || user_of(rule) == "*" || !p.wanted.users.contains(user_of(rule))
        || p.wanted.rules.contains(rule))
      continue;
    revoke(p, rule);
  }
}

void name_former_users(planner& p) {
  auto& listings = p.out.owned.listings;
  std::set<std::string> former;
  for (const auto& [what, file] : p.found.owned.listings) {
    if (what.kind == kinds::former_user && p.is_this_file(file)) listings.erase({what, file});
    if ((what.kind != kinds::user && what.kind != kinds::former_user) || p.wanted.users.contains(what.name)
        || !p.found.users.contains(what.name))
      continue;
    const resource user{kinds::user, what.name};
    if (p.is_this_file(file)) {
      const auto by = p.found.owned.creators.find(user);
      const bool is_prunable = by != p.found.owned.creators.end()
                               && (by->second.file == p.wanted.owner || by->second.file != p.wanted.path);
      if (!is_prunable && p.other_files_listing(user).empty()) former.insert(what.name);
    } else if (is_path(file) && !p.out.leftovers.contains(user)
               && std::filesystem::path{file}.filename() == std::filesystem::path{p.wanted.path}.filename()) {
      p.leave(user,
              joined("stays with its rights. It was listed by ", file,
                     ": if that is this file in an earlier folder, run ",
                     cited(command_for("user delete", what.name)), ", and otherwise give that file a name"));
    }
  }
  for (const auto& name : former) {
    listings.insert({{kinds::former_user, name}, p.wanted.owner});
    p.leave({kinds::user, name},
            joined("is no longer in the file, which has not created it, so it stays until you run ",
                   cited(command_for("user delete", name))));
  }
}

} // namespace pessoa::cli::apply
