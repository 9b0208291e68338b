#include "node/rpc/admin.hpp"

#include "api/loss_acceptance.hpp"
#include "api/reports.hpp"
#include "api/verification.hpp"
#include "node/rpc/access_calls.hpp"
#include "node/rpc/actors.hpp"
#include "node/rpc/backup_cut.hpp"
#include "node/rpc/bucket_calls.hpp"
#include "node/rpc/bucket_restore.hpp"
#include "node/rpc/call_rights.hpp"
#include "node/rpc/column_calls.hpp"
#include "node/rpc/compaction_calls.hpp"
#include "node/rpc/events.hpp"
#include "node/rpc/groups.hpp"
#include "node/rpc/load_call.hpp"
#include "node/rpc/operations.hpp"
#include "node/rpc/queue_admin.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/restore.hpp"
#include "node/rpc/transactions.hpp"
#include "node/rpc/translate.hpp"
#include "schema/index_settings.hpp"
#include "schema/wire/backup_codec.hpp"

namespace pessoa::node {

namespace {

using actors::partition_status;

class admin final : public guarded_server<wire::Admin> {
public:
  explicit admin(std::shared_ptr<rpc_caller> caller) : guarded_server(*caller), caller_(std::move(caller)) {}

  kj::Promise<void> createTopic(CreateTopicContext context) override { return create(context); }

  kj::Promise<void> beginRestore(BeginRestoreContext context) override {
    auto source = read_restore_source(context.getParams().getSource());
    if (!source) return fail(context, source.error());
    auto origins = wire::read_origins(context.getParams().getOrigins());
    if (!origins) return fail(context, origins.error());
    auto archived = wire::read_archive_origin(context.getParams().getArchived());
    if (!archived) return fail(context, archived.error());
    return create(context,
                  {*source, true, std::move(*origins), context.getParams().getMirror(), std::move(*archived)},
                  wire::read<topic_id>(context.getParams().getId()));
  }
  kj::Promise<void> restoreBatches(RestoreBatchesContext context) override {
    return restore_batches(*caller_, context);
  }
  kj::Promise<void> finishRestore(FinishRestoreContext context) override {
    return finish_restore(*caller_, context);
  }
  kj::Promise<void> listArchives(ListArchivesContext context) override {
    return list_archives(*caller_, context);
  }
  kj::Promise<void> readCatalog(ReadCatalogContext context) override {
    return read_catalog(*caller_, context);
  }
  kj::Promise<void> readArchivedPartitions(ReadArchivedPartitionsContext context) override {
    return read_archived_partitions(*caller_, context);
  }
  kj::Promise<void> readArchivedGroups(ReadArchivedGroupsContext context) override {
    return read_archived_groups(*caller_, context);
  }
  kj::Promise<void> adoptArchive(AdoptArchiveContext context) override {
    return adopt_archive(*caller_, context);
  }
  kj::Promise<void> rehearseArchive(RehearseArchiveContext context) override {
    return rehearse_archive(*caller_, context);
  }
  kj::Promise<void> readSignsOfLife(ReadSignsOfLifeContext context) override {
    return read_signs_of_life(*caller_, context);
  }
  kj::Promise<void> checkArchivedChains(CheckArchivedChainsContext context) override {
    return check_archived_chains(*caller_, context);
  }
  kj::Promise<void> electFromBucket(ElectFromBucketContext context) override {
    return elect_from_bucket(*caller_, context);
  }

  kj::Promise<void> columns(ColumnsContext context) override { return read_columns(*caller_, context); }
  kj::Promise<void> publishColumns(PublishColumnsContext context) override {
    return publish_columns(*caller_, context);
  }
  kj::Promise<void> changeOwnership(ChangeOwnershipContext context) override {
    return change_ownership(*caller_, context);
  }
  kj::Promise<void> compactTopic(CompactTopicContext context) override {
    return compact_topic(*caller_, context);
  }
  kj::Promise<void> compactionProgress(CompactionProgressContext context) override {
    return tell_compaction_progress(*caller_, context);
  }
  kj::Promise<void> readArchivedColumns(ReadArchivedColumnsContext context) override {
    return read_archived_columns(*caller_, context);
  }

