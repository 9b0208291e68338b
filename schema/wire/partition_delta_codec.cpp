#include "schema/wire/partition_delta_codec.hpp"

#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

#include <limits>
#include <map>
#include <utility>
#include <vector>

namespace pessoa::wire {

static_assert(partitions_per_topic_max <= std::numeric_limits<uint16_t>::max());
static_assert(replicas_per_partition_max <= std::numeric_limits<decltype(partition_delta::isr)>::digits);

void write_partition_deltas(const partitions_changed& record, PartitionsChanged::Builder out) {
  std::vector<std::pair<topic_id, uint16_t>> topics;
  std::map<partition_delta, uint32_t> deltas;
  auto partitions = out.initPartitions(static_cast<unsigned>(record.entries.size()));
  auto indexes = out.initDeltaIndexes(partitions.size());
  for (unsigned i = 0; i < partitions.size(); ++i) {
    const auto& [key, delta] = record.entries[i];
    if (topics.empty() || topics.back().first != key.topic) topics.emplace_back(key.topic, 0);
    ++topics.back().second;
    partitions.set(i, static_cast<uint16_t>(key.index.value()));
    indexes.set(i, deltas.try_emplace(delta, static_cast<uint32_t>(deltas.size())).first->second);
  }
  auto ids = out.initTopics(static_cast<unsigned>(topics.size()));
  auto counts = out.initCounts(ids.size());
  for (unsigned i = 0; i < ids.size(); ++i) {
    write(topics[i].first, ids[i]);
    counts.set(i, topics[i].second);
  }
  auto list = out.initDeltas(static_cast<unsigned>(deltas.size()));
  for (const auto& [delta, index] : deltas) {
    auto stored = list[index];
    stored.setLeader(delta.leader);
    stored.setNewEpoch(delta.new_epoch);
    stored.setIsr(delta.isr);
    stored.setEligible(delta.eligible);
    stored.setSuspect(delta.suspect);
    stored.setStale(delta.stale);
  }
}

result<partitions_changed> read_partition_deltas(PartitionsChanged::Reader in) {
  const error mismatch{ec::corrupt_data, "metadata record: the lists of changed partitions do not match"};
  const auto topics = in.getTopics();
  const auto counts = in.getCounts();
  const auto partitions = in.getPartitions();
  const auto indexes = in.getDeltaIndexes();
  const auto deltas = in.getDeltas();
  if (counts.size() != topics.size() || indexes.size() != partitions.size()) return mismatch;
  partitions_changed out;
  out.entries.reserve(partitions.size());
  unsigned next = 0;
  for (unsigned i = 0; i < topics.size(); ++i) {
    const auto topic = read<topic_id>(topics[i]);
    if (counts[i] > partitions.size() - next) return mismatch;
    for (const auto end = next + counts[i]; next < end; ++next) {
      if (indexes[next] >= deltas.size()) return mismatch;
      const auto delta = deltas[indexes[next]];
      out.entries.push_back({{topic, partition_id{partitions[next]}},
                             {delta.getLeader(), delta.getNewEpoch(), delta.getIsr(), delta.getEligible(),
                              delta.getSuspect(), delta.getStale()}});
    }
  }
  if (next != partitions.size()) return mismatch;
  return out;
}

} // namespace pessoa::wire
