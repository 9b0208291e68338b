#include "schema/wire/metadata_codec.hpp"

#include "schema/limits.hpp"
#include "schema/wire/access_codec.hpp"
#include "schema/wire/backup_codec.hpp"
#include "schema/wire/columns_codec.hpp"
#include "schema/wire/compaction_codec.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/metadata.capnp.h"
#include "schema/wire/partition_delta_codec.hpp"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

namespace pessoa::wire {

namespace {

constexpr uint16_t record_version = 1;
constexpr uint32_t replicas_max = replicas_per_partition_max;
constexpr uint32_t settings_max = 256;

// -- to bytes ---

kj::StringPtr text(const std::string& s) { return {s.c_str(), s.size()}; }

void fill_pairs(const std::map<std::string, std::string>& config, capnp::List<Setting>::Builder out) {
  unsigned i = 0;
  for (auto& [key, value] : config) {
    out[i].setKey(text(key));
    out[i].setValue(text(value));
    ++i;
  }
}

template <class Builder>
void fill_config(const std::map<std::string, std::string>& config, Builder parent) {
  fill_pairs(config, parent.initConfig(static_cast<unsigned>(config.size())));
}

void fill_nodes(const std::vector<node_id>& nodes, capnp::List<int32_t>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, nodes[i].value());
}

void fill_assignments(const std::vector<partition_assignment>& from, capnp::List<Assignment>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    fill_nodes(from[i].replicas, out[i].initReplicas(static_cast<unsigned>(from[i].replicas.size())));
}

void fill_life(node_id node, incarnation life, NodeLife::Builder out) {
  out.setNode(node.value());
  out.setLife(life.value());
}

void fill_voters(const std::vector<voter>& voters, capnp::List<Voter>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setNode(voters[i].node.value());
    write(voters[i].directory, out[i].initDirectory());
  }
}

struct writer {
  MetadataRecord::Builder out;

