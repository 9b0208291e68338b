// A request for compaction, on its way to the controller.
#include "api/front.hpp"

#include "api/operator_requests.hpp"
#include "api/rights.hpp"
#include "protocol/metadata/compaction_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::api {

namespace {

using bounds_answers = kj::Array<result<peer::queue_answer>>;

result<const actors::topic_route*> find_table(const front& to, const actors::routing_snapshot& routes,
                                              const topic_id& id) {
  PESSOA_CHECK(permit(to, rights::compact_topic, id));
  const auto* topic = routes.find(id);
  if (topic == nullptr) return no_topic_with_id(id);
  PESSOA_CHECK(check_upgraded(routes, level_with_safe_defaults));
  PESSOA_CHECK(protocol::check_can_be_compacted(topic->name, topic->config, topic->restore));
  return topic;
}

result<std::vector<compaction_target>> targets_of(const std::string& topic, const bounds_answers& answers) {
  std::vector<compaction_target> out;
  for (const auto& answer : answers) {
    const auto* bounds = answer ? std::get_if<peer::partition_bounds>(&*answer) : nullptr;
    if (bounds == nullptr || bounds->high_watermark < bounds->log_start)
      return error{ec::leader_not_available,
                   joined("the end of ", topic, '[', out.size(), "] is not known: ",
                          answer ? "its followers have not confirmed its leader" : answer.error().message)};
    out.push_back({bounds->log_start, bounds->high_watermark});
  }
  return out;
}

} // namespace

kj::Promise<result<controller_outcome>> front::request_compaction(const topic_id& id) {
  using outcome = result<controller_outcome>;
  const auto snapshot = routes();
  const auto topic = find_table(*this, *snapshot, id);
  if (!topic) return outcome{topic.error()};
  // A deposed leader would tell an end below the newest deletions.
  return find_all_bounds(**topic, /*confirmed=*/true)
      .then([this, id, name = (*topic)->name, number = (*topic)->config.compaction.number() + 1](
                const bounds_answers& answers) -> kj::Promise<outcome> {
        auto targets = targets_of(name, answers);
        if (!targets) return outcome{targets.error()};
        return logged("requested the compaction of topic " + pessoa::quoted(name),
                      send_to_controller(compaction_requested{id, {number, std::move(*targets)}}));
      });
}

} // namespace pessoa::api
