// A coordinator of consumer groups beside a real leader, on a log in memory and a table on a simulated disk.
#include "actors/group/group_coordinator.hpp"
#include "actors/member/member.hpp"
#include "actors/replica/replica.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "simulations/disk/sim_disk.hpp"
#include "tests/support/answers.hpp"
#include "tests/support/deterministic_system.hpp"
#include "tests/support/manual_commits.hpp"
#include "tests/support/memory_log.hpp"

#include <caf/send.hpp>
#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::actors;
using namespace std::chrono_literals;

namespace {

using test::answers;
using test::listen;
using answer = answers<protocol::group_answer>;

struct coordinator_fixture : test::deterministic_system {
  seeded_random random{1};
  sim::sim_disk disk{random};
  test::manual_commits commits;
  actor_counters counters;
  routing_table routes;
  environment env;
  partition_key key{topic_id{topic_id::bytes_type{1}}, partition_id{0}};
  partition_key read{topic_id{topic_id::bytes_type{2}}, partition_id{0}};
  int logs_alive = 0;
  test::memory_log* log = nullptr;
  leader_actor leader;
  broker_actor broker;
  replica_actor replica_of_it;
  group_coordinator_actor subject;

  coordinator_fixture() {
    env.time = &time;
    env.reads = &pool;
    env.commits = &commits;
    env.log = &log_lines;
    env.counters = &counters;
    env.routes = &routes;
    env.disk = &disk.env();
    env.table_path = [](const partition_key&) { return "tables/t"; };
    env.fatal = [](const std::string& what) { FAIL(what); };
    broker = sys.spawn([this](broker_actor::pointer) -> broker_actor::behavior_type {
      return {
          [](const ptr<metadata_committed>&) {},
          [](const ptr<index_wait>&) {},
          [](const ptr<all_ready_wait>&) {},
          [this](const ptr<partition_leading>& m) { leader = m->partition; },
          [](const ptr<replica_failed>&) {},
          [](const ptr<replica_released>&) {},
          [](disk_atom) {},
          [](make_room_atom) {},
          [](const ptr<peer_linked>&) {},
          [](const ptr<worker_command>&) {},
          [](const ptr<loss_acceptance>&) {},
          [](const ptr<broker_leave>&) {},
          [](const ptr<broker_stop>&) {},
          [](const ptr<log_opened>&) {},
          [](const ptr<replica_gone>&) {},
          [](const ptr<replica_rebuilt>&) {},
          [](const ptr<leftovers_found>&) {},
          [](const ptr<failure_reported>&) {},
          [](scrub_atom) {},
          [](const ptr<replica_wanted>&) {},
          [](roles_atom) {},
          [](poll_atom) {},
          [](upkeep_atom) {},
          [](tick_atom) {},
      };
    });
    auto owned = std::make_unique<test::memory_log>(key, &logs_alive);
    log = owned.get();
    auto box = std::make_shared<std::unique_ptr<persistence::partition_log>>(std::move(owned));
    replica_of_it = sys.spawn(replica, &env, broker, box, topic_config{});
    role_command role;
    role.has_table = true;
    role.state.leader = env.self;
    role.state.epoch = leader_epoch{1};
    caf::anon_send(replica_of_it, std::make_shared<role_command>(std::move(role)));
    run();
    begin();
  }
  ~coordinator_fixture() {
    for (auto& who : {caf::actor_cast<caf::actor>(subject), caf::actor_cast<caf::actor>(replica_of_it),
                      caf::actor_cast<caf::actor>(leader), caf::actor_cast<caf::actor>(broker)})
      caf::anon_send_exit(who, caf::exit_reason::kill);
    subject = nullptr;
    leader = nullptr;
    replica_of_it = nullptr;
    broker = nullptr;
    settle();
    commits.waiting.clear();
    settle();
  }

  // Another life of the coordinator.
  void begin() {
    if (subject != nullptr) caf::anon_send(subject, retire_atom::value);
    subject = sys.spawn(group_coordinator,
                        group_coordinator_options{&env, key, leader_epoch{1}, leader, replica_of_it});
    finish();
  }
  // All that can happen now, the disk included.
  void finish() {
    for (settle(); !commits.waiting.empty(); settle())
      commits.finish_all();
  }

  answer ask(protocol::group_request what, const member_actor& native_member = {}) {
    auto [heard, reply] = listen<protocol::group_answer>();
    auto command = std::make_shared<group_command>();
    command->what = std::move(what);
    command->reply = reply;
    command->member = native_member;
    command->native = native_member != nullptr;
    command->connection = command->native ? native_member.id() : 0;
    caf::anon_send(subject, std::move(command));
    settle();
    return heard;
  }
  answer commit(int64_t next, const std::string& group = "g") {
    return ask(protocol::commit_offsets{group, -1, {}, {{read, "t", offset{next}, no_epoch, ""}}});
  }
  int64_t committed(const std::string& group = "g") {
    auto heard = ask(protocol::fetch_offsets{group, std::vector{read}});
    finish();
    REQUIRE(heard->size() == 1);
    REQUIRE(heard->front().ok());
    return std::get<protocol::offsets_fetched>(*heard->front()).offsets.at(0).next.value();
  }
  static bool done(const answer& heard) {
    return heard->size() == 1 && heard->front().ok()
           && std::get<protocol::offsets_committed>(*heard->front()).offsets.at(0)
                  == protocol::group_error::none;
  }
};

} // namespace