  void operator()(const cluster_created& r) {
    auto b = out.initClusterCreated();
    write(r.id, b.initId());
    b.setFounders(r.founders);
    b.setName(text(r.name));
  }
  void operator()(const node_registered& r) {
    auto b = out.initNodeRegistered();
    b.setNode(r.node.value());
    write(r.directory, b.initDirectory());
    b.setRpc(text(r.rpc));
    b.setPeer(text(r.peer));
    b.setKafka(text(r.kafka));
    b.setHttp(text(r.http));
    b.setRack(text(r.rack));
    b.setVersion(text(r.version));
    b.setProcess(r.process);
    b.setPageCacheLost(r.page_cache_lost);
    b.setFeatureLevel(r.feature_level);
    b.setStarts(r.starts);
    b.setPlace(r.place);
    b.setRoundTripMs(r.round_trip_ms);
    if (!r.leader_rack.empty()) b.setLeaderRack(text(r.leader_rack));
    if (r.bucket) b.setBucket(text(*r.bucket));
    b.setSecurity(static_cast<SecurityMode>(r.security));
    if (!r.kafka_listeners.empty())
      fill_pairs(r.kafka_listeners, b.initKafkaListeners(static_cast<unsigned>(r.kafka_listeners.size())));
  }
  void operator()(const topic_created& r) {
    auto b = out.initTopicCreated();
    b.setRestoreSource(r.restore.source);
    b.setRestoring(r.restore.running);
    b.setMirror(r.restore.mirror);
    if (r.restore.archived != archive_origin{}) write_archive_origin(r.restore.archived, b.initArchived());
    if (const auto& origins = r.restore.origins; !origins.empty())
      write_origins(origins, b.initOrigins(static_cast<unsigned>(origins.size())));
    write(r.topic, b.initTopic());
    b.setName(text(r.name));
    b.setWantedReplicas(r.wanted_replicas);
    fill_config(r.config, b);
    fill_assignments(r.partitions, b.initPartitions(static_cast<unsigned>(r.partitions.size())));
  }
  void operator()(const origins_changed& r) {
    auto b = out.initOriginsChanged();
    write(r.topic, b.initTopic());
    write_origins(r.origins, b.initOrigins(static_cast<unsigned>(r.origins.size())));
  }
  void operator()(const columns_published& r) {
    auto b = out.initColumnsPublished();
    write(r.topic, b.initTopic());
    write_columns(r.columns, b.initColumns());
  }
  void operator()(const compaction_requested& r) {
    write_compaction_requested(r, out.initCompactionRequested());
  }
  void operator()(const ownership_changed& r) {
    const auto& [owner, unchecked, committed_only] = r.ownership;
    auto b = out.initOwnershipChanged();
    write(r.topic, b.initTopic());
    b.setOwner(text(owner));
    b.setUnchecked(unchecked);
    b.setCommittedOnly(committed_only);
  }
  void operator()(const partition_resumed& r) {
    auto b = out.initPartitionResumed();
    write(r.key.topic, b.initTopic());
    b.setPartition(r.key.index.value());
    write_partition_origin(r.origin, b.initOrigin());
  }
  void operator()(const access_changed& r) { write_access_change(r, out.initAccessChanged()); }
  void operator()(const topic_restored& r) { write(r.topic, out.initTopicRestored()); }
  void operator()(const topic_deleted& r) {
    auto b = out.initTopicDeleted();
    write(r.topic, b.initTopic());
    b.setNameHash(r.name_hash);
    b.setLastEpoch(r.last_epoch.value());
  }
  void operator()(const topic_config_changed& r) {
    auto b = out.initTopicConfigChanged();
    write(r.topic, b.initTopic());
    fill_config(r.config, b);
  }
  void operator()(const partitions_added& r) {
    auto b = out.initPartitionsAdded();
    write(r.topic, b.initTopic());
    fill_assignments(r.added, b.initAdded(static_cast<unsigned>(r.added.size())));
  }
  void operator()(const partition_changed& r) {
    auto b = out.initPartitionChanged();
    write(r.topic, b.initTopic());
    b.setPartition(r.partition.value());
    b.setLeader(r.leader.value());
    b.setEpoch(r.epoch.value());
    fill_nodes(r.replicas, b.initReplicas(static_cast<unsigned>(r.replicas.size())));
    fill_nodes(r.isr, b.initIsr(static_cast<unsigned>(r.isr.size())));
    b.setPartitionEpoch(r.partition_epoch);
    b.setMinInSync(r.min_in_sync);
    // A list that is empty is left out: most partitions have none of these.
    if (!r.eligible.empty()) fill_nodes(r.eligible, b.initEligible(static_cast<unsigned>(r.eligible.size())));
    if (!r.suspect.empty()) fill_nodes(r.suspect, b.initSuspect(static_cast<unsigned>(r.suspect.size())));
    if (!r.adding.empty()) fill_nodes(r.adding, b.initAdding(static_cast<unsigned>(r.adding.size())));
    if (!r.removing.empty()) fill_nodes(r.removing, b.initRemoving(static_cast<unsigned>(r.removing.size())));
    if (!r.stale.empty()) fill_nodes(r.stale, b.initStale(static_cast<unsigned>(r.stale.size())));
    if (!r.target.empty()) fill_nodes(r.target, b.initTarget(static_cast<unsigned>(r.target.size())));
    b.setReason(static_cast<uint8_t>(r.reason));
    b.setPinned(r.pinned);
    if (r.doubt.epoch == no_epoch) return;
    auto doubt = b.initDoubt();
    doubt.setEpoch(r.doubt.epoch.value());
    doubt.setElectedEpoch(r.doubt.elected.last_epoch.value());
    doubt.setElectedEnd(r.doubt.elected.end.value());
    doubt.setAllBelow(r.doubt.all_below.value());
  }
  void operator()(const partitions_changed& r) { write_partition_deltas(r, out.initPartitionsChanged()); }
  void operator()(const moved_for_load& r) {
    auto b = out.initMovedForLoad();
    write(r.key.topic, b.initTopic());
    b.setPartition(r.key.index.value());
    b.setFrom(r.from.value());
    b.setTo(r.to.value());
    b.setCopies(r.copies);
    b.setTimeMs(r.time.value());
    b.setWhy(text(r.why));
  }
  void operator()(const topic_replicas_changed& r) {
    auto b = out.initTopicReplicasChanged();
    write(r.topic, b.initTopic());
    b.setWantedReplicas(r.wanted_replicas);
  }
  void operator()(const node_removed& r) { out.initNodeRemoved().setNode(r.node.value()); }
  void operator()(const moves_configured& r) {
    auto b = out.initMovesConfigured();
    b.setPaused(r.paused);
    b.setBytesPerSecond(r.bytes_per_second);
  }
  void operator()(const hold_changed& r) {
    auto b = out.initHoldChanged();
    b.setHold(r.hold.value());
    b.setRenewals(r.renewals);
    write_topic_ids(r.added, b.initAdded(static_cast<unsigned>(r.added.size())));
    write_topic_ids(r.released, b.initReleased(static_cast<unsigned>(r.released.size())));
    b.setEnded(r.ended);
  }
  void operator()(const producer_ids_allocated& r) {
    auto b = out.initProducerIdsAllocated();
    b.setNode(r.node.value());
    b.setNext(r.next.value());
  }
  void operator()(const feature_level_raised& r) { out.initFeatureLevelRaised().setLevel(r.level); }
  void operator()(const term_began& r) {
    auto b = out.initTermBegan();
    b.setLeader(r.leader.value());
    b.setNonce(r.nonce);
    b.setIndex(r.index.value());
  }
  void operator()(const node_marked& r) {
    auto b = out.initNodeMarked();
    b.setNode(r.node.value());
    b.setLow(r.marks.low);
    b.setFull(r.marks.full);
    b.setDiverged(r.marks.diverged);
    b.setLost(r.marks.lost);
    b.setDrained(r.marks.drained);
    b.setKeptUntil(r.marks.kept_until.value());
    b.setLeaving(r.marks.leaving);
    b.setLowerReplicas(r.marks.lower_replicas);
  }
  void operator()(const records_lost& r) {
    auto b = out.initRecordsLost();
    write(r.key.topic, b.initTopic());
    b.setPartition(r.key.index.value());
    b.setFrom(r.from.value());
    b.setEnd(r.end.value());
    b.setKeptBy(r.kept_by.value());
    b.setInBucket(r.in_bucket);
  }
  void operator()(const bucket_chosen& r) {
    auto b = out.initBucketChosen();
    write(r.archive, b.initArchive());
    b.setBucket(text(r.bucket));
    write(r.former, b.initFormer());
    b.setRestoring(r.restoring);
    b.setRehearsal(r.rehearsal);
    b.setInherited(r.inherited);
  }
  void operator()(const losses_acknowledged&) { out.setLossesAcknowledged(); }
  void operator()(const node_fenced& r) {
    auto b = out.initNodeFenced();
    fill_life(r.node, r.life, b);
    b.setLeft(r.left);
  }
  void operator()(const node_unfenced& r) { fill_life(r.node, r.life, out.initNodeUnfenced()); }
  void operator()(const node_id_reserved& r) { out.initNodeIdReserved().setNode(r.node.value()); }
  void operator()(const cluster_recovered& r) {
    auto b = out.initClusterRecovered();
    fill_nodes(r.removed, b.initRemoved(static_cast<unsigned>(r.removed.size())));
    b.setAcknowledged(r.acknowledged);
  }
  void operator()(const voters_changed& r) {
    auto b = out.initVotersChanged();
    fill_voters(r.voters, b.initVoters(static_cast<unsigned>(r.voters.size())));
    fill_voters(r.leaving, b.initLeaving(static_cast<unsigned>(r.leaving.size())));
  }
};

