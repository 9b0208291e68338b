#include "services/program/replay_placement.hpp"

#include "client/scan.hpp"
#include "pessoa/admin.hpp"

#include <algorithm>

namespace pessoa::program {

std::optional<int32_t> replay_placement::place(int32_t partition, int32_t of, bool has_key) {
  const auto count = std::ssize(target_.partitions);
  if (partition >= count) return std::nullopt;
  // With the same number, the keys stay where their producers put them, whatever their partitioner.
  if (!has_key || (of == count && !has_own_partitioner())) return partition;
  return std::nullopt;
}

// A table with rows has one, and so has a topic with an index. In doubt, the producer finds out.
bool replay_placement::has_own_partitioner() {
  if (!has_own_partitioner_) {
    const auto may_have_records = [this] {
      const auto found = client::admin{cluster_}.describe_topic(target_.name);
      return !found || std::ranges::any_of(found->partitions, [](const client::partition_description& each) {
        return each.high_watermark > each.log_start || each.log_end > each.high_watermark || each.error;
      });
    };
    const auto index = target_.config.find("index.keys");
    has_own_partitioner_ = (index != target_.config.end() && index->second == "true")
                           || (client::is_compacted(target_) && may_have_records());
  }
  return *has_own_partitioner_;
}

} // namespace pessoa::program
