#include "api/queues.hpp"

#include "api/letter_defaults.hpp"
#include "api/rights.hpp"
#include "protocol/queue/deleted_chooser.hpp"
#include "protocol/queue/letter_rights.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

using protocol::group_error;
using coordinator_answer = result<protocol::group_answer>;

error no_queue(const std::string& queue) {
  return {ec::not_found, "there is no queue " + pessoa::quoted(queue)};
}

result<std::set<topic_id>> find_queue_topics(const front& node, const std::vector<std::string>& names,
                                             const needs& operation) {
  const auto routes = node.routes();
  std::set<topic_id> out;
  for (const auto& name : names) {
    if (is_internal_topic(name))
      return error{ec::invalid_argument,
                   "topic " + pessoa::quoted(name) + " is internal, and queues cannot read it"};
    PESSOA_CHECK(permit(node, operation, resource_kind::topic, name));
    PESSOA_TRY(const auto* topic, routes->topic_named(name));
    out.insert(topic->id);
  }
  return out;
}

kj::Promise<coordinator_answer> ask_queue(front& node, const std::string& queue,
                                          decltype(protocol::share_request::what) what) {
  return node.ask_group(queue, protocol::share_request{queue, std::move(what)});
}

result<protocol::queue_described> described_in(coordinator_answer done, const std::string& queue) {
  PESSOA_CHECK(done);
  auto& out = std::get<protocol::queue_described>(*done);
  if (out.error == group_error::group_id_not_found)
    return error{ec::invalid_argument,
                 pessoa::quoted(queue) + " is a consumer group, not a queue: use pessoa group"};
  if (!out.exists) return no_queue(queue);
  return std::move(out);
}

// Runs `next` if the name is a queue's. A user who may not describe it gets the error of `next` itself.
kj::Promise<result<void>> if_queue(front& node, const std::string& queue,
                                   std::function<kj::Promise<result<void>>()> next) {
  if (!may(node, rights::see_group, resource_kind::group, queue)) return next();
  return ask_queue(node, queue, protocol::describe_queue{})
      .then([queue, next = std::move(next)](coordinator_answer done) -> kj::Promise<result<void>> {
        if (auto known = described_in(std::move(done), queue); !known) return result<void>{known.error()};
        return next();
      });
}

// The report of a worker that has just left may still be on its way.
kj::Promise<result<void>> change_unused(front& node, const std::string& queue,
                                        const protocol::group_request& change, int attempts = 10) {
  constexpr duration pause = std::chrono::milliseconds{50};
  using outcome = result<void>;
  return node.ask_group(queue, change)
      .then([&node, queue, change, attempts, pause](const coordinator_answer& done) -> kj::Promise<outcome> {
        if (!done) return outcome{done.error()};
        const auto why = std::get<protocol::group_acknowledged>(*done).error;
        if (why == group_error::none) return outcome{};
        if (why == group_error::coordinator_load_in_progress)
          return outcome{error{ec::overloaded, "the coordinator has not heard of this queue's workers yet"}};
        if (why != group_error::non_empty_group) return outcome{no_queue(queue)};
        if (attempts <= 1)
          return outcome{error{ec::invalid_argument,
                               "queue " + pessoa::quoted(queue) + " has workers: stop them first"}};
        return node.after(pause).then(
            [&node, queue, change, attempts] { return change_unused(node, queue, change, attempts - 1); });
      });
}

void add_letter_refusal(const actors::routing_snapshot& routes, const std::string& queue,
                        const letter_chooser& chooser, queue_report& report) {
  const auto config = protocol::queue_config::parse(report.settings);
  if (!config) return;
  // A permissive cluster enforces by itself, so its letters are judged as they will be then.
  std::optional<protocol::access_state> later;
  if (routes.access->mode == security_mode::permissive) {
    later = *routes.access;
    later->mode = security_mode::enforcing;
  }
  const auto& access = later ? *later : *routes.access;
  for (const auto& partition : report.partitions) {
    if (partition.key.index != partition_id{0}) continue;
    report.letter_refusal = protocol::judge_letters(access, queue, *config, chooser, partition.topic).refusal;
    if (report.letter_refusal.empty()) continue;
    if (later) report.letter_refusal += " (this takes effect when the cluster enforces its security)";
    report.letter_remedy = protocol::letter_remedy(queue, *config, protocol::unless_deleted(access, chooser),
                                                   routes.feature_level >= level_with_safe_defaults);
    return;
  }
}

queue_report make_queue_report(const front& node, const std::string& queue, protocol::queue_described known) {
  queue_report out{std::move(known.settings), known.workers};
  out.created = known.created;
  const auto routes = node.routes();
  for (const auto& [id, first_partitions] : known.topics) {
    const auto* topic = routes->find(id);
    if (topic == nullptr) continue;
    if (!sees_topic(node, topic->name)) {
      ++out.hidden_topics;
      continue;
    }
    for (int32_t index = 0; index < std::ssize(topic->partitions); ++index) {
      auto& partition = out.partitions.emplace_back(
          queue_partition_report{topic->name, {id, partition_id{index}}, first_partitions});
      if (const auto found = known.partitions.find(partition.key); found != known.partitions.end())
        partition.progress = std::move(found->second.progress);
    }
  }
  std::ranges::stable_sort(out.partitions, {}, &queue_partition_report::topic);
  out.letters_chosen_by = known.chooser.principal;
  add_letter_refusal(*routes, queue, known.chooser, out);
  return out;
}

} // namespace

