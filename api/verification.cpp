#include "api/verification.hpp"

#include "protocol/partition/follower_fetches.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::api {

namespace {

using actors::verified_log;
using replica_reports = kj::Array<result<verified_log>>;

// Retention and compaction may change a log while it is read, so a difference counts only if it stays.
constexpr int attempts_max = 3;
// Quick polls cover the delay of the followers' news. Slow ones, a whole delay apart, give a busy replica five more seconds.
constexpr int quick_polls_per_delay = 10, quick_polls = 12, slow_polls = 20;

// The verification of one partition. Lives as long as its promise.
class comparison {
public:
  comparison(front& node, other_nodes& others, partition_key key, std::vector<node_id> replicas,
             bool compacts)
      : node_(node), others_(others), key_(key), replicas_(std::move(replicas)), compacts_(compacts) {}

  // First the range that all replicas have, then their digests of it.
  kj::Promise<void> run(int attempt = 1) {
    return ask_all(offset{0}, no_offset).then([this, attempt](replica_reports bounds) -> kj::Promise<void> {
      offset from = comparable_from_, end{INT64_MAX}, newest{0};
      for (auto& one : bounds) {
        if (!one) continue;
        from = std::max(from, one->start);
        end = std::min(end, one->high_watermark);
        newest = std::max(newest, one->high_watermark);
      }
      // Followers hear of the last commit a moment later, and its records are to be compared too.
      if (!committed_) committed_ = newest;
      if (end < *committed_ && news_polls_ < quick_polls + slow_polls) {
        const auto delay = protocol::follower_fetches::news_delay;
        return node_.after(news_polls_++ < quick_polls ? delay / quick_polls_per_delay : delay)
            .then([this, attempt] { return run(attempt); });
      }
      return ask_all(from, end).then(
          [this, attempt, from, end, bounds = kj::mv(bounds)](replica_reports reports) -> kj::Promise<void> {
            if (!judge(reports, from, end) && attempt < attempts_max) return run(attempt + 1);
            report_lagging(bounds);
            return kj::READY_NOW;
          });
    });
  }

  [[nodiscard]] const partition_verification& outcome() const { return outcome_; }

private:
  kj::Promise<replica_reports> ask_all(offset from, offset end) {
    auto asked = kj::heapArrayBuilder<kj::Promise<result<verified_log>>>(replicas_.size());
    for (auto node : replicas_)
      asked.add(node == node_.self() ? node_.verify_replica(key_, from, end)
                                     : others_.verify_replica(node, key_, from, end));
    return kj::joinPromises(asked.finish());
  }

  // Returns false if the replicas differ.
  bool judge(const replica_reports& reports, offset from, offset end) {
    outcome_ = {};
    std::map<uint64_t, std::string> nodes_by_digest;
    bool moved = false;
    for (size_t i = 0; i < reports.size(); ++i) {
      if (!reports[i]) {
        outcome_.problems.push_back(
            joined("the replica on node ", replicas_[i], ": ", reports[i].error().message));
        continue;
      }
      ++outcome_.replicas;
      outcome_.bytes += reports[i]->bytes;
      moved = moved || reports[i]->start > from;
      if (!compacts_) comparable_from_ = std::max(comparable_from_, reports[i]->start);
      if (reports[i]->digest == 0) continue;
      auto& nodes = nodes_by_digest[reports[i]->digest];
      nodes += joined(nodes.empty() ? "" : ",", replicas_[i]);
    }
    if (nodes_by_digest.size() < 2) return true;
    std::string groups;
    for (auto& [digest, nodes] : nodes_by_digest)
      groups += (groups.empty() ? "" : " against ") + nodes;
    outcome_.problems.push_back(
        moved ? "the replicas cannot be compared while old records are being removed: try again when all are "
                "in sync"
              : joined("the replicas differ between offsets ", from, " and ", end - 1, ": nodes ", groups));
    return false;
  }

  void report_lagging(const replica_reports& bounds) {
    for (size_t i = 0; i < bounds.size(); ++i)
      if (bounds[i] && bounds[i]->high_watermark < *committed_)
        outcome_.problems.push_back(joined("the replica on node ", replicas_[i], " lags, so offsets ",
                                           bounds[i]->high_watermark, " to ", *committed_ - 1,
                                           " were not compared: try again when it is in sync"));
  }

  front& node_;
  other_nodes& others_;
  const partition_key key_;
  const std::vector<node_id> replicas_;
  const bool compacts_;
  // A replica learns only by reading how far an earlier compaction has changed its batches, so the next attempt begins there.
  offset comparable_from_{0};
  std::optional<offset> committed_; // when the verification began
  int news_polls_ = 0;
  partition_verification outcome_;
};

} // namespace

kj::Promise<result<partition_verification>>
verify_partition(front& node, other_nodes& others, const std::string& topic, partition_id partition) {
  using outcome = result<partition_verification>;
  auto routes = node.routes();
  auto found = routes->topic_named(topic);
  if (!found) return outcome{found.error()};
  auto* route = (*found)->find(partition);
  if (route == nullptr)
    return outcome{ec::unknown_partition,
                   joined("topic ", pessoa::quoted(topic), " has no partition ", partition)};
  auto compared = kj::heap<comparison>(node, others, partition_key{(*found)->id, partition}, route->replicas,
                                       (*found)->config.compacts());
  auto done = compared->run().then([&compared = *compared] { return outcome{compared.outcome()}; });
  return done.attach(kj::mv(compared));
}

} // namespace pessoa::api
