// A cluster that has lost most of its voters.
#include "protocol/metadata/recovery_rules.hpp"

#include "tests/protocol/metadata_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct recovery_fixture : metadata_fixture {
  recovery_fixture() {
    form(3);
    create("log", 1);
  }
  // Node 1 was the only voter.
  recovery_plan recover(std::set<node_id> lost) {
    auto plan = plan_recovery(image, {{{node_id{1}, {}}}, {}}, node_id{3}, std::move(lost)).value();
    must(plan.records);
    must(register_node(node_record(3), image));
    return plan;
  }
  const partition_state& state() const { return image.find("log")->partitions[0]; }
};

} // namespace

TEST_CASE_METHOD(recovery_fixture, "recover: epochs and producer ids skip what the lost nodes may have used",
                 "[metadata]") {
  CHECK(recover({}).complete == 1);
  CHECK(state().leader == node_id{3});
  CHECK(state().epoch.value() > recovery_epoch_gap);
  CHECK(image.next_producer_id() > producer_id{1'000'000});
  CHECK(register_node(node_record(1), image).error().code == ec::denied);
  must(acknowledge_recovery(image));
  CHECK(acknowledge_recovery(image).empty());
  CHECK(register_node(node_record(1), image).error().code == ec::denied);
}

TEST_CASE_METHOD(recovery_fixture, "recover: a replica that was behind leads only if no better one survives",
                 "[metadata]") {
  must(fence(node_id{3}, image));
  SECTION("none does") {
    CHECK(recover({}).behind == std::vector<std::string>{"log[0]"});
    CHECK(state().leader == node_id{3});
  }
  SECTION("one does") {
    CHECK(recover({node_id{1}}).behind.empty());
    CHECK(state().leader == node_id{-1});
    must(register_node(node_record(2), image));
    CHECK(state().eligible == std::vector{node_id{2}}); // it leads when the logs have been compared
  }
}

TEST_CASE_METHOD(recovery_fixture, "recover: new topics get no replicas on removed nodes", "[metadata]") {
  recover({});
  CHECK(create("later", 1).partitions[0].replicas == std::vector{node_id{3}});
}
