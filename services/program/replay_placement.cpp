#include "services/program/replay_placement.hpp"

#include "client/scan.hpp"
#include "pessoa/admin.hpp"

#include <algorithm>

namespace pessoa::program {

replay_placement::replay_placement(client::cluster cluster, client::topic_info target)
    : cluster_(std::move(cluster)), target_(std::move(target)), is_table_(client::is_compacted(target_)) {}

std::optional<int32_t> replay_placement::place(int32_t partition, int32_t of, bool has_key) {
  const auto count = std::ssize(target_.partitions);
  if (partition >= count) return std::nullopt;
  // With the same number, the keys stay where their producers put them, whatever their partitioner.
  if (!has_key || (of == count && !has_own_partitioner())) return partition;
  return std::nullopt;
}

client::result<void> replay_placement::check_key(const client::split_keys::keyed_record& record, int32_t of,
                                                 bool is_moved) {
  if (!is_table_ || (!is_moved && place(record.partition, of, true))) return {};
  // Without the number no partitioner is likely to fit, and each key is remembered.
  return keys_.try_emplace(of, client::key_scope{}, of > 0 ? of : INT32_MAX).first->second.use(record);
}

// The client may be given one. A table with rows has one, and so has a topic with an index. In doubt, the producer finds out.
bool replay_placement::has_own_partitioner() {
  if (!has_own_partitioner_) {
    const auto may_have_records = [this] {
      const auto found = client::admin{cluster_}.describe_topic(target_.name);
      return !found || std::ranges::any_of(found->partitions, [](const client::partition_description& each) {
        return each.high_watermark > each.log_start || each.log_end > each.high_watermark || each.error;
      });
    };
    const auto index = target_.config.find("index.keys");
    has_own_partitioner_ = partitioner_named(cluster_.settings().get("partitioner").value()).has_value()
                           || (index != target_.config.end() && index->second == "true")
                           || (is_table_ && may_have_records());
  }
  return *has_own_partitioner_;
}

} // namespace pessoa::program
