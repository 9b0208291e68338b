#include "node/rpc/bucket_restore.hpp"

#include "api/bucket_restore.hpp"
#include "node/rpc/answer_pending.hpp"
#include "node/rpc/operations.hpp"
#include "node/rpc/requests.hpp"
#include "schema/wire/archive_codec.hpp"
#include "schema/wire/backup_codec.hpp"

namespace pessoa::node {

namespace {

void write_archive_list(const archive_list& found, wire::Admin::ListArchivesResults::Builder out) {
  out.setBucket(text(found.bucket));
  wire::write(found.own, out.initOwn());
  out.setRehearsal(found.rehearsal);
  out.setFeatureLevel(found.feature_level);
  auto list = out.initArchives(static_cast<unsigned>(found.archives.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    wire::write(found.archives[i], list[i]);
}

void write_archive_catalog(const archive_catalog& found, wire::Admin::ReadCatalogResults::Builder out) {
  auto catalog = out.initCatalog();
  wire::write(found.cluster, catalog.initCluster());
  catalog.setWrittenMs(found.written.value());
  auto list = catalog.initTopics(static_cast<unsigned>(found.topics.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& [name, id, partitions, replicas, config, restoring, mirror, columns, ownership] =
        found.topics[i];
    list[i].setName(text(name));
    wire::write(id, list[i].initId());
    list[i].setPartitions(partitions);
    list[i].setReplicas(replicas);
    write_settings(config, list[i].initConfig(static_cast<unsigned>(config.size())));
    list[i].setRestoring(restoring);
    list[i].setMirror(mirror);
    list[i].setOwner(text(ownership.owner));
    list[i].setCommittedOnly(ownership.committed_only);
    if (!columns.empty()) catalog.setHasColumns(true);
  }
}

void write_archived_partitions(const std::vector<archived_partition>& found,
                               wire::Admin::ReadArchivedPartitionsResults::Builder out) {
  auto list = out.initFound(static_cast<unsigned>(found.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    wire::write_partition_origin(found[i].origin, list[i].initOrigin());
    list[i].setBytes(found[i].bytes);
  }
}

void write_archived_groups(const archived_groups& found,
                           wire::Admin::ReadArchivedGroupsResults::Builder out) {
  out.setWrittenMs(found.written.value());
  out.setNext(text(found.next));
  auto list = out.initOffsets(static_cast<unsigned>(found.offsets.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& [group, partition, next, metadata] = found.offsets[i];
    list[i].setGroup(text(group));
    wire::write(partition.topic, list[i].initTopic());
    list[i].setPartition(partition.index.value());
    list[i].setCommitted(next.value());
    list[i].setMetadata(text(metadata));
  }
}

template <class Context>
kj::Promise<void> end_bucket_restore(rpc_caller& caller, Context context, bool rehearsal) {
  const adopt_archive_request request{wire::read<archive_id>(context.getParams().getArchive()),
                                      context.getParams().getTopics(), rehearsal};
  return answer_pending<controller_outcome>(
      caller, context, [&] { return caller.to.adopt_archive(request); },
      [](const controller_outcome& done, auto out) { out.setIndex(done.index.value()); });
}

} // namespace

kj::Promise<void>
list_archives(rpc_caller& caller,
              capnp::CallContext<wire::Admin::ListArchivesParams, wire::Admin::ListArchivesResults> context) {
  return answer_pending<archive_list>(
      caller, context, [&] { return api::list_archives(caller.to); }, write_archive_list);
}

kj::Promise<void>
read_catalog(rpc_caller& caller,
             capnp::CallContext<wire::Admin::ReadCatalogParams, wire::Admin::ReadCatalogResults> context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  const auto archive = wire::read<archive_id>(context.getParams().getArchive());
  return answer_pending<archive_catalog>(
      caller, context, [&] { return api::read_newest_catalog(caller.to, archive); }, write_archive_catalog);
}

kj::Promise<void> read_archived_partitions(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadArchivedPartitionsParams, wire::Admin::ReadArchivedPartitionsResults>
        context) {
  const auto in = context.getParams();
  const auto archive = wire::read<archive_id>(in.getArchive());
  std::vector<partition_key> keys;
  for (const auto key : in.getPartitions()) {
    if (keys.size() > archived_partitions_max) break; // enough for the refusal
    keys.push_back({wire::read<topic_id>(key.getTopic()), partition_id{key.getPartition()}});
  }
  return answer_pending<std::vector<archived_partition>>(
      caller, context,
      [&] { return api::read_archived_partitions(caller.to, archive, keys, in.getNumbersOnly()); },
      write_archived_partitions);
}

kj::Promise<void> read_archived_groups(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadArchivedGroupsParams, wire::Admin::ReadArchivedGroupsResults>
        context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  const auto in = context.getParams();
  const auto archive = wire::read<archive_id>(in.getArchive());
  return answer_pending<archived_groups>(
      caller, context, [&] { return api::read_archived_groups(caller.to, archive, text_of(in.getFrom())); },
      write_archived_groups);
}

kj::Promise<void>
adopt_archive(rpc_caller& caller,
              capnp::CallContext<wire::Admin::AdoptArchiveParams, wire::Admin::AdoptArchiveResults> context) {
  return end_bucket_restore(caller, context, false);
}

kj::Promise<void> rehearse_archive(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::RehearseArchiveParams, wire::Admin::RehearseArchiveResults> context) {
  return end_bucket_restore(caller, context, true);
}

kj::Promise<void> read_signs_of_life(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadSignsOfLifeParams, wire::Admin::ReadSignsOfLifeResults> context) {
  const auto archive = wire::read<archive_id>(context.getParams().getArchive());
  return answer_pending<std::vector<sign_of_life>>(
      caller, context, [&] { return api::read_signs_of_life(caller.to, archive); },
      [](const std::vector<sign_of_life>& signs, auto out) {
        wire::write_signs(signs, out.initSigns(static_cast<unsigned>(signs.size())));
      });
}

kj::Promise<void> check_archived_chains(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::CheckArchivedChainsParams, wire::Admin::CheckArchivedChainsResults>
        context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  const auto archive = wire::read<archive_id>(context.getParams().getArchive());
  const auto checks = wire::read_chain_checks(context.getParams().getChains());
  if (!checks) return fail(context, checks.error());
  return answer_pending<std::vector<chain_check>>(
      caller, context, [&] { return api::check_archived_chains(caller.to, archive, *checks); },
      [](const std::vector<chain_check>& found, auto out) {
        wire::write_chain_checks(found, out.initChains(static_cast<unsigned>(found.size())));
      });
}

kj::Promise<void> elect_from_bucket(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ElectFromBucketParams, wire::Admin::ElectFromBucketResults> context) {
  const auto request = read_bucket_election(context.getParams());
  if (!request) return fail(context, request.error());
  return answer_pending<controller_outcome>(
      caller, context, [&] { return api::elect_from_bucket(caller.to, *request); },
      [](const controller_outcome& done, auto out) { write_decision(done, out.initDecision()); });
}

} // namespace pessoa::node
