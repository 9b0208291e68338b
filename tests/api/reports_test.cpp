// Reports that node 1 gathers from scripted nodes 2 and 3, without any protocol.
#include "api/compaction_progress.hpp"
#include "api/replica_statuses.hpp"
#include "api/reports.hpp"
#include "api/verification.hpp"
#include "tests/api/api_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;
using actors::partition_status;

namespace {

// Node 2 leads and is well. Node 3 has a failed replica, which is out of sync.
struct reports_fixture : api_fixture, api::other_nodes {
  bool leader_answers = true;
  std::vector<node_id> asked;
  // Of the replica on node 3.
  offset rewritten_end{0}, differences_end{7}, high_watermark{7};

  reports_fixture() {
    script->add_node(2, "");
    script->add_node(3, "");
    for (auto& [id, known] : script->table->nodes)
      known.linked = true;
    actors::partition_route partition;
    partition.leader = node_id{2};
    partition.replicas = {node_id{1}, node_id{2}, node_id{3}};
    partition.isr = {node_id{1}, node_id{2}};
    script->add_topic("t", 0).partitions =
        snapshot_vector<actors::partition_route>{std::vector(2, partition)};
  }

  kj::Promise<result<api::local_health>> health(node_id other) override {
    if (other == node_id{2}) return result<api::local_health>{ec::leader_not_available, "down"};
    return result<api::local_health>{api::local_health{{"its disk is broken"}, {}}};
  }
  kj::Promise<result<std::vector<partition_status>>> partition_statuses(node_id other,
                                                                        const std::string&) override {
    asked.push_back(other);
    partition_status status;
    if (other == node_id{3})
      status.failed = error{ec::storage_failed, "its disk is broken"};
    else if (leader_answers)
      status.high_watermark = offset{7};
    else
      return result<std::vector<partition_status>>{ec::leader_not_available, "down"};
    return result<std::vector<partition_status>>{std::vector(2, status)};
  }
  kj::Promise<result<std::vector<partition_status>>> replica_statuses(node_id other,
                                                                      const api::replica_queries&) override {
    return partition_statuses(other, {});
  }
  kj::Promise<result<compaction_progress>> find_compaction_progress(node_id other, const topic_id& /*topic*/,
                                                                    metadata_index /*at_least*/) override {
    if (other == node_id{3}) return result<compaction_progress>{ec::leader_not_available, "the node is down"};
    return result<compaction_progress>{compaction_progress{{}, {{partition_id{0}, offset{7}}}}};
  }
  kj::Promise<result<actors::verified_log>> verify_replica(node_id other, const partition_key&, offset from,
                                                           offset end) override {
    actors::verified_log report{offset{0}, offset{7}, 100, 5};
    if (other == node_id{3}) report.high_watermark = high_watermark;
    if (other == node_id{3} && end != no_offset) report.start = rewritten_end;
    if (other == node_id{3} && from < differences_end) report.digest = 9;
    return result<actors::verified_log>{report};
  }
  kj::Promise<result<std::shared_ptr<api::bucket_report>>>
  bucket_reports(node_id, const std::vector<partition_key>&) override {
    return result<std::shared_ptr<api::bucket_report>>{ec::not_found, "it has no bucket"};
  }
};

} // namespace

TEST_CASE_METHOD(reports_fixture, "reports: health includes the failed replicas of other nodes", "[api]") {
  auto verdict = get(api::gather_health(node, *this));
  CHECK(verdict.under_replicated == 2);
  CHECK(verdict.reasons.back() == "its disk is broken");
}

TEST_CASE_METHOD(reports_fixture, "reports: a topic's description asks each node once", "[api]") {
  leader_answers = GENERATE(true, false);
  auto description = get(api::describe_topic(node, *this, "t")).value();
  CHECK(asked == std::vector{node_id{2}, node_id{3}});
  REQUIRE(description.partitions.size() == 2);
  auto status = description.partitions[1].value();
  CHECK(status.high_watermark == (leader_answers ? offset{7} : no_offset));
  CHECK(status.failed == error{ec::storage_failed, "its disk is broken"});
  CHECK(get(api::describe_topic(node, *this, "u")).error().code == ec::unknown_topic);
}

TEST_CASE_METHOD(reports_fixture, "reports: verification names the replicas that differ", "[api]") {
  script->replica = {offset{0}, offset{7}, 100, 5};
  auto report = get(api::verify_partition(node, *this, "t", partition_id{0})).value();
  CHECK(report.replicas == 3);
  CHECK(report.bytes == 300);
  REQUIRE(report.problems.size() == 1);
  CHECK_THAT(report.problems[0], Catch::Contains("nodes 1,2 against 3"));
  CHECK(get(api::verify_partition(node, *this, "t", partition_id{2})).error().code == ec::unknown_partition);
}

TEST_CASE_METHOD(reports_fixture, "reports: a silent node keeps a compaction from being complete", "[api]") {
  const auto progress =
      get(api::gather_compaction_progress(node, *this, node.routes()->find("t")->id)).value();
  REQUIRE(progress.remnants.size() == 1);
  CHECK(progress.remnants[0].message == "node 3 has not answered: the node is down");
  CHECK(progress.tombstones_end.at(partition_id{0}) == offset{7});
}

TEST_CASE_METHOD(reports_fixture, "reports: verification compares what follows an earlier compaction",
                 "[api]") {
  script->replica = {offset{0}, offset{7}, 100, 5};
  rewritten_end = offset{4};
  const auto problems = [&] {
    return get(api::verify_partition(node, *this, "t", partition_id{0})).value().problems;
  };
  CHECK(problems()
        == std::vector<std::string>{"the replicas differ between offsets 4 and 6: nodes 1,2 against 3"});
  differences_end = rewritten_end;
  CHECK(problems().empty());
}

TEST_CASE_METHOD(reports_fixture, "reports: verification waits for a replica that lags, or names it",
                 "[api]") {
  script->replica = {offset{0}, offset{7}, 100, 5};
  differences_end = offset{0};
  high_watermark = offset{4};
  std::optional<std::vector<std::string>> problems;
  const auto verifying = api::verify_partition(node, *this, "t", partition_id{0})
                             .then([&](auto report) { problems = report.value().problems; })
                             .eagerlyEvaluate(nullptr);
  script->pass(std::chrono::seconds{2});
  REQUIRE_FALSE(problems.has_value());
  std::vector<std::string> expected;
  SECTION("it catches up") { high_watermark = offset{7}; }
  SECTION("it does not") {
    expected.emplace_back(
        "the replica on node 3 lags, so offsets 4 to 6 were not compared: try again when it is in sync");
  }
  script->pass(std::chrono::seconds{4});
  CHECK(problems.value() == expected);
}

TEST_CASE_METHOD(reports_fixture, "reports: the leader is asked once for the logs that this node lacks",
                 "[api]") {
  leader_answers = GENERATE(true, false);
  auto topic = node.routes()->find("t")->id;
  const api::replica_queries queries{{{topic, partition_id{0}}, {}}, {{topic, partition_id{1}}, {offset{3}}}};
  CHECK(get(api::gather_replica_statuses(node, *this, queries)).size() == (leader_answers ? 2 : 0));
  CHECK(asked == std::vector{node_id{2}});
}
