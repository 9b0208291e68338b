#include "actors/archive/upload_survey.hpp"

#include "actors/archive/upload_questions.hpp"
#include "actors/peers.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <utility>

namespace pessoa::actors {

namespace {

// Each partition confirms its leader for a survey, so a large cluster is asked less often.
duration pause_between_surveys(const routing_snapshot& routes, duration interval) {
  constexpr duration per_partition = std::chrono::milliseconds{10},
                     of_small_cluster = std::chrono::seconds{5};
  constexpr int surveys_per_interval_max = 8;
  int64_t partitions = 0;
  for (const auto& [id, topic] : routes.topics)
    if (topic->config.uploads()) partitions += std::ssize(topic->partitions);
  return std::clamp<duration>(partitions * per_partition,
                              std::min<duration>(interval / surveys_per_interval_max, of_small_cluster),
                              interval / protocol::offset_gate::readings_per_interval);
}

} // namespace

void upload_survey::advance() {
  if (!running_.empty()) {
    for (const auto& [node, answer] : context_->env->bucket->survey_answers().take()) {
      awaited_.erase(node);
      for (const auto& [key, progress] : answer.led)
        if (auto& known = found_[key]; !known || known->end < progress.end) known = progress;
    }
    if (awaited_.empty() || context_->now() >= deadline_) finish();
  }
  if (running_.empty() && !next_.empty() && context_->now() >= not_before_) begin();
}

void upload_survey::begin() {
  constexpr duration patience = std::chrono::seconds{5};
  const auto& env = *context_->env;
  running_ = std::exchange(next_, {});
  deadline_ = context_->now() + patience + 2 * env.round_trip;
  not_before_ = context_->now() + pause_between_surveys(*context_->routes, env.bucket->settings().interval);
  const auto question = env.bucket->survey_answers().next_question(env.process);
  awaited_ = {env.self};
  // All are asked, since another node may lead a partition of which this one has not heard yet.
  for (const auto& [id, node] : context_->routes->nodes)
    if (node.linked && env.peers != nullptr && awaited_.insert(id).second) env.peers->send(id, question);
  answer_upload_question(env, env.self, question);
}

void upload_survey::finish() {
  for (const auto& [id, topic] : context_->routes->topics)
    for (size_t i = 0; topic->config.uploads() && i < topic->partitions.size(); ++i)
      found_.try_emplace(partition_key{id, partition_id{static_cast<int32_t>(i)}});
  const outcome found = std::make_shared<protocol::surveyed_uploads>(std::exchange(found_, {}));
  for (const auto& done : std::exchange(running_, {}))
    done(found);
}

} // namespace pessoa::actors