  kj::Promise<void> changeHold(ChangeHoldContext context) override { return change_hold(*caller_, context); }
  kj::Promise<void> pauseCommits(PauseCommitsContext context) override {
    return pause_commits(*caller_, context);
  }
  kj::Promise<void> resumeCommits(ResumeCommitsContext context) override {
    return resume_commits(*caller_, context);
  }
  kj::Promise<void> listGroupOffsets(ListGroupOffsetsContext context) override {
    return list_group_offsets(*caller_, context);
  }
  kj::Promise<void> cutPartition(CutPartitionContext context) override {
    return cut_partition(*caller_, context);
  }

  kj::Promise<void> createQueue(CreateQueueContext context) override {
    return create_queue(*caller_, context);
  }
  kj::Promise<void> openQueue(OpenQueueContext context) override { return open_queue(*caller_, context); }
  kj::Promise<void> describeQueue(DescribeQueueContext context) override {
    return describe_queue(*caller_, context);
  }
  kj::Promise<void> alterQueue(AlterQueueContext context) override { return alter_queue(*caller_, context); }
  kj::Promise<void> seekQueue(SeekQueueContext context) override { return seek_queue(*caller_, context); }
  kj::Promise<void> deleteQueue(DeleteQueueContext context) override {
    return delete_queue(*caller_, context);
  }
  kj::Promise<void> restoreQueue(RestoreQueueContext context) override {
    return restore_queue(*caller_, context);
  }

  kj::Promise<void> deleteTopic(DeleteTopicContext context) override {
    return caller_->to.delete_topic(text_of(context.getParams().getName()))
        .then([context](result<controller_outcome> done) mutable -> kj::Promise<void> {
          if (!done) return fail(context, done.error());
          context.getResults().setIndex(done->index.value());
          return kj::READY_NOW;
        });
  }

  kj::Promise<void> alterTopic(AlterTopicContext context) override {
    auto asked = read_alter_topic_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    auto name = asked->name;
    return caller_->to.alter_topic(std::move(*asked))
        .then([this, context, name](result<controller_outcome> done) mutable {
          if (!done) return fail(context, done.error());
          return caller_->to.all_ready().then([this, context, name, done = *done]() mutable {
            auto routes = caller_->to.routes();
            auto* topic = routes->find(name);
            if (topic == nullptr)
              return wire::write_error({ec::unknown_topic, "topic '" + name + "' was deleted meanwhile"},
                                       context.getResults().initError());
            answer_topic(context, done, topic->id);
          });
        });
  }

  kj::Promise<void> describeTopic(DescribeTopicContext context) override {
    return api::describe_topic(caller_->to, caller_->others, text_of(context.getParams().getName()))
        .then([context, has_bucket = caller_->to.has_bucket()](result<api::topic_description> found) mutable {
          if (!found) return refuse(context, found.error());
          auto out = context.getResults().initDescription();
          write_topic(*found->topic, has_bucket, out.initTopic());
          auto chosen = found->topic->chosen;
          chosen.erase(std::string{ended_lifetime_setting});
          write_settings(chosen, out.initChosen(static_cast<unsigned>(chosen.size())));
          auto partitions = out.initPartitions(static_cast<unsigned>(found->partitions.size()));
          for (unsigned i = 0; i < partitions.size(); ++i)
            describe(static_cast<int32_t>(i), found->topic->partitions[i], found->partitions[i],
                     partitions[i]);
        });
  }

