#include "services/program/state_topics.hpp"

#include "client/scan.hpp"

namespace pessoa::program {

state_topics::state_topics(const std::vector<client::topic_info>& all) {
  for (const auto& topic : all)
    if (client::is_compacted(topic)) compacted_.insert(topic.name);
}

std::optional<state_owner> state_topics::owner_of(std::string_view topic) const {
  constexpr std::string_view connect = "connect.";
  const auto stem = topic.substr(0, topic.rfind('.'));
  if (topic.ends_with(".topology") && compacted_.contains(topic))
    return state_owner{false, std::string{stem}};
  if (topic.ends_with(".changelog") || topic.ends_with(".repartition")) {
    // APPLICATION.OPERATOR.changelog; only the application may have dots.
    const std::string application{stem.substr(0, stem.rfind('.'))};
    if (compacted_.contains(application + ".topology")) return state_owner{false, application};
  }
  if (topic.starts_with(connect) && topic.rfind('.') < connect.size() && compacted_.contains(topic))
    return state_owner{true, std::string{topic.substr(connect.size())}};
  return std::nullopt;
}

} // namespace pessoa::program
