#include "actors/route_handles.hpp"
#include "node/rpc/session.hpp"
#include "schema/internal_topics.hpp"
#include "schema/records/consumer_assignment.hpp"
#include "tests/support/scripted_front.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace std::chrono_literals;

namespace {

// Its coordinator assigns it one partition, which has the offset 7, and accepts every heartbeat.
struct scripted_member {
  node::test_loop loop;
  std::shared_ptr<test::scripted_front::script> script = std::make_shared<test::scripted_front::script>(loop);
  partition_key partition{script->add_topic("t", 1).id, partition_id{0}};
  std::optional<ec> fetch_error;
  std::vector<int64_t> assigned_offsets;
  std::string end_reason;
  bool has_left = false;
  wire::GroupMembership::Client membership{nullptr};

  struct listener final : wire::GroupListener::Server {
    explicit listener(scripted_member& owner) : member(owner) {}
    kj::Promise<void> assign(AssignContext call) override {
      for (auto each : call.getParams().getPartitions())
        member.assigned_offsets.push_back(each.getOffset());
      return kj::READY_NOW;
    }
    kj::Promise<void> end(EndContext call) override {
      member.end_reason = call.getParams().getError().getName().cStr();
      return kj::READY_NOW;
    }
    scripted_member& member;
  };

  explicit scripted_member(ec first_fetch_error) : fetch_error(first_fetch_error) {
    auto coordinated = *script->table->find_partition(partition);
    coordinated.coordinator = std::make_shared<actors::coordinator_handle>();
    script->add_topic(std::string{offsets_topic}, 0).partitions.push_back(coordinated);
    script->on_group = [this](const protocol::group_request& request) { return answer(request); };
    auto session = node::make_session(std::make_shared<node::rpc_caller>(
        node::rpc_node{}, nullptr, std::make_unique<test::scripted_front>(script)));
    auto call = session.joinGroupRequest();
    call.initRequest().setGroup("g");
    call.getRequest().initTopics(1).set(0, "t");
    call.setListener(kj::heap<listener>(*this));
    membership = call.send().wait(loop.scope()).getMembership();
    script->pass(200ms);
  }

  result<protocol::group_answer> answer(const protocol::group_request& request) {
    if (std::holds_alternative<protocol::join_group>(request)) {
      protocol::group_joined joined;
      joined.generation = 1;
      joined.member = "m";
      return protocol::group_answer{joined};
    }
    if (std::holds_alternative<protocol::sync_group>(request)) {
      protocol::group_synced synced;
      synced.assignment = write_consumer_assignment({{"t", {0}}});
      return protocol::group_answer{synced};
    }
    if (std::holds_alternative<protocol::fetch_offsets>(request)) {
      if (fetch_error) return error{*fetch_error, "refused"};
      return protocol::group_answer{protocol::offsets_fetched{{{partition, offset{7}, no_epoch, ""}}}};
    }
    has_left = has_left || std::holds_alternative<protocol::leave_group>(request);
    return protocol::group_answer{protocol::group_acknowledged{}};
  }
};

} // namespace

TEST_CASE("rpc: a member gets its partitions after a failed fetch of their offsets", "[node][rpc]") {
  scripted_member member{GENERATE(ec::overloaded, ec::not_leader)};
  CHECK(member.assigned_offsets.empty());
  member.fetch_error.reset();
  member.script->pass(200ms);
  CHECK(member.assigned_offsets == std::vector<int64_t>{7});
  CHECK(member.end_reason.empty());
}

TEST_CASE("rpc: a member that may not fetch its offsets leaves the group with that error", "[node][rpc]") {
  const scripted_member member{ec::group_denied};
  CHECK(member.assigned_offsets.empty());
  CHECK(member.has_left);
  CHECK(member.end_reason == "group_denied");
}
