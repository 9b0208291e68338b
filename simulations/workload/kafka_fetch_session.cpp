#include "simulations/workload/kafka_fetch_session.hpp"

#include "schema/probes.hpp"

namespace pessoa::sim {

void kafka_fetch_session::reduce(kafka::fetch_request& request, const kafka_view& view) {
  const auto before = std::exchange(partitions_, {});
  for (const auto& topic : request.topics)
    for (const auto& each : topic.partitions)
      partitions_[{topic.topic, each.partition}] = {view.topics.at(topic.topic).id, each.fetch_offset,
                                                    each.current_leader_epoch, each.last_fetched_epoch};
  for (const auto& [at, cached] : before)
    if (const auto topic = view.topics.find(at.topic);
        topic == view.topics.end() || topic->second.id != cached.topic)
      reset();
  request.session_id = id_;
  request.session_epoch = epoch_;
  if (!is_incremental()) return;

  PESSOA_PROBE("kafka_incremental_fetch");
  for (auto& topic : request.topics)
    std::erase_if(topic.partitions, [&](const auto& each) {
      const place at{topic.topic, each.partition};
      return before.contains(at) && before.at(at) == partitions_.at(at);
    });
  std::erase_if(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
  for (const auto& [at, cached] : before)
    if (!contains(at)) request.forgotten_topics_data.push_back({at.topic, cached.topic, {at.partition}});
}

void kafka_fetch_session::advance(int32_t session_id) {
  id_ = session_id;
  epoch_ = session_id == 0 ? 0 : epoch_ + 1;
}

} // namespace pessoa::sim
