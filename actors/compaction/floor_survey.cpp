#include "actors/compaction/floor_survey.hpp"

#include "actors/messages.hpp"
#include "actors/queue/queue_calls.hpp"
#include "actors/routing.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

constexpr size_t survey_partitions_max = 2'000; // an answer has up to two names for each
constexpr duration survey_patience_max = std::chrono::minutes{2};
constexpr duration survey_failure_told_after = std::chrono::minutes{10};
constexpr const char* survey_notice = "compaction";

} // namespace

struct floor_survey::question {
  partition_key partition;
  std::optional<answer> got = {};
};

// Filled by the threads that answer.
struct floor_survey::reports {
  std::mutex mutex;
  size_t missing = 0;
  floors_by_partition floors;
  std::optional<error> failure;
  std::optional<metadata_index> controller_index; // only if the controller was asked

  void take(const result<peer::queue_answer>& report) {
    const std::lock_guard lock{mutex};
    const auto* found = report ? std::get_if<peer::floors_found>(&*report) : nullptr;
    if (found == nullptr) {
      failure = report ? error{ec::corrupt_data, "it has answered another question"} : report.error();
      return;
    }
    --missing;
    for (const auto& [partition, lowest] : found->floors)
      for (const auto& floor : {lowest.group, lowest.queue})
        if (floor) floors[partition].add(*floor);
  }

  void take(const result<controller_outcome>& report) {
    const std::lock_guard lock{mutex};
    if (!report) {
      failure = report.error();
      return;
    }
    --missing;
    controller_index = report->index;
  }
};

duration floor_survey::pause(const environment& env) {
  constexpr duration shortest = std::chrono::milliseconds{50}, longest = std::chrono::seconds{1};
  return std::clamp(env.upkeep_interval / 2, shortest, longest);
}

std::shared_ptr<floor_survey::question> floor_survey::ask(const partition_key& partition) {
  auto out = std::make_shared<question>(question{partition});
  const std::lock_guard lock{mutex_};
  waiting_.push_back(out);
  return out;
}

std::optional<floor_survey::answer> floor_survey::poll(environment& env, const question& asked) {
  const std::lock_guard lock{mutex_};
  if (const auto found = running_ ? outcome(env) : std::nullopt) end(env, *found);
  if (!running_ && env.time->now() >= not_before_) begin(env);
  return asked.got;
}

void floor_survey::begin(environment& env) {
  survey next{env.time->now()};
  for (; !waiting_.empty() && next.questions.size() < survey_partitions_max; waiting_.pop_front())
    if (auto asked = waiting_.front().lock()) next.questions.push_back(std::move(asked));
  if (next.questions.empty()) return;
  next.heard = std::make_shared<reports>();
  running_ = std::move(next);
  const auto routes = env.routes->load();
  const auto* offsets = routes->find(offsets_topic);
  if (offsets == nullptr) return ask_controller(env);
  if (routes->feature_level < level_with_safe_defaults)
    return end(env, error{ec::unsupported_version, "nodes of release 0.6 cannot tell"});
  ask_coordinators(env, offsets->partitions.size());
}

void floor_survey::ask_coordinators(environment& env, size_t count) {
  peer::find_floors call;
  for (const auto& asked : running_->questions)
    call.partitions.push_back(asked->partition);
  running_->heard->missing = count;
  for (size_t i = 0; i < count; ++i) {
    call.coordinator = partition_id{static_cast<int32_t>(i)};
    running_->calls.push_back(make_responder<peer::queue_answer>(
        [heard = running_->heard](const result<peer::queue_answer>& report) { heard->take(report); }));
    send_queue_call(env, {{}, call}, running_->calls.back());
  }
}

// There is no group without the offsets topic, but this node may not have heard of that topic yet. The controller's answer
// names the newest metadata.
void floor_survey::ask_controller(const environment& env) {
  running_->heard->missing = 1;
  auto command = std::make_shared<controller_command>();
  command->what = describe_controller_request{};
  command->reply = make_responder<controller_outcome>(
      [heard = running_->heard](const result<controller_outcome>& report) { heard->take(report); },
      {ec::unknown_result, "the request was lost on its way to the controller"});
  if (env.ask_controller) env.ask_controller(std::move(command));
}

std::optional<result<floors_by_partition>> floor_survey::outcome(const environment& env) {
  using found = result<floors_by_partition>;
  auto& heard = *running_->heard;
  const auto routes = env.routes->load();
  const std::lock_guard lock{heard.mutex};
  if (heard.failure) return found{*heard.failure};
  if (heard.controller_index && routes->find(offsets_topic) != nullptr)
    return found{error{ec::overloaded, "the first group has just been created"}};
  if (heard.missing == 0 && routes->index >= heard.controller_index.value_or(routes->index))
    return found{std::move(heard.floors)};
  if (env.time->now() < running_->begun + patience_) return std::nullopt;
  patience_ = std::min(2 * patience_, survey_patience_max);
  return found{error{ec::timed_out, "a coordinator does not answer"}};
}

void floor_survey::end(environment& env, const result<floors_by_partition>& found) {
  const auto now = env.time->now();
  for (const auto& asked : running_->questions) {
    asked->got = answer{std::nullopt, now};
    if (!found) continue;
    const auto floors = found->find(asked->partition);
    asked->got->floors = floors != found->end() ? floors->second : reader_floors{};
  }
  const auto took = now - running_->begun;
  not_before_ = running_->begun + pause(env);
  running_.reset();
  if (found) {
    patience_ = std::clamp(2 * took, patience_min, std::max(patience_min, patience_));
    if (std::exchange(failing_since_, std::nullopt)) env.notices.clear(survey_notice);
    return;
  }
  if (!failing_since_) failing_since_ = now;
  if (now - *failing_since_ < survey_failure_told_after) return;
  env.notices.note(
      {.subject = survey_notice,
       .message = "compaction waits, because it is not known how far groups and queues have read ("
                  + found.error().message + ")",
       .remedy = found.error().code == ec::unsupported_version
                     ? "upgrade all nodes"
                     : "start the nodes that are down, and make room on full disks"},
      now);
}

} // namespace pessoa::actors
