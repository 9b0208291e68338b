// Requests that put dead letters back. They need no session, so they do not count as workers.
#include "protocol/queue/dispatcher.hpp"

namespace pessoa::protocol {

void dispatcher::retry(request_id id, const worker_request& asked) {
  const auto& key = asked.retry->partition;
  auto& request = requests_.emplace(id, open_request{}).first->second;
  auto& part = request.answer.partitions[key];
  const auto led = look_up(key, asked);
  if (led.error == queue_error::none && !partitions_.contains(key)) {
    context_.effects.watch.push_back(key);
    add_partition(key, led);
  }
  auto* partition = serving(key);
  if (led.error != queue_error::none || partition == nullptr) {
    part.acknowledge_error = led.error != queue_error::none ? led.error : queue_error::not_leader;
    return answer(id);
  }
  part.retried = partition->retry(*asked.retry);
  // Also if nothing has changed: the mark or the series may be those of a claim that has ended.
  partition->records().note_change();
  request.awaited[key] = partition->version();
  request.acknowledged.insert(key);
  changed(key);
  stop_waiting(id);
}

} // namespace pessoa::protocol
