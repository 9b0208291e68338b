#include "schema/wire/peer_controller_codec.hpp"

#include "schema/limits.hpp"
#include "schema/wire/access_codec.hpp"
#include "schema/wire/backup_codec.hpp"
#include "schema/wire/columns_codec.hpp"
#include "schema/wire/compaction_codec.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/metadata_codec.hpp"
#include "schema/wire/ownership_codec.hpp"
#include "schema/wire/peer_flat.hpp"
#include "schema/wire/peer_key_codec.hpp"
#include "schema/wire/peer_load_codec.hpp"

namespace pessoa::wire {

namespace {

constexpr uint32_t members_max = 64;
constexpr uint32_t settings_max = 256;
constexpr uint32_t listed_max = 10'000; // nodes or sentences

// -- to bytes. Fields are taken apart by name, so that one that is new and not written here does not compile ---

void write(const member_life& member, MemberLife::Builder out) {
  auto& [node, life] = member;
  out.setNode(node.value());
  out.setLife(life.value());
}
void write(const std::map<std::string, std::string>& config, capnp::List<Setting>::Builder out) {
  unsigned i = 0;
  for (auto& [key, value] : config) {
    out[i].setKey(to_wire(key));
    out[i++].setValue(to_wire(value));
  }
}
void write(const std::vector<node_id>& nodes, capnp::List<int32_t>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, nodes[i].value());
}
void write(const std::vector<partition_assignment>& all, capnp::List<capnp::List<int32_t>>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    write(all[i].replicas, out.init(i, static_cast<unsigned>(all[i].replicas.size())));
}
void write(const std::vector<std::string>& lines, capnp::List<capnp::Text>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, to_wire(lines[i]));
}
template <class T>
unsigned length(const std::vector<T>& list) {
  return static_cast<unsigned>(list.size());
}
capnp::Data::Reader as_data(const std::vector<uint8_t>& record) { return {record.data(), record.size()}; }

struct request_writer {
  AskController::What::Builder out;

