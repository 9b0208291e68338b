// The answer of a coordinator to a replica that is about to compact.
#include "schema/cut_offsets.hpp"
#include "schema/mirror_report.hpp"
#include "tests/protocol/group_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

struct floors_world : group_world {
  floors_world() { topics.set("t", 2); }

  void commit_as(std::string group, int32_t partition, int64_t next) {
    auto asked = test::commit(-1, {}, partition, next);
    asked.group = std::move(group);
    REQUIRE(ask<p::offsets_committed>(asked).offsets == std::vector{group_error::none});
  }
  static peer::find_floors question() { return {partition_id{0}, {at(0), at(1)}}; }
  floors_by_partition floors() {
    return std::get<peer::floors_found>(ask<peer::queue_answer>(question())).floors;
  }
  static reader_floors of_group(int64_t floor, std::string name) {
    return {.group = reader_floor{offset{floor}, std::move(name)}};
  }
  static reader_floors of_queue(int64_t floor) { return {.queue = reader_floor{offset{floor}, "q", true}}; }
};

} // namespace

TEST_CASE_METHOD(floors_world, "floors: the lowest offset counts, also of a group that is only in the table",
                 "[group]") {
  CHECK(floors().empty());
  commit_as("ahead", 0, 9);
  commit_as("behind", 0, 4);
  commit_as("elsewhere", 2, 1);
  fail_over();
  CHECK(floors() == floors_by_partition{{at(0), of_group(4, "behind")}});
  REQUIRE(ask<p::group_acknowledged>(p::delete_group{"behind"}).error == group_error::none);
  CHECK(floors() == floors_by_partition{{at(0), of_group(9, "ahead")}});
}

TEST_CASE_METHOD(floors_world, "floors: an offset in an open transaction counts", "[group]") {
  commit_as("g", 0, 9);
  append({encode(offset_pending{"new", at(0), producer_id{1}, offset{3}})});
  CHECK(floors() == floors_by_partition{{at(0), of_group(3, "new")}});
}

TEST_CASE_METHOD(floors_world, "floors: the cut of a topic's owner holds the records beyond it", "[group]") {
  const auto beyond = cut_note{cut_note::standing::beyond_cut, 9, 1000}.encode();
  append({encode(offset_committed{"connect.pg", at(0), offset{4}, no_epoch, beyond}),
          encode(offset_committed{"connect.pg", at(1), offset{4}, no_epoch, cut_note{}.encode()}),
          encode(offset_committed{"connect.former", at(0), offset{1}, no_epoch, beyond})});
  CHECK(floors().empty());
  topics.owner = "source pg";
  CHECK(floors() == floors_by_partition{{at(0), {.queue = reader_floor{offset{4}, "connect.pg", true}}}});
}

TEST_CASE_METHOD(floors_world, "floors: the offsets of mirrors and of source connectors are no positions",
                 "[group]") {
  topics.set("connect.pg", 1);
  const partition_key state{topics.find("connect.pg")->id, partition_id{0}};
  append({encode(offset_committed{"connect.pg", state, offset{1}, no_epoch, {}})});
  commit_as(std::string{mirror_group}, 0, 1);
  const auto answer = ask<peer::queue_answer>(peer::find_floors{partition_id{0}, {at(0), state}});
  CHECK(std::get<peer::floors_found>(answer).floors.empty());
}

TEST_CASE_METHOD(floors_world,
                 "floors: a queue holds its oldest open job, and all of a partition that it has not begun",
                 "[queue]") {
  ask<p::queue_opened>(p::share_request{"q", p::open_queue{{at(0).topic}, share_settings{}}});
  CHECK(floors() == floors_by_partition{{at(0), of_queue(0)}, {at(1), of_queue(0)}});
  const auto call = [this](peer::queue_request request) {
    return ask<peer::queue_answer>(p::share_request{"q", std::move(request)});
  };
  const auto claim =
      std::get<peer::partition_claimed>(call(peer::claim_partition{at(0), leader_epoch{0}, 2})).claim;
  CHECK(floors().at(at(0)) == of_queue(0));
  queue_progress progress;
  progress.end = offset{20};
  progress.open = {{offset{7}, 1, {delivery_state::ready, 1}}};
  call(peer::store_progress{1, {{at(0), claim, encode(progress)}}});
  fail_over();
  CHECK(floors() == floors_by_partition{{at(0), of_queue(7)}, {at(1), of_queue(0)}});
}

TEST_CASE_METHOD(floors_world, "floors: a coordinator that cannot commit does not answer", "[group]") {
  hold = true;
  const auto id = send(question());
  CHECK_FALSE(answered(id));
  commit();
  CHECK(answered(id));
}
