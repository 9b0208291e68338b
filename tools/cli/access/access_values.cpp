#include "tools/cli/access/access_values.hpp"

#include "client/rule_text.hpp"
#include "schema/base/text.hpp"
#include "schema/base/units.hpp"
#include "schema/internal_topics.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

result<std::string> parse_password(std::string text, const std::string& origin) {
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  text.resize(std::min(text.find_first_of("\r\n"), text.size()));
  if (text.empty() || !is_utf8(text) || text.find('\0') != std::string::npos || text.front() == ' '
      || text.back() == ' ')
    return error{ec::invalid_argument, "the first line of " + origin
                                           + " must be the password, in UTF-8 and without blanks around it"};
  return text;
}

result<access_operation> parse_operation(const std::string& text) {
  if (const auto found = operation_named(text)) return *found;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of " + operation_list};
}

result<double> parse_byte_rate(const std::string& text) {
  PESSOA_TRY(const auto bytes, program::parse_amount(without_per_second(text), "bytes for each second"));
  if (bytes == 0) return error{ec::invalid_argument, "a quota is above 0; 'pessoa quota remove' removes one"};
  return static_cast<double>(bytes);
}

std::string format_quota(const quota_change& quota) {
  return (quota.key.kind == quota_kind::mutations ? fmt::format("{} partitions", quota.rate)
                                                  : format_bytes(quota.rate))
         + "/s";
}

std::vector<access_rule> granted_rules(const std::string& user, const user_grants& grants) {
  std::vector<access_rule> out;
  const auto grant = [&](const std::vector<std::string>& patterns, access_operation operation,
                         resource_kind kind) {
    for (const auto& pattern : patterns)
      out.push_back(client::rule_for("User:" + user, operation, kind, pattern));
  };
  grant(grants.produce, access_operation::write, resource_kind::topic);
  grant(grants.consume, access_operation::read, resource_kind::topic);
  // Not the right to write: with that a user can change the subjects of all others.
  if (!grants.produce.empty() || !grants.consume.empty())
    grant({std::string{schemas_topic}}, access_operation::read, resource_kind::topic);
  grant(grants.groups, access_operation::read, resource_kind::group);
  grant(grants.transactional_ids, access_operation::write, resource_kind::transactional_id);
  return out;
}

std::vector<access_rule> rule_set::rules() const {
  std::vector<access_rule> out;
  const std::vector<std::string> clusters(cluster ? 1 : 0, std::string{cluster_resource});
  for (const auto& [kind, patterns] : {std::pair{resource_kind::topic, &topics},
                                       {resource_kind::group, &groups},
                                       {resource_kind::transactional_id, &transactional_ids},
                                       {resource_kind::cluster, &clusters}})
    for (const auto& pattern : *patterns) {
      out.push_back(client::rule_for(user, operation, kind, pattern));
      out.back().deny = deny;
      out.back().host = host;
    }
  return out;
}

} // namespace pessoa::cli
