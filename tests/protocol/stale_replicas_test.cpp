// Directories that went back in time, folders that are gone, and disks that are full: what the controller decides.
#include "protocol/hosting/disk_watch.hpp"
#include "protocol/metadata/election_rules.hpp"
#include "protocol/metadata/unheard_sets.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/in_sync_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// Three replicas at the newest feature level, whose directories have had five starts.
struct stale_fixture : in_sync_fixture {
  uint64_t processes = 0;

  stale_fixture() {
    must(cluster_created{cluster_id{raw_id(9)}, "test"});
    for (int32_t id : {1, 2, 3})
      start(id, 5);
    auto record = topic_record(1, "log", {{nodes_of({1, 2, 3})}});
    record.wanted_replicas = 3;
    must(record);
    key = {record.topic, partition_id{0}};
  }
  void start(int32_t id, uint64_t starts) {
    auto record = node_record(id);
    record.feature_level = newest_feature_level;
    record.process = ++processes;
    record.starts = starts;
    must(register_node(record, image, &back));
    back.insert(node_id{id});
  }
  // All were killed, and come back with these counts; 0: this one stays away.
  void restart_all(const std::vector<uint64_t>& starts) {
    back.clear();
    for (int32_t id : {1, 2, 3})
      if (auto count = starts.at(static_cast<size_t>(id) - 1); count > 0) start(id, count);
    for (int32_t id : {1, 2, 3})
      if (!back.contains(node_id{id})) commit(fence(node_id{id}, image));
  }
  void report(int32_t id, int32_t last_epoch, int64_t end, bool folder_lost = false, int64_t start = 0) {
    said.hear({key,
               life(id),
               log().epoch,
               0,
               {},
               false,
               log_tip{leader_epoch{last_epoch}, offset{end}},
               offset{start},
               folder_lost});
  }
  void report_committed(int32_t id, int32_t last_epoch, int64_t end, int64_t high_watermark) {
    said.hear({key,
               life(id),
               log().epoch,
               0,
               {},
               false,
               log_tip{leader_epoch{last_epoch}, offset{end}},
               offset{0},
               false,
               offset{high_watermark}});
  }
  // Node 3 has left the set. Then all were killed, and node 2 stays away.
  void restart_with_one_witness() {
    ask(proposal({1, 2}));
    restart_all({6, 0, 6});
    report(1, 2, 100);
  }
};

} // namespace

#define STALE_TEST(name) TEST_CASE_METHOD(stale_fixture, "controller: " name, "[protocol][controller]")

STALE_TEST("a node that starts leaves the in-sync set, and another member leads at once") {
  start(1, 6);
  CHECK(log().leader == node_id{2});
  CHECK(log().isr == nodes_of({2, 3}));
}

STALE_TEST("when all have started, the best witness leads in an epoch above all reported ones") {
  restart_all({6, 6, 6});
  report(1, 0, 500);
  report(2, 40, 600);
  CHECK_FALSE(look());
  CHECK_FALSE(look(instant{1h})); // node 3 is linked
  report(3, 40, 550);
  REQUIRE(look());
  CHECK(log().leader == node_id{2});
  CHECK(log().epoch == leader_epoch{41});
  CHECK(image.losses().empty());
}

STALE_TEST("of witnesses with the same end, one that has deleted the most leads") {
  restart_all({6, 6, 6});
  report(1, 2, 600, false, 49); // a copy of its directory from before the deletion
  report(2, 2, 600, false, 126);
  report(3, 2, 600, false, 126);
  REQUIRE(look());
  CHECK(log().leader == node_id{2});
}

STALE_TEST("an eligible replica that stays away is awaited for ten minutes") {
  restart_all({6, 6, 0});
  report(1, 0, 500);
  report(2, 0, 600);
  CHECK_FALSE(look());
  CHECK_FALSE(look(instant{599s}));
  REQUIRE(look(instant{10min}));
  CHECK(log().leader == node_id{2});
}

STALE_TEST("a replica that is fenced before the others have registered again is awaited too") {
  CHECK(empty_unheard_sets(node_id{3}, image, {node_id{2}}).empty());
  back.clear();
  commit(empty_unheard_sets(node_id{3}, image, back));
  commit(fence(node_id{3}, image));
  for (const int32_t id : {1, 2})
    start(id, 6);
  for (const int32_t id : {1, 2})
    report(id, 0, 500);
  CHECK_FALSE(look());
  CHECK_FALSE(look(instant{9min}));
  CHECK(look(instant{10min}));
}

STALE_TEST("an operator ends the wait for a replica that is down, but not for a refuted witness") {
  const elect_leader_request request{.topic = "log", .partition = partition_id{0}, .ends_wait = true};
  const auto end_wait = [&](instant now) {
    said.look(image, now);
    return elect_leader(request, image, living_nodes{image, &back}, said);
  };
  restart_with_one_witness();
  CHECK(end_wait({}).error().code == ec::leader_not_available); // node 3 is about to report
  const bool refutes = GENERATE(false, true);
  report_committed(3, 2, 200, refutes ? 101 : 100);
  const auto decided = end_wait({});
  if (refutes) {
    CHECK(decided.error().code == ec::eligible_leader_not_available);
    return;
  }
  commit(decided.value().records);
  CHECK(log().leader == node_id{3});
  CHECK(image.losses().empty());
  CHECK(end_wait({}).error().code == ec::election_not_needed);
}

