#include "schema/access/match_checks.hpp"

#include "schema/access/subject_name.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa {

namespace {

constexpr std::string_view user_prefix = "User:";
constexpr size_t shown_bytes_max = 260;

// Without escapes where possible, because people copy these names into their next command.
std::string shown(std::string_view name) {
  const bool is_plain = name.size() <= shown_bytes_max && is_printable_line(name);
  return is_plain ? joined('\'', name, '\'') : pessoa::quoted(name, shown_bytes_max);
}

bool contains_any(std::string_view text, std::string_view characters) {
  return text.find_first_of(characters) != text.npos;
}

std::string_view user_of(const access_rule& rule) {
  return std::string_view{rule.principal}.substr(rule.principal.starts_with(user_prefix) ? user_prefix.size()
                                                                                         : 0);
}

bool has_password(const user_change& user) {
  return std::ranges::any_of(user.verifiers, [](const auto& each) { return each && each->iterations > 0; });
}

bool is_user(std::string_view name, const user_list& users) {
  return std::ranges::count(users, name, &user_change::name) > 0;
}

// The changed users come first, so that a search finds their new state.
user_list with_changes(user_list users, const access_changed& change) {
  users.insert(users.begin(), change.users.begin(), change.users.end());
  return users;
}

// -- names of users ---

// The checks from here on return the reason why nothing matches, or an empty text.
std::string diagnose_spelling(std::string_view name, const user_list& users) {
  // A password logs in under any name.
  if (std::ranges::any_of(users,
                          [name](const auto& user) { return user.name == name && has_password(user); }))
    return "";
  if (name.starts_with(user_prefix))
    return "a user's name goes without 'User:'; write " + shown(name.substr(user_prefix.size()));
  if (const auto subject = normalize_subject(name))
    return *subject == name
               ? ""
               : "nodes spell that certificate's subject as " + shown(*subject)
                     + "; write that, or for a token's subject, first create the user with a password";
  if (name.starts_with(' ') || name.ends_with(' '))
    return "the user's name begins or ends with a blank; remove it";
  if (contains_any(name, "*,"))
    return "users are not matched by patterns or lists; name one user, or '*' for all";
  return "";
}

std::string diagnose_user(std::string_view name, const user_list& users) {
  if (name == "*") return "";
  if (const auto subject = normalize_subject(name); subject && !is_user(name, users))
    for (const auto& user : users)
      if (user.name.size() == subject->size() && normalize_subject(user.name) == user.name
          && have_same_fields(name, user.name))
        return "the user with these fields is " + shown(user.name) + "; write exactly that name";
  return diagnose_spelling(name, users);
}

// -- resources and operations ---

std::string diagnose_resource(const access_rule& rule) {
  if (rule.kind == resource_kind::cluster || rule.name.empty() || (rule.name == "*" && !rule.prefixed))
    return "";
  if (rule.prefixed && (rule.name == "." || rule.name == "*"))
    return joined("this is no regular expression, but the prefix ", shown(rule.name),
                  "; write '*' for all names");
  if (rule.kind != resource_kind::topic || check_topic_name(rule.name)
      || (rule.prefixed && rule.name == ".."))
    return "";
  if (contains_any(rule.name, ",")) return "a topic's name has no comma; add one rule for each topic";
  if (contains_any(rule.name, "*?[]()^$|+\\"))
    return "a rule takes no pattern; write an exact name, a prefix such as 'pay*', or '*' for all topics";
  return "a topic's name has 1 to 249 of the characters a-z A-Z 0-9 . _ -";
}

// The operations that some request needs on this kind of resource.
std::vector<access_operation> operations_on(resource_kind kind) {
  using enum access_operation;
  switch (kind) {
  case resource_kind::topic:
    return {all, read, write, create, remove, alter, describe, describe_configs, alter_configs};
  case resource_kind::group:
    return {all, read, remove, describe, describe_configs, alter_configs};
  case resource_kind::cluster:
    return {all,           create,          remove, alter, describe, cluster_action, describe_configs,
            alter_configs, idempotent_write};
  case resource_kind::transactional_id:
    return {all, write, describe};
  }
  return {};
}

std::string diagnose_operation(const access_rule& rule) {
  std::string names;
  for (const auto operation : operations_on(rule.kind)) {
    if (operation == rule.operation) return "";
    names += joined(names.empty() ? "" : ", ", name_of(operation));
  }
  return joined("no request needs ", name_of(rule.operation), " on a ", name_of(rule.kind),
                "; choose one of ", names);
}

bool implies_describe(const access_rule& rule) {
  using enum access_operation;
  return !rule.deny
         && (rule.operation == read || rule.operation == write || rule.operation == remove
             || rule.operation == alter);
}

std::string diagnose_host(const access_rule& rule) {
  constexpr std::string_view mapped_prefix = "::ffff:";
  if (lower_case(rule.host).starts_with(mapped_prefix))
    return "nodes see such clients by their IPv4 address; write it without " + shown(mapped_prefix);
  return rule.host == "0.0.0.0" || rule.host == "::" ? "no client has that address; write '*' for all hosts"
                                                     : "";
}

result<void> refuse_for(const std::string& reason, const std::string& what) {
  if (reason.empty()) return {};
  return {ec::invalid_argument, what + " can never match: " + reason};
}

// -- doubts ---

std::string doubt_user(std::string_view name, const user_list& users) {
  if (name == "*" || joined(user_prefix, name) == anonymous_principal || is_user(name, users)) return "";
  std::vector<std::string_view> names;
  for (const auto& user : users)
    names.push_back(user.name);
  const auto near = nearest(name, names);
  return "there is no user " + shown(name) + (near.empty() ? "" : " (did you mean " + shown(near) + "?)")
         + ": only a certificate or token with exactly this subject matches, until 'pessoa user create' "
           "creates the user";
}

std::string doubt_unlisted_user(std::string_view name) {
  const auto reason = diagnose_user(name, {});
  return reason.empty() ? ""
                        : shown(name)
                              + " matches only if a user with a password has this very name, and you may not "
                                "list users; otherwise, "
                              + reason;
}

std::string doubt_order(std::string_view name) {
  if (!normalize_subject(name) || name.find(",CN=") == name.npos
      || name.find('=', name.rfind(",CN=") + 4) != name.npos || name.starts_with("CN=")
      || name.starts_with("emailAddress="))
    return "";
  return shown(name)
         + " ends with its CN, but a user's name usually begins with it: 'openssl x509 -noout -subject "
           "-nameopt RFC2253' prints the "
           "order that matches";
}

std::string doubt_pattern(std::string_view kind, std::string_view name) {
  if (name == "*" || !contains_any(name, "*,")) return "";
  return joined(shown(name), " is no pattern or list: only a ", kind, " with these very characters matches");
}

std::string doubt_denial(const access_rule& rule, const user_list& users) {
  const auto user = std::ranges::find_if(
      users, [&rule](const auto& each) { return each.name == user_of(rule) && each.admin.has_value(); });
  if (!rule.deny || user == users.end() || user->admin != true) return "";
  return shown(user->name)
         + " is an administrator, so no denial applies: 'pessoa user alter --no-admin' changes that";
}

std::string doubt_new_user(const user_change& user) {
  if (user.what != user_change::action::create || has_password(user)) return "";
  if (normalize_subject(user.name)) return doubt_order(user.name);
  return shown(user.name)
         + " has no password and is no certificate's subject, such as CN=app,O=shop: only a token can log in "
           "as this user";
}

} // namespace

