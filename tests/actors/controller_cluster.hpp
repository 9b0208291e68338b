// Several controllers with disks of their own, joined by links that a test makes and breaks: one thread, virtual time.
#pragma once

#include "actors/controller/controller.hpp"
#include "actors/peer/peer_spawner.hpp"
#include "actors/type_ids.hpp"
#include "schema/feature_level.hpp"
#include "schema/seams/random.hpp"
#include "simulations/disk/sim_disk.hpp"
#include "tests/support/answers.hpp"
#include "tests/support/deterministic_system.hpp"

#include <caf/send.hpp>
#include <catch2/catch.hpp>

#include <list>

namespace pessoa::actors {

using test::answers;
using test::listen;

struct cluster_fixture : test::deterministic_system {
  struct letter {
    int to;
    ptr<peer_word> word;
  };
  struct post_office final : peer_sender {
    cluster_fixture* all = nullptr;
    int from = 0;
    void send(node_id to, peer::message what) override { all->send(from, to.value(), std::move(what)); }
    void set_address(node_id, const std::string&) override {}
  };
  struct life {
    environment env;
    actor_counters counters;
    post_office peers;
    std::unique_ptr<persistence::commit_service> commits;
    controller_actor controller;
    broker_actor broker;
    std::optional<peer_spawner> links;
    std::map<int, uint64_t> linked_to; // the process of each other node; 0: none
    protocol::metadata_image told;     // by the controller, to the broker
  };
  struct place {
    explicit place(uint64_t seed) : random{seed} {}
    seeded_random random;
    sim::sim_disk disk{random};
    uint64_t process = 0;
    std::unique_ptr<life> now;
  };

  cluster_id cluster{{42}};
  std::map<int, std::unique_ptr<place>> places;
  std::list<letter> letters;
  std::vector<std::string> fatal;
  uint64_t generation = 0;
  uint64_t snapshot_bytes = 4u << 20; // of the metadata log between two snapshots
  bool cuts_log = true;
  std::function<void(const peer::message&)> on_send; // may be empty

  ~cluster_fixture() {
    for (auto& [id, at] : places)
      kill(id);
  }

  static directory_id directory_of(int id) { return directory_id{{static_cast<uint8_t>(id)}}; }
  peer_identity identity(int id) { return {node_id{id}, places.at(id)->process, generation}; }
  bool alive(int id) const { return places.at(id)->now != nullptr; }
  life& at(int id) { return *places.at(id)->now; }

  void send(int from, int to, peer::message what) {
    if (on_send) on_send(what);
    if (!places.contains(to) || !alive(to) || cut.contains({std::min(from, to), std::max(from, to)})) return;
    letters.push_back({to, std::make_shared<peer_word>(peer_word{identity(from), std::move(what)})});
  }

  void start(int id) {
    auto& here = *places.try_emplace(id, std::make_unique<place>(id)).first->second;
    here.process = ++generation;
    here.now = std::make_unique<life>();
    auto& env = here.now->env;
    here.now->peers.all = this;
    here.now->peers.from = id;
    here.now->commits =
        persistence::commit_service::open(here.disk.env(), "journal", pool, time, {.reserve_bytes = 0})
            .value();
    env.time = &time;
    env.random = &here.random;
    env.reads = &pool;
    env.commits = here.now->commits.get();
    env.log = &log_lines;
    env.counters = &here.now->counters;
    env.peers = &here.now->peers;
    env.self = node_id{id};
    env.directory = directory_of(id);
    env.process = here.process;
    env.metadata_snapshot_bytes = snapshot_bytes;
    env.fatal = [this](const std::string& what) { fatal.push_back(what); };
    here.now->broker =
        sys.spawn([told = &here.now->told](broker_actor::pointer) -> broker_actor::behavior_type {
          return {
              [told](const ptr<metadata_committed>& m) {
                if (m->state) *told = *m->state;
                for (auto& record : m->records)
                  told->apply(record, told->last() + 1).value();
                REQUIRE(told->last() == m->last);
              },
              [](const ptr<index_wait>&) { FAIL("unexpected"); },
              [](const ptr<all_ready_wait>&) { FAIL("unexpected"); },
              [](const ptr<partition_leading>&) { FAIL("unexpected"); },
              [](const ptr<replica_failed>&) { FAIL("unexpected"); },
              [](const ptr<replica_released>&) { FAIL("unexpected"); },
              [](disk_atom) {},
              [](make_room_atom) {},
              [](const ptr<peer_linked>&) {},
              [](const ptr<worker_command>&) { FAIL("unexpected"); },
              [](const ptr<loss_acceptance>&) { FAIL("unexpected"); },
              [](const ptr<broker_leave>&) { FAIL("unexpected"); },
              [](const ptr<broker_stop>&) { FAIL("unexpected"); },
              [](const ptr<log_opened>&) { FAIL("unexpected"); },
              [](const ptr<replica_gone>&) { FAIL("unexpected"); },
              [](const ptr<replica_rebuilt>&) { FAIL("unexpected"); },
              [](const ptr<leftovers_found>&) { FAIL("unexpected"); },
              [](const ptr<failure_reported>&) { FAIL("unexpected"); },
              [](scrub_atom) { FAIL("unexpected"); },
              [](const ptr<replica_wanted>&) { FAIL("unexpected"); },
              [](roles_atom) { FAIL("unexpected"); },
              [](poll_atom) { FAIL("unexpected"); },
              [](upkeep_atom) { FAIL("unexpected"); },
              [](tick_atom) { FAIL("unexpected"); },
          };
        });
    persistence::recovery_report report;
    auto opened = open_metadata_log(here.disk.env(), "metadata", *here.now->commits, false, report,
                                    {env.metadata_snapshot_bytes, cuts_log});
    if (!opened) FAIL(to_string(opened.error()));
    here.now->controller = sys.spawn(controller, &env, std::make_shared<metadata_log>(std::move(*opened)),
                                     std::make_shared<cluster_created>(cluster_created{cluster, ""}));
    caf::anon_send(here.now->controller, here.now->broker);
    here.now->links.emplace(&env, here.now->controller, here.now->broker);
    for (auto& [other, place] : places)
      if (other != id && place->now) tell_link(id, other, true);
    settle();
  }
  // Both ends hear of it.
  void tell_link(int a, int b, bool up) {
    ++generation;
    for (auto [self, other] : {std::pair{a, b}, std::pair{b, a}}) {
      if (!alive(self)) continue;
      auto& links = *at(self).links;
      // As real links do, when the end of a process has not been reported before its successor connects.
      auto before = std::exchange(at(self).linked_to[other], up ? places.at(other)->process : 0);
      if (up && before != 0 && before != places.at(other)->process)
        links.link_changed(
            {{node_id{other}, before, generation}, directory_of(other), false, "it was replaced"});
      links.link_changed({identity(other), directory_of(other), up, up ? "" : "the test said so"});
    }
  }
  void set_cut(int a, int b, bool now_cut) {
    if (now_cut)
      cut.insert({std::min(a, b), std::max(a, b)});
    else
      cut.erase({std::min(a, b), std::max(a, b)});
    tell_link(a, b, !now_cut);
    settle();
  }
  void kill(int id) {
    if (!alive(id)) return;
    auto ended = std::move(places.at(id)->now);
    caf::anon_send_exit(ended->controller, caf::exit_reason::kill);
    caf::anon_send_exit(ended->broker, caf::exit_reason::kill);
    run();
    ended->links.reset();
    ended->controller = nullptr;
    ended->broker = nullptr;
    std::erase_if(letters, [&](auto& one) { return one.to == id; });
    while (run() + pool.run() > 0) {
    }
    ended.reset();
    places.at(id)->disk.crash(sim::crash_kind::kill);
  }
  // The process dies, and the others hear of it at once.
  void crash(int id) {
    kill(id);
    for (auto& [other, place] : places)
      if (place->now) tell_link(other, id, false);
    settle();
  }

