// The front's rules for queues.
#include "api/doubtful_change.hpp"
#include "api/letter_defaults.hpp"
#include "api/rights.hpp"
#include "protocol/queue/queue_config.hpp"
#include "schema/base/text.hpp"
#include "schema/internal_topics.hpp"
#include "schema/records/queue_defaults.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

constexpr duration queue_settings_timeout = std::chrono::seconds{15};
constexpr duration queue_settings_pause = std::chrono::milliseconds{50};

// Only the dispatcher knows the topics of a session, so it gets the rules as they are now.
std::function<bool(const topic_id&)> readable_topics(const front& node) {
  if (node.who().is_unrestricted() || node.is_permissive()) return {};
  return [who = node.who(), routes = node.routes(), guard = access_guard{}](const topic_id& id) mutable {
    const auto* topic = routes->find(id);
    return topic != nullptr
           && guard
                  .decide(routes->access, who, *rights::work_in_queue.topic, resource_kind::topic,
                          topic->name)
                  .decision.allowed;
  };
}

// The rules may have changed while the request waited. The records stay held until their locks end.
void hide_denied_records(const front& node, protocol::worker_answer& answer) {
  for (auto& [key, part] : answer.partitions) {
    const bool was_denied = part.fetch_error == protocol::queue_error::topic_denied
                            || part.acknowledge_error == protocol::queue_error::topic_denied;
    if (part.acquired.empty() && !was_denied) continue;
    const auto allowed = permit(node, rights::work_in_queue, key.topic); // also records a denial
    if (allowed || part.acquired.empty()) continue;
    part.drop_records();
    part.fetch_error = allowed.error().code == ec::unknown_topic_id ? protocol::queue_error::unknown_topic_id
                                                                    : protocol::queue_error::topic_denied;
  }
}

// For a change that gives the queue all defaults, because it replaces the settings or creates the queue.
peer::configure_queue with_letter_defaults(const front& node, const std::string& queue,
                                           peer::configure_queue change,
                                           const peer::queue_configured& before) {
  const bool is_new = before.settings.empty();
  if (is_new ? change.changes.empty() : !change.replace) return change;
  for (const auto& [name, value] : letter_defaults(node, queue, change.changes, before.topics))
    if (auto& given = change.changes[name]; given.empty()) given = value;
  return change;
}

// Returns the change as the coordinator gets it.
result<peer::configure_queue> admit_change(const front& node, const std::string& queue,
                                           const peer::configure_queue& asked,
                                           const peer::queue_configured& before) {
  auto out = with_letter_defaults(node, queue, asked, before);
  out.caller = chooser_of(node);
  const bool names_topic = asked.changes.contains(dead_letter_topic_setting);
  if (!names_topic && !asked.changes.contains(dead_letter_copy_setting)) return out;
  const bool has_defaults = asked.replace || before.settings.empty();
  auto after = with_queue_defaults(queue, out.changes);
  for (const auto* name : {dead_letter_topic_setting, dead_letter_copy_setting})
    if (!has_defaults && !out.changes.contains(name))
      after[name] = before.settings.contains(name) ? before.settings.at(name) : "";
  const auto& target = after.at(dead_letter_topic_setting);
  const bool is_free =
      has_defaults && !names_topic && lower_case(after.at(dead_letter_copy_setting)) == "false";
  if (target.empty() || is_free) return out;
  PESSOA_CHECK(permit_letter_topic(node, target));
  for (const auto& topic : before.topics)
    PESSOA_CHECK(permit(node, rights::dead_letter_source, resource_kind::topic, topic));
  PESSOA_CHECK(check_choice_can_work(node, queue, after, before.topics));
  return out;
}

} // namespace

kj::Promise<result<protocol::worker_answer>> front::ask_dispatcher(const std::string& queue,
                                                                   protocol::worker_request request) {
  using outcome = result<protocol::worker_answer>;
  if (auto allowed = api::permit(*this, rights::work_in_queue, resource_kind::group, queue); !allowed)
    return outcome{allowed.error()};
  request.may_read = readable_topics(*this);
  return send_to_dispatcher(queue, std::move(request)).then([this, queue](outcome done) -> outcome {
    PESSOA_CHECK(api::permit(*this, rights::work_in_queue, resource_kind::group, queue));
    if (done) hide_denied_records(*this, *done);
    return done;
  });
}