  void operator()(const create_topic_request& r) {
    auto& [name, partitions, replicas, config, validate_only, assignment, restore_source, origins, mirror, id,
           archived, committed_only] = r;
    auto b = out.initCreateTopic();
    b.setCommittedOnly(committed_only);
    if (!id.is_nil()) write(id, b.initId());
    if (!archived.archive.is_nil()) write_archive_origin(archived, b.initArchived());
    b.setMirror(mirror);
    if (!origins.empty()) write_origins(origins, b.initOrigins(length(origins)));
    b.setRestoreSource(restore_source);
    if (!assignment.empty()) write(assignment, b.initAssignment(length(assignment)));
    b.setName(to_wire(name));
    b.setPartitions(partitions);
    b.setReplicas(replicas);
    write(config, b.initConfig(static_cast<unsigned>(config.size())));
    b.setValidateOnly(validate_only);
  }
  void operator()(const alter_topic_request& r) {
    auto& [name, partitions, config, replaces_config, validate_only, replicas, assignment, restore_source] =
        r;
    auto b = out.initAlterTopic();
    b.setRestoreSource(restore_source);
    b.setReplicas(replicas);
    if (!assignment.empty()) write(assignment, b.initAssignment(length(assignment)));
    b.setName(to_wire(name));
    b.setPartitions(partitions);
    write(config, b.initConfig(static_cast<unsigned>(config.size())));
    b.setReplacesConfig(replaces_config);
    b.setValidateOnly(validate_only);
  }
  void operator()(const delete_topic_request& r) {
    auto& [name, id] = r;
    auto b = out.initDeleteTopic();
    b.setName(to_wire(name));
    if (id) write(*id, b.initId());
  }
  void operator()(const register_node_request& r) {
    auto& [registration] = r;
    out.setRegisterNode(as_data(encode_metadata(registration)));
  }
  void operator()(const allocate_producer_ids_request& r) {
    auto& [node] = r;
    out.setAllocateProducerIds(node.value());
  }
  void operator()(const reserve_node_id_request&) { out.setReserveNodeId(); }
  void operator()(const acknowledge_recovery_request&) { out.setAcknowledgeRecovery(); }
  void operator()(const mark_disk_request& r) {
    auto& [node, low, full] = r;
    auto b = out.initMarkDisk();
    write(node, b.initNode());
    b.setLow(low);
    b.setFull(full);
  }
  void operator()(const mark_diverged_request& r) {
    auto& [node] = r;
    out.setMarkDiverged(node.value());
  }
  void operator()(const record_loss_request& r) {
    const auto& [loss, leader, epoch] = r;
    if (epoch == no_epoch) return out.setRecordLoss(as_data(encode_metadata(loss)));
    auto b = out.initRecordLeaderLoss();
    b.setLoss(as_data(encode_metadata(loss)));
    b.setLeader(leader.value());
    b.setEpoch(epoch.value());
  }
  void operator()(const choose_bucket_request& r) {
    const auto& [archive, bucket, replaces, claims, owns] = r;
    auto b = out.initChooseBucket();
    write(archive, b.initArchive());
    b.setBucket(to_wire(bucket));
    b.setClaims(claims);
    b.setOwns(owns);
    write(replaces, b.initReplaces());
  }
  void operator()(const change_in_sync_request& r) {
    auto& [key, leader, epoch, partition_epoch, isr, swap, candidate, log_start, folder_lost,
           high_watermark] = r;
    auto b = out.initChangeInSync();
    write_peer_key(key, b.initKey());
    write(leader, b.initLeader());
    b.setEpoch(epoch.value());
    b.setPartitionEpoch(partition_epoch);
    auto members = b.initIsr(static_cast<unsigned>(isr.size()));
    for (unsigned i = 0; i < members.size(); ++i)
      write(isr[i], members[i]);
    b.setSwap(swap);
    if (!candidate) return;
    b.setLastEpoch(candidate->last_epoch.value());
    b.setLogEnd(candidate->end.value());
    b.setLogStart(log_start.value());
    b.setFolderLost(folder_lost);
    b.setHighWatermark(high_watermark.value());
  }
  void operator()(const replica_failed_request& r) {
    auto& [key, replica, why] = r;
    auto b = out.initReplicaFailed();
    write_peer_key(key, b.initKey());
    write(replica, b.initReplica());
    b.setWhy(to_wire(why));
  }
  void operator()(const leave_request& r) {
    auto& [node] = r;
    write(node, out.initLeave());
  }
  void operator()(const move_partition_request& r) {
    auto& [topic, partition, what, target, keep_size] = r;
    auto b = out.initMovePartition();
    b.setTopic(to_wire(topic));
    b.setPartition(partition.value());
    b.setAction(static_cast<uint8_t>(what));
    write(target, b.initTarget(length(target)));
    b.setKeepSize(keep_size);
  }
  void operator()(const configure_moves_request& r) {
    auto& [paused, bytes_per_second] = r;
    auto b = out.initConfigureMoves();
    b.setPause(paused == true);
    b.setResume(paused == false);
    b.setBytesPerSecond(bytes_per_second);
  }
  void operator()(const adopt_archive_request& r) {
    const auto& [archive, topics, rehearsal] = r;
    auto b = out.initAdoptArchive();
    write(archive, b.initArchive());
    b.setTopics(topics);
    b.setRehearsal(rehearsal);
  }
  void operator()(const publish_columns_request& r) {
    const auto& [topic, columns, replaces] = r;
    auto b = out.initPublishColumns();
    write(topic, b.initTopic());
    write_columns(columns, b.initColumns());
    b.setReplaces(replaces);
  }
  void operator()(const compaction_requested& r) {
    write_compaction_requested(r, out.initRequestCompaction());
  }
  void operator()(const change_ownership_request& r) {
    const auto& [topic, what, owner] = r;
    auto b = out.initChangeOwnership();
    write(topic, b.initTopic());
    b.setAction(write_ownership_action(what));
    b.setOwner(to_wire(owner));
  }
  void operator()(const change_hold_request& r) {
    const auto& [what, hold, released] = r;
    auto b = out.initChangeHold();
    b.setAction(static_cast<HoldAction>(what));
    b.setHold(hold.value());
    write_topic_ids(released, b.initReleased(length(released)));
  }
  void operator()(const elect_leader_request& r) {
    auto& [topic, partition, unclean, node, validate_only, origin, ends_wait] = r;
    auto b = out.initElectLeader();
    b.setTopic(to_wire(topic));
    b.setPartition(partition.value());
    b.setUnclean(unclean);
    b.setNode(node.value());
    b.setValidateOnly(validate_only);
    if (origin) write_partition_origin(*origin, b.initOrigin());
    b.setEndsWait(ends_wait);
  }
  void operator()(const check_stop_request& r) {
    auto& [nodes] = r;
    write(nodes, out.initCheckStop(length(nodes)));
  }
  void operator()(const drain_node_request& r) {
    auto& [node, drain, force, keep_ms] = r;
    auto b = out.initDrainNode();
    b.setNode(node.value());
    b.setDrain(drain);
    b.setForce(force);
    b.setKeepMs(keep_ms);
  }
  void operator()(const remove_nodes_request& r) {
    auto& [nodes, lower_replicas, cancel] = r;
    auto b = out.initRemoveNodes();
    write(nodes, b.initNodes(length(nodes)));
    b.setLowerReplicas(lower_replicas);
    b.setCancel(cancel);
  }
  void operator()(const describe_controller_request&) { out.setDescribeController(); }
  void operator()(const report_load_request& r) { write_load_report(r.report, out.initReportLoad()); }
  void operator()(const describe_load_request& /*request*/) { out.setDescribeLoad(); }
  void operator()(const report_quiet_request& r) { out.setReportQuiet(r.process); }
  void operator()(const access_changed& r) { write_access_change(r, out.initChangeAccess()); }
};

