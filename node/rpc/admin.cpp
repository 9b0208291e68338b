#include "node/rpc/admin.hpp"

#include "node/http/health.hpp"
#include "node/rpc/actors.hpp"
#include "node/rpc/events.hpp"
#include "node/rpc/groups.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "node/rpc/verify.hpp"

namespace pessoa::node {

namespace {

using actors::committed_change;
using actors::partition_status;

// For a node that is asked about its failed copies.
constexpr duration copies_wait_max = std::chrono::seconds{2};

class admin final : public wire::Admin::Server {
public:
  explicit admin(std::shared_ptr<rpc_caller> caller) : caller_(std::move(caller)) {}

  kj::Promise<void> createTopic(CreateTopicContext context) override {
    auto asked = read_create_topic_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    return caller_->to.create_topic(std::move(*asked))
        .then([this, context](result<committed_change> done) mutable {
          if (!done) return fail(context, done.error());
          // The caller may produce at once, so wait until this node's partitions are led.
          return caller_->to.all_ready().then(
              [this, context, done = *done]() mutable { answer_topic(context, done, *done.topic); });
        });
  }

  kj::Promise<void> deleteTopic(DeleteTopicContext context) override {
    return caller_->to.delete_topic(text_of(context.getParams().getName()))
        .then([context](result<committed_change> done) mutable -> kj::Promise<void> {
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
        .then([this, context, name](result<committed_change> done) mutable {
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
    auto name = text_of(context.getParams().getName());
    auto routes = caller_->to.routes();
    auto* topic = routes->find(name);
    if (topic == nullptr) return fail(context, no_topic(name));
    auto asked = kj::heapArrayBuilder<kj::Promise<result<partition_status>>>(topic->partitions.size());
    descriptions others;
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      asked.add(with_failed_copies(status_of(name, i, topic->partitions[i], *routes, others), name, i,
                                   topic->partitions[i], *routes, others));
    return kj::joinPromises(asked.finish()).then([context, routes, topic](auto statuses) mutable {
      auto out = context.getResults().initDescription();
      write_topic(*topic, out.initTopic());
      auto partitions = out.initPartitions(static_cast<unsigned>(statuses.size()));
      for (unsigned i = 0; i < partitions.size(); ++i)
        describe(static_cast<int32_t>(i), topic->partitions[i], statuses[i], partitions[i]);
    });
  }

  kj::Promise<void> deleteRecords(DeleteRecordsContext context) override {
    auto in = context.getParams();
    auto name = text_of(in.getTopic());
    auto routes = caller_->to.routes();
    auto* topic = routes->find(name);
    if (topic == nullptr) return fail(context, no_topic(name));
    auto index = partition_id{in.getPartition()};
    if (auto leader = caller_->leader_elsewhere(topic->id, index, true))
      return caller_->others->ask(
          leader, context, relay_margin, ec::unknown_result, [context](wire::Session::Client there) mutable {
            auto asked = context.getParams();
            auto request = there.adminRequest().send().getAdmin().deleteRecordsRequest();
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
    auto routes = caller_->to.routes();
    auto out = context.getResults().initInfo();
    wire::write(routes->cluster, out.initClusterId());
    auto controller = live_controller(*caller_->node.env, *routes);
    out.setController(controller.value());
    auto nodes = out.initNodes(static_cast<unsigned>(routes->nodes.size()));
    write_nodes(*routes, nodes);
    // Not in write_nodes(): clients route by those states, and may well reach a node that this one cannot.
    if (controller == node_id{-1})
      for (auto node : nodes)
        if (!routes->nodes.at(node_id{node.getId()}).linked) node.setState("down");
    return kj::READY_NOW;
  }

  kj::Promise<void> health(HealthContext context) override {
    auto verdict = std::make_shared<health_verdict>(judge_health(*caller_->node.env));
    if (verdict->under_replicated == 0 || caller_->relayed) {
      write_health(*verdict, context.getResults().initHealth());
      return kj::READY_NOW;
    }
    // A copy that has failed is out of the in-sync set, and only its own node knows why.
    auto routes = caller_->to.routes();
    auto asked = kj::heapArrayBuilder<kj::Promise<void>>(routes->nodes.size());
    for (auto& [id, node] : routes->nodes)
      asked.add(add_failed_copies(verdict, node.fenced ? nullptr : caller_->link_to(id, *routes)));
    return kj::joinPromises(asked.finish()).then([context, verdict]() mutable {
      write_health(*verdict, context.getResults().initHealth());
    });
  }

  kj::Promise<void> acknowledgeRecovery(AcknowledgeRecoveryContext context) override {
    return caller_->to.acknowledge_recovery().then([context](result<metadata_index> done) mutable {
      if (!done) return refuse(context, done.error());
      context.getResults().setIndex(done->value());
    });
  }

  kj::Promise<void> verifyPartition(VerifyPartitionContext context) override {
    return verify_partition(caller_, context);
  }
  kj::Promise<void> verifyReplica(VerifyReplicaContext context) override {
    return verify_replica(*caller_, context);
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

private:
  static error no_topic(const std::string& name) {
    return {ec::unknown_topic, "there is no topic " + pessoa::quoted(name)};
  }

  kj::Promise<void> add_failed_copies(std::shared_ptr<health_verdict> verdict,
                                      std::shared_ptr<other_node> there) {
    if (!there) return kj::READY_NOW;
    return caller_->others
        ->call(there, copies_wait_max,
               [](wire::Session::Client session) {
                 return session.adminRequest().send().getAdmin().healthRequest().send();
               })
        .then(
            [verdict](capnp::Response<wire::Admin::HealthResults>&& answer) {
              for (auto copy : answer.getHealth().getFailedCopies())
                verdict->reasons.push_back(text_of(copy));
            },
            [](kj::Exception&&) {}); // it counts as under-replicated all the same
  }

  static void write_health(const health_verdict& verdict, wire::Health::Builder out) {
    auto write = [](const std::vector<std::string>& lines, capnp::List<capnp::Text>::Builder list) {
      for (unsigned i = 0; i < list.size(); ++i)
        list.set(i, text(lines[i]));
    };
    out.setHealthy(verdict.reasons.empty());
    write(verdict.reasons, out.initReasons(static_cast<unsigned>(verdict.reasons.size())));
    write(verdict.failed_copies, out.initFailedCopies(static_cast<unsigned>(verdict.failed_copies.size())));
    auto down = out.initNodesDown(static_cast<unsigned>(verdict.nodes_down.size()));
    for (unsigned i = 0; i < down.size(); ++i)
      down.set(i, verdict.nodes_down[i].value());
    out.setLeaderless(verdict.leaderless);
    out.setUnderReplicated(verdict.under_replicated);
    out.setBelowWanted(verdict.below_wanted);
  }

  using description = std::shared_ptr<capnp::Response<wire::Admin::DescribeTopicResults>>; // null: none came
  using descriptions = std::map<node_id, kj::ForkedPromise<description>>;

  // Only the leader knows a partition's end. Each other leader is asked once for all of its partitions.
  kj::Promise<result<partition_status>> status_of(const std::string& name, size_t index,
                                                  const actors::partition_route& partition,
                                                  const actors::routing_snapshot& routes,
                                                  descriptions& others) {
    auto self = caller_->node.env->self;
    if (partition.leader != self && partition.leader != node_id{-1}) {
      auto found = others.find(partition.leader);
      if (found == others.end())
        found = others.emplace(partition.leader, describe_at(partition.leader, name, routes).fork()).first;
      return found->second.addBranch().then(
          [index](const description& said) { return status_in(said, index); });
    }
    if (partition.local == nullptr && !partition.offline)
      return result<partition_status>{ec::leader_not_available, why_not_served(partition, routes, self)};
    return caller_->to.status(partition, /*confirmed=*/true);
  }

  // Adds why replicas have failed: each node knows that of its own copy, and is asked if that is out of sync.
  kj::Promise<result<partition_status>> with_failed_copies(kj::Promise<result<partition_status>> leader,
                                                           const std::string& name, size_t index,
                                                           const actors::partition_route& partition,
                                                           const actors::routing_snapshot& routes,
                                                           descriptions& others) {
    auto self = caller_->node.env->self;
    auto here = why_copy_failed(partition, self);
    kj::Vector<kj::Promise<std::string>> copies;
    if (!here.empty()) copies.add(here);
    for (auto node : partition.replicas) {
      auto known = routes.nodes.find(node);
      bool in_sync = protocol::contains(partition.isr, node);
      if (node == self || in_sync || caller_->relayed || known == routes.nodes.end() || known->second.fenced)
        continue;
      auto found = others.find(node);
      if (found == others.end()) found = others.emplace(node, describe_at(node, name, routes).fork()).first;
      copies.add(found->second.addBranch().then([index](const description& said) {
        auto status = status_in(said, index);
        return status && status->failed ? status->failed->message : std::string{};
      }));
    }
    if (copies.empty()) return leader;
    auto code = partition.offline ? partition.offline->code : ec::storage_failed;
    return leader.then(
        [code, copies = kj::joinPromises(copies.releaseAsArray())](result<partition_status> status) mutable {
          return copies.then([code, status = std::move(status)](kj::Array<std::string> reasons) mutable {
            for (auto& why : reasons)
              if (!why.empty() && status && !status->failed) status->failed = error{code, why};
            return std::move(status);
          });
        });
  }

  kj::Promise<description> describe_at(node_id node, const std::string& name,
                                       const actors::routing_snapshot& routes) {
    auto there = caller_->relayed ? nullptr : caller_->link_to(node, routes);
    if (!there) return description{};
    return caller_->others
        ->call(there, relay_margin,
               [name](wire::Session::Client session) {
                 auto request = session.adminRequest().send().getAdmin().describeTopicRequest();
                 request.setName(text(name));
                 return request.send();
               })
        .then(
            [](capnp::Response<wire::Admin::DescribeTopicResults>&& answer) {
              return std::make_shared<capnp::Response<wire::Admin::DescribeTopicResults>>(kj::mv(answer));
            },
            [](kj::Exception&&) { return description{}; });
  }

  // Offsets and size stay unknown if the leader did not answer.
  static result<partition_status> status_in(const description& said, size_t index) {
    partition_status out;
    out.log_start = out.high_watermark = out.log_end = no_offset;
    if (!said || said->hasError()) return out;
    auto partitions = said->getDescription().getPartitions();
    if (index >= partitions.size()) return out;
    auto in = partitions[static_cast<unsigned>(index)];
    out.log_start = offset{in.getLogStart()};
    out.high_watermark = offset{in.getHighWatermark()};
    out.log_end = offset{in.getLogEnd()};
    out.bytes = in.getBytes();
    if (in.hasError()) out.failed = wire::read_error(in.getError());
    return out;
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
    if (status->failed) wire::write_error(*status->failed, out.initError(), reason_bytes_max);
  }

  template <class Context>
  void answer_topic(Context& context, const committed_change& done, const topic_id& id) {
    auto routes = caller_->to.routes();
    auto results = context.getResults();
    results.setIndex(done.index.value());
    if (auto* topic = routes->find(id)) return write_topic(*topic, results.initTopic());
    wire::write_error({ec::unknown_topic, "the topic was deleted meanwhile"}, results.initError());
  }

  std::shared_ptr<rpc_caller> caller_;
};

} // namespace

wire::Admin::Client make_admin(std::shared_ptr<rpc_caller> caller) {
  return kj::heap<admin>(std::move(caller));
}

} // namespace pessoa::node
