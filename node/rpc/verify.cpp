#include "node/rpc/verify.hpp"

#include "actors/type_ids.hpp"
#include "node/bridge.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

namespace pessoa::node {

namespace {

using actors::verified_log;
using replica_reports = kj::Array<result<verified_log>>;

// Of reading one replica.
constexpr duration read_timeout = std::chrono::hours{12};
// Retention and compaction may change a log while it is read, so a difference counts only if it stays.
constexpr int attempts_max = 3;

const actors::partition_route* find_route(const actors::routing_snapshot& routes, const partition_key& key) {
  auto* topic = routes.find(key.topic);
  auto index = static_cast<size_t>(key.index.value());
  return topic != nullptr && index < topic->partitions.size() ? &topic->partitions[index] : nullptr;
}

kj::Promise<result<verified_log>> verify_here(rpc_caller& caller, const partition_key& key, offset from,
                                              offset end) {
  auto routes = caller.to.routes();
  auto* route = find_route(*routes, key);
  if (route != nullptr && route->offline) return result<verified_log>{*route->offline};
  if (route == nullptr || route->hosted == nullptr)
    return result<verified_log>{ec::not_found, "it is not open"};
  auto made = bridge<verified_log>(caller.to.loop(), {ec::not_found, "it was closed meanwhile"});
  caf::anon_send(route->hosted,
                 std::make_shared<actors::verify_command>(actors::verify_command{from, end, 0, made.reply}));
  return kj::mv(made.promise);
}

// The verification of one partition. Lives as long as its promise.
class comparison {
public:
  comparison(std::shared_ptr<rpc_caller> caller, partition_key key, std::vector<node_id> replicas)
      : caller_(std::move(caller)), key_(key), replicas_(std::move(replicas)) {}

  // First the range that all replicas have, then their digests of it.
  kj::Promise<void> run(int attempt = 1) {
    return ask_all(offset{0}, no_offset).then([this, attempt](replica_reports bounds) {
      offset from{0}, end{INT64_MAX};
      for (auto& one : bounds) {
        if (!one) continue;
        from = std::max(from, one->start);
        end = std::min(end, one->high_watermark);
      }
      return ask_all(from, end).then(
          [this, attempt, from, end](replica_reports reports) -> kj::Promise<void> {
            if (!judge(reports, from, end) && attempt < attempts_max) return run(attempt + 1);
            return kj::READY_NOW;
          });
    });
  }

  void write(wire::PartitionVerification::Builder out) const {
    out.setReplicas(read_);
    out.setBytes(bytes_);
    auto list = out.initProblems(static_cast<unsigned>(problems_.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      list.set(i, text(problems_[i]));
  }

private:
  kj::Promise<replica_reports> ask_all(offset from, offset end) {
    auto asked = kj::heapArrayBuilder<kj::Promise<result<verified_log>>>(replicas_.size());
    for (auto node : replicas_)
      asked.add(node == caller_->to.self() ? verify_here(*caller_, key_, from, end) : ask(node, from, end));
    return kj::joinPromises(asked.finish());
  }

  kj::Promise<result<verified_log>> ask(node_id node, offset from, offset end) {
    auto there = caller_->link_to(node, *caller_->to.routes());
    if (!there) return result<verified_log>{ec::leader_not_available, "the node is down"};
    auto call = [key = key_, from, end](wire::Session::Client session) {
      auto request = session.adminRequest().send().getAdmin().verifyReplicaRequest();
      wire::write(key.topic, request.initTopic());
      request.setPartition(key.index.value());
      request.setFrom(from.value());
      request.setEnd(end.value());
      return request.send();
    };
    return caller_->others->call(there, end == no_offset ? relay_margin : read_timeout, call)
        .then(
            [](capnp::Response<wire::Admin::VerifyReplicaResults>&& answer) -> result<verified_log> {
              if (answer.hasError()) return wire::read_error(answer.getError());
              auto in = answer.getReport();
              return verified_log{offset{in.getLogStart()}, offset{in.getHighWatermark()}, in.getBytes(),
                                  in.getDigest()};
            },
            [](kj::Exception&& e) -> result<verified_log> {
              return error{ec::leader_not_available,
                           joined("the node did not answer: ", e.getDescription().cStr())};
            });
  }

  // Returns false if the replicas differ.
  bool judge(const replica_reports& reports, offset from, offset end) {
    problems_.clear();
    read_ = 0;
    bytes_ = 0;
    std::map<uint64_t, std::string> nodes_by_digest;
    bool moved = false;
    for (size_t i = 0; i < reports.size(); ++i) {
      if (!reports[i]) {
        problems_.push_back(joined("the replica on node ", replicas_[i], ": ", reports[i].error().message));
        continue;
      }
      ++read_;
      bytes_ += reports[i]->bytes;
      moved = moved || reports[i]->start > from;
      if (reports[i]->digest == 0) continue;
      auto& nodes = nodes_by_digest[reports[i]->digest];
      nodes += joined(nodes.empty() ? "" : ",", replicas_[i]);
    }
    if (nodes_by_digest.size() < 2) return true;
    std::string groups;
    for (auto& [digest, nodes] : nodes_by_digest)
      groups += (groups.empty() ? "" : " against ") + nodes;
    problems_.push_back(
        moved ? "the replicas cannot be compared while old records are being removed: try again"
              : joined("the replicas differ between offsets ", from, " and ", end - 1, ": nodes ", groups));
    return false;
  }

  std::shared_ptr<rpc_caller> caller_;
  const partition_key key_;
  const std::vector<node_id> replicas_;
  uint32_t read_ = 0;
  uint64_t bytes_ = 0;
  std::vector<std::string> problems_;
};

} // namespace

kj::Promise<void> verify_partition(std::shared_ptr<rpc_caller> caller, verify_partition_context context) {
  auto name = text_of(context.getParams().getTopic());
  auto routes = caller->to.routes();
  auto* topic = routes->find(name);
  if (topic == nullptr)
    return fail(context, {ec::unknown_topic, "there is no topic " + pessoa::quoted(name)});
  partition_key key{topic->id, partition_id{context.getParams().getPartition()}};
  auto* route = find_route(*routes, key);
  if (route == nullptr)
    return fail(context, {ec::unknown_partition,
                          joined("topic ", pessoa::quoted(name), " has no partition ", key.index)});
  auto compared = kj::heap<comparison>(std::move(caller), key, route->replicas);
  auto done = compared->run().then(
      [context, &compared = *compared]() mutable { compared.write(context.getResults().initReport()); });
  return done.attach(kj::mv(compared));
}

kj::Promise<void> verify_replica(rpc_caller& caller, verify_replica_context context) {
  auto in = context.getParams();
  partition_key key{wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}};
  return verify_here(caller, key, offset{in.getFrom()}, offset{in.getEnd()})
      .then([context](result<verified_log> report) mutable {
        if (!report) return refuse(context, report.error());
        auto out = context.getResults().initReport();
        out.setLogStart(report->start.value());
        out.setHighWatermark(report->high_watermark.value());
        out.setBytes(report->bytes);
        out.setDigest(report->digest);
      });
}

} // namespace pessoa::node
