#include "testkit/queries.hpp"

#include "client/scan.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <set>

namespace pessoa::testkit {

client::result<std::vector<client::record>> read_committed(const client::cluster& cluster,
                                                           const std::string& topic,
                                                           std::vector<client::omission>& left_out) {
  PESSOA_TRY(const auto found, cluster.topic(topic));
  std::vector<client::topic_partition> partitions;
  partitions.reserve(found.partitions.size());
  for (const auto& each : found.partitions)
    partitions.push_back({topic, each.index});
  PESSOA_TRY(auto reader, client::scan::open(cluster, {.deleted = client::on_deleted::fail,
                                                       .compaction = client::on_compaction::read_past,
                                                       .settings = {}}));
  PESSOA_CHECK(reader.add_to_end(partitions, client::on_open_transaction::stop));
  std::vector<client::record> all;
  PESSOA_CHECK(reader.visit([&all](const client::topic_partition& at, const client::received& each) {
    all.emplace_back(each.to_record()).partition = at.partition;
    return true;
  }));
  left_out = reader.take_omissions();
  std::ranges::stable_sort(all, {}, &client::record::partition);
  return all;
}

client::result<int64_t> lag_of_group(const client::admin& admin, const std::string& group) {
  PESSOA_TRY(const auto described, admin.describe_group(group));
  std::set<std::string> topics;
  std::map<client::topic_partition, int64_t> committed;
  for (const auto& member : described.members)
    for (const auto& at : member.assignment)
      topics.insert(at.topic);
  for (const auto& offset : described.offsets) {
    topics.insert(offset.at.topic);
    committed[offset.at] = offset.committed;
  }
  if (topics.empty()) return {ec::not_found, "the group reads no topic"};
  int64_t lag = 0;
  for (const auto& name : topics) {
    PESSOA_TRY(const auto topic, admin.describe_topic(name));
    for (const auto& each : topic.partitions) {
      if (each.error) return *each.error;
      if (each.high_watermark < 0) return {ec::leader_not_available, "no confirmed leader has told its end"};
      const auto position = std::max(each.log_start, committed[{name, each.partition.index}]);
      // The end of the log: the high watermark of a new leader may lie below acknowledged records.
      lag += std::max<int64_t>(0, each.log_end - position);
    }
  }
  return lag;
}

} // namespace pessoa::testkit
