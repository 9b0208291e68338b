// CreateTopics. With validate_only the controller decides and commits nothing.
// An assignment by hand is honoured, and pinned.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"
#include "kafka/handlers/topic_changes.hpp"
#include "kafka/handlers/topic_settings.hpp"
#include "schema/default_retention.hpp"
#include "schema/limits.hpp"

#include <set>

namespace pessoa::kafka {

namespace {

using topic_question = create_topics_request::topic;
using topic_entry = create_topics_response::topic;
using open_request = topic_changes<create_topics_request, create_topics_response>;

constexpr int32_t by_default = -1;

// In the order of the partitions, which must be 0 to n-1. Errors: invalid_replica_assignment, invalid_partitions.
result<std::vector<partition_assignment>>
assignment_of(const std::vector<topic_question::assignment>& by_hand) {
  if (by_hand.size() > static_cast<size_t>(partitions_per_topic_max))
    return error{ec::invalid_partitions, std::to_string(by_hand.size()) + " partitions are assigned"};
  std::vector<partition_assignment> out(by_hand.size());
  std::set<int32_t> seen;
  for (auto& a : by_hand) {
    if (a.partition_index < 0 || a.partition_index >= std::ssize(out)
        || !seen.insert(a.partition_index).second)
      return error{ec::invalid_replica_assignment,
                   "the assigned partitions are not 0 to " + std::to_string(out.size() - 1) + ", each once"};
    PESSOA_TRY(out[static_cast<size_t>(a.partition_index)].replicas, replica_list(a.broker_ids));
  }
  return out;
}

std::variant<create_topic_request, refusal> read(const open_request& r, const topic_question& in) {
  auto refuse = [&](ec code, std::string what) {
    return refusal{r.x.number_of(code), {code, std::move(what)}};
  };
  if (r.twice.contains(in.name))
    return refuse(ec::invalid_argument, pessoa::quoted(in.name) + " is in the request twice");
  create_topic_request out;
  out.name = in.name;
  out.validate_only = r.asked.validate_only;
  out.partitions = in.num_partitions;
  out.replicas = in.replication_factor;
  if (!in.assignments.empty()) {
    if (in.num_partitions != by_default || in.replication_factor != by_default)
      return refuse(ec::invalid_argument,
                    "with an assignment, the numbers of partitions and replicas must be -1");
    auto assignment = assignment_of(in.assignments);
    if (!assignment) return refuse(assignment.error().code, assignment.error().message);
    out.assignment = std::move(*assignment);
    out.partitions = static_cast<int32_t>(out.assignment.size());
    out.replicas = static_cast<int32_t>(out.assignment.front().replicas.size());
  } // Defaults came with version 4 (KIP-464), but Kafka takes them in every version, and kafkajs sends them in 3.
  for (auto& setting : in.configs) {
    if (!setting.value) return refuse(ec::invalid_config, pessoa::quoted(setting.name) + " has no value");
    out.config[setting.name] = *setting.value;
  }
  return out;
}

void refuse(const open_request& r, topic_entry& out, int16_t code, const error& why) {
  out.error_code = code;
  out.error_message = client_text(why);
  if (r.x.version >= 5) out.configs.emplace(); // null would mean that they may not be seen
}

// The settings that it was created with (5), also for validate_only.
void describe(const open_request& r, const create_topic_request& made, topic_entry& out) {
  auto routes = r.x.to().routes();
  topic_config config;
  std::map<std::string, std::string> chosen;
  if (auto* route = routes->find(made.name); route != nullptr && !made.validate_only) {
    out.topic_id = route->id;
    out.num_partitions = static_cast<int32_t>(route->partitions.size());
    out.replication_factor = static_cast<int16_t>(route->partitions.front().replicas.size());
    config = route->config;
    chosen = route->chosen;
  } else {
    out.num_partitions = made.partitions == by_default ? r.x.to().default_partitions() : made.partitions;
    auto nodes =
        static_cast<int32_t>(std::min<size_t>(routes->nodes.size(), protocol::replicas_wanted_default));
    out.replication_factor = static_cast<int16_t>(made.replicas == by_default ? nodes : made.replicas);
    auto completed = made;
    add_default_retention(completed, r.x.to().default_retention_ms(), routes->feature_level);
    chosen = std::move(completed.config);
    if (auto parsed = topic_config::from(chosen)) config = *parsed;
  }
  if (!api::may(r.x.to(), api::rights::see_settings, resource_kind::topic, made.name)) {
    out.topic_config_error_code = r.x.number_of(ec::topic_denied);
    return;
  }
  out.configs.emplace();
  for (auto& setting :
       show_settings(config, chosen, static_cast<size_t>(out.replication_factor), r.x.to().has_bucket())) {
    auto& entry = out.configs->emplace_back();
    entry.name = setting.name;
    entry.value = setting.value;
    entry.config_source =
        static_cast<int8_t>(setting.chosen ? config_source::topic : config_source::default_value);
  }
}

kj::Promise<void> create_next(const std::shared_ptr<open_request>& r) {
  while (r->out.topics.size() < r->asked.topics.size()) {
    auto& in = r->asked.topics[r->out.topics.size()];
    auto& out = r->out.topics.emplace_back();
    out.name = in.name;
    auto made = read(*r, in);
    if (auto* refused = std::get_if<refusal>(&made)) {
      refuse(*r, out, refused->code, refused->why);
    } else if (r->x.to().time().now() >= r->deadline) {
      error late{ec::timed_out,
                 pessoa::quoted(in.name) + " was not created: the request timed out in the queue"};
      refuse(*r, out, r->x.number_of(late.code), late);
    } else {
      auto request = std::get<create_topic_request>(std::move(made));
      auto sent = r->x.to().create_topic(request);
      return sent.then([r, request = std::move(request)](result<controller_outcome> done) {
        auto& out = r->out.topics.back();
        if (done)
          describe(*r, request, out);
        else
          refuse(*r, out, r->x.number_of(done.error().code), done.error());
        return create_next(r);
      });
    }
  }
  return kj::READY_NOW;
}

} // namespace

template <>
kj::Promise<answer> create_topics_handler::handle(exchange x, create_topics_request asked) {
  auto r = std::make_shared<open_request>(std::move(x), std::move(asked));
  return create_next(r).then([r] { return answer_changed(r); });
}

} // namespace pessoa::kafka
