#include "actors/queue/node_queues.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::actors {

uint64_t node_queues::open_call(const responder_ptr<peer::queue_answer>& reply) {
  constexpr size_t prune_min = 100;
  const std::lock_guard lock{mutex_};
  if (calls_.size() >= prune_at_) {
    std::erase_if(calls_, [](const auto& entry) { return entry.second.expired(); });
    prune_at_ = 2 * calls_.size() + prune_min;
  }
  calls_.emplace(++last_call_, reply);
  return last_call_;
}

responder_ptr<peer::queue_answer> node_queues::close_call(uint64_t id) {
  const std::lock_guard lock{mutex_};
  const auto call = calls_.extract(id);
  return call ? call.mapped().lock() : nullptr;
}

void node_queues::set_trouble(const std::string& queue, const std::string& trouble) {
  const std::lock_guard lock{mutex_};
  if (trouble.empty())
    troubles_.erase(queue);
  else
    troubles_[queue] = trouble;
}

std::vector<std::string> node_queues::troubles() const {
  constexpr size_t lines_max = 10;
  std::vector<std::string> out;
  const std::lock_guard lock{mutex_};
  for (auto next = troubles_.begin(); next != troubles_.end() && out.size() < lines_max; ++next)
    out.push_back(joined("queue ", pessoa::quoted(next->first), ": ", next->second));
  if (troubles_.size() > lines_max)
    out.push_back(joined(troubles_.size() - lines_max, " more queues cannot go on"));
  return out;
}

} // namespace pessoa::actors
