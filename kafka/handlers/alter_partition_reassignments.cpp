// AlterPartitionReassignments: sets a target that is pinned at the end of the move; null cancels.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"
#include "schema/limits.hpp"

namespace pessoa::kafka {

template <>
kj::Promise<answer>
alter_partition_reassignments_handler::handle(exchange x, alter_partition_reassignments_request asked) {
  using action = move_partition_request::action;
  if (auto count = count_partitions(asked.topics); !count) return closing(count.error());
  auto out = std::make_shared<alter_partition_reassignments_response>();
  out->allow_replication_factor_change = asked.allow_replication_factor_change;
  std::vector<api::operator_request> requests;
  for (const auto& topic : asked.topics) {
    auto& entry = out->responses.emplace_back();
    entry.name = topic.name;
    // A longer name is no topic's, and is not copied for each partition.
    const auto name = topic.name.substr(0, topic_name_bytes_max + 1);
    for (const auto& partition : topic.partitions) {
      auto& told = entry.partitions.emplace_back();
      told.partition_index = partition.partition_index;
      auto target = replica_list(partition.replicas.value_or(std::vector<int32_t>{}));
      if (!target) {
        set_outcome(x, target.error(), told);
        continue;
      }
      requests.emplace_back(move_partition_request{
          name, partition_id{partition.partition_index}, partition.replicas ? action::move : action::cancel,
          std::move(*target), !asked.allow_replication_factor_change});
    }
  }
  return operate_in_turn(x, std::move(requests), x.deadline_of_change(asked.timeout_ms))
      .then([x, out](const std::vector<result<void>>& outcomes) {
        auto next = outcomes.begin();
        for (auto& topic : out->responses)
          for (auto& partition : topic.partitions)
            if (partition.error_code == 0) set_outcome(x, *next++, partition);
        return in_room(x, [x, out] { return reply(x, *out); });
      });
}

} // namespace pessoa::kafka