kj::Promise<result<peer::queue_configured>> front::call_queue_coordinator(const peer::queue_call& call,
                                                                          instant deadline) {
  using outcome = result<peer::queue_configured>;
  return send_queue_call(call).then([this, call,
                                     deadline](result<peer::queue_answer> done) -> kj::Promise<outcome> {
    if (done) return outcome{std::get<peer::queue_configured>(std::move(*done))};
    if (!done.error().retriable() && done.error().category() != error_category::unknown)
      return outcome{done.error()};
    if (time().now() >= deadline)
      return outcome{error{
          ec::timed_out, "the group's coordinator has not answered, so a change may have been made or not"}};
    return after(queue_settings_pause).then([this, call, deadline] {
      return call_queue_coordinator(call, deadline);
    });
  });
}

kj::Promise<result<peer::queue_configured>> front::queue_settings(const std::string& queue) {
  using outcome = result<peer::queue_configured>;
  if (auto allowed = api::permit(*this, rights::see_settings, resource_kind::group, queue); !allowed)
    return outcome{allowed.error()};
  if (routes()->find(offsets_topic) == nullptr || queue.size() > protocol::group_id_bytes_max)
    return outcome{peer::queue_configured{}};
  return call_queue_coordinator({queue, peer::configure_queue{}}, time().now() + queue_settings_timeout);
}

kj::Promise<result<void>> front::configure_queue(const std::string& queue, peer::configure_queue change) {
  using outcome = result<void>;
  if (auto allowed = api::permit(*this, rights::change_settings, resource_kind::group, queue); !allowed)
    return allowed;
  if (queue.empty() || queue.size() > protocol::group_id_bytes_max)
    return outcome{error{ec::invalid_argument,
                         "a group id has 1 to " + std::to_string(protocol::group_id_bytes_max) + " bytes"}};
  // Checked here too, so that only a few short settings travel to the coordinator.
  if (auto valid = protocol::check_queue_changes(change.changes); !valid) return valid;

  const auto deadline = time().now() + queue_settings_timeout;
  auto apply = [this, queue, change = std::move(change),
                deadline](const result<peer::queue_configured>& before) -> kj::Promise<outcome> {
    if (!before) return outcome{before.error()};
    if (before->is_consumer_group)
      return outcome{
          error{ec::invalid_config,
                pessoa::quoted(queue) + " is a consumer group, and only share groups have settings"}};
    const auto admitted = admit_change(*this, queue, change, *before);
    if (!admitted) return outcome{admitted.error()};
    const auto action = "changed the settings of queue " + pessoa::quoted(queue);
    return audited_if_in_doubt(change.validate_only ? nullptr : security(), who_, action,
                               call_queue_coordinator({queue, *admitted}, deadline))
        .then([log_change = change_logger(action), is_change = !change.validate_only](
                  const result<peer::queue_configured>& done) -> kj::Promise<outcome> {
          if (!done) return outcome{done.error()};
          if (!is_change) return outcome{};
          return log_change();
        });
  };
  return ensure_internal_topic(offsets_topic)
      .then([this, queue, deadline, apply](outcome made) -> kj::Promise<outcome> {
        if (!made) return made;
        return call_queue_coordinator({queue, peer::configure_queue{}}, deadline)
            .then(decltype(apply){apply});
      });
}

kj::Promise<result<peer::partition_bounds>> front::partition_bounds(const partition_key& key) {
  using outcome = result<peer::partition_bounds>;
  if (auto allowed = api::permit(*this, rights::see_topic, key.topic); !allowed)
    return outcome{allowed.error()};
  return send_queue_call({{}, peer::find_bounds{key}}).then([](result<peer::queue_answer> done) -> outcome {
    PESSOA_CHECK(done);
    return std::get<peer::partition_bounds>(*done);
  });
}

} // namespace pessoa::api
