// The front's rule for more partitions in a table. docs/internals/protocols/key-placement.md
#include "api/front.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"

namespace pessoa::api {

namespace {

// The leaders of a new topic take a moment to open their logs.
constexpr duration leader_patience = std::chrono::seconds{3}, leader_pause = std::chrono::milliseconds{100};

// APP.STORE.changelog, beside APP.topology. Its keys lie in the partition of their task, whatever their hash.
bool is_changelog(const actors::routing_snapshot& routes, std::string_view name) {
  constexpr std::string_view ending = ".changelog";
  if (!name.ends_with(ending)) return false;
  name.remove_suffix(ending.size());
  const auto dot = name.rfind('.');
  return dot != std::string_view::npos && routes.find(joined(name.substr(0, dot), ".topology")) != nullptr;
}

// False also for requests that the controller refuses for reasons of its own.
bool may_split_keys(const actors::routing_snapshot& routes, const actors::topic_route& topic,
                    const alter_topic_request& request) {
  if (request.partitions <= std::ssize(topic.partitions) || is_internal_topic(topic.name)
      || topic.name == schemas_topic)
    return false;
  if (topic.restore.running || is_changelog(routes, topic.name)) return false;
  auto settings = request.config;
  if (!request.replaces_config) settings.insert(topic.chosen.begin(), topic.chosen.end());
  std::erase_if(settings, [](const auto& setting) { return setting.second.empty(); });
  const auto wanted = topic_config::from(settings);
  return wanted && wanted->compacts() && !wanted->allows_more_partitions && !wanted->index_keys;
}

error table_cannot_grow(const alter_topic_request& request) {
  return {
      ec::invalid_partitions,
      joined("topic ", pessoa::quoted(request.name),
             " is compacted and has records, so with more partitions a key's old value would outlive its "
             "updates and its "
             "deletion: copy it with ",
             cited(joined(command_for("topic copy", request.name), " NEW --partitions ", request.partitions)),
             ", or set ", more_partitions_setting,
             "=true if its writers choose the partitions, as MirrorMaker does"),
      error_reason::table_cannot_grow};
}

} // namespace

kj::Promise<result<void>> front::check_can_grow(const alter_topic_request& request,
                                                std::optional<instant> deadline) {
  using outcome = result<void>;
  const auto snapshot = routes();
  const auto* topic = snapshot->find(request.name);
  if (topic == nullptr || !may_split_keys(*snapshot, *topic, request)) return outcome{};
  return find_all_bounds(*topic).then(
      [this, request, until = deadline.value_or(time().now() + leader_patience)](
          const kj::Array<result<peer::queue_answer>>& answers) -> kj::Promise<outcome> {
        std::optional<error> unknown;
        for (size_t i = 0; i < answers.size(); ++i) {
          if (!answers[i])
            unknown = error{
                ec::leader_not_available,
                joined(
                    "a compacted topic gains partitions only while it is empty, and it is not known whether ",
                    request.name, '[', i, "] is: ", answers[i].error().message)};
          else if (const auto& bounds = std::get<peer::partition_bounds>(*answers[i]);
                   bounds.high_watermark > bounds.log_start)
            return outcome{table_cannot_grow(request)};
        }
        if (!unknown) return outcome{};
        if (time().now() >= until) return outcome{*unknown};
        return after(leader_pause).then([this, request, until] { return check_can_grow(request, until); });
      });
}

} // namespace pessoa::api