  kj::Promise<void> deleteRecords(DeleteRecordsContext context) override {
    auto in = context.getParams();
    auto routes = caller_->to.routes();
    auto found = routes->topic_named(text_of(in.getTopic()));
    if (!found) return fail(context, found.error());
    auto* topic = *found;
    auto index = partition_id{in.getPartition()};
    if (auto leader = caller_->leader_elsewhere(topic->id, index, true))
      return caller_->others.sessions().ask(leader, context, relay_margin, ec::unknown_result,
                                            [context](wire::Session::Client there) mutable {
                                              auto asked = context.getParams();
                                              auto request = admin_of(there).deleteRecordsRequest();
                                              request.setTopic(asked.getTopic());
                                              request.setPartition(asked.getPartition());
                                              request.setBefore(asked.getBefore());
                                              return request.send();
                                            });
    return caller_->to.delete_records(topic->id, index, offset{in.getBefore()})
        .then([context](result<offset> outcome) mutable {
          if (!outcome) return refuse(context, outcome.error());
          context.getResults().setLogStart(outcome->value());
        });
  }

  kj::Promise<void> cluster(ClusterContext context) override {
    auto view = caller_->to.view();
    auto& routes = view.routes;
    auto out = context.getResults().initInfo();
    wire::write(routes->cluster, out.initClusterId());
    auto controller = api::live_controller(view);
    out.setController(controller.value());
    out.setDefaultRetentionMs(caller_->to.default_retention_ms());
    auto nodes = out.initNodes(static_cast<unsigned>(routes->nodes.size()));
    write_nodes(*routes, caller_->node.listener, nodes);
    // Not in write_nodes(): clients route by those states, and may well reach a node that this one cannot.
    if (controller == node_id{-1})
      for (auto node : nodes)
        if (!routes->nodes.at(node_id{node.getId()}).linked) node.setState("down");
    return kj::READY_NOW;
  }

  kj::Promise<void> health(HealthContext context) override {
    return api::gather_health(caller_->to, caller_->others)
        .then([context](api::health_verdict verdict) mutable {
          write_health(verdict, context.getResults().initHealth());
        });
  }

  kj::Promise<void> acknowledgeRecovery(AcknowledgeRecoveryContext context) override {
    return caller_->to.acknowledge_recovery().then([context](result<controller_outcome> done) mutable {
      if (!done) return refuse(context, done.error());
      context.getResults().setIndex(done->index.value());
    });
  }

  kj::Promise<void> acceptLoss(AcceptLossContext context) override {
    constexpr duration copy_timeout = std::chrono::hours{12};
    const auto topic = text_of(context.getParams().getTopic());
    const partition_id index{context.getParams().getPartition()};
    const auto host = api::find_sole_replica(caller_->to, topic, index);
    if (!host) return fail(context, host.error());
    if (auto there = caller_->others.link_to(*host, *caller_->to.routes()))
      return caller_->others.sessions().ask(there, context, copy_timeout, ec::unknown_result,
                                            [topic, index](wire::Session::Client session) {
                                              auto request = admin_of(session).acceptLossRequest();
                                              request.setTopic(text(topic));
                                              request.setPartition(index.value());
                                              return request.send();
                                            });
    return api::accept_loss(caller_->to, topic, index)
        .then([context](result<controller_outcome> done) mutable {
          if (!done) return refuse(context, done.error());
          write_decision(*done, context.getResults().initDecision());
        });
  }

  kj::Promise<void> verifyPartition(VerifyPartitionContext context) override {
    auto in = context.getParams();
    return api::verify_partition(caller_->to, caller_->others, text_of(in.getTopic()),
                                 partition_id{in.getPartition()})
        .then([context](result<api::partition_verification> report) mutable {
          if (!report) return refuse(context, report.error());
          auto out = context.getResults().initReport();
          out.setReplicas(report->replicas);
          out.setBytes(report->bytes);
          write_lines(report->problems, out.initProblems(static_cast<unsigned>(report->problems.size())));
        });
  }

