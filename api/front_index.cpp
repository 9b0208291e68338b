// The front's rules for lookups in a topic's index. docs/internals/protocols/index.md
#include "api/front.hpp"
#include "api/rights.hpp"
#include "schema/index_errors.hpp"
#include "schema/kafka_topic_config.hpp"

namespace pessoa::api {

namespace {

using partition_answers = kj::Array<result<peer::queue_answer>>;

result<void> judge_older_keys(const std::string& topic, const partition_answers& answers) {
  for (size_t i = 0; i < answers.size(); ++i) {
    const auto at = answers[i] ? std::get<misplaced_record>(*answers[i]).at : no_offset;
    if (at != no_offset)
      return error{ec::invalid_config,
                   joined("the record at offset ", at, " of ", topic, '[', i,
                          "] has a key of another partition, so lookups could miss it: ", copy_remedy),
                   error_reason::key_misplaced};
  }
  for (size_t i = 0; i < answers.size(); ++i)
    if (!answers[i] && answers[i].error().code == ec::invalid_config)
      return error{ec::invalid_config, joined(topic, '[', i, "]: ", answers[i].error().message)};
  for (size_t i = 0; i < answers.size(); ++i)
    if (!answers[i])
      return error{ec::overloaded,
                   joined("the older records of ", topic, '[', i,
                          "] are still being checked: ", answers[i].error().message),
                   error_reason::index_behind};
  return {};
}

bool turns_index_on(const alter_topic_request& request, const topic_config& present) {
  const auto sets = [&request](std::string_view setting) {
    const auto found = request.config.find(std::string{setting});
    return found != request.config.end() && trim_setting(found->second) == "true";
  };
  return !present.is_indexed() && (sets(index_keys_setting) || sets(index_due_setting));
}

} // namespace

kj::Promise<result<void>> front::check_older_keys(const actors::topic_route& topic) {
  auto asked = kj::heapArrayBuilder<kj::Promise<result<peer::queue_answer>>>(topic.partitions.size());
  for (int32_t i = 0; i < std::ssize(topic.partitions); ++i)
    asked.add(send_queue_call({{}, peer::check_partition_keys{{topic.id, partition_id{i}}}}));
  return kj::joinPromises(asked.finish()).then([name = topic.name](const partition_answers& answers) {
    return judge_older_keys(name, answers);
  });
}

kj::Promise<result<void>> front::prepare_lookups(const topic_id& topic) {
  using outcome = result<void>;
  if (auto allowed = api::permit(*this, rights::fetch, topic); !allowed) return allowed;
  const auto snapshot = routes();
  const auto* route = snapshot->find(topic);
  if (route == nullptr) return outcome{no_topic_with_id(topic)};
  if (route->restore.refuses_consumers()) return outcome{still_restoring(*route)};
  if (!route->config.index_keys) return outcome{index_is_missing(route->name, index_keys_setting)};
  if (route->config.index_keys_unchecked < 0) return outcome{};
  // A mirror may get a misplaced record at any time.
  if (route->restore.running) return check_older_keys(*route);
  alter_topic_request verdict;
  verdict.name = route->name;
  verdict.config.emplace(keys_unchecked_setting, std::to_string(route->config.index_keys_unchecked));
  return check_older_keys(*route).then([this, verdict](const outcome& checked) -> kj::Promise<outcome> {
    if (!checked) return checked;
    // Without a controller, the next lookup checks again.
    constexpr duration patience = std::chrono::seconds{1};
    return send_to_controller(verdict).ignoreResult().exclusiveJoin(after(patience)).then([] {
      return outcome{};
    });
  });
}

kj::Promise<result<index_answer>> front::look_up(const partition_key& key, index_request what,
                                                 instant deadline) {
  return send_index_query(key, std::move(what), deadline)
      .then([this, key](result<index_answer> answer) -> result<index_answer> {
        PESSOA_CHECK(
            api::permit(*this, rights::fetch, key.topic)); // the rules may have changed while it waited
        return answer;
      });
}

kj::Promise<result<job_counts_by_time>> front::count_waiting_jobs(const partition_key& key,
                                                                  const count_jobs& what) {
  using outcome = result<job_counts_by_time>;
  if (auto allowed = api::permit(*this, rights::see_topic, key.topic); !allowed)
    return outcome{allowed.error()};
  return send_queue_call({{}, peer::count_partition_jobs{key, what}})
      .then([](const result<peer::queue_answer>& done) -> outcome {
        PESSOA_CHECK(done);
        return std::get<job_counts_by_time>(*done);
      });
}

kj::Promise<partition_answers> front::find_all_bounds(const actors::topic_route& topic, bool confirmed) {
  auto asked = kj::heapArrayBuilder<kj::Promise<result<peer::queue_answer>>>(topic.partitions.size());
  for (int32_t i = 0; i < std::ssize(topic.partitions); ++i)
    asked.add(send_queue_call({{}, peer::find_bounds{{topic.id, partition_id{i}}, confirmed}}));
  return kj::joinPromises(asked.finish());
}

kj::Promise<result<void>> front::check_can_be_indexed(const alter_topic_request& request) {
  const auto snapshot = routes();
  const auto* topic = snapshot->find(request.name);
  if (topic == nullptr || !turns_index_on(request, topic->config)) return result<void>{};
  return find_all_bounds(*topic).then([name = topic->name](const partition_answers& answers) -> result<void> {
    for (size_t i = 0; i < answers.size(); ++i) {
      if (!answers[i])
        return error{ec::overloaded, joined("it is not known whether all of ", name, '[', i,
                                            "] is on the disks: ", answers[i].error().message)};
      if (const auto& bounds = std::get<peer::partition_bounds>(*answers[i]);
          bounds.local_start > bounds.log_start)
        return error{ec::invalid_config,
                     joined("an index needs all records on the disks, and those of ", name, '[', i,
                            "] below offset ", bounds.local_start, " are only in the bucket: ", copy_remedy)};
    }
    return {};
  });
}

} // namespace pessoa::api
