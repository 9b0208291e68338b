#include "node/rpc/remote_nodes.hpp"

#include "node/rpc/bucket_calls.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/compaction_codec.hpp"

namespace pessoa::node {

namespace {

constexpr duration health_timeout = std::chrono::seconds{2};
constexpr duration status_timeout = std::chrono::milliseconds{750}; // a scrape asks twice within 2 s
constexpr duration verify_timeout = std::chrono::hours{12};         // a whole replica is read

} // namespace

std::shared_ptr<other_node> remote_nodes::link_to(node_id node, const actors::routing_snapshot& routes) {
  auto found = routes.nodes.find(node);
  if (local_.who().protocol == api::client_protocol::relay || node == local_.self()
      || found == routes.nodes.end() || !found->second.linked)
    return nullptr;
  return sessions().link_to(node, pool_->locate(node, found->second.registration.rpc));
}

elsewhere& remote_nodes::sessions() {
  if (!sessions_) sessions_ = pool_->on(local_.loop(), cluster_);
  return *sessions_;
}

template <class T, class Call, class Read>
kj::Promise<result<T>> remote_nodes::ask_admin(node_id node, duration timeout, Call call, Read read) {
  auto link = link_to(node, *local_.routes());
  if (!link) return result<T>{ec::leader_not_available, "the node is down"};
  return sessions().request<T>(
      link, timeout, ec::leader_not_available,
      [call](wire::Session::Client session) { return call(admin_of(session)); }, read);
}

kj::Promise<result<api::local_health>> remote_nodes::health(node_id node) {
  return ask_admin<api::local_health>(
      node, health_timeout, [](wire::Admin::Client admin) { return admin.healthRequest().send(); },
      [](wire::Admin::HealthResults::Reader answer) {
        api::local_health out;
        for (auto line : answer.getHealth().getFailedCopies())
          out.failed_copies.push_back(text_of(line));
        for (auto line : answer.getHealth().getTransactionNotes())
          out.transaction_notes.push_back(text_of(line));
        for (auto line : answer.getHealth().getBucketProblems())
          out.bucket_problems.push_back(text_of(line));
        for (auto each : answer.getHealth().getFindings())
          if (each.getIsLocal())
            out.findings.push_back({text_of(each.getMessage()), text_of(each.getRemedy()), each.getIsNote()});
        return out;
      });
}

kj::Promise<result<std::vector<actors::partition_status>>>
remote_nodes::partition_statuses(node_id node, const std::string& topic) {
  auto call = [topic](wire::Admin::Client admin) {
    auto request = admin.describeTopicRequest();
    request.setName(text(topic));
    return request.send();
  };
  return ask_admin<std::vector<actors::partition_status>>(
      node, relay_margin, call, [](wire::Admin::DescribeTopicResults::Reader answer) {
        std::vector<actors::partition_status> out;
        for (auto in : answer.getDescription().getPartitions()) {
          auto& status = out.emplace_back();
          status.log_start = offset{in.getLogStart()};
          status.local_start = std::max(status.log_start, offset{in.getLocalStart()});
          status.high_watermark = offset{in.getHighWatermark()};
          status.log_end = offset{in.getLogEnd()};
          status.bytes = in.getBytes();
          status.tombstones_end = offset{in.getTombstonesEnd()};
          status.owner = text_of(in.getOwner());
          if (in.hasError()) status.failed = wire::read_error(in.getError());
        }
        return out;
      });
}

kj::Promise<result<std::vector<actors::partition_status>>>
remote_nodes::replica_statuses(node_id node, const api::replica_queries& queries) {
  auto call = [queries](wire::Admin::Client admin) {
    auto request = admin.replicaStatusesRequest();
    auto list = request.initPartitions(static_cast<unsigned>(queries.size()));
    unsigned next = 0;
    for (auto& [key, offsets] : queries) {
      auto out = list[next++];
      wire::write(key.topic, out.initTopic());
      out.setPartition(key.index.value());
      auto wanted = out.initOffsets(static_cast<unsigned>(offsets.size()));
      for (unsigned i = 0; i < wanted.size(); ++i)
        wanted.set(i, offsets[i].value());
    }
    return request.send();
  };
  return ask_admin<std::vector<actors::partition_status>>(
      node, status_timeout, call, [](wire::Admin::ReplicaStatusesResults::Reader answer) {
        std::vector<actors::partition_status> out;
        for (auto in : answer.getStatuses()) {
          auto& status = out.emplace_back();
          status.key = {wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}};
          status.log_start = offset{in.getLogStart()};
          status.local_start = std::max(status.log_start, offset{in.getLocalStart()});
          status.high_watermark = offset{in.getHighWatermark()};
          status.log_end = offset{in.getLogEnd()};
          status.bytes = in.getBytes();
          status.tombstones_end = offset{in.getTombstonesEnd()};
          status.copied_end = offset{in.getCopiedEnd()};
          for (auto time : in.getTimes())
            status.times.emplace_back(time);
        }
        return out;
      });
}

kj::Promise<result<std::shared_ptr<api::bucket_report>>>
remote_nodes::bucket_reports(node_id node, const std::vector<partition_key>& keys) {
  auto call = [keys](wire::Admin::Client admin) {
    auto request = admin.bucketReportsRequest();
    auto list = request.initPartitions(static_cast<unsigned>(keys.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      wire::write(keys[i].topic, list[i].initTopic());
      list[i].setPartition(keys[i].index.value());
    }
    return request.send();
  };
  return ask_admin<std::shared_ptr<api::bucket_report>>(node, health_timeout, call,
                                                        [](wire::Admin::BucketReportsResults::Reader answer) {
                                                          return read_bucket_report(answer.getStatus());
                                                        });
}

kj::Promise<result<actors::verified_log>> remote_nodes::verify_replica(node_id node, const partition_key& key,
                                                                       offset from, offset end) {
  auto call = [key, from, end](wire::Admin::Client admin) {
    auto request = admin.verifyReplicaRequest();
    wire::write(key.topic, request.initTopic());
    request.setPartition(key.index.value());
    request.setFrom(from.value());
    request.setEnd(end.value());
    return request.send();
  };
  return ask_admin<actors::verified_log>(node, end == no_offset ? relay_margin : verify_timeout, call,
                                         [](wire::Admin::VerifyReplicaResults::Reader answer) {
                                           auto in = answer.getReport();
                                           return actors::verified_log{offset{in.getLogStart()},
                                                                       offset{in.getHighWatermark()},
                                                                       in.getBytes(), in.getDigest()};
                                         });
}

kj::Promise<result<compaction_progress>>
remote_nodes::find_compaction_progress(node_id node, const topic_id& topic, metadata_index at_least) {
  auto call = [topic, at_least](wire::Admin::Client admin) {
    auto request = admin.compactionProgressRequest();
    wire::write(topic, request.initTopic());
    request.setAtLeast(at_least.value());
    return request.send();
  };
  return ask_admin<compaction_progress>(node, health_timeout, call,
                                        [](wire::Admin::CompactionProgressResults::Reader answer) {
                                          return wire::read_compaction_progress(answer.getProgress());
                                        });
}

} // namespace pessoa::node