  kj::Promise<void> verifyReplica(VerifyReplicaContext context) override {
    auto in = context.getParams();
    partition_key key{wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}};
    return caller_->to.verify_replica(key, offset{in.getFrom()}, offset{in.getEnd()})
        .then([context](result<actors::verified_log> report) mutable {
          if (!report) return refuse(context, report.error());
          auto out = context.getResults().initReport();
          out.setLogStart(report->start.value());
          out.setHighWatermark(report->high_watermark.value());
          out.setBytes(report->bytes);
          out.setDigest(report->digest);
        });
  }
  kj::Promise<void> actors(ActorsContext context) override { return answer_actors(*caller_, context); }

  kj::Promise<void> events(EventsContext context) override { return serve_events(caller_, context); }

  kj::Promise<void> listGroups(ListGroupsContext context) override { return list_groups(*caller_, context); }
  kj::Promise<void> describeGroup(DescribeGroupContext context) override {
    return describe_group(*caller_, context);
  }
  kj::Promise<void> deleteGroup(DeleteGroupContext context) override {
    return delete_group(*caller_, context);
  }
  kj::Promise<void> seekGroup(SeekGroupContext context) override { return seek_group(*caller_, context); }
  kj::Promise<void> deleteGroupOffsets(DeleteGroupOffsetsContext context) override {
    return delete_group_offsets(*caller_, context);
  }
  kj::Promise<void> listTransactions(ListTransactionsContext context) override {
    return list_transactions(*caller_, context);
  }
  kj::Promise<void> describeTransaction(DescribeTransactionContext context) override {
    return describe_transaction(*caller_, context);
  }
  kj::Promise<void> abortTransaction(AbortTransactionContext context) override {
    return abort_transaction(*caller_, context);
  }
  kj::Promise<void> replicaStatuses(ReplicaStatusesContext context) override {
    return replica_statuses(*caller_, context);
  }

  kj::Promise<void> load(LoadContext context) override { return report_load(*caller_, context); }
  kj::Promise<void> moves(MovesContext context) override { return report_moves(*caller_, context); }
  kj::Promise<void> movePartition(MovePartitionContext context) override { return operate(context); }
  kj::Promise<void> configureMoves(ConfigureMovesContext context) override { return operate(context); }
  kj::Promise<void> electLeader(ElectLeaderContext context) override { return operate(context); }
  kj::Promise<void> canStop(CanStopContext context) override { return operate(context); }
  kj::Promise<void> drainNode(DrainNodeContext context) override { return operate(context); }
  kj::Promise<void> removeNodes(RemoveNodesContext context) override { return operate(context); }

  kj::Promise<void> bucketStatus(BucketStatusContext context) override {
    return answer_bucket_status(*caller_, context);
  }
  kj::Promise<void> bucketReports(BucketReportsContext context) override {
    return answer_bucket_reports(*caller_, context);
  }
  kj::Promise<void> claimBucket(ClaimBucketContext context) override {
    return claim_bucket(*caller_, context);
  }
  kj::Promise<void> purgeBucket(PurgeBucketContext context) override {
    return purge_bucket(*caller_, context);
  }

  kj::Promise<void> access(AccessContext context) override { return list_access(caller_->to, context); }
  kj::Promise<void> exportAccess(ExportAccessContext context) override {
    return export_access(caller_->to, context);
  }
  kj::Promise<void> changeAccess(ChangeAccessContext context) override {
    return change_access(caller_->to, context);
  }
  kj::Promise<void> checkAccess(CheckAccessContext context) override {
    return check_access(caller_->to, context);
  }
  kj::Promise<void> securityStatus(SecurityStatusContext context) override {
    return report_security(*caller_, context);
  }
  kj::Promise<void> quotas(QuotasContext context) override { return list_quotas(caller_->to, context); }

private:
  template <class Context>
  kj::Promise<void> create(Context context, restore_mark restore = {}, const topic_id& id = {}) {
    auto asked = read_create_topic_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    asked->restore_source = restore.source;
    asked->origins = std::move(restore.origins);
    asked->mirror = restore.mirror;
    asked->archived = std::move(restore.archived);
    asked->id = id;
    return caller_->to.create_topic(std::move(*asked))
        .then([this, context](result<controller_outcome> done) mutable {
          if (!done) return fail(context, done.error());
          // The caller may produce at once, so wait until this node's partitions are led.
          return caller_->to.all_ready().then(
              [this, context, done = *done]() mutable { answer_topic(context, done, *done.topic); });
        });
  }