offset queue_partition_report::next(const share_settings& settings,
                                    const peer::partition_bounds& bounds) const {
  if (bounds.high_watermark == no_offset) return no_offset;
  if (progress.end != no_offset) return std::max(progress.end, bounds.log_start);
  const auto config = protocol::queue_config::parse(settings);
  if (key.index.value() >= first_partitions || (config && config->from_earliest)) return bounds.log_start;
  return config && !config->from_age ? bounds.high_watermark : no_offset;
}

kj::Promise<result<queue_report>> describe_queue(front& node, const std::string& queue) {
  return ask_queue(node, queue, protocol::describe_queue{})
      .then([&node, queue](coordinator_answer done) -> result<queue_report> {
        PESSOA_TRY(auto known, described_in(std::move(done), queue));
        return make_queue_report(node, queue, std::move(known));
      });
}

kj::Promise<result<bool>> create_queue(front& node, const std::string& queue,
                                       const std::vector<std::string>& topics, share_settings settings,
                                       bool validate_only, bool is_restored) {
  const auto target = settings.find(dead_letter_topic_setting);
  const bool has_letters = target != settings.end() && !target->second.empty();
  const auto request = [&]() -> result<protocol::open_queue> {
    PESSOA_CHECK(permit(node, rights::change_settings, resource_kind::group, queue));
    if (is_restored) PESSOA_CHECK(permit(node, rights::operate_cluster, resource_kind::cluster));
    if (has_letters) PESSOA_CHECK(permit_letter_topic(node, target->second));
    PESSOA_CHECK(protocol::check_queue_changes(settings));
    PESSOA_TRY(auto ids, find_queue_topics(node, topics, rights::work_in_queue));
    return protocol::open_queue{std::move(ids), std::move(settings), validate_only, is_restored};
  }();
  if (!request) return result<bool>{request.error()};
  // Clients validate first. Only then is it known that the queue is new, while a refusal still changes nothing.
  auto can_work =
      validate_only ? check_choice_can_work(node, queue, *request->create_with, topics) : result<void>{};
  return ask_queue(node, queue, *request).then([can_work](const coordinator_answer& done) -> result<bool> {
    PESSOA_CHECK(done);
    if (std::get<protocol::queue_opened>(*done).existed) return false;
    PESSOA_CHECK(can_work);
    return true;
  });
}

kj::Promise<result<std::vector<std::string>>> open_queue(front& node, const std::string& queue,
                                                         const std::vector<std::string>& topics) {
  using outcome = result<std::vector<std::string>>;
  auto ids = find_queue_topics(node, topics, rights::work_in_queue);
  if (!ids) return outcome{ids.error()};
  return ask_queue(node, queue, protocol::open_queue{std::move(*ids)})
      .then([&node, topics](const coordinator_answer& done) -> outcome {
        PESSOA_CHECK(done);
        if (!topics.empty()) return topics;
        const auto routes = node.routes();
        std::vector<std::string> out;
        for (const auto& id : std::get<protocol::queue_opened>(*done).topics) {
          const auto* topic = routes->find(id);
          if (topic == nullptr) continue;
          PESSOA_CHECK(permit(node, rights::work_in_queue, id));
          out.push_back(topic->name);
        }
        std::ranges::sort(out);
        return out;
      });
}

kj::Promise<result<void>> alter_queue(front& node, const std::string& queue, peer::configure_queue change) {
  return if_queue(node, queue,
                  [&node, queue, change = std::move(change)] { return node.configure_queue(queue, change); });
}

kj::Promise<result<void>> seek_queue(front& node, const std::string& queue, protocol::seek_queue change) {
  const auto routes = node.routes();
  const auto check = [&](const partition_key& key) -> result<void> {
    PESSOA_CHECK(permit(node, rights::commit_offsets, key.topic));
    const auto* topic = routes->find(key.topic);
    if (topic == nullptr) return {ec::unknown_topic_id, "a topic has been deleted"};
    if (is_internal_topic(topic->name)) return {ec::invalid_argument, "queues cannot read internal topics"};
    if (topic->find(key.index) != nullptr) return {};
    return {ec::unknown_partition, joined("there is no partition ", topic->name, "-", key.index)};
  };
  const auto checked = [&]() -> result<void> {
    for (const auto& [key, position] : change.positions) {
      PESSOA_CHECK(check(key));
      if (position.value() > INT64_MAX / 2)
        return {ec::invalid_argument, joined("offset ", position, " is too large")};
    }
    for (const auto& [key, progress] : change.restored)
      PESSOA_CHECK(check(key));
    for (const auto& [topic, partitions] : change.restored_topics)
      PESSOA_CHECK(check({topic, partition_id{0}}));
    return {};
  }();
  if (!checked) return checked;
  change.must_exist = true;
  return if_queue(node, queue, [&node, queue, change = std::move(change)] {
    return change_unused(node, queue, protocol::share_request{queue, change});
  });
}

kj::Promise<result<void>> delete_queue(front& node, const std::string& queue,
                                       const std::vector<std::string>& topics) {
  const auto ids = find_queue_topics(node, topics, rights::delete_offsets);
  if (!ids) return result<void>{ids.error()};
  // Without it, a consumer group of that name would be deleted unchecked.
  if (auto allowed = permit(node, rights::see_group, resource_kind::group, queue); !allowed) return allowed;
  return if_queue(node, queue, [&node, queue, ids = *ids] {
    if (ids.empty()) return change_unused(node, queue, protocol::delete_group{queue});
    return change_unused(node, queue, protocol::share_request{queue, protocol::forget_queue_topics{ids}});
  });
}

} // namespace pessoa::api