// -- from bytes ---

member_life read_member(MemberLife::Reader in) { return {node_id{in.getNode()}, incarnation{in.getLife()}}; }

template <class Id>
std::optional<Id> read_optional(Uuid::Reader in) {
  auto id = read<Id>(in);
  return id.is_nil() ? std::nullopt : std::optional{id};
}

result<std::map<std::string, std::string>> read_config(capnp::List<Setting>::Reader in) {
  if (in.size() > settings_max) return out_of_range("the list of settings");
  std::map<std::string, std::string> config;
  for (auto setting : in)
    config[from_wire(setting.getKey())] = from_wire(setting.getValue());
  return config;
}

// One that must be of this kind.
template <class Record>
result<Record> read_record(capnp::Data::Reader in) {
  PESSOA_TRY(auto record, decode_metadata({in.begin(), in.size()}));
  if (auto* right = std::get_if<Record>(&record)) return std::move(*right);
  return out_of_range("the kind of a metadata record");
}

result<std::vector<node_id>> read_node_ids(capnp::List<int32_t>::Reader in) {
  if (in.size() > listed_max) return out_of_range("the list of nodes");
  std::vector<node_id> nodes;
  for (auto id : in)
    nodes.emplace_back(id);
  return nodes;
}

result<std::vector<partition_assignment>> read_assignment(capnp::List<capnp::List<int32_t>>::Reader in) {
  if (in.size() > static_cast<unsigned>(partitions_per_topic_max)) return out_of_range("the assignment");
  std::vector<partition_assignment> out;
  for (auto replicas : in) {
    PESSOA_TRY(out.emplace_back().replicas, read_node_ids(replicas));
  }
  return out;
}

result<std::vector<std::string>> read_lines(capnp::List<capnp::Text>::Reader in) {
  if (in.size() > listed_max) return out_of_range("the list of notes");
  std::vector<std::string> lines;
  for (auto line : in)
    lines.push_back(from_wire(line));
  return lines;
}

