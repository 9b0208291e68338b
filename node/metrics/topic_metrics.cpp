#include "node/metrics/topic_metrics.hpp"

#include "actors/routing.hpp"

namespace pessoa::node {

void topic_metrics::update() {
  const auto report = env_.meters.newest_report();
  if (report == nullptr) return;
  const auto routes = env_.routes->load();
  std::map<std::string, const load_figures*> topics;
  for (const auto& each : report->topics)
    if (const auto* topic = routes->find(each.topic)) topics[topic->name] = &each.load;
  std::erase_if(shown_, [&topics](const auto& each) { return !topics.contains(each.first); });
  for (const auto& [name, load] : topics) {
    auto& series = shown_[name];
    const metric_labels labels{{"topic", name}};
    series.produced.set(registry_, "pessoa_topic_produced_bytes_per_second",
                        "Bytes a second that this node appends to a topic as a leader.", labels,
                        load->recent.produced);
    series.consumed.set(registry_, "pessoa_topic_consumed_bytes_per_second",
                        "Bytes a second of a topic that this node reads for consumers.", labels,
                        load->recent.consumed + load->recent.consumed_nearby);
    series.stored.set(registry_, "pessoa_topic_stored_bytes", "Bytes of a topic on this node's disk.", labels,
                      static_cast<double>(load->stored_bytes));
  }
}

} // namespace pessoa::node