  template <class Context>
  kj::Promise<void> operate(Context context) {
    auto request = read_operator_request(context.getParams());
    if (!request) return fail(context, request.error());
    return caller_->to.operate(std::move(*request)).then([context](result<controller_outcome> done) mutable {
      if (!done) return refuse(context, done.error());
      write_decision(*done, context.getResults().initDecision());
    });
  }

  static void write_health(const api::health_verdict& verdict, wire::Health::Builder out) {
    out.setHealthy(verdict.reasons.empty());
    write_lines(verdict.reasons, out.initReasons(static_cast<unsigned>(verdict.reasons.size())));
    write_lines(verdict.failed_copies,
                out.initFailedCopies(static_cast<unsigned>(verdict.failed_copies.size())));
    auto down = out.initNodesDown(static_cast<unsigned>(verdict.nodes_down.size()));
    for (unsigned i = 0; i < down.size(); ++i)
      down.set(i, verdict.nodes_down[i].value());
    out.setLeaderless(verdict.leaderless);
    out.setUnderReplicated(verdict.under_replicated);
    out.setBelowWanted(verdict.below_wanted);
    write_lines(verdict.notes, out.initNotes(static_cast<unsigned>(verdict.notes.size())));
    write_lines(verdict.transaction_notes,
                out.initTransactionNotes(static_cast<unsigned>(verdict.transaction_notes.size())));
    write_lines(verdict.bucket_problems,
                out.initBucketProblems(static_cast<unsigned>(verdict.bucket_problems.size())));
    out.setUnderMinIsr(verdict.under_min_isr);
    auto findings = out.initFindings(static_cast<unsigned>(verdict.findings.size()));
    for (unsigned i = 0; i < findings.size(); ++i) {
      const auto& each = verdict.findings[i];
      findings[i].setMessage(text(each.message));
      findings[i].setRemedy(text(each.remedy));
      findings[i].setIsNote(each.is_note);
      findings[i].setIsLocal(each.is_local);
    }
  }

  static void describe(int32_t index, const actors::partition_route& route,
                       const result<partition_status>& status, wire::PartitionDescription::Builder out) {
    write_partition(index, route, out.initPartition());
    // Of 10,000 partitions, each with an error, the answer must stay below what a reply may be.
    constexpr size_t reason_bytes_max = 256;
    if (!status) return wire::write_error(status.error(), out.initError(), reason_bytes_max);
    out.setLogStart(status->log_start.value());
    out.setHighWatermark(status->high_watermark.value());
    out.setLogEnd(status->log_end.value());
    out.setBytes(status->bytes);
    out.setTombstonesEnd(status->tombstones_end.value());
    if (!status->owner.empty()) out.setOwner(text(status->owner));
    if (status->log_start != no_offset && status->local_start > status->log_start)
      out.setLocalStart(status->local_start.value());
    if (status->failed) wire::write_error(*status->failed, out.initError(), reason_bytes_max);
  }

  template <class Context>
  void answer_topic(Context& context, const controller_outcome& done, const topic_id& id) {
    auto routes = caller_->to.routes();
    auto results = context.getResults();
    results.setIndex(done.index.value());
    if (auto* topic = routes->find(id))
      return write_topic(*topic, caller_->to.has_bucket(), results.initTopic());
    wire::write_error({ec::unknown_topic, "the topic was deleted meanwhile"}, results.initError());
  }

  std::shared_ptr<rpc_caller> caller_;
};

} // namespace

wire::Admin::Client make_admin(std::shared_ptr<rpc_caller> caller) {
  return kj::heap<admin>(std::move(caller));
}

} // namespace pessoa::node
