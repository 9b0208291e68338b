#include "actors/archive/upload_questions.hpp"

#include "actors/archive/node_bucket.hpp"
#include "actors/peers.hpp"
#include "actors/route_handles.hpp"
#include "actors/type_ids.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

namespace pessoa::actors {

namespace {

// The queries share it, and the end of the last one sends it.
class gathered_uploads {
public:
  gathered_uploads(const environment& env, node_id to, const peer::ask_uploads& question)
      : env_(&env), to_(to), answer_{question, {}} {}
  gathered_uploads(const gathered_uploads&) = delete;
  gathered_uploads& operator=(const gathered_uploads&) = delete;
  ~gathered_uploads() {
    if (to_ == env_->self)
      deliver_upload_answer(*env_, to_, std::move(answer_));
    else if (env_->peers != nullptr)
      env_->peers->send(to_, std::move(answer_));
  }

  void add(const partition_status& status) {
    if (status.high_watermark == no_offset) return; // it does not serve yet, or may be deposed
    const auto report = env_->bucket != nullptr ? env_->bucket->report_of(status.key) : std::nullopt;
    const auto uploaded = report && report->epoch == status.epoch ? report->uploaded_end : no_offset;
    const std::lock_guard lock{mutex_};
    // With acks=1, results are acknowledged above the high watermark.
    answer_.led[status.key] = {status.log_end, std::max(uploaded, status.log_start)};
  }

private:
  const environment* env_;
  node_id to_;
  std::mutex mutex_;
  peer::uploads_told answer_;
};

} // namespace

void answer_upload_question(const environment& env, node_id from, const peer::ask_uploads& question) {
  const auto gathered = std::make_shared<gathered_uploads>(env, from, question);
  const auto routes = env.routes->load();
  for (const auto& [id, topic] : routes->topics) {
    if (!topic->config.uploads()) continue;
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto& leader = topic->partitions[i].local;
      if (leader == nullptr) continue;
      auto query = std::make_shared<status_query>();
      query->confirmed = true;
      query->reply = make_responder<partition_status>([gathered](const result<partition_status>& status) {
        if (status) gathered->add(*status);
      });
      caf::anon_send(leader->actor, std::move(query));
    }
  }
}

void deliver_upload_answer(const environment& env, node_id from, peer::uploads_told answer) {
  if (env.bucket != nullptr) env.bucket->survey_answers().add(from, std::move(answer));
}

} // namespace pessoa::actors