// -- from bytes ---

std::string to_text(capnp::Text::Reader in) { return {in.cStr(), in.size()}; }

error out_of_range(const char* what) {
  return {ec::corrupt_data, std::string{"metadata record: "} + what + " out of range"};
}

result<std::vector<node_id>> read_nodes(capnp::List<int32_t>::Reader in) {
  if (in.size() > replicas_max) return out_of_range("replica list");
  std::vector<node_id> nodes;
  nodes.reserve(in.size());
  for (auto id : in)
    nodes.emplace_back(id);
  return nodes;
}

result<std::map<std::string, std::string>> read_config(capnp::List<Setting>::Reader in) {
  if (in.size() > settings_max) return out_of_range("config");
  std::map<std::string, std::string> config;
  for (auto setting : in)
    config[to_text(setting.getKey())] = to_text(setting.getValue());
  return config;
}

result<std::vector<partition_assignment>> read_assignments(capnp::List<Assignment>::Reader in) {
  if (in.size() > static_cast<unsigned>(partitions_per_topic_max)) return out_of_range("partition list");
  std::vector<partition_assignment> out;
  out.reserve(in.size());
  for (auto assignment : in) {
    PESSOA_TRY(auto replicas, read_nodes(assignment.getReplicas()));
    out.push_back({std::move(replicas)});
  }
  return out;
}

