#include "node/rpc/bucket_calls.hpp"

#include "api/bucket_report.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::node {

namespace {

std::vector<std::string> read_bucket_keys(capnp::List<capnp::Text>::Reader in) {
  std::vector<std::string> out;
  for (const auto line : in)
    out.push_back(text_of(line));
  return out;
}

void write_bucket_node(const api::bucket_node_report& node, wire::BucketNode::Builder out) {
  out.setId(node.id.value());
  out.setState(text(node.state));
  out.setBucket(text(node.bucket));
  out.setMayUpload(node.may_upload);
  out.setHasPermit(node.has_permit);
  write_lines(node.foreign_catalogs,
              out.initForeignCatalogs(static_cast<unsigned>(node.foreign_catalogs.size())));
  out.setProblem(text(node.problem));
  out.setMemoryBytes(node.memory_bytes);
  if (node.silence) wire::write_error(*node.silence, out.initError());
  out.setMayEvict(node.may_evict);
  write_lines(node.eviction_problems,
              out.initEvictionProblems(static_cast<unsigned>(node.eviction_problems.size())));
}

void write_bucket_lacks(const std::vector<api::bucket_lack>& lacks,
                        capnp::List<wire::BucketLack>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setKind(text(lacks[i].kind));
    out[i].setName(text(lacks[i].name));
    out[i].setReason(text(lacks[i].reason));
    out[i].setNode(lacks[i].node.value());
    out[i].setWaitingMs(lacks[i].waiting_ms);
  }
}

std::vector<api::bucket_lack> read_bucket_lacks(capnp::List<wire::BucketLack>::Reader in) {
  std::vector<api::bucket_lack> out;
  for (const auto lack : in)
    out.push_back({text_of(lack.getKind()), text_of(lack.getName()), text_of(lack.getReason()),
                   node_id{lack.getNode()}, lack.getWaitingMs()});
  return out;
}

void write_bucket_partition(const api::bucket_partition_report& partition,
                            wire::BucketPartition::Builder out) {
  out.initAt().setTopic(text(partition.topic));
  out.getAt().setPartition(partition.key.index.value());
  wire::write(partition.key.topic, out.initTopicId());
  out.setLeader(partition.leader.value());
  out.setState(text(partition.state));
  out.setReason(text(partition.reason));
  out.setLogStart(partition.log_start.value());
  out.setLocalStart(partition.local_start.value());
  out.setUploadedEnd(partition.uploaded_end.value());
  out.setObjects(partition.objects);
  out.setBucketBytes(partition.bucket_bytes);
  out.setAbandonedObjects(partition.abandoned_objects);
  out.setWaitingBytes(partition.waiting_bytes);
  out.setWaitingMs(partition.waiting_ms);
  out.setDamage(text(partition.damage));
  out.setSavedStart(partition.saved_start.value());
}

void write_bucket_report(const api::bucket_report& report, wire::BucketStatus::Builder out) {
  out.setBucket(text(report.bucket));
  wire::write(report.archive, out.initArchive());
  auto nodes = out.initNodes(static_cast<unsigned>(report.nodes.size()));
  for (unsigned i = 0; i < nodes.size(); ++i)
    write_bucket_node(report.nodes[i], nodes[i]);
  auto partitions = out.initPartitions(static_cast<unsigned>(report.partitions.size()));
  for (unsigned i = 0; i < partitions.size(); ++i)
    write_bucket_partition(report.partitions[i], partitions[i]);
  write_lines(report.folders, out.initFolders(static_cast<unsigned>(report.folders.size())));
  write_lines(report.other_archives,
              out.initOtherArchives(static_cast<unsigned>(report.other_archives.size())));
  if (report.survey_error) wire::write_error(*report.survey_error, out.initSurveyError());
  out.setIsSurveying(report.is_surveying);
  out.setRehearsal(report.rehearsal);
  write_bucket_lacks(report.waiting, out.initWaiting(static_cast<unsigned>(report.waiting.size())));
  write_bucket_lacks(report.left_out, out.initLeftOut(static_cast<unsigned>(report.left_out.size())));
}