result<controller_request> read_create_topic(CreateTopic::Reader in) {
  PESSOA_TRY(auto config, read_config(in.getConfig()));
  PESSOA_TRY(auto assignment, read_assignment(in.getAssignment()));
  PESSOA_TRY(auto origins, read_origins(in.getOrigins()));
  PESSOA_TRY(auto archived, read_archive_origin(in.getArchived()));
  return controller_request{create_topic_request{
      from_wire(in.getName()), in.getPartitions(), in.getReplicas(), std::move(config), in.getValidateOnly(),
      std::move(assignment), in.getRestoreSource(), std::move(origins), in.getMirror(),
      read<topic_id>(in.getId()), std::move(archived), in.getCommittedOnly()}};
}

result<controller_request> read_move_partition(MovePartition::Reader in) {
  using action = move_partition_request::action;
  if (in.getAction() > static_cast<uint8_t>(action::unpin)) return out_of_range("the action of a move");
  PESSOA_TRY(auto target, read_node_ids(in.getTarget()));
  return controller_request{move_partition_request{from_wire(in.getTopic()), partition_id{in.getPartition()},
                                                   static_cast<action>(in.getAction()), std::move(target),
                                                   in.getKeepSize()}};
}

result<controller_request> read_change_in_sync(ChangeInSync::Reader in) {
  if (in.getIsr().size() > members_max) return out_of_range("the in-sync set");
  change_in_sync_request r{read_peer_key(in.getKey()),
                           read_member(in.getLeader()),
                           leader_epoch{in.getEpoch()},
                           in.getPartitionEpoch(),
                           {},
                           in.getSwap()};
  for (auto member : in.getIsr())
    r.isr.push_back(read_member(member));
  if (in.getLogEnd() >= 0) r.candidate = log_tip{leader_epoch{in.getLastEpoch()}, offset{in.getLogEnd()}};
  r.log_start = offset{in.getLogStart()};
  r.folder_lost = in.getFolderLost();
  r.high_watermark = offset{in.getHighWatermark()};
  return controller_request{std::move(r)};
}

