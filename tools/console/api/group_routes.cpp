// groups, groups/G and groups/G/offsets.
#include "schema/mirror_report.hpp"
#include "schema/topic_config.hpp"
#include "services/reports/group_progress.hpp"
#include "services/reports/seek_plan.hpp"
#include "services/reports/state_json.hpp"
#include "tools/console/api/preview.hpp"

namespace pessoa::console {

namespace {

reply list_groups(const call& c) {
  PESSOA_TRY(auto groups, c.admin().list_groups());
  std::erase_if(groups, [](const auto& group) { return is_mirror_group(group.id); });
  auto list = program::json::array();
  std::ranges::transform(groups, std::back_inserter(list), reports::group_summary_as_json);
  return json_response({{"groups", std::move(list)}});
}

reply describe_group(const call& c) {
  PESSOA_TRY(const auto group, c.admin().describe_group(c.name()));
  std::vector<std::string> warnings;
  PESSOA_TRY(const auto offsets,
             reports::measure_progress(c.caller->cluster, group,
                                       [&](const std::string& text) { warnings.push_back(text); }));
  auto out = reports::group_as_json(group, offsets);
  out["protocolType"] = group.group.protocol_type;
  out["warnings"] = warnings;
  return json_response(out);
}

// The cluster refuses with invalid_argument while members are in the way.
reply outcome_of_change(const client::result<void>& done, const program::json& body) {
  if (done) return json_response(body);
  if (done.error().code != ec::invalid_argument) return done.error();
  return error_response(409, ec::invalid_argument, done.error().message,
                        "stop the members of the group first");
}

reply delete_group(const call& c) {
  return outcome_of_change(c.admin().delete_group(c.name()), {{"deleted", c.name()}});
}

reply delete_offsets(const call& c) {
  const auto topic = text_parameter(c.http, "topic");
  if (!topic) return {ec::invalid_argument, "the parameter topic is missing"};
  PESSOA_CHECK(check_topic_name(*topic));
  return outcome_of_change(c.admin().delete_group_offsets(c.name(), *topic), {{"deleted", *topic}});
}

// The state that a reset starts from.
client::result<program::json> facts_of_reset(const call& c, const std::string& to,
                                             const reports::seek_plan& plan) {
  auto facts = program::json::array({c.name(), to});
  std::string topic;
  for (const auto& [at, change] : plan) {
    if (std::exchange(topic, at.topic) != at.topic) {
      PESSOA_TRY(const auto info, c.caller->cluster.topic(topic));
      facts.push_back(info.id);
    }
    facts.push_back(joined(at.partition, ':', change.before.value_or(-1)));
  }
  return facts;
}

reply reset_offsets(const call& c) {
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"to", "topics", "partitions", "dryRun", "plan"}));
  reports::seek_target target;
  PESSOA_TRY(const auto to, body.text("to"));
  PESSOA_TRY(target.to, reports::parse_place_now(to));
  PESSOA_TRY(target.topics, body.texts("topics"));
  PESSOA_TRY(target.partitions, body.partitions("partitions"));
  PESSOA_TRY(const auto confirmed, confirmation::parse(body));
  if (confirmed.has_plan()) target.to = {formats::place::kind::start};
  for (const auto& topic : target.topics)
    PESSOA_CHECK(check_topic_name(topic));
  auto group = c.admin().describe_group(c.name());
  // A group may get its offsets before its first member.
  if (!group && group.error().code == ec::not_found && !target.topics.empty())
    group = client::group_description{};
  if (!group) return group.error();
  std::vector<std::string> warnings;
  const auto warn = [&](const std::string& text) { warnings.push_back(text); };
  const auto is_cancelled = [&] { return c.http.cancelled->load(); };
  PESSOA_TRY(auto plan, reports::plan_seek(c.caller->cluster, *group, target, warn, is_cancelled));
  if (plan.empty()) return {ec::invalid_argument, "the group has no committed offsets: name its topics"};
  PESSOA_TRY(const auto facts, facts_of_reset(c, to, plan));
  if (confirmed.is_outdated(facts)) return outdated_preview("the group's offsets or topics have changed");
  for (auto&& [change, shown] : std::views::zip(plan | std::views::values, confirmed.offsets))
    if (std::exchange(change.after, shown) > shown)
      return outdated_preview("records at the new offsets have been deleted");
  program::json answer{{"dryRun", confirmed.is_dry_run},
                       {"members", group->members.size()},
                       {"offsets", reports::seek_plan_as_json(plan)},
                       {"warnings", warnings}};
  if (confirmed.is_dry_run) {
    answer["plan"] =
        make_plan(facts, plan | std::views::values | std::views::transform(&reports::offset_change::after)
                             | std::ranges::to<std::vector>());
    return json_response(answer);
  }
  std::map<client::topic_partition, int64_t> offsets;
  for (const auto& [at, change] : plan)
    offsets[at] = change.after;
  return outcome_of_change(c.admin().seek_group(c.name(), offsets), answer);
}

} // namespace

void add_group_routes(route_table& routes) {
  routes.push_back({"GET", "groups", list_groups});
  routes.push_back({"GET", "groups/{group}", describe_group});
  routes.push_back({"DELETE", "groups/{group}", delete_group});
  routes.push_back({"GET", "groups/{group}/offsets", describe_group});
  routes.push_back({"PUT", "groups/{group}/offsets", reset_offsets});
  routes.push_back({"DELETE", "groups/{group}/offsets", delete_offsets, {"topic"}});
}

} // namespace pessoa::console