STALE_TEST("only an election that could not compare all logs casts doubt on what it passed over") {
  const auto doubts = [&](int32_t epoch, int64_t end) {
    return log().doubt.doubts_tail(leader_epoch{epoch}, {leader_epoch{epoch}, offset{end}});
  };
  SECTION("a failover") {
    commit(fence(node_id{1}, image));
    CHECK_FALSE(doubts(0, 700));
  }
  SECTION("all have reported") {
    restart_all({6, 6, 6});
    for (const int32_t id : {1, 2, 3})
      report(id, 2, 600);
    REQUIRE(look());
    CHECK_FALSE(doubts(2, 700));
  }
  SECTION("a replica outside the set was away") {
    ask(proposal({1, 2}));
    restart_all({6, 6, 0});
    for (const int32_t id : {1, 2})
      report(id, 2, 600);
    REQUIRE(look());
    CHECK(doubts(2, 700));
    CHECK_FALSE(doubts(1, 700)); // a failover had ended that epoch
    CHECK_FALSE(doubts(log().epoch.value(), 700));
    CHECK_FALSE(log().doubt.has_passed_over({leader_epoch{2}, offset{600}}));
    CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);

    const auto first = log().epoch.value();
    ask(proposal({1, 2}));
    restart_all({7, 7, 0});
    for (const int32_t id : {1, 2})
      report(id, first, 900);
    REQUIRE(look());
    CHECK(doubts(2, 700));
  }
}

STALE_TEST(
    "a user keeps the mark of its creation, whatever callers send, and a later one of its name has another") {
  const auto change = [&](user_change::action what) {
    ask(access_changed{{{.name = "app", .what = what, .created = 7}}});
    const auto* account = image.access()->account_of("User:app");
    return account != nullptr ? account->created : -1;
  };
  const auto first = change(user_change::action::create);
  CHECK(first == image.last().value());
  CHECK(change(user_change::action::put) == first);
  CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);
  change(user_change::action::remove);
  CHECK(change(user_change::action::create) > first);
}

STALE_TEST("a witness that lacks what another replica knows as committed does not lead") {
  restart_with_one_witness();
  report_committed(3, GENERATE(2, 3), 200, 101);
  CHECK_FALSE(look());
  SECTION("also when that replica goes down") {
    commit(fence(node_id{3}, image));
    back.erase(node_id{3});
  }
  SECTION("while it is up") {}
  CHECK_FALSE(look(instant{24h}));
  start(2, 6);
  report(2, 3, 300);
  REQUIRE(look(instant{24h}));
  CHECK(log().leader == node_id{2});
  CHECK(image.losses().empty());
}

STALE_TEST("when every witness is refuted, the best log leads and the loss is reported") {
  ask(proposal({1, 2}));
  restart_all({6, 6, 6});
  report(1, 2, 100);
  report(2, 2, 120);
  report_committed(3, 3, 200, 200);
  REQUIRE(look());
  CHECK(log().leader == node_id{3});
  CHECK(image.losses() == std::vector{records_lost{key, offset{200}}});
}

STALE_TEST("uncommitted records, and those of an older history, refute no witness") {
  restart_with_one_witness();
  SECTION("uncommitted") { report_committed(3, 2, 200, 100); }
  SECTION("given up by an unclean election") { report_committed(3, 1, 200, 200); }
  CHECK_FALSE(look());
  CHECK(look(instant{10min}));
  CHECK(image.losses().empty());
}

STALE_TEST("a single witness waits up to ten minutes for the report of a replica whose node is up") {
  restart_with_one_witness();
  CHECK_FALSE(look());
  CHECK_FALSE(look(instant{9min}));
  CHECK(look(instant{10min}));
}

STALE_TEST("a count of starts that has not grown makes the replica stale until it is in sync") {
  restart_all({5, 6, 6});
  CHECK(log().stale == nodes_of({1}));
  auto again = image.find_node(node_id{2})->registration;
  must(register_node(again, image, &back)); // its answer was lost
  CHECK(log().stale == nodes_of({1}));
  report(1, 3, 700); // an abandoned epoch
  report(2, 2, 600);
  report(3, 2, 600);
  REQUIRE(look());
  CHECK(log().leader == node_id{2});
  ask(proposal({1, 2}));
  CHECK(log().stale.empty());
}

STALE_TEST(
    "a stale replica without others leads after it has reported, with a possible loss and new producer ids") {
  const auto alone = topic_record(2, "alone", {{nodes_of({1})}});
  must(alone);
  key = {alone.topic, partition_id{0}};
  const auto unused = image.next_producer_id();
  start(1, 6);
  CHECK(image.find(key)->leader == node_id{1});
  CHECK(image.next_producer_id() == unused);
  start(1, 1);
  CHECK(image.find(key)->leader == node_id{-1});
  CHECK(image.next_producer_id().value() >= unused.value() + 1'000'000);
  said.hear({key, life(1), image.find(key)->epoch, 0, {}, false, log_tip{leader_epoch{0}, offset{40}}});
  REQUIRE(look());
  CHECK(image.find(key)->leader == node_id{1});
  CHECK(image.losses() == std::vector{records_lost{key, offset{40}}});
}

