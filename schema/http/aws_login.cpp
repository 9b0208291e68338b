#include "schema/http/aws_login.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/host_port.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa {

namespace {

constexpr const char* token_file_variable = "AWS_WEB_IDENTITY_TOKEN_FILE";
constexpr const char* relative_uri_variable = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
constexpr const char* full_uri_variable = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr std::string_view ecs_agent =
    "169.254.170.2"; // no instance's metadata: it serves only the task's role

error bad_login(std::string why) { return {ec::invalid_argument, std::move(why)}; }

bool is_set(const char* variable) { return !aws_variable(variable).empty(); }

std::string first_given(const std::string& text, const std::string& otherwise) {
  return text.empty() ? otherwise : text;
}

std::string without_last_slashes(std::string url) { return url.erase(url.find_last_not_of('/') + 1); }

// Empty if it is no URL.
std::string host_of_url(const std::string& url) {
  const auto parsed = parse_http_url(url);
  return parsed ? lower_case(parsed->authority.substr(0, parsed->authority.rfind(':'))) : "";
}

result<std::string> read_token(const std::string& path, const std::string& setting) {
  auto token = read_aws_file(path);
  if (token && !token->empty()) return token;
  return bad_login(joined("the file of ", setting, ": ", token ? "it is empty" : token.error().message));
}

// A token for Amazon must not go to another store, nor the other way round. So STS is only guessed beside Amazon's S3.
result<sts_role> role_at_sts(const aws_login& login, std::string arn, const std::string& session_name) {
  sts_role role{without_last_slashes(aws_variable("AWS_ENDPOINT_URL_STS")), login.region, login.ca_file,
                std::move(arn), first_given(session_name, "pessoa")};
  if (!role.url.empty()) {
    const auto parsed = parse_http_url(role.url);
    if (!parsed) return bad_login("AWS_ENDPOINT_URL_STS " + parsed.error().message);
    return role;
  }
  const auto host = host_of_url(login.endpoint);
  for (const std::string_view domain : {".amazonaws.com", ".amazonaws.com.cn"})
    if (host.ends_with(domain)) role.url = joined("https://sts.", login.region, domain);
  if (role.url.empty())
    return bad_login("the bucket is not Amazon's, so set AWS_ENDPOINT_URL_STS to the server that issues "
                     "credentials for the role");
  return role;
}

result<credential_plan> plan_variables() {
  s3_credentials given{aws_variable("AWS_ACCESS_KEY_ID"), aws_variable("AWS_SECRET_ACCESS_KEY"),
                       aws_variable("AWS_SESSION_TOKEN")};
  if (given.access_key.empty() || given.secret_key.empty())
    return bad_login("the bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  auto checked = checked_credentials(std::move(given));
  if (!checked) return bad_login("the AWS_* variables: " + checked.error().message);
  return credential_plan{"the AWS_* variables", {"AWS_ACCESS_KEY_ID"}, {}, std::move(*checked)};
}

result<credential_plan> plan_web_identity(const aws_login& login) {
  if (!is_set(token_file_variable) || !is_set("AWS_ROLE_ARN"))
    return bad_login(joined("web identity needs both ", token_file_variable, " and AWS_ROLE_ARN"));
  PESSOA_TRY(auto token, read_token(aws_variable(token_file_variable), token_file_variable));
  PESSOA_TRY(auto role,
             role_at_sts(login, aws_variable("AWS_ROLE_ARN"), aws_variable("AWS_ROLE_SESSION_NAME")));
  credential_plan plan{"the web identity of AWS_ROLE_ARN", {token_file_variable, "AWS_ROLE_ARN"}};
  plan.issuer = "the role " + role.arn;
  plan.issue = [role, token](const auto& cancelled) {
    return assume_role_with_web_identity(role, token, cancelled);
  };
  return plan;
}

// Without TLS, the credentials may only come from this machine: over loopback, or from the agents of ECS and EKS.
result<std::string> container_url() {
  if (const auto path = aws_variable(relative_uri_variable); !path.empty()) {
    if (!path.starts_with('/')) return bad_login(joined(relative_uri_variable, " must begin with a slash"));
    return joined("http://", ecs_agent, path);
  }
  auto url = aws_variable(full_uri_variable);
  if (url.empty())
    return bad_login(
        joined("the container endpoint needs ", full_uri_variable, " or ", relative_uri_variable));
  if (const auto parsed = parse_http_url(url); !parsed)
    return bad_login(joined(full_uri_variable, ' ', parsed.error().message));
  const auto host = host_of_url(url);
  const bool is_agent = host == ecs_agent || host == "169.254.170.23" || host == "[fd00:ec2::23]";
  if (is_loopback_host(host) || is_agent || url.starts_with("https://")) return url;
  return bad_login(
      joined(full_uri_variable, " must begin with https://, or name loopback or the agent of ECS or EKS"));
}

result<credential_plan> plan_container() {
  constexpr const char* file_variable = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
  PESSOA_TRY(auto url, container_url());
  auto authorization = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (is_set(file_variable)) {
    PESSOA_TRY(authorization, read_token(aws_variable(file_variable), file_variable));
  }
  if (!checked_credentials({"", "", authorization}))
    return bad_login("the container's authorization token has a control character");
  credential_plan plan{"the container endpoint", {relative_uri_variable, full_uri_variable}};
  plan.issuer = "the container's role";
  plan.issue = [url, authorization](const auto& cancelled) {
    return ask_container_endpoint(url, authorization, cancelled);
  };
  return plan;
}

// Follows the profiles of one set of files. Errors go on after the profile's name.
class profile_planner {
public:
  profile_planner(const aws_login& login, const aws_profiles& all) : login_(login), all_(all) {}

  result<credential_plan> plan(const aws_profile& profile) {
    return profile.value("role_arn").empty() ? plan_without_role(profile) : plan_role(profile);
  }

private:
  static constexpr int roles_max = 8;

  static result<credential_plan> plan_without_role(const aws_profile& profile) {
    credential_plan plan;
    if (!profile.has_keys() && !profile.value("credential_process").empty()) {
      plan.issuer = "credential_process";
      plan.issue = [command = profile.values.at("credential_process")](const auto& cancelled) {
        return run_credential_process(command, cancelled);
      };
    } else if (!profile.has_keys()
               && !(profile.value("sso_session") + profile.value("sso_start_url")).empty()) {
      return bad_login("it needs SSO; use another profile with the line credential_process = aws configure "
                       "export-credentials --profile NAME --format process");
    } else {
      PESSOA_TRY(plan.keys, profile.keys());
    }
    return plan;
  }

  result<credential_plan> plan_role(const aws_profile& profile) {
    if (++roles_ > roles_max) return bad_login("its source_profile leads in a circle");
    if (!profile.value("mfa_serial").empty())
      return bad_login("its role needs a person's MFA code; use a role without mfa_serial");
    PESSOA_TRY(auto role, role_at_sts(login_, profile.value("role_arn"), profile.value("role_session_name")));
    role.duration_seconds = profile.value("duration_seconds");
    credential_plan plan;
    plan.issuer = "the role " + role.arn;
    if (const auto file = profile.value("web_identity_token_file"); !file.empty()) {
      PESSOA_TRY(auto token, read_token(file, "web_identity_token_file"));
      plan.issue = [role, token](const auto& cancelled) {
        return assume_role_with_web_identity(role, token, cancelled);
      };
      return plan;
    }
    role.external_id = profile.value("external_id");
    PESSOA_TRY(auto caller, plan_caller(profile));
    plan.variables = caller.variables;
    plan.issue = [role, caller](const std::atomic<bool>& cancelled) -> result<issued_credentials> {
      if (caller.keys) return assume_role(role, *caller.keys, cancelled);
      PESSOA_TRY(const auto issued, caller.issue(cancelled));
      return assume_role(role, issued.credentials, cancelled);
    };
    return plan;
  }

  result<credential_plan> plan_caller(const aws_profile& profile) {
    const auto source = profile.value("credential_source"), name = profile.value("source_profile");
    if (source == "Environment") return plan_variables();
    if (source == "EcsContainer") return plan_container();
    if (name.empty())
      return bad_login("its role_arn needs source_profile, web_identity_token_file, or credential_source = "
                       "Environment or EcsContainer; an instance's metadata is never asked");
    const auto found = all_.find(name);
    if (found == all_.end()) return bad_login("its source_profile does not exist");
    // As in AWS's tools, keys end the chain. So a profile can be its own source.
    auto caller = found->second.has_keys() ? plan_without_role(found->second) : plan(found->second);
    if (caller || roles_ > roles_max) return caller;
    return bad_login("its source_profile: " + caller.error().message);
  }

  const aws_login& login_;
  const aws_profiles& all_;
  int roles_ = 0;
};

result<credential_plan> plan_profile(const aws_login& login, const std::string& name) {
  const auto origin = "the profile " + pessoa::quoted(name);
  PESSOA_TRY(const auto all, read_named_aws_profiles(login.file));
  const auto found = all.find(name);
  if (found == all.end())
    return bad_login(joined(origin, " is not in ",
                            login.file.empty() ? "AWS_CONFIG_FILE (~/.aws/config) or "
                                                 "AWS_SHARED_CREDENTIALS_FILE (~/.aws/credentials)"
                                               : "the file of bucket-credentials"));
  auto plan = profile_planner{login, all}.plan(found->second);
  if (!plan) return bad_login(joined(origin, ": ", plan.error().message));
  plan->origin = origin;
  plan->profile = found->second;
  for (const char* variable : {"AWS_PROFILE", "AWS_DEFAULT_PROFILE"})
    if (aws_variable(variable) == name) plan->variables.insert(variable);
  if (login.file.empty()) plan->variables.insert({"AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"});
  return plan;
}

// The order of botocore, without an instance's metadata.
result<credential_plan> plan_as_aws_does(const aws_login& login) {
  if (is_set("AWS_ACCESS_KEY_ID")) return plan_variables();
  const auto named = first_given(aws_variable("AWS_DEFAULT_PROFILE"), aws_variable("AWS_PROFILE"));
  if (is_set("AWS_PROFILE") && aws_variable("AWS_PROFILE") != named)
    return bad_login(
        "AWS_PROFILE and AWS_DEFAULT_PROFILE differ, and AWS's tools disagree on which counts: unset one");
  const auto name = first_given(named, "default");
  PESSOA_TRY(const auto all, read_named_aws_profiles(login.file));
  if (!named.empty() && !all.contains(name)) return plan_profile(login, name);
  const auto profile = all.contains(name) ? all.at(name) : aws_profile{};
  const bool has_role = !profile.value("role_arn").empty();
  if (has_role && profile.value("web_identity_token_file").empty()) return plan_profile(login, name);
  if (is_set(token_file_variable)) return plan_web_identity(login);
  const auto others =
      profile.value("credential_process") + profile.value("sso_session") + profile.value("sso_start_url");
  if (has_role || profile.has_keys() || !others.empty()) return plan_profile(login, name);
  if (is_set(relative_uri_variable) || is_set(full_uri_variable)) return plan_container();
  return bad_login(joined("the bucket needs credentials, and the profile ", pessoa::quoted(name),
                          " has none: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, choose another "
                          "profile, or give the container a role; an instance's metadata is never asked"));
}

result<credential_plan> plan_file(const aws_login& login) {
  const std::string origin = "the file of bucket-credentials";
  PESSOA_TRY(const auto all, read_named_aws_profiles(login.file));
  const auto profile = default_aws_profile(all);
  auto plan = profile ? profile_planner{login, all}.plan(*profile) : profile.error();
  if (!plan) return bad_login(joined(origin, ": ", plan.error().message));
  plan->origin = origin;
  return plan;
}

} // namespace

result<credential_plan> plan_credentials(const aws_login& login) {
  if (login.provider == "variables") return plan_variables();
  if (login.provider == "web-identity") return plan_web_identity(login);
  if (login.provider == "container") return plan_container();
  if (!login.profile.empty()) return plan_profile(login, login.profile);
  if (login.provider == "profile")
    return plan_profile(login, first_given(aws_variable("AWS_PROFILE"), "default"));
  if (!login.file.empty()) return plan_file(login);
  auto plan = plan_as_aws_does(login);
  if (plan) plan->is_choice_of_aws = true;
  return plan;
}

std::vector<std::string> ignored_aws_settings(const aws_login& login, const credential_plan& plan,
                                              const aws_setting_names& names) {
  std::vector<std::string> out;
  const auto choose = [&](const char* provider) { return joined(names.provider, " to ", provider); };
  const std::pair<const char*, std::string> choosers[] = {
      {"AWS_ACCESS_KEY_ID", choose("variables")},
      {"AWS_PROFILE", std::string{names.profile}},
      {"AWS_DEFAULT_PROFILE", std::string{names.profile}},
      {"AWS_CONFIG_FILE", std::string{names.profile}},
      {"AWS_SHARED_CREDENTIALS_FILE", std::string{names.profile}},
      {token_file_variable, choose("web-identity")},
      {"AWS_ROLE_ARN", choose("web-identity")},
      {relative_uri_variable, choose("container")},
      {full_uri_variable, choose("container")}};
  for (const auto& [variable, setting] : choosers)
    if (is_set(variable) && !plan.variables.contains(variable) && !plan.is_choice_of_aws)
      out.push_back(joined("the variable ", variable, " is ignored, since the credentials are those of ",
                           plan.origin, "; to use it, set ", setting));
  for (const char* variable : {"AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"})
    if ((plan.variables.contains(variable) || plan.is_choice_of_aws) && names_missing_aws_file(variable))
      out.push_back(joined("the file of ", variable, " does not exist"));
  for (const char* variable : {"AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT"})
    if (lower_case(aws_variable(variable)) == "true")
      out.push_back(joined("the variable ", variable, " is ignored in favour of ", login.endpoint,
                           "; to use such an endpoint, set ", names.endpoint));

  const auto compare = [&](const std::string& what, const std::string& value, const std::string& used,
                           std::string_view setting) {
    if (!value.empty() && without_last_slashes(value) != used)
      out.push_back(joined(what, " is ignored", used.empty() ? "" : " in favour of ", used,
                           "; to use it, set ", setting));
  };
  const auto compare_variable = [&](const char* variable, const std::string& used, std::string_view setting) {
    compare(joined("the variable ", variable), aws_variable(variable), used, setting);
  };
  for (const char* variable : {"AWS_REGION", "AWS_DEFAULT_REGION"})
    compare_variable(variable, login.region, names.region);
  for (const char* variable : {"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"})
    compare_variable(variable, login.endpoint, names.endpoint);
  compare_variable("AWS_CA_BUNDLE", login.ca_file, names.ca_file);
  compare("region in " + plan.origin, plan.profile.value("region"), login.region, names.region);
  compare("endpoint_url in " + plan.origin, plan.profile.value("endpoint_url"), login.endpoint,
          names.endpoint);
  compare("services in " + plan.origin, plan.profile.value("services"), "", names.endpoint);
  return out;
}

} // namespace pessoa
