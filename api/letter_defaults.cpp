#include "api/letter_defaults.hpp"

#include "api/rights.hpp"
#include "protocol/queue/letter_rights.hpp"
#include "schema/feature_level.hpp"
#include "schema/records/queue_defaults.hpp"

#include <algorithm>

namespace pessoa::api {

share_settings letter_defaults(const front& node, const std::string& queue, const share_settings& given,
                               const std::vector<std::string>& topics) {
  const auto may_write = [&node](const std::string& topic) {
    return may(node, rights::dead_letter_target, resource_kind::topic, topic);
  };
  const auto may_read = [&node](const std::string& topic) {
    return may(node, rights::dead_letter_source, resource_kind::topic, topic);
  };
  const auto routes = node.routes();
  share_settings out;
  const auto named = given.find(dead_letter_topic_setting);
  auto target = named != given.end() ? named->second : default_letter_topic(queue);
  const auto* existing = routes->find(target);
  const bool is_unfit = std::ranges::count(topics, target) > 0
                        || (existing != nullptr
                            && (existing->config.compacts() || existing->config.is_indexed()
                                || !existing->config.ownership.owner.empty() || !may_write(target)));
  if (named == given.end() && is_unfit) target = out[dead_letter_topic_setting] = spare_letter_topic(queue);
  if (!target.empty() && !(may_write(target) && std::ranges::all_of(topics, may_read)))
    out[dead_letter_copy_setting] = "false";
  return out;
}

share_settings first_queue_settings(const front& node, const protocol::share_request& request) {
  const auto& queue = request.group;
  const auto& what = request.what;
  if (const auto* beat = std::get_if<protocol::share_heartbeat>(&what); beat != nullptr && beat->topics)
    return letter_defaults(node, queue, {}, *beat->topics);
  std::set<topic_id> ids;
  share_settings given;
  if (const auto* seek = std::get_if<protocol::seek_queue>(&what)) {
    for (const auto& [key, position] : seek->positions)
      ids.insert(key.topic);
  } else if (const auto* open = std::get_if<protocol::open_queue>(&what);
             open != nullptr && open->create_with) {
    ids = open->topics;
    given = *open->create_with;
  } else {
    return {};
  }
  const auto routes = node.routes();
  std::vector<std::string> topics;
  for (const auto& id : ids)
    if (const auto* topic = routes->find(id)) topics.push_back(topic->name);
  return letter_defaults(node, queue, given, topics);
}

letter_chooser chooser_of(const front& node) {
  const auto& who = node.who();
  const auto routes = node.routes();
  if (routes->feature_level < level_with_safe_defaults || who.login == login_state::open) return {};
  if (who.login == login_state::secret) return {letter_chooser::secret};
  if (node.is_permissive()
      && (who.login == login_state::anonymous || !check_valid_login(*routes->access, who, node.time())))
    return {};
  return {who.principal, std::string{host_of(who)}, who.login == login_state::password};
}

letter_chooser first_queue_chooser(const front& node, const protocol::share_request& request) {
  const auto* open = std::get_if<protocol::open_queue>(&request.what);
  return open != nullptr && open->is_restored ? letter_chooser{} : chooser_of(node);
}

result<void> check_choice_can_work(const front& node, const std::string& queue, share_settings settings,
                                   const std::vector<std::string>& topics) {
  const auto routes = node.routes();
  if (routes->feature_level >= level_with_safe_defaults) return {};
  std::erase_if(settings, [](const auto& setting) { return setting.second.empty(); });
  PESSOA_TRY(const auto config, protocol::queue_config::parse(settings));
  for (const auto& topic : topics)
    if (const auto verdict = protocol::judge_letters(*routes->access, queue, config, {}, topic);
        !verdict.refusal.empty())
      return {ec::unsupported_version,
              "finish the upgrade of all nodes first: until then, " + verdict.refusal};
  return {};
}

result<void> permit_letter_topic(const front& node, const std::string& name) {
  PESSOA_CHECK(permit(node, rights::dead_letter_target, resource_kind::topic, name));
  const auto routes = node.routes();
  const auto* topic = routes->find(name);
  if (topic == nullptr || topic->config.ownership.owner.empty()) return {};
  return error{ec::invalid_config, owned_by(name, topic->config.ownership.owner).message};
}

} // namespace pessoa::api