result<void> check_can_match(const access_rule& rule, const user_list& users) {
  for (const auto& reason : {diagnose_user(user_of(rule), users), diagnose_resource(rule),
                             implies_describe(rule) ? "" : diagnose_operation(rule), diagnose_host(rule)})
    PESSOA_CHECK(refuse_for(reason, "the rule \"" + to_string(rule) + '"'));
  return {};
}

result<void> check_can_match(const quota_key& key, const user_list& users) {
  const auto reason = key.user == "*" ? "the default for all users has no name; use --entity-default"
                                      : diagnose_user(key.user.value_or(""), users);
  return refuse_for(reason, "the quota " + to_string(key));
}

result<void> check_can_match(const access_changed& change, user_list users) {
  users = with_changes(std::move(users), change);
  for (const auto& user : change.users)
    if (user.what == user_change::action::create)
      PESSOA_CHECK(refuse_for(diagnose_spelling(user.name, users), "the user " + shown(user.name)));
  for (const auto& rule : change.added)
    PESSOA_CHECK(check_can_match(rule, users));
  for (const auto& quota : change.quotas)
    if (quota.rate != 0) PESSOA_CHECK(check_can_match(quota.key, users));
  return {};
}

bool depends_on_users(const access_changed& change) {
  const auto is_unusual = [](std::string_view name) {
    return normalize_subject(name) || !diagnose_user(name, {}).empty();
  };
  return std::ranges::any_of(change.added, is_unusual, user_of)
         || std::ranges::any_of(change.quotas, is_unusual,
                                [](const auto& quota) { return quota.key.user.value_or(""); });
}

std::vector<std::string> find_doubts(const access_changed& change, std::optional<user_list> users) {
  if (users) users = with_changes(std::move(*users), change);
  std::vector<std::string> out;
  const auto add = [&out](std::string doubt) {
    if (!doubt.empty() && std::ranges::count(out, doubt) == 0) out.push_back(std::move(doubt));
  };
  const auto add_for_user = [&](std::string_view name) {
    if (!users) return add(doubt_unlisted_user(name));
    if (is_user(name, *users)) return;
    add(doubt_user(name, *users));
    add(doubt_order(name));
  };
  for (const auto& user : change.users)
    add(doubt_new_user(user));
  for (const auto& rule : change.added) {
    add_for_user(user_of(rule));
    if (users) add(doubt_denial(rule, *users));
    add(doubt_pattern(name_of(rule.kind), rule.name));
    if (const auto reason = diagnose_operation(rule); !reason.empty())
      add("the rule allows only describe: " + reason);
  }
  for (const auto& [key, rate] : change.quotas) {
    if (!key.user.value_or("").empty() && (users || rate != 0)) add_for_user(*key.user);
    add(doubt_pattern("client id", key.client_id.value_or("")));
  }
  return out;
}

} // namespace pessoa
