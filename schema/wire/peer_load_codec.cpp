#include "schema/wire/peer_load_codec.hpp"

#include "schema/wire/peer_flat.hpp"
#include "schema/wire/peer_key_codec.hpp"

#include <cmath>

namespace pessoa::wire {

namespace {

constexpr unsigned load_entries_max = 10'000;

void write_rates(const traffic_of<double>& rates, TrafficRates::Builder out) {
  const auto& [produced, consumed, consumed_nearby, replicated] = rates;
  out.setProduced(produced);
  out.setConsumed(consumed);
  out.setConsumedNearby(consumed_nearby);
  out.setReplicated(replicated);
}

void write_figures(const load_figures& figures, PeerLoadFigures::Builder out) {
  const auto& [recent, average, stored_bytes] = figures;
  write_rates(recent, out.initRecent());
  write_rates(average, out.initAverage());
  out.setStoredBytes(stored_bytes);
}

result<traffic_of<double>> read_rates(TrafficRates::Reader in) {
  constexpr double rate_max = 1e15;
  const traffic_of<double> out{in.getProduced(), in.getConsumed(), in.getConsumedNearby(),
                               in.getReplicated()};
  for (const auto rate : {out.produced, out.consumed, out.consumed_nearby, out.replicated})
    if (std::isnan(rate) || rate < 0 || rate > rate_max) return out_of_range("a rate of traffic");
  return out;
}

result<load_figures> read_figures(PeerLoadFigures::Reader in) {
  PESSOA_TRY(const auto recent, read_rates(in.getRecent()));
  PESSOA_TRY(const auto average, read_rates(in.getAverage()));
  return load_figures{recent, average, in.getStoredBytes()};
}

} // namespace

void write_load_report(const load_report& report, PeerLoadReport::Builder out) {
  auto nodes = out.initNodes(static_cast<unsigned>(report.nodes.size()));
  for (unsigned i = 0; i < nodes.size(); ++i) {
    nodes[i].setNode(report.nodes[i].node.value());
    write_figures(report.nodes[i].load, nodes[i].initLoad());
    nodes[i].setFreeBytes(report.nodes[i].free_bytes);
  }
  auto topics = out.initTopics(static_cast<unsigned>(report.topics.size()));
  for (unsigned i = 0; i < topics.size(); ++i) {
    write(report.topics[i].topic, topics[i].initTopic());
    write_figures(report.topics[i].load, topics[i].initLoad());
  }
  auto partitions = out.initPartitions(static_cast<unsigned>(report.partitions.size()));
  for (unsigned i = 0; i < partitions.size(); ++i) {
    write_peer_key(report.partitions[i].key, partitions[i].initKey());
    write_figures(report.partitions[i].load, partitions[i].initLoad());
    partitions[i].setTooHeavy(report.partitions[i].is_too_heavy);
  }
}

result<load_report> read_load_report(PeerLoadReport::Reader in) {
  if (in.getNodes().size() > load_entries_max || in.getTopics().size() > load_entries_max
      || in.getPartitions().size() > load_entries_max)
    return out_of_range("a report of load");
  load_report out;
  for (const auto each : in.getNodes()) {
    PESSOA_TRY(const auto load, read_figures(each.getLoad()));
    out.nodes.push_back({node_id{each.getNode()}, load, each.getFreeBytes()});
  }
  for (const auto each : in.getTopics()) {
    PESSOA_TRY(const auto load, read_figures(each.getLoad()));
    out.topics.push_back({read<topic_id>(each.getTopic()), load});
  }
  for (const auto each : in.getPartitions()) {
    PESSOA_TRY(const auto load, read_figures(each.getLoad()));
    out.partitions.push_back({read_peer_key(each.getKey()), load, each.getTooHeavy()});
  }
  return out;
}

} // namespace pessoa::wire
