// Three nodes keep one partition: real replica and leader actors on real logs of a simulated disk, stepped message by message.
// Between them stands a network of one line per node, and a controller that a test plays.
#include "actors/replica/replica.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "simulations/disk/sim_disk.hpp"
#include "tests/support/answers.hpp"
#include "tests/support/deterministic_system.hpp"
#include "tests/support/keyed_records.hpp"
#include "tests/support/manual_commits.hpp"

#include <caf/send.hpp>
#include <catch2/catch.hpp>

#include <set>

using namespace pessoa;
using namespace pessoa::actors;
using namespace std::chrono_literals;

namespace {

using test::answers;
using test::listen;

struct cluster_fixture : test::deterministic_system {
  struct node;
  // The links between nodes: to the leader what is for a leader, to the replica the rest.
  struct link final : peer_sender {
    cluster_fixture* cluster = nullptr;
    node_id from;
    void send(node_id to, peer::message what) override { cluster->carry(from, to, std::move(what)); }
    void set_address(node_id, const std::string&) override {}
  };
  struct node {
    node_id id;
    environment env;
    routing_table routes;
    link peers;
    incarnation life;
    replica_actor replica;
    leader_actor leader;
    broker_actor broker;
    persistence::partition_log* log = nullptr; // the replica's or the loan's
    bool cut_off = false;
  };

  seeded_random random{7};
  sim::sim_disk disk{random};
  test::manual_commits commits;
  actor_counters counters;
  partition_key key{topic_id{topic_id::bytes_type{1}}, partition_id{0}};
  std::array<node, 3> nodes;
  protocol::partition_state partition;
  topic_config config;
  std::vector<replica_failed> failures;
  int64_t next_life = 1;

  explicit cluster_fixture(topic_config settings = {}) : config(settings) {
    disk.env().create_directories("data").value();
    partition.min_in_sync = 2;
    for (int i = 0; i < 3; ++i) {
      auto& n = nodes[static_cast<size_t>(i)];
      n.id = node_id{i + 1};
      partition.replicas.push_back(n.id);
      partition.isr.push_back(n.id);
      n.peers.cluster = this;
      n.peers.from = n.id;
      n.env.self = n.id;
      n.env.time = &time;
      n.env.random = &random;
      n.env.reads = &pool;
      n.env.commits = &commits;
      n.env.log = &log_lines;
      n.env.routes = &n.routes;
      n.env.counters = &counters;
      n.env.peers = &n.peers;
      n.env.fatal = [](const std::string& what) { FAIL(what); };
      n.env.ask_controller = [this](std::shared_ptr<controller_command> command) { decide(*command); };
      start(n.id);
    }
    elect(node_id{1}, partition.isr);
  }
  ~cluster_fixture() {
    for (auto& n : nodes)
      kill(n.id);
    settle();
  }

  node& at(node_id id) { return nodes[static_cast<size_t>(id.value() - 1)]; }
  [[nodiscard]] std::string directory(node_id id) const { return "data/" + std::to_string(id.value()); }

