#include "services/mirror/hidden_names.hpp"

#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::mirror {

namespace {

// The topic names to ask for, each with what its refusal hides.
std::map<std::string, std::string> topic_probes(const topic_selection& selection,
                                                const std::vector<source_rule_name>& rules) {
  constexpr size_t shown_max = 260;
  std::map<std::string, std::string> out;
  // Only a rule for all names with a prefix covers one that no topic has.
  const auto add_prefix = [&out](const std::string& prefix) {
    out[prefix + "pessoa-mirror-probe"] = "all topics matching " + pessoa::quoted(prefix + "*", shown_max);
  };
  for (const auto& pattern :
       selection.patterns.empty() ? std::vector<std::string>{"*"} : selection.patterns) {
    const auto prefix = pattern.substr(0, pattern.find_first_of("*?["));
    if (prefix == pattern) continue;
    add_prefix(prefix);
    for (const auto& rule : rules)
      if (rule.is_prefix && rule.name.starts_with(prefix)) add_prefix(rule.name);
  }
  // Rules that allow count too: with allow.everyone.if.no.acl.found, they hide their topic from all other users.
  for (const auto& rule : rules)
    if (!rule.is_prefix && rule.name != "*" && selection.has(rule.name))
      out[rule.name] = "topic " + pessoa::quoted(rule.name, shown_max);
  if (const std::string schemas{schemas_topic}; selection.has(schemas))
    out[schemas] = "the schemas in topic " + schemas;
  return out;
}

} // namespace

client::result<std::vector<std::string>> find_hidden_names(source_cluster& source,
                                                           const topic_selection& selection) {
  std::vector<std::string> out;
  std::vector<source_rule_name> rules;
  PESSOA_TRY(const bool describes_cluster, source.may_describe_cluster());
  if (describes_cluster) {
    PESSOA_TRY(rules, source.topics_in_rules());
  } else {
    out.emplace_back("the cluster, which lists all groups");
  }
  const auto probes = topic_probes(selection, rules);
  std::vector<std::string> names;
  names.reserve(probes.size());
  for (const auto& [name, hidden] : probes)
    names.push_back(name);
  PESSOA_TRY(const auto found, source.metadata(names));
  for (const auto& [name, hidden] : probes)
    if (const auto* topic = find_source_topic(found, name);
        topic != nullptr && topic->error && topic->error->code == ec::topic_denied)
      out.push_back(hidden);
  return out;
}

} // namespace pessoa::mirror