result<metadata_record> read_topic_created(TopicCreated::Reader in) {
  topic_created r;
  r.topic = read<topic_id>(in.getTopic());
  r.name = to_text(in.getName());
  r.wanted_replicas = in.getWantedReplicas();
  auto origins = read_origins(in.getOrigins());
  if (!origins) return out_of_range("origin list");
  auto archived = read_archive_origin(in.getArchived());
  if (!archived) return out_of_range("list of partitions in the bucket");
  r.restore = {in.getRestoreSource(), in.getRestoring(), std::move(*origins), in.getMirror(),
               std::move(*archived)};
  PESSOA_TRY(r.config, read_config(in.getConfig()));
  PESSOA_TRY(r.partitions, read_assignments(in.getPartitions()));
  return metadata_record{std::move(r)};
}

result<metadata_record> read_origins_changed(OriginsChanged::Reader in) {
  auto origins = read_origins(in.getOrigins());
  if (!origins) return out_of_range("origin list");
  return metadata_record{origins_changed{read<topic_id>(in.getTopic()), std::move(*origins)}};
}

result<metadata_record> read_hold_changed(HoldChanged::Reader in) {
  auto added = read_topic_ids(in.getAdded());
  auto released = read_topic_ids(in.getReleased());
  if (!added || !released) return out_of_range("topic list");
  return metadata_record{hold_changed{metadata_index{in.getHold()}, in.getRenewals(), std::move(*added),
                                      std::move(*released), in.getEnded()}};
}

result<metadata_record> read_partition_changed(PartitionChanged::Reader in) {
  partition_changed r;
  r.topic = read<topic_id>(in.getTopic());
  r.partition = partition_id{in.getPartition()};
  r.leader = node_id{in.getLeader()};
  r.epoch = leader_epoch{in.getEpoch()};
  PESSOA_TRY(r.replicas, read_nodes(in.getReplicas()));
  PESSOA_TRY(r.isr, read_nodes(in.getIsr()));
  r.partition_epoch = in.getPartitionEpoch();
  r.min_in_sync = in.getMinInSync();
  PESSOA_TRY(r.eligible, read_nodes(in.getEligible()));
  PESSOA_TRY(r.suspect, read_nodes(in.getSuspect()));
  PESSOA_TRY(r.adding, read_nodes(in.getAdding()));
  PESSOA_TRY(r.removing, read_nodes(in.getRemoving()));
  PESSOA_TRY(r.stale, read_nodes(in.getStale()));
  PESSOA_TRY(r.target, read_nodes(in.getTarget()));
  if (in.getReason() > static_cast<uint8_t>(move_reason::balance)) return out_of_range("reason of a move");
  r.reason = static_cast<move_reason>(in.getReason());
  r.pinned = in.getPinned();
  if (const auto doubt = in.getDoubt(); in.hasDoubt())
    r.doubt = {leader_epoch{doubt.getEpoch()},
               {leader_epoch{doubt.getElectedEpoch()}, offset{doubt.getElectedEnd()}},
               leader_epoch{doubt.getAllBelow()}};
  return metadata_record{std::move(r)};
}

result<metadata_record> read_topic_config(TopicConfigChanged::Reader in) {
  topic_config_changed r;
  r.topic = read<topic_id>(in.getTopic());
  PESSOA_TRY(r.config, read_config(in.getConfig()));
  return metadata_record{std::move(r)};
}

result<metadata_record> read_partitions_added(PartitionsAdded::Reader in) {
  partitions_added r;
  r.topic = read<topic_id>(in.getTopic());
  PESSOA_TRY(r.added, read_assignments(in.getAdded()));
  return metadata_record{std::move(r)};
}

result<metadata_record> read_node_registered(NodeRegistered::Reader in) {
  PESSOA_TRY(auto listeners, read_config(in.getKafkaListeners()));
  PESSOA_TRY(const auto security, read_security_mode(in.getSecurity()));
  return metadata_record{node_registered{
      node_id{in.getNode()}, read<directory_id>(in.getDirectory()), to_text(in.getRpc()),
      to_text(in.getPeer()), to_text(in.getKafka()), to_text(in.getHttp()), to_text(in.getRack()),
      to_text(in.getVersion()), in.getProcess(), in.getPageCacheLost(), in.getFeatureLevel(), in.getStarts(),
      std::move(listeners), security, in.getRoundTripMs(), to_text(in.getLeaderRack()),
      in.hasBucket() ? std::optional{to_text(in.getBucket())} : std::nullopt, in.getPlace()}};
}

result<std::vector<voter>> read_voters(capnp::List<Voter>::Reader in) {
  if (in.size() > replicas_max) return out_of_range("voter list");
  std::vector<voter> voters;
  for (auto each : in)
    voters.push_back({node_id{each.getNode()}, read<directory_id>(each.getDirectory())});
  return voters;
}

