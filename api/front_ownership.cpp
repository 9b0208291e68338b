// A change of a topic's owner or isolation, on its way to the controller.
#include "api/front.hpp"

#include "api/doubtful_change.hpp"
#include "api/operator_requests.hpp"
#include "api/rights.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::api {

namespace {

result<void> permit_ownership(const front& to, const change_ownership_request& request,
                              const std::string& transactional_id) {
  if (!is_writers_action(request.what)) return permit_or_restore(to, rights::hand_over_topic, request.topic);
  PESSOA_CHECK(permit(to, rights::claim_topic, request.topic));
  if (request.owner.empty()) return {};
  PESSOA_CHECK(check_owner(request.owner));
  if (!is_transactional_id_of(request.owner, transactional_id))
    return error{ec::invalid_argument,
                 joined(pessoa::quoted(transactional_id), " is no transactional id of ", request.owner)};
  return permit(to, rights::claim_topic, resource_kind::transactional_id, transactional_id);
}

std::string describe_ownership(const actors::topic_route& topic) {
  const auto& [owner, unchecked, committed_only] = topic.config.ownership;
  const auto name = "topic " + pessoa::quoted(topic.name);
  if (!owner.empty())
    return joined(unchecked ? "claimed " : "gave ", name, unchecked ? " for " : " to ", owner);
  return joined("opened ", name, " to all writers, and let it serve ",
                committed_only ? "only committed records" : "each reader's isolation level");
}

} // namespace

kj::Promise<result<controller_outcome>> front::change_ownership(change_ownership_request request,
                                                                const std::string& transactional_id) {
  using outcome = result<controller_outcome>;
  if (auto allowed = permit_ownership(*this, request, transactional_id); !allowed)
    return outcome{allowed.error()};
  const auto snapshot = routes();
  const auto* topic = snapshot->find(request.topic);
  if (topic == nullptr) return outcome{no_topic_with_id(request.topic)};
  if (auto upgraded = check_upgraded(*snapshot, level_with_safe_defaults); !upgraded)
    return outcome{upgraded.error()};
  if (is_writers_action(request.what) && topic->restore.running) return outcome{still_restoring(*topic)};
  // Writers claim at each start. An operator's request may be the repetition of one whose line was not synced.
  const bool is_routine = is_writers_action(request.what);
  return audited_if_in_doubt(security(), who_,
                             "changed the owner or isolation of topic " + pessoa::quoted(topic->name),
                             send_to_controller(std::move(request)))
      .then([this, is_routine, id = topic->id,
             before = topic->config.ownership](outcome done) -> kj::Promise<outcome> {
        const auto after = routes();
        const auto* changed = after->find(id);
        if (!done || changed == nullptr || (is_routine && changed->config.ownership == before)) return done;
        return change_logger(describe_ownership(*changed))().then(
            [done](const result<void>& audited) { return audited ? done : outcome{audited.error()}; });
      });
}

} // namespace pessoa::api
