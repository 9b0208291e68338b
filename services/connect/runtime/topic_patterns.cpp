#include "services/connect/runtime/topic_patterns.hpp"

#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/connect/runtime/definition.hpp"

#include <algorithm>
#include <set>

namespace pessoa::connect {

bool matches_topic(std::string_view pattern, std::string_view topic) {
  if (!is_topic_pattern(pattern)) return pattern == topic;
  if (topic.starts_with("__") || topic.starts_with(state_topic_of("")) || topic.ends_with("._requests"))
    return false;
  const auto parts = split_at(pattern, '*');
  if (!topic.starts_with(parts.front())) return false;
  topic.remove_prefix(parts.front().size());
  for (size_t i = 1; i + 1 < parts.size(); ++i) {
    const auto at = topic.find(parts[i]);
    if (at == std::string_view::npos) return false;
    topic.remove_prefix(at + parts[i].size());
  }
  return topic.ends_with(parts.back());
}

std::vector<std::string> expand_patterns(const std::vector<std::string>& names,
                                         const std::vector<std::string>& existing) {
  std::vector<std::string> out;
  std::set<std::string> seen;
  for (const auto& name : names) {
    std::set<std::string> matches;
    for (const auto& topic : existing)
      if (matches_topic(name, topic)) matches.insert(topic);
    if (matches.empty()) matches.insert(name);
    for (const auto& match : matches)
      if (seen.insert(match).second) out.push_back(match);
  }
  return out;
}

result<std::vector<std::string>> expand_patterns(const std::vector<std::string>& names,
                                                 const client::cluster& cluster) {
  if (std::ranges::none_of(names, is_topic_pattern)) return names;
  PESSOA_TRY(const auto topics, cluster.topics());
  std::vector<std::string> existing;
  std::ranges::transform(topics, std::back_inserter(existing), &client::topic_info::name);
  return expand_patterns(names, existing);
}

} // namespace pessoa::connect
