// The coordinator tells replicas how far its groups and queues have read, before they compact.
#include "protocol/group/group_coordinator.hpp"

#include "schema/cut_offsets.hpp"

namespace pessoa::protocol {

// The table has every committed and pending offset, also of the groups that are in memory.
void group_coordinator::perform(request_id id, const peer::find_floors& asked,
                                const consumer_group::context& at) {
  floors_query query{id, {asked.partitions.begin(), asked.partitions.end()}};
  for (const auto& partition : query.partitions)
    if (!query.topic_names.contains(partition.topic)) {
      query.topic_names[partition.topic] = at.topics.name_of(partition.topic);
      query.cut_groups[partition.topic] = cut_group_of(at.topics.owner_of(partition.topic));
    }
  waiting_floors_.push_back(std::move(query));
}

void group_coordinator::answer_floors(const floors_query& query, floors_by_partition floors) {
  for (const auto& [name, queue] : queues_)
    queue.add_floors(query.partitions, topics_, floors);
  // A successor may have other groups and queues.
  decisions_.answer_proven(query.id, peer::queue_answer{peer::floors_found{std::move(floors)}});
}

} // namespace pessoa::protocol