result<metadata_record> read_voters_changed(VotersChanged::Reader in) {
  voters_changed r;
  PESSOA_TRY(r.voters, read_voters(in.getVoters()));
  PESSOA_TRY(r.leaving, read_voters(in.getLeaving()));
  return metadata_record{std::move(r)};
}

metadata_record read_recovered(ClusterRecovered::Reader in) {
  cluster_recovered r{{}, in.getAcknowledged()};
  for (auto node : in.getRemoved())
    r.removed.emplace_back(node);
  return r;
}

result<metadata_record> read_record(MetadataRecord::Reader in) {
  if (in.getVersion() > record_version)
    return {ec::unsupported_version, "metadata record of version " + std::to_string(in.getVersion())};
  switch (in.which()) {
  case MetadataRecord::CLUSTER_CREATED: {
    auto r = in.getClusterCreated();
    return metadata_record{
        cluster_created{read<cluster_id>(r.getId()), to_text(r.getName()), r.getFounders()}};
  }
  case MetadataRecord::NODE_REGISTERED:
    return read_node_registered(in.getNodeRegistered());
  case MetadataRecord::TOPIC_CREATED:
    return read_topic_created(in.getTopicCreated());
  case MetadataRecord::ACCESS_CHANGED: {
    PESSOA_TRY(auto change, read_access_change(in.getAccessChanged()));
    return metadata_record{std::move(change)};
  }
  case MetadataRecord::ORIGINS_CHANGED:
    return read_origins_changed(in.getOriginsChanged());
  case MetadataRecord::COLUMNS_PUBLISHED: {
    const auto r = in.getColumnsPublished();
    return metadata_record{columns_published{read<topic_id>(r.getTopic()), read_columns(r.getColumns())}};
  }
  case MetadataRecord::COMPACTION_REQUESTED: {
    PESSOA_TRY(auto r, read_compaction_requested(in.getCompactionRequested()));
    return metadata_record{std::move(r)};
  }
  case MetadataRecord::OWNERSHIP_CHANGED: {
    const auto r = in.getOwnershipChanged();
    return metadata_record{ownership_changed{read<topic_id>(r.getTopic()),
                                             {r.getOwner().cStr(), r.getUnchecked(), r.getCommittedOnly()}}};
  }
  case MetadataRecord::PARTITION_RESUMED: {
    const auto r = in.getPartitionResumed();
    return metadata_record{partition_resumed{{read<topic_id>(r.getTopic()), partition_id{r.getPartition()}},
                                             read_partition_origin(r.getOrigin())}};
  }
  case MetadataRecord::TOPIC_RESTORED:
    return metadata_record{topic_restored{read<topic_id>(in.getTopicRestored())}};
  case MetadataRecord::TOPIC_DELETED: {
    const auto r = in.getTopicDeleted();
    return metadata_record{
        topic_deleted{read<topic_id>(r.getTopic()), r.getNameHash(), leader_epoch{r.getLastEpoch()}}};
  }
  case MetadataRecord::TOPIC_CONFIG_CHANGED:
    return read_topic_config(in.getTopicConfigChanged());
  case MetadataRecord::PARTITIONS_ADDED:
    return read_partitions_added(in.getPartitionsAdded());
  case MetadataRecord::PARTITION_CHANGED:
    return read_partition_changed(in.getPartitionChanged());
  case MetadataRecord::PARTITIONS_CHANGED: {
    PESSOA_TRY(auto changes, read_partition_deltas(in.getPartitionsChanged()));
    return metadata_record{std::move(changes)};
  }
  case MetadataRecord::MOVED_FOR_LOAD: {
    const auto r = in.getMovedForLoad();
    return metadata_record{moved_for_load{{read<topic_id>(r.getTopic()), partition_id{r.getPartition()}},
                                          node_id{r.getFrom()},
                                          node_id{r.getTo()},
                                          r.getCopies(),
                                          timestamp{r.getTimeMs()},
                                          to_text(r.getWhy())}};
  }
  case MetadataRecord::PRODUCER_IDS_ALLOCATED: {
    auto r = in.getProducerIdsAllocated();
    return metadata_record{producer_ids_allocated{node_id{r.getNode()}, producer_id{r.getNext()}}};
  }
  case MetadataRecord::FEATURE_LEVEL_RAISED:
    return metadata_record{feature_level_raised{in.getFeatureLevelRaised().getLevel()}};
  case MetadataRecord::TERM_BEGAN: {
    auto r = in.getTermBegan();
    return metadata_record{term_began{node_id{r.getLeader()}, r.getNonce(), metadata_index{r.getIndex()}}};
  }
  case MetadataRecord::NODE_MARKED: {
    auto r = in.getNodeMarked();
    return metadata_record{node_marked{node_id{r.getNode()},
                                       {r.getLow(), r.getFull(), r.getDiverged(), r.getLost(), r.getDrained(),
                                        timestamp{r.getKeptUntil()}, r.getLeaving(), r.getLowerReplicas()}}};
  }
  case MetadataRecord::NODE_REMOVED:
    return metadata_record{node_removed{node_id{in.getNodeRemoved().getNode()}}};
  case MetadataRecord::TOPIC_REPLICAS_CHANGED: {
    auto r = in.getTopicReplicasChanged();
    return metadata_record{topic_replicas_changed{read<topic_id>(r.getTopic()), r.getWantedReplicas()}};
  }
  case MetadataRecord::MOVES_CONFIGURED: {
    auto r = in.getMovesConfigured();
    return metadata_record{moves_configured{r.getPaused(), r.getBytesPerSecond()}};
  }
  case MetadataRecord::HOLD_CHANGED:
    return read_hold_changed(in.getHoldChanged());
  case MetadataRecord::RECORDS_LOST: {
    auto r = in.getRecordsLost();
    partition_key key{read<topic_id>(r.getTopic()), partition_id{r.getPartition()}};
    return metadata_record{
        records_lost{key, offset{r.getFrom()}, offset{r.getEnd()}, node_id{r.getKeptBy()}, r.getInBucket()}};
  }
  case MetadataRecord::BUCKET_CHOSEN: {
    auto r = in.getBucketChosen();
    return metadata_record{bucket_chosen{read<archive_id>(r.getArchive()), to_text(r.getBucket()),
                                         read<archive_id>(r.getFormer()), r.getRestoring(), r.getRehearsal(),
                                         r.getInherited()}};
  }
  case MetadataRecord::LOSSES_ACKNOWLEDGED:
    return metadata_record{losses_acknowledged{}};
  case MetadataRecord::NODE_FENCED: {
    auto r = in.getNodeFenced();
    return metadata_record{node_fenced{node_id{r.getNode()}, incarnation{r.getLife()}, r.getLeft()}};
  }
  case MetadataRecord::NODE_UNFENCED: {
    auto r = in.getNodeUnfenced();
    return metadata_record{node_unfenced{node_id{r.getNode()}, incarnation{r.getLife()}}};
  }
  case MetadataRecord::NODE_ID_RESERVED:
    return metadata_record{node_id_reserved{node_id{in.getNodeIdReserved().getNode()}}};
  case MetadataRecord::CLUSTER_RECOVERED:
    return read_recovered(in.getClusterRecovered());
  case MetadataRecord::VOTERS_CHANGED:
    return read_voters_changed(in.getVotersChanged());
  }
  return {ec::unsupported_version, "metadata record of kind " + std::to_string(static_cast<int>(in.which()))};
}

} // namespace

std::vector<uint8_t> encode_metadata(const metadata_record& record) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<MetadataRecord>();
  root.setVersion(record_version);
  std::visit(writer{root}, record);
  auto flat = capnp::messageToFlatArray(message);
  auto raw = flat.asBytes();
  return {raw.begin(), raw.end()};
}

result<metadata_record> decode_metadata(byte_view data) {
  if (data.size() % sizeof(capnp::word) != 0 || data.empty())
    return {ec::corrupt_data,
            "metadata record of " + std::to_string(data.size()) + " bytes is not a complete message"};
  // The reader wants aligned words; a record inside a batch lies anywhere.
  auto words = kj::heapArray<capnp::word>(data.size() / sizeof(capnp::word));
  std::memcpy(words.begin(), data.data(), data.size());
  try {
    capnp::ReaderOptions options;
    options.traversalLimitInWords = 4 * words.size() + 64;
    options.nestingLimit = 16;
    capnp::FlatArrayMessageReader reader{words, options};
    return read_record(reader.getRoot<MetadataRecord>());
  } catch (const kj::Exception& e) {
    return {ec::corrupt_data, std::string{"metadata record: "} + e.getDescription().cStr()};
  }
}

} // namespace pessoa::wire
