// The front's rule for more partitions in a table. docs/internals/protocols/key-placement.md
#include "api/front.hpp"
#include "schema/base/joined.hpp"
#include "schema/table_growth.hpp"

namespace pessoa::api {

namespace {

// The leaders of a new topic take a moment to open their logs.
constexpr duration leader_patience = std::chrono::seconds{3}, leader_pause = std::chrono::milliseconds{100};

bool needs_to_be_empty(const actors::routing_snapshot& routes, const actors::topic_route& topic,
                       const alter_topic_request& request) {
  if (request.partitions <= std::ssize(topic.partitions) || topic.restore.running) return false;
  auto settings = request.config;
  if (!request.replaces_config) settings.insert(topic.chosen.begin(), topic.chosen.end());
  std::erase_if(settings, [](const auto& setting) { return setting.second.empty(); });
  const auto wanted = topic_config::from(settings); // the controller reports its errors
  return wanted && grows_only_while_empty(topic.name, *wanted, [&routes](const std::string& name) {
           return routes.find(name) != nullptr;
         });
}

} // namespace

kj::Promise<result<void>> front::check_can_grow(const alter_topic_request& request,
                                                std::optional<instant> deadline) {
  using outcome = result<void>;
  const auto snapshot = routes();
  const auto* topic = snapshot->find(request.name);
  if (topic == nullptr || !needs_to_be_empty(*snapshot, *topic, request)) return outcome{};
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
            return outcome{table_cannot_grow(request.name, request.partitions)};
        }
        if (!unknown) return outcome{};
        if (time().now() >= until) return outcome{*unknown};
        return after(leader_pause).then([this, request, until] { return check_can_grow(request, until); });
      });
}

} // namespace pessoa::api
