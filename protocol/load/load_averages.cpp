#include "protocol/load/load_averages.hpp"

#include <cmath>

namespace pessoa::protocol {

namespace {

template <class Number>
traffic_of<double> scaled(const traffic_of<Number>& traffic, double factor) {
  return {static_cast<double>(traffic.produced) * factor, static_cast<double>(traffic.consumed) * factor,
          static_cast<double>(traffic.consumed_nearby) * factor,
          static_cast<double>(traffic.replicated) * factor};
}

// Adds up partitions that come in the order of their keys, in bounded memory.
class report_builder {
public:
  explicit report_builder(const node_figures& node) { out_.nodes.push_back(node); }

  void add(const partition_key& key, const load_figures& load) {
    out_.nodes.front().load += load;
    if (out_.topics.empty() || out_.topics.back().topic != key.topic) {
      trim(out_.topics, load_report::busiest_topics_max);
      out_.topics.push_back({key.topic, {}});
    }
    out_.topics.back().load += load;
    if (load.recent.total() + load.average.total() == 0 && load.stored_bytes <= named_size_min_) return;
    if (trim(out_.partitions, load_report::busiest_partitions_max))
      named_size_min_ = out_.partitions.back().load.stored_bytes;
    out_.partitions.push_back({key, load});
  }

  load_report finish() {
    keep_heaviest(out_.topics, load_report::busiest_topics_max);
    keep_heaviest(out_.partitions, load_report::busiest_partitions_max);
    return std::move(out_);
  }

private:
  template <class Entry>
  static bool trim(std::vector<Entry>& entries, size_t count) {
    if (entries.size() < 8 * count) return false;
    keep_heaviest(entries, count);
    return true;
  }

  load_report out_;
  uint64_t named_size_min_ = 0; // an idle partition that is no larger will not be named
};

constexpr double faded_rate = 0.5; // bytes a second

} // namespace

load_report load_averages::make_report(node_figures node, std::span<const replica_sample> samples,
                                       duration elapsed, const load_settings& settings) {
  const auto seconds = std::chrono::duration<double>{elapsed}.count();
  const auto kept = std::exp(-seconds / std::chrono::duration<double>{settings.average_span()}.count());
  for (auto& [key, average] : averages_)
    average = scaled(average, kept);
  for (const auto& sample : samples)
    if (sample.traffic.total() > 0) averages_[sample.key] += scaled(sample.traffic, (1 - kept) / seconds);
  std::erase_if(averages_, [](const auto& each) { return each.second.total() < faded_rate; });

  report_builder report{node};
  auto next = averages_.begin();
  for (const auto& sample : samples) {
    for (; next != averages_.end() && next->first < sample.key; ++next)
      report.add(next->first, {{}, next->second, 0});
    load_figures load{scaled(sample.traffic, 1 / seconds), {}, sample.stored_bytes};
    if (next != averages_.end() && next->first == sample.key) load.average = (next++)->second;
    report.add(sample.key, load);
  }
  for (; next != averages_.end(); ++next)
    report.add(next->first, {{}, next->second, 0});
  return report.finish();
}

} // namespace pessoa::protocol