STALE_TEST("a replica that is no witness leads only if it continues the best witness") {
  restart_all({5, 6, 6});
  report(2, 2, 600, false, 100);
  report(3, 0, 0, true);
  auto start = GENERATE(100, 0);
  report(1, 2, 700, false, start);
  REQUIRE(look());
  CHECK(log().leader == node_id{start == 100 ? 1 : 2}); // it must not bring deleted records back
}

STALE_TEST("without a witness all replicas are awaited, and the possible loss is reported until it is "
           "acknowledged") {
  restart_all({5, 4, 0});
  report(1, 0, 300);
  report(2, 0, 200);
  CHECK_FALSE(look());
  CHECK_FALSE(look(instant{24h}));
  start(3, 5);
  report(3, 0, 400);
  REQUIRE(look());
  CHECK(log().leader == node_id{3});
  CHECK(image.losses() == std::vector{records_lost{key, offset{400}}});
  CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);
  ask(acknowledge_recovery_request{});
  CHECK(image.losses().empty());
}

STALE_TEST("folders that were never made are no loss") {
  restart_all({6, 6, 6});
  for (int32_t id : {1, 2, 3})
    report(id, -1, 0, true);
  REQUIRE(look());
  CHECK(image.losses().empty());
}

STALE_TEST("beside a stale replica, only a witness proves that a log was empty") {
  ask(proposal({1, 2}));
  restart_all({5, 6, 6});
  const bool folder_lost = GENERATE(false, true); // never made, or removed with its records
  report(1, -1, 0, true);
  report(2, -1, 0, folder_lost);
  report(3, -1, 0); // it is not eligible, so it may have missed every record
  REQUIRE(look());
  CHECK(image.losses()
        == (folder_lost ? std::vector{records_lost{key, offset{0}}} : std::vector<records_lost>{}));
}

STALE_TEST("a loss is recorded once, and goes with its topic") {
  records_lost loss{key, offset{300}, offset{600}, node_id{3}};
  CHECK(ask(record_loss_request{loss}).records.size() == 1);
  CHECK(ask(record_loss_request{loss}).records.empty());
  ask(delete_topic_request{"log", std::nullopt});
  CHECK(image.losses().empty());
  CHECK(ask(record_loss_request{loss}).refused.code == ec::unknown_topic_id);
}

STALE_TEST("a report with an impossible epoch is refused") {
  restart_all({6, 6, 6});
  CHECK(stand(1, INT32_MAX, 1).refused.code == ec::invalid_argument);
}

STALE_TEST("the failure of a replica outside the set ends the epoch, so that no open proposal admits it") {
  ask(proposal({1, 2}));
  auto admits = proposal({1, 2, 3});
  ask(replica_failed_request{key, life(3), "damaged"});
  CHECK(ask(admits).refused.code == ec::fenced_leader_epoch);
  CHECK(log().isr == nodes_of({1, 2}));
}

STALE_TEST(
    "a node with a full disk leaves the sets that can spare it, and leads again only when it is not low") {
  ask(mark_disk_request{life(1), true, true});
  REQUIRE(look());
  CHECK(log().leader == node_id{2});
  CHECK(log().isr == nodes_of({2, 3}));
  ask(mark_disk_request{life(2), true, true});
  CHECK_FALSE(look());
  ask(mark_disk_request{life(2), false, false});
  ask(mark_disk_request{life(1), true, false});
  ask(proposal({1, 2, 3}));
  CHECK_FALSE(look());
  CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);
  ask(mark_disk_request{life(1), false, false});
  REQUIRE(look());
  CHECK(log().leader == node_id{1});
}

STALE_TEST("the mark of a diverged node ends with its next registration") {
  ask(mark_diverged_request{node_id{3}});
  CHECK(image.find_node(node_id{3})->marks.diverged);
  start(3, 6);
  CHECK_FALSE(image.find_node(node_id{3})->marks.diverged);
}

TEST_CASE("hosting: a disk is full below the reserve, and low below twice that and for an hour after",
          "[protocol][hosting]") {
  disk_watch watch{800};
  const node_marks well{}, low{true, false}, full{true, true};
  CHECK_FALSE(watch.check(1600, false, well, {}));
  CHECK_FALSE(watch.check(std::nullopt, false, low, {}));
  CHECK(watch.check(1599, false, well, {}) == low);
  CHECK(watch.check(799, false, low, {}) == full);
  CHECK(watch.check(5000, true, well, {}) == full);
  CHECK_FALSE(watch.check(850, false, full, {}));
  CHECK(watch.check(5000, false, full, {}) == low);
  CHECK_FALSE(watch.check(5000, false, low, instant{59min}));
  CHECK(watch.check(5000, false, low, instant{60min}) == well);
}