template <class Context>
kj::Promise<void> run_bucket_command(rpc_caller& caller, Context context, actors::bucket_command command) {
  return caller.to.command_bucket(std::move(command))
      .then([&caller, context](result<actors::bucket_outcome> done) mutable {
        if (!done) return refuse(context, done.error());
        auto out = context.getResults().initDecision();
        out.setIndex(caller.to.routes()->index.value());
        write_lines(done->notes, out.initNotes(static_cast<unsigned>(done->notes.size())));
      });
}

} // namespace

kj::Promise<void> answer_bucket_status(rpc_caller& caller, bucket_status_context context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  const auto in = context.getParams();
  const api::bucket_cursor from{text_of(in.getFrom().getTopic()),
                                static_cast<size_t>(std::max(in.getFrom().getPartition(), 0))};
  const auto survey = in.getAwaitSurvey() ? api::survey_kind::newest
                      : in.getSurvey()    ? api::survey_kind::fresh
                                          : api::survey_kind::none;
  return api::gather_bucket_report(caller.to, caller.others, from, survey)
      .then([context](const api::bucket_report& report) mutable {
        auto out = context.getResults();
        write_bucket_report(report, out.initStatus());
        if (!report.next) return;
        out.initNext().setTopic(text(report.next->topic));
        out.getNext().setPartition(static_cast<int32_t>(report.next->partition));
      });
}

kj::Promise<void> answer_bucket_reports(rpc_caller& caller, bucket_reports_context context) {
  const auto asked = context.getParams().getPartitions();
  if (asked.size() > api::bucket_partitions_max)
    return fail(context, {ec::invalid_argument, joined("one call takes at most ", api::bucket_partitions_max,
                                                       " partitions: ask for fewer at a time")});
  std::vector<partition_key> keys;
  for (const auto in : asked)
    keys.push_back({wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}});
  write_bucket_report(api::local_bucket_report(caller.to, keys), context.getResults().initStatus());
  return kj::READY_NOW;
}

kj::Promise<void> claim_bucket(rpc_caller& caller, claim_bucket_context context) {
  return run_bucket_command(
      caller, context,
      {actors::bucket_command::action::claim, {}, nullptr, context.getParams().getForRestore()});
}

kj::Promise<void> purge_bucket(rpc_caller& caller, purge_bucket_context context) {
  const auto folder = text_of(context.getParams().getFolder());
  const auto id = parse_uuid(folder);
  if (!id)
    return fail(context, {ec::invalid_argument,
                          pessoa::quoted(folder) + " is not the id of a folder: 'pessoa bucket' lists them"});
  return run_bucket_command(caller, context, {actors::bucket_command::action::purge, *id, nullptr});
}

std::shared_ptr<api::bucket_report> read_bucket_report(wire::BucketStatus::Reader in) {
  auto out = std::make_shared<api::bucket_report>();
  for (const auto node : in.getNodes())
    out->nodes.push_back({node_id{node.getId()}, text_of(node.getState()), text_of(node.getBucket()),
                          node.getMayUpload(), node.getHasPermit(),
                          read_bucket_keys(node.getForeignCatalogs()), text_of(node.getProblem()),
                          node.getMemoryBytes(), std::nullopt, node.getMayEvict(),
                          read_bucket_keys(node.getEvictionProblems())});
  for (const auto each : in.getPartitions())
    out->partitions.push_back(
        {{wire::read<topic_id>(each.getTopicId()), partition_id{each.getAt().getPartition()}},
         text_of(each.getAt().getTopic()),
         node_id{each.getLeader()},
         text_of(each.getState()),
         text_of(each.getReason()),
         offset{each.getLogStart()},
         offset{each.getLocalStart()},
         offset{each.getUploadedEnd()},
         each.getObjects(),
         each.getBucketBytes(),
         each.getAbandonedObjects(),
         each.getWaitingBytes(),
         each.getWaitingMs(),
         text_of(each.getDamage()),
         offset{each.getSavedStart()}});
  out->waiting = read_bucket_lacks(in.getWaiting());
  out->left_out = read_bucket_lacks(in.getLeftOut());
  out->folders = read_bucket_keys(in.getFolders());
  out->other_archives = read_bucket_keys(in.getOtherArchives());
  return out;
}

} // namespace pessoa::node