  void settle() {
    for (bool more = true; more;) {
      more = run() + pool.run() > 0;
      while (!letters.empty()) {
        auto next = std::move(letters.front());
        letters.pop_front();
        if (alive(next.to)) caf::anon_send(at(next.to).controller, next.word);
        more = true;
      }
    }
  }
  void pass(std::chrono::milliseconds span) {
    for (; span.count() > 0; span -= std::chrono::milliseconds{10}) {
      deterministic_system::pass(std::chrono::milliseconds{10});
      settle();
    }
  }
  // How long it took.
  template <class Condition>
  std::chrono::milliseconds until(Condition holds,
                                  std::chrono::milliseconds at_most = std::chrono::seconds{15}) {
    std::chrono::milliseconds passed{0};
    for (; !holds(); passed += std::chrono::milliseconds{10}) {
      if (passed >= at_most) {
        for (auto& line : log_lines.lines)
          UNSCOPED_INFO(line);
        FAIL("it does not come");
      }
      pass(std::chrono::milliseconds{10});
    }
    return passed;
  }

  answers<controller_outcome> post(int id, controller_request what) {
    auto [answer, reply] = listen<controller_outcome>();
    auto command = std::make_shared<controller_command>();
    command->what = std::move(what);
    command->reply = std::move(reply);
    caf::anon_send(at(id).controller, std::move(command));
    return answer;
  }
  answers<controller_outcome> ask(int id, controller_request what) {
    auto answer = post(id, std::move(what));
    settle();
    return answer;
  }
  answers<controller_outcome> enter(int id) {
    node_registered self;
    self.node = node_id{id};
    self.directory = directory_of(id);
    self.rpc = "127.0.0.1:" + std::to_string(10'000 + id);
    self.process = places.at(id)->process;
    self.feature_level = newest_feature_level;
    return ask(id, register_node_request{self});
  }
  answers<controller_outcome> create(int id, const std::string& name) {
    create_topic_request request;
    request.name = name;
    return ask(id, request);
  }
  static bool done(const answers<controller_outcome>& answer) {
    return !answer->empty() && answer->front().ok();
  }

  int leader() {
    int found = 0;
    for (auto& [id, place] : places)
      if (place->now && place->now->env.metadata_leader.load() == node_id{id}) {
        if (found != 0) return 0;
        found = id;
      }
    return found;
  }
  void begin(int nodes) {
    for (int id = 1; id <= nodes; ++id) {
      start(id);
      auto entered = enter(id);
      until([&] { return done(entered); });
    }
    if (nodes >= 3)
      until([&] { return at(1).told.voters().voters.size() == 3 && at(1).told.voters().leaving.empty(); });
    pass(std::chrono::milliseconds{100});
  }
  void check_all_equal() {
    for (auto& [id, place] : places)
      if (place->now) {
        INFO("node " << id);
        CHECK(place->now->told.digest() == at(leader()).told.digest());
      }
    CHECK(fatal.empty());
  }

  std::set<std::pair<int, int>> cut;
};

using std::chrono::milliseconds;
using std::chrono::seconds;

} // namespace pessoa::actors

#define CLUSTER_TEST(name)                                                                                   \
  TEST_CASE_METHOD(cluster_fixture, "controllers: " name, "[actors][controller][cluster]")
