#include "tools/cli/streams/key_sample.hpp"

#include "schema/base/result.hpp"
#include "schema/topic_config.hpp"
#include "tools/common/reports/range_reader.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

void key_sample::add(const client::received& record) {
  if (has_warned_ || !record.key) return;
  const auto hash = std::hash<std::string_view>{}(*record.key);
  auto& known = slots_[hash % slot_count];
  if (hash < known.hash) known = {hash, record.partition};
  if (hash != known.hash || record.partition == known.partition) return;
  has_warned_ = true;
  warn_(fmt::format(
      "the key {} is in partitions {} and {}, and gets a separate result for each; give --key key to "
      "bring its records together",
      pessoa::quoted(*record.key), std::min(known.partition, record.partition),
      std::max(known.partition, record.partition)));
}

client::result<void> key_sample::add_recent(const client::cluster& cluster,
                                            const std::vector<std::string>& topics) {
  using namespace std::chrono;
  constexpr int64_t offsets_max = 1000; // of each partition
  std::vector<client::topic_partition> partitions;
  for (const auto& name : topics) {
    PESSOA_TRY(const auto topic, cluster.topic(name));
    for (const auto& each : topic.partitions)
      partitions.push_back({name, each.index});
  }
  if (partitions.size() == topics.size()) return {};
  PESSOA_TRY(auto reader, create_lone_consumer(cluster));
  PESSOA_CHECK(reader.assign(partitions));
  PESSOA_TRY(const auto ranges, reader.offsets_of(partitions));
  for (size_t i = 0; i < partitions.size(); ++i)
    PESSOA_CHECK(reader.seek(partitions[i], std::max(ranges[i].start, ranges[i].end - offsets_max)));
  const auto deadline = steady_clock::now() + seconds{1};
  for (size_t done = 0; done < partitions.size() && !has_warned_ && steady_clock::now() < deadline;) {
    if (const auto position = reader.position(partitions[done]); position && *position >= ranges[done].end) {
      ++done;
      continue;
    }
    PESSOA_TRY(const auto records, reader.poll(milliseconds{50}));
    for (const auto& record : records)
      add(record);
  }
  return {};
}

} // namespace pessoa::cli
