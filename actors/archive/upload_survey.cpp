#include "actors/archive/upload_survey.hpp"

#include "actors/archive/upload_questions.hpp"
#include "actors/peers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace pessoa::actors {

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
  constexpr duration patience = std::chrono::seconds{5}, pause_max = std::chrono::seconds{5};
  constexpr int surveys_per_interval_max = 8;
  const auto& env = *context_->env;
  running_ = std::exchange(next_, {});
  deadline_ = context_->now() + patience + 2 * env.round_trip;
  not_before_ =
      context_->now() + std::min(env.bucket->settings().interval / surveys_per_interval_max, pause_max);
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