result<controller_request> read_request(AskController::What::Reader in) {
  using what = AskController::What;
  switch (in.which()) {
  case what::CREATE_TOPIC:
    return read_create_topic(in.getCreateTopic());
  case what::ALTER_TOPIC: {
    auto r = in.getAlterTopic();
    PESSOA_TRY(auto config, read_config(r.getConfig()));
    PESSOA_TRY(auto assignment, read_assignment(r.getAssignment()));
    return controller_request{alter_topic_request{
        from_wire(r.getName()), r.getPartitions(), std::move(config), r.getReplacesConfig(),
        r.getValidateOnly(), r.getReplicas(), std::move(assignment), r.getRestoreSource()}};
  }
  case what::MOVE_PARTITION:
    return read_move_partition(in.getMovePartition());
  case what::CONFIGURE_MOVES: {
    auto r = in.getConfigureMoves();
    auto paused = r.getPause() || r.getResume() ? std::optional{r.getPause()} : std::nullopt;
    return controller_request{configure_moves_request{paused, r.getBytesPerSecond()}};
  }
  case what::ELECT_LEADER: {
    auto r = in.getElectLeader();
    return controller_request{elect_leader_request{
        from_wire(r.getTopic()), partition_id{r.getPartition()}, r.getUnclean(), node_id{r.getNode()},
        r.getValidateOnly(),
        r.hasOrigin() ? std::optional{read_partition_origin(r.getOrigin())} : std::nullopt, r.getEndsWait()}};
  }
  case what::CHECK_STOP: {
    PESSOA_TRY(auto nodes, read_node_ids(in.getCheckStop()));
    return controller_request{check_stop_request{std::move(nodes)}};
  }
  case what::DRAIN_NODE: {
    auto r = in.getDrainNode();
    return controller_request{
        drain_node_request{node_id{r.getNode()}, r.getDrain(), r.getForce(), r.getKeepMs()}};
  }
  case what::REMOVE_NODES: {
    auto r = in.getRemoveNodes();
    PESSOA_TRY(auto nodes, read_node_ids(r.getNodes()));
    return controller_request{remove_nodes_request{std::move(nodes), r.getLowerReplicas(), r.getCancel()}};
  }
  case what::ADOPT_ARCHIVE: {
    const auto r = in.getAdoptArchive();
    return controller_request{
        adopt_archive_request{read<archive_id>(r.getArchive()), r.getTopics(), r.getRehearsal()}};
  }
  case what::PUBLISH_COLUMNS: {
    const auto r = in.getPublishColumns();
    return controller_request{
        publish_columns_request{read<topic_id>(r.getTopic()), read_columns(r.getColumns()), r.getReplaces()}};
  }
  case what::REQUEST_COMPACTION: {
    PESSOA_TRY(auto request, read_compaction_requested(in.getRequestCompaction()));
    return controller_request{std::move(request)};
  }
  case what::CHANGE_OWNERSHIP: {
    const auto r = in.getChangeOwnership();
    PESSOA_TRY(const auto action, read_ownership_action(r.getAction()));
    return controller_request{
        change_ownership_request{read<topic_id>(r.getTopic()), action, from_wire(r.getOwner())}};
  }
  case what::CHANGE_HOLD: {
    const auto r = in.getChangeHold();
    PESSOA_TRY(auto request, read_hold_request(r.getAction(), r.getHold(), r.getReleased()));
    return controller_request{std::move(request)};
  }
  case what::CHANGE_ACCESS: {
    PESSOA_TRY(auto change, read_access_change(in.getChangeAccess()));
    return controller_request{std::move(change)};
  }
  case what::DESCRIBE_CONTROLLER:
    return controller_request{describe_controller_request{}};
  case what::REPORT_LOAD: {
    PESSOA_TRY(auto report, read_load_report(in.getReportLoad()));
    return controller_request{report_load_request{std::move(report)}};
  }
  case what::REPORT_QUIET:
    return controller_request{report_quiet_request{in.getReportQuiet()}};
  case what::DESCRIBE_LOAD:
    return controller_request{describe_load_request{}};
  case what::DELETE_TOPIC: {
    auto r = in.getDeleteTopic();
    return controller_request{
        delete_topic_request{from_wire(r.getName()), read_optional<topic_id>(r.getId())}};
  }
  case what::REGISTER_NODE: {
    PESSOA_TRY(auto registration, read_record<node_registered>(in.getRegisterNode()));
    return controller_request{register_node_request{std::move(registration)}};
  }
  case what::ALLOCATE_PRODUCER_IDS:
    return controller_request{allocate_producer_ids_request{node_id{in.getAllocateProducerIds()}}};
  case what::RESERVE_NODE_ID:
    return controller_request{reserve_node_id_request{}};
  case what::ACKNOWLEDGE_RECOVERY:
    return controller_request{acknowledge_recovery_request{}};
  case what::MARK_DISK: {
    auto r = in.getMarkDisk();
    return controller_request{mark_disk_request{read_member(r.getNode()), r.getLow(), r.getFull()}};
  }
  case what::MARK_DIVERGED:
    return controller_request{mark_diverged_request{node_id{in.getMarkDiverged()}}};
  case what::RECORD_LOSS: {
    PESSOA_TRY(auto loss, read_record<records_lost>(in.getRecordLoss()));
    return controller_request{record_loss_request{loss}};
  }
  case what::RECORD_LEADER_LOSS: {
    auto r = in.getRecordLeaderLoss();
    PESSOA_TRY(auto loss, read_record<records_lost>(r.getLoss()));
    return controller_request{record_loss_request{loss, node_id{r.getLeader()}, leader_epoch{r.getEpoch()}}};
  }
  case what::CHOOSE_BUCKET: {
    auto r = in.getChooseBucket();
    return controller_request{
        choose_bucket_request{read<archive_id>(r.getArchive()), from_wire(r.getBucket()),
                              read<archive_id>(r.getReplaces()), r.getClaims(), r.getOwns()}};
  }
  case what::CHANGE_IN_SYNC:
    return read_change_in_sync(in.getChangeInSync());
  case what::REPLICA_FAILED: {
    auto r = in.getReplicaFailed();
    return controller_request{replica_failed_request{read_peer_key(r.getKey()), read_member(r.getReplica()),
                                                     from_wire(r.getWhy())}};
  }
  case what::LEAVE:
    return controller_request{leave_request{read_member(in.getLeave())}};
  }
  return {ec::unsupported_version,
          "a request to the controller of kind " + std::to_string(static_cast<int>(in.which()))};
}

} // namespace

