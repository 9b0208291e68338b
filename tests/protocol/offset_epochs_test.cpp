// The coordinator completes the leader epochs of committed offsets.
#include "protocol/partition/epoch_rules.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/group_fixture.hpp"
#include "tests/protocol/planted_histories.hpp"

#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

// Partition 0 of "t", and a group that commits by hand.
struct epoch_world : group_world {
  std::vector<p::epoch_begin> lineage{{leader_epoch{0}, offset{0}}};
  offset log_end{10};

  epoch_world() {
    topics.set("t", 1);
    topics.level = level_with_safe_defaults;
  }

  void elect(offset end) {
    std::erase_if(lineage, [end](const p::epoch_begin& each) { return each.start >= end; });
    topics.has_loss = topics.has_loss || end < log_end;
    lineage.push_back({++topics.epoch, log_end = end});
  }
  void store(offset next, leader_epoch epoch) {
    REQUIRE(ask<p::offsets_committed>(p::commit_offsets{"g", -1, {}, {{at(0), "t", next, epoch, "note"}}})
                .offsets.front()
            == group_error::none);
  }
  void answer_questions() {
    pass(1s);
    for (const auto& question : std::exchange(questions, {}))
      answer(question, question.next <= log_end ? p::epoch_at(lineage, question.next - 1) : no_epoch);
  }
  p::fetched_offset stored() { return ask<p::offsets_fetched>(fetch(0)).offsets.front(); }
  // As a consumer that takes over finds out.
  bool shows_loss() {
    const auto found = stored();
    const auto end = p::end_of_epoch(lineage, log_end, found.epoch).end;
    return end != no_offset && end < found.next;
  }
};

std::string epoch_history(uint32_t seed) {
  enum class client : uint8_t { tracks_epochs, sends_none, repeats_the_first };
  std::mt19937 random{seed};
  const auto kind = static_cast<client>(random() % 3);
  epoch_world w;
  offset next{0};
  leader_epoch epoch = no_epoch;
  for (auto steps = 1 + random() % 4; steps > 0; --steps) {
    if (random() % 2 == 0) w.elect(w.log_end);
    next = w.log_end += 1 + static_cast<int64_t>(random() % 5);
    epoch = kind == client::tracks_epochs ? w.topics.epoch
            : kind == client::sends_none  ? no_epoch
                                          : leader_epoch{0};
    w.store(next, epoch);
    if (random() % 2 == 0) w.answer_questions();
  }
  const bool loses = random() % 2 == 0;
  w.elect(loses ? next - 1 : next);
  w.log_end += 5;
  if (kind == client::tracks_epochs) w.store(next, epoch); // it has not heard of the election yet
  w.answer_questions();
  w.fail_over();
  if (w.shows_loss() == loses) return "";
  return loses ? "a loss is hidden" : "records are read again without a loss";
}

} // namespace

TEST_CASE_METHOD(epoch_world,
                 "epochs: a commit in the present epoch causes no question and no further record",
                 "[group]") {
  store(offset{5}, leader_epoch{0});
  const auto records = log.size();
  pass(5s);
  CHECK(questions.empty());
  CHECK(log.size() == records);
}

TEST_CASE_METHOD(epoch_world, "epochs: a question is repeated, and its answer changes no later commit",
                 "[group]") {
  elect(offset{4});
  topics.has_loss = false;
  log_end = offset{10};
  store(offset{8}, leader_epoch{0});
  pass(3s);
  REQUIRE(questions.size() == 2);
  store(offset{3}, leader_epoch{0});
  answer_questions();
  CHECK(stored() == p::fetched_offset{at(0), offset{3}, leader_epoch{0}, "note"});
  CHECK(groups->groups().empty());
}

TEST_CASE_METHOD(epoch_world, "epochs: an offset that was set beyond the end stays without one", "[group]") {
  store(offset{50}, no_epoch);
  answer_questions();
  CHECK(stored().epoch == no_epoch);
}

TEST_CASE_METHOD(epoch_world, "epochs: no leader is asked until all nodes are upgraded", "[group]") {
  topics.level = oldest_feature_level;
  store(offset{5}, no_epoch);
  pass(5s);
  CHECK(questions.empty());
  CHECK(stored().epoch == no_epoch);
}

TEST_CASE("epochs: an offset shows a loss exactly if there was one", "[group]") {
  CHECK_THAT(first_broken_rule(epoch_history), Catch::Equals(""));
  for (const auto* plant : {"missing_epoch_waits_for_the_leader", "epoch_raised_after_a_loss"})
    CHECK_THAT(first_broken_rule(epoch_history, plant), Catch::StartsWith("a loss is hidden"));
  CHECK_THAT(first_broken_rule(epoch_history, "outdated_epoch_stays"),
             Catch::StartsWith("records are read again"));
}