TEST_CASE_METHOD(coordinator_fixture, "group coordinator: a commit is answered when the disk has it",
                 "[groups]") {
  auto heard = commit(5);
  CHECK(heard->empty());
  finish();
  CHECK(done(heard));
  CHECK(committed() == 5);
}

TEST_CASE_METHOD(coordinator_fixture, "group coordinator: the next one reads what was committed",
                 "[groups]") {
  for (int i = 0; i < 30; ++i)
    commit(i, "g" + std::to_string(i % 3));
  finish();
  begin();
  CHECK(committed("g2") == 29);
  CHECK(committed("g0") == 27);
}

TEST_CASE_METHOD(coordinator_fixture, "group coordinator: what the log refuses was never there", "[groups]") {
  commit(5);
  finish();
  auto refused = commit(6);
  commits.refuse({ec::disk_full, "the disk is full"});
  settle();
  REQUIRE(refused->size() == 1);
  CHECK(refused->front().error().code == ec::overloaded); // clients ask again
  CHECK(commit(7)->front().error().code == ec::overloaded);
  pass(1s);
  finish();
  CHECK(committed() == 5);
  auto again = commit(6);
  finish();
  CHECK(done(again));
}

TEST_CASE_METHOD(coordinator_fixture, "group coordinator: with its epoch it ends, and nobody waits for ever",
                 "[groups]") {
  auto waits = commit(5);
  caf::anon_send(subject, retire_atom::value);
  settle();
  REQUIRE(waits->size() == 1);
  CHECK(waits->front().error().code == ec::not_leader);
  CHECK(commit(6)->front().error().code == ec::not_leader);
}

TEST_CASE_METHOD(coordinator_fixture, "group coordinator: its log stays as long as what it says",
                 "[groups]") {
  env.coordinator_log_records = 50;
  for (int i = 0; i < 200; ++i) {
    commit(i, "g" + std::to_string(i % 7));
    finish();
  }
  CHECK(log->log_start() == offset{0});
  caf::anon_send(subject, upkeep_atom::value);
  finish();
  pass(1s);
  finish();
  CHECK(log->log_start() >= offset{200});
  CHECK(log->log_end() - log->log_start() < 20);
  begin();
  for (int i = 193; i < 200; ++i)
    CHECK(committed("g" + std::to_string(i % 7)) == i);
}

TEST_CASE_METHOD(coordinator_fixture,
                 "group coordinator: an idle table is closed, and opened by the next request", "[groups]") {
  CHECK(disk.names_in("tables").empty());
  commit(5);
  finish();
  pass(1s);
  finish();
  CHECK_FALSE(disk.open_files().empty());
  for (int i = 0; i < 2; ++i) {
    caf::anon_send(replica_of_it, upkeep_atom::value);
    finish();
  }
  CHECK(disk.open_files().empty());
  CHECK(committed() == 5);
}

TEST_CASE_METHOD(coordinator_fixture,
                 "group coordinator: a table that fails is rebuilt, and no commit is lost", "[groups]") {
  auto heard = commit(5);
  finish();
  REQUIRE(done(heard));
  disk.faults().inject({sim::disk_operation::write, sim::disk_fault::error, 1, 1, ""});
  CHECK(commit(6)->at(0).error().code == ec::overloaded);
  pass(1s);
  finish();
  CHECK(committed() == 5);
}

TEST_CASE_METHOD(coordinator_fixture,
                 "supervision: the end of a member actor starts its grace period, then a rebalance",
                 "[groups][supervision]") {
  env.groups.first_join_delay = 100ms;
  int pushes = 0;
  auto stays = sys.spawn(connected_member, member_options{&env, [&] { ++pushes; }});
  auto goes = sys.spawn(connected_member, member_options{&env, [] {}});
  auto join = [&](const member_actor& actor, const std::string& id) {
    protocol::join_group request;
    request.group = "g";
    request.who.member = id;
    request.session_timeout = 6s;
    request.rebalance_timeout = 60s;
    request.protocol_type = "consumer";
    request.protocols = {{"range", ""}};
    return ask(request, actor);
  };
  auto joined = [&](const answer& heard) {
    finish();
    REQUIRE(heard->size() == 1);
    return std::get<protocol::group_joined>(heard->front().value());
  };
  auto sync = [&](const member_actor& actor, const protocol::group_joined& as) {
    protocol::sync_group request;
    request.group = "g";
    request.generation = as.generation;
    request.who.member = as.member;
    ask(request, actor);
    finish();
  };
  auto first = join(stays, ""), second = join(goes, "");
  pass(1s);
  auto stayer = joined(first);
  REQUIRE(stayer.members.size() == 2);
  sync(stays, stayer);
  sync(goes, joined(second));
  pushes = 0;

  pass(20s); // without a heartbeat: their actors keep the sessions alive
  finish();
  CHECK(pushes == 0);

  caf::anon_send_exit(goes, caf::exit_reason::kill);
  settle();
  pass(5s);
  CHECK(pushes == 0);
  pass(2s);
  CHECK(pushes == 1);
  auto alone = joined(join(stays, stayer.member));
  CHECK(alone.generation == stayer.generation + 1);
  CHECK(alone.members.size() == 1);
  caf::anon_send_exit(stays, caf::exit_reason::kill);
  settle();
}
