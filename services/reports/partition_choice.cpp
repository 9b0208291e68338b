#include "services/reports/partition_choice.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::reports {

std::vector<client::topic_partition> partitions_of(const std::vector<client::topic_info>& topics) {
  std::vector<client::topic_partition> all;
  for (auto& topic : topics)
    for (auto& partition : topic.partitions)
      all.push_back({topic.name, partition.index});
  return all;
}

client::result<std::vector<client::topic_partition>>
select_partitions(const std::vector<client::topic_info>& topics, const std::vector<int64_t>& indexes) {
  auto all = partitions_of(topics);
  if (indexes.empty()) return all;
  for (auto& topic : topics)
    for (auto index : indexes)
      if (static_cast<size_t>(index) >= topic.partitions.size())
        return client::error{ec::unknown_partition,
                             fmt::format("{} has no partition {}: its partitions are 0 to {}", topic.name,
                                         index, static_cast<int64_t>(topic.partitions.size()) - 1)};
  std::erase_if(all, [&](auto& at) {
    return std::find(indexes.begin(), indexes.end(), at.partition) == indexes.end();
  });
  return all;
}

} // namespace pessoa::reports