void write_ask_controller(const peer::ask_controller& m, AskController::Builder b) {
  auto& [id, what] = m;
  b.setId(id);
  std::visit(request_writer{b.initWhat()}, what);
}

void write_controller_answered(const peer::controller_answered& m, ControllerAnswered::Builder b) {
  auto& [id, refused, outcome] = m;
  auto& [index, topic, first_producer, producers, node, partition, obstacles, notes, quorum, balancing, load,
         load_moves] = outcome;
  b.setId(id);
  if (refused.code != ec::none) write_error(refused, b.initRefused());
  b.setIndex(index.value());
  if (topic) write(*topic, b.initTopic());
  b.setFirstProducer(first_producer.value());
  b.setProducers(producers);
  b.setNode(node.value());
  if (partition) b.setPartition(as_data(encode_metadata(*partition)));
  if (!obstacles.empty()) write(obstacles, b.initObstacles(length(obstacles)));
  if (!notes.empty()) write(notes, b.initNotes(length(notes)));
  b.setBalancing(balancing);
  if (!load.nodes.empty()) write_load_report(load, b.initLoad());
  if (!load_moves.empty()) b.initLoadMoves(length(load_moves));
  for (unsigned i = 0; i < load_moves.size(); ++i)
    b.getLoadMoves().set(i, as_data(encode_metadata(load_moves[i])));
  b.setTerm(quorum.term.value());
  b.setCommittedEnd(quorum.committed_end.value());
  if (quorum.members.empty()) return;
  auto members = b.initMembers(length(quorum.members));
  for (unsigned i = 0; i < members.size(); ++i) {
    auto& member = quorum.members[i];
    members[i].setNode(member.node.value());
    write(member.directory, members[i].initDirectory());
    members[i].setVoter(member.voter);
    members[i].setLogEnd(member.log_end.value());
  }
}

result<peer::message> read_ask_controller(AskController::Reader in) {
  PESSOA_TRY(auto what, read_request(in.getWhat()));
  return peer::message{peer::ask_controller{in.getId(), std::move(what)}};
}

result<peer::message> read_controller_answered(ControllerAnswered::Reader in) {
  peer::controller_answered m;
  m.id = in.getId();
  if (in.hasRefused()) m.refused = read_error(in.getRefused());
  m.outcome = {metadata_index{in.getIndex()},
               read_optional<topic_id>(in.getTopic()),
               producer_id{in.getFirstProducer()},
               in.getProducers(),
               node_id{in.getNode()},
               {}};
  if (in.getPartition().size() > 0) {
    PESSOA_TRY(m.outcome.partition, read_record<partition_changed>(in.getPartition()));
  }
  PESSOA_TRY(m.outcome.obstacles, read_lines(in.getObstacles()));
  PESSOA_TRY(m.outcome.notes, read_lines(in.getNotes()));
  m.outcome.balancing = in.getBalancing();
  PESSOA_TRY(m.outcome.load, read_load_report(in.getLoad()));
  if (in.getLoadMoves().size() > listed_max) return out_of_range("the list of moves");
  for (const auto move : in.getLoadMoves()) {
    PESSOA_TRY(m.outcome.load_moves.emplace_back(), read_record<moved_for_load>(move));
  }
  m.outcome.quorum = {leader_epoch{in.getTerm()}, offset{in.getCommittedEnd()}, {}};
  if (in.getMembers().size() > listed_max) return out_of_range("the quorum");
  for (auto member : in.getMembers())
    m.outcome.quorum.members.push_back({node_id{member.getNode()}, read<directory_id>(member.getDirectory()),
                                        member.getVoter(), offset{member.getLogEnd()}});
  return peer::message{std::move(m)};
}

} // namespace pessoa::wire
