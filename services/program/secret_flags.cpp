#include "services/program/secret_flags.hpp"

#include "schema/access/cluster_secret.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <array>

namespace pessoa::program {

namespace {

enum class flag_value : uint8_t {
  other,
  data,    // records, templates, expressions and another program's arguments may look like anything
  address, // may lack a scheme
  setting, // KEY=VALUE
  setting_or_reference, // and the value may be env:NAME or file:PATH
};

struct flag_rule {
  std::string_view command; // its beginning
  std::string_view flag;
  flag_value value = flag_value::other;
  std::string_view remedy = "log in with --client-settings FILE or --secret-file FILE";
};

constexpr std::string_view bucket_remedy =
    "give the nodes the bucket's keys in the file of --bucket-credentials, or as "
    "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

// The first one that fits counts.
constexpr std::array flag_rules{
    flag_rule{"", "--key", flag_value::data},
    flag_rule{"", "KEY", flag_value::data},
    flag_rule{"", "--header", flag_value::data},
    flag_rule{"", "--field", flag_value::data},
    flag_rule{"", "--value", flag_value::data},
    flag_rule{"", "--where", flag_value::data},
    flag_rule{"", "--select", flag_value::data},
    flag_rule{"", "--time", flag_value::data},
    flag_rule{"", "--sum", flag_value::data},
    flag_rule{"", "--min", flag_value::data},
    flag_rule{"", "--max", flag_value::data},
    flag_rule{"", "--mean", flag_value::data},
    flag_rule{"", "--format", flag_value::data},
    flag_rule{"", "--report", flag_value::data},
    flag_rule{"", "--null", flag_value::data},
    flag_rule{"", "--columns", flag_value::data},
    flag_rule{"", "--key-field", flag_value::data},
    flag_rule{"", "--number-column", flag_value::data},
    flag_rule{"", "--date-column", flag_value::data},
    flag_rule{"", "--partition-by", flag_value::data},
    flag_rule{"", "STATEMENT", flag_value::data},
    flag_rule{"", "PROGRAM", flag_value::data},
    flag_rule{"", "CMD", flag_value::data},
    flag_rule{"", "--bootstrap", flag_value::address},
    flag_rule{"", "--join", flag_value::address,
              "give each node the cluster's secret with --secret-file FILE"},
    flag_rule{"", "--bucket", flag_value::other, bucket_remedy},
    flag_rule{"pessoa restore", "directory", flag_value::other, bucket_remedy},
    flag_rule{"", "--registry", flag_value::address,
              "put USER:PASSWORD into the variable PESSOA_REGISTRY_LOGIN"},
    flag_rule{"", "--client-config", flag_value::setting,
              "write the login's settings into a file, and give it as --client-settings FILE"},
    flag_rule{"pessoa mirror", "--from", flag_value::address,
              "write the source's login into a file, and give it as --from-config FILE"},
    flag_rule{"pessoa lake", "--to", flag_value::other, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"},
    flag_rule{"pessoa lake", "--catalog", flag_value::address,
              "give -c login.token=env:NAME, or -c login.client_id=ID -c login.client_secret=env:NAME"},
    flag_rule{"pessoa lake", "--config", flag_value::setting_or_reference,
              "give each secret in its own setting, as -c KEY=env:NAME or -c KEY=file:PATH"},
    flag_rule{"", "--config", flag_value::setting},
    flag_rule{"", "--topic-config", flag_value::setting},
    flag_rule{"", "", flag_value::setting}};

flag_rule rule_for(std::string_view command, std::string_view flag) {
  const auto found = std::ranges::find_if(flag_rules, [&](const flag_rule& rule) {
    return rule.flag == flag && command.starts_with(rule.command);
  });
  return found == flag_rules.end() ? flag_rule{} : *found;
}

// By its last words, so that sasl.oauthbearer.token.file and login.token_url are none.
bool is_name_of_secret(std::string_view name) {
  constexpr std::array endings{
      ".password",  ".secret",      ".token",        ".authorization", ".cookie",
      ".signature", ".secret.key",  ".api.key",      ".apikey",        ".secret.access.key",
      ".key.pem",   ".private.key", ".keystore.key", ".jaas.config",   ".user.info"};
  auto words = '.' + lower_case(name);
  std::ranges::replace_if(
      words, [](char c) { return c == '_' || c == '-'; }, '.');
  return std::ranges::any_of(endings, [&](const char* ending) { return words.ends_with(ending); });
}

// Of KEY=VALUE. Empty unless it is a secret's, and has a value.
std::string_view find_secret_key(std::string_view setting, bool takes_references = false) {
  const auto equals = setting.find('=');
  if (equals == setting.npos) return {};
  const auto key = setting.substr(0, equals), value = setting.substr(equals + 1);
  const bool is_reference = takes_references && (value.starts_with("env:") || value.starts_with("file:"));
  return !value.empty() && !is_reference && percent_encode(key) == key && is_name_of_secret(key) ? key : "";
}

// `address` follows the scheme. People paste passwords without escaping their '/', so an '@' behind one counts if no port precedes it.
bool begins_with_login(std::string_view address) {
  const auto authority = address.substr(0, address.find_first_of("/?#"));
  if (authority.find('@') != authority.npos) return true;
  const auto colon = authority.rfind(':');
  if (colon == authority.npos || authority.starts_with('[') || address.find('@') == address.npos)
    return false;
  const auto port = authority.substr(colon + 1);
  return port.empty() || port.find_first_not_of("0123456789") != port.npos;
}

// Also of a URL within a setting or within another URL, but not of one in an expression.
bool has_url_with_login(std::string_view value) {
  constexpr std::string_view scheme_end = "://";
  const auto expression = value.find_first_of("'\"");
  for (auto at = value.find(scheme_end); at < expression; at = value.find(scheme_end, at + 1)) {
    const auto address = value.substr(at + scheme_end.size());
    if (begins_with_login(address)) return true;
    const auto query = address.find('?');
    if (query == address.npos) continue;
    for (const auto& parameter : split_at(address.substr(query + 1), '&'))
      if (!find_secret_key(parameter).empty()) return true;
  }
  return false;
}

} // namespace

std::optional<exposed_secret> find_exposed_secret(std::string_view command, std::string_view flag,
                                                  std::string_view value) {
  const auto rule = rule_for(command, flag);
  if (rule.value == flag_value::data) return std::nullopt;
  const auto exposed = [flag](std::string_view what, std::string_view remedy) {
    return exposed_secret{joined(flag.empty() ? "an argument" : flag, " has ", what,
                                 ", and other users of this machine can read command lines"),
                          std::string{remedy}};
  };
  const bool takes_references = rule.value == flag_value::setting_or_reference;
  const bool is_setting = takes_references || rule.value == flag_value::setting;
  if (const auto key = find_secret_key(value, takes_references); is_setting && !key.empty())
    return exposed(joined("the secret value of ", key), rule.remedy);
  const auto file_remedy = is_setting ? rule.remedy : "write it into a file, and give the name of that file";
  if (value.find("PRIVATE KEY-----") != value.npos) return exposed("a private key", file_remedy);
  if (value.find(cluster_secret::prefix) != value.npos) return exposed("a cluster's secret", file_remedy);
  const bool is_bare_address = rule.value == flag_value::address && value.find("://") == value.npos;
  if (is_bare_address ? value.find('@') != value.npos : has_url_with_login(value))
    return exposed("a login in its address", rule.remedy);
  return std::nullopt;
}

} // namespace pessoa::program
