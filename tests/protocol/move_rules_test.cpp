// Moves that operators ask for, their steps, and their pace.
#include "protocol/partition/move_pacer.hpp"
#include "schema/batch/record_batch.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

move_partition_request of_log(move_partition_request::action what) { return {"log", partition_id{0}, what}; }

std::vector<uint8_t> one_record(size_t value_bytes) {
  batch_builder builder{compression::none};
  const std::string value(value_bytes, 'v');
  builder.add({timestamp{1}, std::nullopt, as_bytes(value), {}});
  return builder.finish({});
}

// When 100 transfers of each pacer have begun, while `written` records are committed during each.
duration time_to_copy(std::vector<move_pacer> pacers, int64_t written) {
  const instant start = instant{} + 1h;
  auto now = start;
  offset high_watermark{1'000};
  const auto batch = one_record(pacers.front().chunk_bytes());
  for (int i = 0; i < 100; ++i, high_watermark = high_watermark + written)
    for (auto& pacer : pacers) {
      now = std::max(now, pacer.reserve(now));
      pacer.settle(batch, high_watermark, now);
    }
  return now - start;
}

} // namespace

TEST_CASE("moves: one replica at a time, adding before removing, and pinned at the end",
          "[protocol][moves]") {
  moves_fixture f{6};
  f.place({1, 2, 3});
  REQUIRE(f.move_to({6, 5, 4}).refused.code == ec::none);
  for (int step = 0; step < 3; ++step) {
    REQUIRE(f.tick());
    CHECK(f.log().adding.size() == 1);
    CHECK(f.log().isr.size() == 3);
    REQUIRE(f.ask(f.end_of_step(f.key)).refused.code == ec::none);
  }
  CHECK(f.settle() == 0);
  CHECK(f.log().replicas == nodes_of({6, 5, 4}));
  CHECK(f.log().leader == node_id{6});
  CHECK(f.log().target.empty());
  CHECK(f.log().pinned);
  f.operate(of_log(move_partition_request::action::unpin));
  CHECK_FALSE(f.log().pinned);
}

TEST_CASE("moves: cancelling drops the running step and keeps the finished ones", "[protocol][moves]") {
  moves_fixture f{5};
  f.place({1, 2, 3});
  CHECK(f.operate(of_log(move_partition_request::action::cancel)).refused.code == ec::no_move_in_progress);
  f.move_to({1, 4, 5});
  f.tick();
  f.ask(f.end_of_step(f.key));
  f.tick();
  const auto replicas = f.log().replicas;
  const auto late = f.end_of_step(f.key);
  REQUIRE(f.operate(of_log(move_partition_request::action::cancel)).refused.code == ec::none);
  CHECK(f.ask(late).refused.code == ec::fenced_leader_epoch);
  CHECK(f.running_steps().empty());
  CHECK(f.log().replicas == replicas);
  CHECK(contains(replicas, node_id{4}) != contains(replicas, node_id{5}));
}

TEST_CASE("moves: a second operator's target replaces the first, and says so", "[protocol][moves]") {
  moves_fixture f{5};
  f.place({1, 2, 3});
  f.move_to({1, 2, 4});
  f.tick();
  CHECK(f.move_to({1, 2, 5}).outcome.notes
        == std::vector<std::string>{"this replaces the move of log[0] to nodes 1, 2, 4"});
  CHECK(f.settle() == 1);
  CHECK(f.log().replicas == nodes_of({1, 2, 5}));
}

TEST_CASE("moves: bad targets are refused, and nothing is written", "[protocol][moves]") {
  moves_fixture f{4};
  f.place({1, 2, 3});
  f.operate(mark_disk_request{f.life(4), true, true});
  const auto before = f.image.last();
  CHECK(f.move_to({1, 2, 9}).refused.code == ec::invalid_replica_assignment);
  CHECK(f.move_to({1, 2, 2}).refused.code == ec::invalid_replica_assignment);
  CHECK(f.move_to({}).refused.code == ec::invalid_replica_assignment);
  CHECK_THAT(f.move_to({1, 2, 4}).refused.message, Catch::Contains("node 4 has a full disk"));
  CHECK(f.operate(move_partition_request{"log", partition_id{1}}).refused.code == ec::unknown_partition);
  CHECK(f.operate(configure_moves_request{{}, 100}).refused.code == ec::invalid_argument);
  CHECK(f.image.last() == before);
}

TEST_CASE("moves: a step that only removes leaves min.insync.replicas in sync", "[protocol][moves]") {
  moves_fixture f{4};
  f.place({1, 2, 3, 4});
  f.move_to({1, 2, 3});
  f.tick();
  REQUIRE(f.log().removing == nodes_of({4}));
  auto too_few = f.proposal({1});
  too_few.swap = true;
  CHECK_THAT(f.ask(too_few).refused.message, Catch::Contains("too few would be left in sync"));
  CHECK(f.log().replicas.size() == 4);
  CHECK(f.settle() == 1);
  CHECK(f.log().replicas == nodes_of({1, 2, 3}));
  CHECK(f.log().eligible.empty());
}

TEST_CASE("moves: the replication factor rises and falls", "[protocol][moves]") {
  moves_fixture f{5};
  f.create("orders", 5);
  for (const int32_t replicas : {5, 1}) {
    alter_topic_request request{"orders"};
    request.replicas = replicas;
    REQUIRE(f.operate(request).refused.code == ec::none);
    f.settle();
    for (auto node : f.everybody())
      CHECK(f.image.load(node) == node_load{1, static_cast<size_t>(replicas)});
  }
}

TEST_CASE("moves: all moves of a node share one budget, and new records come on top", "[protocol][moves]") {
  auto seconds = [](size_t moves, int64_t written) {
    move_budget budget;
    budget.set_rate(1U << 20U); // 16 transfers a second
    return std::chrono::duration<double>{time_to_copy(std::vector(moves, move_pacer{budget}), written)}
        .count();
  };
  CHECK(seconds(1, 0) == Approx(100.0 / 16).epsilon(0.05));
  CHECK(seconds(4, 0) == Approx(400.0 / 16).epsilon(0.05));
  CHECK(seconds(1, 1) < 0.2);
}

TEST_CASE("elections: the preferred replica leads on request, if it is in sync", "[protocol][moves]") {
  moves_fixture f{3};
  f.place({1, 2, 3});
  const elect_leader_request request{"log", partition_id{0}};
  CHECK(f.operate(request).refused.code == ec::election_not_needed);
  f.kill(1);
  f.join(1);
  CHECK(f.operate(request).refused.code == ec::preferred_leader_not_available);
  f.ask(f.proposal({1, 2, 3}));
  CHECK(f.operate(request).refused.code == ec::none);
  CHECK(f.log().leader == node_id{1});
}

TEST_CASE("elections: an unclean one takes the living log, and is recorded as a loss", "[protocol][moves]") {
  moves_fixture f{3};
  f.place({1, 2, 3});
  const elect_leader_request request{"log", partition_id{0}, true};
  CHECK(f.operate(request).refused.code == ec::election_not_needed);
  for (const int32_t id : {3, 2, 1})
    f.kill(id);
  f.join(3);
  f.settle();
  REQUIRE(f.log().leader == node_id{-1});
  CHECK(f.operate(request).refused.code == ec::eligible_leader_not_available);
  f.stand(3, 0, 40);
  auto decided = f.operate(request);
  CHECK(decided.outcome.notes.front() == "node 3: its log ends at offset 40, in epoch 0");
  CHECK(f.log().leader == node_id{3});
  CHECK(f.log().eligible.empty());
  REQUIRE(f.image.losses().size() == 1);
}