  // -- processes ---
  void start(node_id id) {
    auto& n = at(id);
    n.life = incarnation{next_life++};
    n.broker = sys.spawn([this, id](broker_actor::pointer) -> broker_actor::behavior_type {
      return {
          [](const ptr<metadata_committed>&) { FAIL("unexpected"); },
          [](const ptr<index_wait>&) { FAIL("unexpected"); },
          [](const ptr<all_ready_wait>&) { FAIL("unexpected"); },
          [this, id](const ptr<partition_leading>& m) { at(id).leader = m->partition; },
          [this](const ptr<replica_failed>& m) { failures.push_back(*m); },
          [](const ptr<replica_released>&) { FAIL("unexpected"); },
          [](disk_atom) {},
          [](make_room_atom) {},
          [](const ptr<peer_linked>&) { FAIL("unexpected"); },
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
    auto opened = persistence::partition_log::open(disk.env(), directory(id), key,
                                                   at(id).env.logs.with(config), false, {}, report);
    REQUIRE(opened.ok());
    n.log = opened->get();
    auto box = std::make_shared<std::unique_ptr<persistence::partition_log>>(std::move(*opened));
    n.replica = sys.spawn(replica, &n.env, n.broker, box, config);
    run();
  }
  void kill(node_id id) {
    auto& n = at(id);
    for (auto actor : {caf::actor_cast<caf::actor>(n.replica), caf::actor_cast<caf::actor>(n.leader),
                       caf::actor_cast<caf::actor>(n.broker)})
      if (actor) caf::anon_send_exit(actor, caf::exit_reason::kill);
    n.replica = nullptr;
    n.leader = nullptr;
    n.broker = nullptr;
    n.log = nullptr;
    settle();
    commits.finish_all();
    settle();
  }

  // -- the controller ---
  void elect(node_id leader, std::vector<node_id> in_sync) {
    partition.leader = leader;
    ++partition.epoch;
    partition.isr = std::move(in_sync);
    tell();
  }
  void tell() {
    ++partition.partition_epoch;
    for (auto& n : nodes)
      tell(n.id);
  }
  void tell(node_id id) {
    role_command role{partition, {}};
    for (auto& n : nodes)
      if (n.replica) role.lives[n.id] = n.life;
    partition_route route;
    route.leader = partition.leader;
    route.isr = partition.isr;
    auto topic = std::make_shared<topic_route>();
    topic->partitions = snapshot_vector<partition_route>{std::vector{route}};
    auto snapshot = std::make_shared<routing_snapshot>();
    snapshot->topics.insert_or_assign(key.topic, topic);
    at(id).routes.publish(snapshot);
    if (at(id).replica) caf::anon_send(at(id).replica, std::make_shared<role_command>(std::move(role)));
  }
  void decide(controller_command& command) {
    auto& wanted = std::get<change_in_sync_request>(command.what);
    if (wanted.epoch != partition.epoch || wanted.partition_epoch != partition.partition_epoch)
      return command.reply->answer(error{ec::fenced_leader_epoch, "stale"});
    partition.isr.clear();
    for (auto& member : wanted.isr)
      partition.isr.push_back(member.node);
    tell();
    command.reply->answer(controller_outcome{});
  }

  // -- the network ---
  void carry(node_id from, node_id to, peer::message what) {
    if (at(from).cut_off || at(to).cut_off || !at(to).replica) return;
    auto word = std::make_shared<peer_word>();
    word->from = {from, static_cast<uint64_t>(at(from).life.value()), 1};
    auto& message = std::get<peer::replica_message>(what);
    auto* fetch = std::get_if<peer::replica_fetch>(&message);
    const bool for_leader = fetch != nullptr || std::holds_alternative<peer::replica_progress>(message);
    if (fetch != nullptr && !at(to).leader)
      return carry(to, from,
                   peer::replica_message{peer::replica_refused{fetch->key, fetch->epoch, fetch->life}});
    word->what = std::move(what);
    if (!for_leader)
      caf::anon_send(at(to).replica, std::move(word));
    else if (at(to).leader)
      caf::anon_send(at(to).leader, std::move(word));
  }

  // Everything that can happen without a long wait.
  void work() {
    for (int i = 0; i < 40; ++i) {
      settle();
      commits.finish_all();
      settle();
      pass(50ms);
    }
  }
  answers<protocol::produced> produce(node_id to, std::string_view value,
                                      protocol::acks level = protocol::acks::all) {
    return produce(to, std::vector<record_view>{{time.wall(), std::nullopt, as_bytes(value), {}}}, level);
  }
  answers<protocol::produced> produce(node_id to, const std::vector<record_view>& records,
                                      protocol::acks level = protocol::acks::all) {
    batch_builder builder;
    for (auto& record : records)
      builder.add(record);
    auto batch = builder.finish();
    auto [heard, reply] = listen<protocol::produced>();
    auto command = std::make_shared<produce_command>();
    command->facts = validate_batch(batch, {}).value();
    command->batch = std::shared_ptr<uint8_t[]>(new uint8_t[batch.size()]);
    std::memcpy(command->batch.get(), batch.data(), batch.size());
    command->level = level;
    command->deadline = time.now() + 30s;
    command->reply = std::move(reply);
    REQUIRE(at(to).leader);
    caf::anon_send(at(to).leader, std::move(command));
    run();
    return heard;
  }
  // The values in a node's log.
  std::vector<std::string> records(node_id id) {
    auto& log = *at(id).log;
    std::vector<std::string> out;
    for (auto o = log.log_start(); o < log.log_end();) {
      auto got = log.read(o, log.log_end(), 1).value();
      auto reader = batch_reader::open(got.data).value();
      while (auto record = reader.next().value())
        out.emplace_back(as_text(record->record.value.value()));
      o = got.next;
    }
    return out;
  }
  static bool done(const answers<protocol::produced>& heard) {
    return heard->size() == 1 && heard->front().ok();
  }
};

// Keeps the newest record of each key, in small segments.
struct compacted_cluster : cluster_fixture {
  std::map<std::string, std::pair<int64_t, std::optional<std::string>>>
      newest; // offset and value of each key

  compacted_cluster() : cluster_fixture(compacting()) { work(); }

  static topic_config compacting() {
    topic_config config;
    config.cleanup = cleanup_policy::compact;
    config.min_cleanable_dirty_ratio = 0;
    config.delete_retention_ms = 0;
    config.segment_bytes = 1000;
    return config;
  }
  void put(node_id leader, const std::string& name, const std::optional<std::string>& value) {
    record_view record{time.wall(), as_bytes(name), std::nullopt, {}};
    if (value) record.value = as_bytes(*value);
    auto heard = produce(leader, std::vector<record_view>{record});
    settle();
    commits.finish_all();
    settle();
    commits.finish_all();
    settle();
    REQUIRE(done(heard));
    newest[name] = {heard->front()->base.value(), value};
  }
  void put(node_id leader, int from, int count) {
    for (int i = from; i < from + count; ++i)
      put(leader, std::to_string(i % 5), "value " + std::to_string(i));
  }
  // The time of some rounds.
  void compact() {
    for (int i = 0; i < 3; ++i) {
      for (auto& n : nodes)
        if (n.replica) caf::anon_send(n.replica, upkeep_atom::value);
      work();
    }
  }
  std::map<int64_t, test::keyed_record> content(node_id id) {
    std::map<int64_t, test::keyed_record> out;
    auto& log = *at(id).log;
    for (auto o = log.log_start(); o < log.log_end();) {
      auto got = log.read(o, log.log_end(), 1).value();
      test::add_records(got.data, out);
      o = got.next;
    }
    return out;
  }
  void must_hold_the_newest(node_id id) {
    auto found = content(id);
    for (auto& [name, last] : newest) {
      INFO("key " << name << " on node " << id);
      if (auto there = found.find(last.first); there != found.end()) {
        REQUIRE(there->second == test::keyed_record{name, last.second});
        continue;
      }
      REQUIRE_FALSE(last.second); // only a deletion may go, and then nothing that it hid is left
      for (auto& [o, record] : found)
        REQUIRE(record.key != name);
    }
  }
};

using names = std::vector<std::string>;

} // namespace

TEST_CASE_METHOD(cluster_fixture,
                 "replication: what was acknowledged survives its leader, and the old leader follows",
                 "[actors][replication]") {
  work();
  auto first = produce(node_id{1}, "a");
  commits.finish_all();
  CHECK(first->empty()); // on one disk only
  work();
  REQUIRE(done(first));
  CHECK(records(node_id{2}) == names{"a"});
  // The next one reaches nobody else.
  at(node_id{1}).cut_off = true;
  auto lost = produce(node_id{1}, "lost");
  settle();
  commits.finish_all();
  settle();
  CHECK(lost->empty());
  CHECK(records(node_id{1}) == names{"a", "lost"});
  kill(node_id{1});
  elect(node_id{3}, {node_id{2}, node_id{3}});
  work();
  auto second = produce(node_id{3}, "b");
  work();
  REQUIRE(done(second));
  CHECK(second->front()->base == offset{1});

  at(node_id{1}).cut_off = false;
  start(node_id{1});
  tell();
  work();
  CHECK(records(node_id{1}) == names{"a", "b"});
  CHECK(records(node_id{2}) == names{"a", "b"});
  CHECK(partition.isr.size() == 3); // and counts again
  CHECK(failures.empty());
}

TEST_CASE_METHOD(cluster_fixture,
                 "replication: a leader that loses its followers says so, and goes on when one returns",
                 "[actors][replication]") {
  work();
  kill(node_id{2});
  kill(node_id{3});
  auto waits = produce(node_id{1}, "a");
  work();
  CHECK(waits->empty());
  for (int i = 0; i < 12; ++i) {
    pass(1s);
    work();
  }
  CHECK(partition.isr == std::vector<node_id>{node_id{1}});
  auto refused = produce(node_id{1}, "b");
  REQUIRE(refused->size() == 1);
  CHECK(refused->front().error().code == ec::not_enough_replicas);
  start(node_id{2});
  tell();
  work();
  CHECK(partition.isr.size() == 2);
  CHECK(records(node_id{2}) == names{"a"});
  auto taken = produce(node_id{1}, "b");
  work();
  CHECK(done(taken));
}

TEST_CASE_METHOD(cluster_fixture,
                 "replication: a leader whose hand-over stays unanswered reports its log start",
                 "[actors][replication]") {
  work();
  auto& survivor = at(node_id{1});
  std::vector<std::shared_ptr<controller_command>> unanswered;
  survivor.env.ask_controller = [&](auto command) { unanswered.push_back(std::move(command)); };
  kill(node_id{2});
  kill(node_id{3});
  auto change = std::make_shared<links_changed>();
  change->links.unreachable = {node_id{2}, node_id{3}};
  caf::anon_send(survivor.leader, std::move(change));
  run();
  REQUIRE(unanswered.size() == 1);

  auto [heard, reply] = listen<offset_answer>();
  auto query = std::make_shared<offset_query>();
  query->at = offset_query::place::start;
  query->reply = std::move(reply);
  caf::anon_send(survivor.leader, std::move(query));
  run();
  REQUIRE(heard->size() == 1);
  CHECK(heard->front().value().at == offset{0});
  survivor.env.ask_controller = [](const auto&) {};
}

TEST_CASE_METHOD(cluster_fixture,
                 "replication: a node that was registered twice comes back with its newer incarnation",
                 "[actors][replication]") {
  work();
  at(node_id{2}).life = incarnation{next_life++}; // the answer to its first registration was lost
  partition.isr = {node_id{1}, node_id{3}};
  tell();
  work();
  CHECK(partition.isr.size() == 3);
  auto taken = produce(node_id{1}, "a");
  work();
  CHECK(done(taken));
  CHECK(records(node_id{2}) == names{"a"});
}

TEST_CASE_METHOD(cluster_fixture,
                 "replication: a leader whose disk fails gives way, and follows when it is started again",
                 "[actors][replication]") {
  work();
  auto first = produce(node_id{1}, "a");
  work();
  REQUIRE(done(first));
  error told;
  SECTION("when it reads") {
    disk.faults().inject({sim::disk_operation::read, sim::disk_fault::error, 1, 1, directory(node_id{1})});
    auto [heard, reply] = listen<fetched>();
    auto command = std::make_shared<fetch_command>();
    command->deadline = time.now();
    command->reply = std::move(reply);
    caf::anon_send(at(node_id{1}).leader, std::move(command));
    settle();
    REQUIRE(heard->size() == 1);
    REQUIRE_FALSE(heard->front().ok());
    told = heard->front().error();
  }
  SECTION("when it writes or syncs") {
    auto operation = GENERATE(sim::disk_operation::write, sim::disk_operation::sync);
    disk.faults().inject({operation, sim::disk_fault::error, 1, 1, directory(node_id{1})});
    auto lost = produce(node_id{1}, "b");
    commits.finish_all();
    settle();
    REQUIRE(lost->size() == 1);
    CHECK(lost->front().error().code == ec::unknown_result);
    told = failures.empty() ? error{} : failures.front().why;
  }
  CHECK(told.code == ec::storage_failed); // clients look for another leader then
  REQUIRE(failures.size() == 1);          // from which the controller hears it
  elect(node_id{2}, {node_id{2}, node_id{3}});
  work();
  auto second = produce(node_id{2}, "c");
  work();
  REQUIRE(done(second));
  CHECK(partition.isr.size() == 2); // the failed copy stays away

  kill(node_id{1});
  start(node_id{1});
  tell();
  work();
  CHECK(partition.isr.size() == 3);
  CHECK(records(node_id{1}) == records(node_id{2}));
  CHECK(records(node_id{1}).back() == "c");
}

TEST_CASE_METHOD(cluster_fixture, "replication: removed records stay away, whoever leads next",
                 "[actors][replication]") {
  work();
  for (auto* value : {"a", "b", "c"}) {
    auto heard = produce(node_id{1}, value);
    work();
    REQUIRE(done(heard));
  }
  auto remove_before = [&](int64_t before) {
    auto [heard, reply] = listen<offset>();
    caf::anon_send(at(node_id{1}).leader, std::make_shared<delete_records_command>(
                                              delete_records_command{offset{before}, std::move(reply)}));
    return heard;
  };
  auto heard = remove_before(2);
  SECTION("when everybody has removed them") {
    work();
    REQUIRE(heard->size() == 1);
    REQUIRE(heard->front().ok());
    CHECK(*heard->front() == offset{2});
    kill(node_id{1}); // with the answer on its way
    for (auto id : {node_id{2}, node_id{3}})
      CHECK(at(id).log->log_start() == offset{2});
    elect(node_id{3}, {node_id{2}, node_id{3}});
    work();
    CHECK(records(node_id{3}) == names{"c"});
  }
  SECTION("nothing is promised while one has not, and its leader shows them as long") {
    at(node_id{3}).cut_off = true;
    work();
    CHECK(heard->empty());
    CHECK(at(node_id{1}).log->log_start() == offset{0});
    CHECK(at(node_id{2}).log->log_start() == offset{2});
    SECTION("it says so after a while") {
      pass(20s);
      settle();
      REQUIRE(heard->size() == 1);
      CHECK(heard->front().error().code == ec::timed_out);
    }
    SECTION("or when it ends") {
      kill(node_id{1});
      REQUIRE(heard->size() == 1);
      CHECK(heard->front().error().code == ec::unknown_result);
    }
    SECTION("and it learns what to remove when its link is back") {
      at(node_id{3}).cut_off = false;
      auto link = std::make_shared<peer_linked>();
      link->peer = {node_id{1}, 1, 2};
      caf::anon_send(at(node_id{3}).replica, std::move(link));
      work();
      REQUIRE(heard->size() == 1);
      CHECK(heard->front().ok());
    }
  }
}

TEST_CASE_METHOD(cluster_fixture, "replication: retention removes the same records from every replica",
                 "[actors][replication]") {
  config.segment_bytes = 100;
  config.retention_bytes = 0;
  for (auto& n : nodes)
    caf::anon_send(n.replica, std::make_shared<settings_change>(settings_change{config}));
  work();
  for (int i = 0; i < 5; ++i) {
    auto heard = produce(node_id{1}, "a");
    work();
    REQUIRE(done(heard));
  }
  bool cut_off = GENERATE(false, true);
  at(node_id{3}).cut_off = cut_off; // then the others do not wait for it for ever
  for (int round = 0; round < 2; ++round) {
    for (auto& n : nodes)
      caf::anon_send(n.replica, upkeep_atom::value);
    work();
    if (round == 0) CHECK((at(node_id{1}).log->log_start() > offset{0}) == !cut_off);
  }
  auto start = at(node_id{1}).log->log_start();
  CHECK(start > offset{0});
  CHECK(at(node_id{2}).log->log_start() == start);
}

TEST_CASE_METHOD(cluster_fixture, "replication: an empty copy begins where the leader's log begins now",
                 "[actors][replication]") {
  work();
  kill(node_id{3});
  elect(node_id{1}, {node_id{1}, node_id{2}});
  work();
  for (auto* value : {"a", "b", "c"}) {
    auto heard = produce(node_id{1}, value);
    work();
    REQUIRE(done(heard));
  }
  auto [heard, reply] = listen<offset>();
  caf::anon_send(at(node_id{1}).leader, std::make_shared<delete_records_command>(
                                            delete_records_command{offset{2}, std::move(reply)}));
  work();
  REQUIRE(heard->size() == 1);
  REQUIRE(heard->front().ok());
  disk.env().remove_tree(directory(node_id{3})).value();
  start(node_id{3});
  tell();
  work();
  CHECK(at(node_id{3}).log->log_start() == offset{2});
  CHECK(records(node_id{3}) == names{"c"});
  CHECK(partition.isr.size() == 3);
}

TEST_CASE_METHOD(cluster_fixture, "replication: an empty copy may begin inside a batch",
                 "[actors][replication]") {
  work();
  kill(node_id{3});
  elect(node_id{1}, {node_id{1}, node_id{2}});
  work();
  std::vector<record_view> three;
  for (auto* value : {"a", "b", "c"})
    three.push_back({time.wall(), std::nullopt, as_bytes(value), {}});
  auto heard = produce(node_id{1}, three);
  work();
  REQUIRE(done(heard));
  auto [deleted, reply] = listen<offset>();
  caf::anon_send(at(node_id{1}).leader, std::make_shared<delete_records_command>(
                                            delete_records_command{offset{1}, std::move(reply)}));
  work();
  REQUIRE(deleted->size() == 1);
  disk.env().remove_tree(directory(node_id{3})).value();
  start(node_id{3});
  tell();
  work();
  CHECK(at(node_id{3}).log->log_start() == offset{1});
  CHECK(records(node_id{3}) == names{"b", "c"});
  CHECK(partition.isr.size() == 3);
}

TEST_CASE_METHOD(compacted_cluster,
                 "replication: every replica compacts its log, and keeps the newest of each key",
                 "[actors][replication][compaction]") {
  put(node_id{1}, 0, 100);
  auto size = at(node_id{1}).log->size_bytes();
  compact();
  for (auto& n : nodes) {
    CHECK(n.log->size_bytes() < size / 3);
    must_hold_the_newest(n.id);
  }
  CHECK(failures.empty());
}

TEST_CASE_METHOD(compacted_cluster,
                 "replication: a log that ends inside a gap of the leader's goes on behind it",
                 "[actors][replication][compaction]") {
  put(node_id{1}, 0, 33);
  kill(node_id{3});
  elect(node_id{1}, {node_id{1}, node_id{2}});
  work();
  put(node_id{1}, 33, 100);
  compact();
  compact(); // gaps of different segments are joined by the next round
  start(node_id{3});
  tell();
  work();
  CHECK(partition.isr.size() == 3);
  must_hold_the_newest(node_id{3});
  CHECK(at(node_id{3}).log->log_end() == at(node_id{1}).log->log_end());
  // It leads with what it has, and the others follow it.
  elect(node_id{3}, {node_id{1}, node_id{2}, node_id{3}});
  work();
  put(node_id{3}, 133, 40);
  compact();
  for (auto& n : nodes)
    must_hold_the_newest(n.id);
  // A new copy of it all.
  kill(node_id{1});
  disk.env().remove_tree(directory(node_id{1})).value();
  start(node_id{1});
  tell();
  work();
  must_hold_the_newest(node_id{1});
  CHECK(partition.isr.size() == 3);
  CHECK(failures.empty());
}

TEST_CASE_METHOD(compacted_cluster,
                 "replication: a deleted key does not come back with a replica that was away",
                 "[actors][replication][compaction]") {
  auto more = [&](int rounds) {
    for (int i = 0; i < rounds; ++i) {
      put(node_id{1}, 0, 30);
      compact();
    }
  };
  put(node_id{1}, "gone", "value");
  more(1);
  kill(node_id{3});
  elect(node_id{1}, {node_id{1}, node_id{2}});
  work();
  put(node_id{1}, "gone", std::nullopt);
  more(3);
  auto deletion = newest.at("gone").first;
  CHECK(content(node_id{1}).contains(deletion)); // node 3 has not heard of it
  CHECK(content(node_id{2}).contains(deletion));
  start(node_id{3});
  tell();
  work();
  for (auto& n : nodes)
    must_hold_the_newest(n.id);
  more(3);
  for (auto& n : nodes) {
    CHECK_FALSE(content(n.id).contains(deletion));
    must_hold_the_newest(n.id);
  }
  CHECK(failures.empty());
}

TEST_CASE_METHOD(compacted_cluster,
                 "replication: a topic that is compacted from now on shrinks, and goes on as before when not",
                 "[actors][replication][compaction]") {
  auto change = [&](cleanup_policy policy) {
    config.cleanup = policy;
    for (auto& n : nodes)
      caf::anon_send(n.replica, std::make_shared<settings_change>(settings_change{config}));
    work();
  };
  change(cleanup_policy::remove);
  put(node_id{1}, 0, 60);
  auto size = at(node_id{2}).log->size_bytes();
  compact();
  CHECK(at(node_id{2}).log->size_bytes() == size);
  change(cleanup_policy::compact);
  compact();
  CHECK(at(node_id{2}).log->size_bytes() < size / 2);
  for (auto& n : nodes)
    must_hold_the_newest(n.id);
}
