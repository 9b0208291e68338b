#include "node/rpc/translate.hpp"

#include "api/health.hpp"
#include "node/rpc/listener_address.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/wire/backup_codec.hpp"

namespace pessoa::node {

void write_ids(const std::vector<node_id>& ids, capnp::List<int32_t>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, ids[i].value());
}

void write_lines(const std::vector<std::string>& lines, capnp::List<capnp::Text>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, text(lines[i]));
}

void write_partition(int32_t index, const actors::partition_route& route, wire::Partition::Builder out) {
  out.setIndex(index);
  out.setLeader(route.leader.value());
  out.setEpoch(route.epoch.value());
  out.setPinned(route.pinned);
  write_ids(route.replicas, out.initReplicas(static_cast<unsigned>(route.replicas.size())));
  write_ids(route.isr, out.initIsr(static_cast<unsigned>(route.isr.size())));
}

void write_settings(const std::map<std::string, std::string>& settings,
                    capnp::List<wire::Setting>::Builder out) {
  unsigned i = 0;
  for (auto& [key, value] : settings) {
    out[i].setKey(text(key));
    out[i++].setValue(text(value));
  }
}

void write_topic(const actors::topic_route& topic, bool has_bucket, wire::Topic::Builder out) {
  out.setName(text(topic.name));
  wire::write(topic.id, out.initId());
  out.setWantedReplicas(topic.wanted_replicas);
  auto partitions = out.initPartitions(static_cast<unsigned>(topic.partitions.size()));
  for (unsigned i = 0; i < partitions.size(); ++i)
    write_partition(static_cast<int32_t>(i), topic.partitions[i], partitions[i]);
  auto entries = topic.config.entries();
  if (!has_bucket) std::erase_if(entries, [](const auto& entry) { return is_bucket_setting(entry.first); });
  // Programs copy these to new topics, and take index.keys.unchecked for a check that has not passed.
  std::erase_if(entries, [&](const auto& entry) {
    return is_index_setting(entry.first) && !topic.chosen.contains(entry.first);
  });
  write_settings(entries, out.initConfig(static_cast<unsigned>(entries.size())));
  out.setRestoreSource(topic.restore.source);
  out.setRestoring(topic.restore.running);
  out.setMirror(topic.restore.mirror);
  out.setColumnsDigest(topic.columns.digest());
  if (const auto owner = topic.config.ownership.settled_owner(); !owner.empty()) out.setOwner(text(owner));
  out.setCommittedOnly(topic.config.ownership.committed_only);
  if (const auto& origins = topic.restore.origins; !origins.empty())
    wire::write_origins(origins, out.initOrigins(static_cast<unsigned>(origins.size())));
}

void write_record(const decoded_record& record, wire::FetchedRecord::Builder out) {
  const auto data_of = [](const std::string& value) { return text(value).asBytes(); };
  out.setOffset(record.at.value());
  out.setEpoch(record.epoch.value());
  out.setTimestamp(record.time.value());
  if (record.key) out.getKey().setSome(data_of(*record.key));
  if (record.value) out.getValue().setSome(data_of(*record.value));
  if (record.headers.empty()) return;
  auto headers = out.initHeaders(static_cast<unsigned>(record.headers.size()));
  for (unsigned i = 0; i < headers.size(); ++i) {
    auto& header = record.headers[i];
    headers[i].setKey(text(header.key));
    if (header.value) headers[i].getValue().setSome(data_of(*header.value));
  }
}

size_t wire_bytes(const actors::topic_route& topic) {
  constexpr size_t topic_bytes = 160, origin_bytes = 72, setting_bytes = 32, partition_bytes = 48, word = 8;
  size_t bytes = topic_bytes + topic.name.size();
  for (auto& [key, value] : topic.config.entries())
    bytes += setting_bytes + key.size() + value.size();
  for (auto& partition : topic.partitions)
    bytes += partition_bytes + word * (partition.replicas.size() / 2 + partition.isr.size() / 2 + 2);
  for (const auto& origin : topic.restore.origins)
    bytes += origin_bytes + 2 * word * origin.ends.size();
  return bytes;
}

void write_nodes(const actors::routing_snapshot& routes, const std::string& listener,
                 capnp::List<wire::Node>::Builder out) {
  unsigned i = 0;
  for (auto& [id, node] : routes.nodes) {
    auto entry = out[i++];
    auto& known = node.registration;
    entry.setId(id.value());
    entry.setRpc(text(rpc_address_on(listener, known)));
    entry.setKafka(text(kafka_address_on(listener, known)));
    entry.setHttp(text(known.http));
    entry.setPeer(text(known.peer));
    entry.setRack(text(known.rack));
    entry.setFeatureLevel(known.feature_level);
    entry.setState(api::state_of(node));
    entry.setVoter(protocol::contains(routes.voters, id));
    entry.setLeaders(static_cast<uint32_t>(node.load.leaders));
    entry.setReplicas(static_cast<uint32_t>(node.load.replicas));
    if (auto marks = api::mark_names(node.marks); !marks.empty())
      write_lines(marks, entry.initMarks(static_cast<unsigned>(marks.size())));
  }
}

} // namespace pessoa::node
