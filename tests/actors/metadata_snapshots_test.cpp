// Snapshots of the metadata: taken, read at a start, damaged, and sent to nodes that need them.
#include "tests/actors/controller_cluster.hpp"

using namespace pessoa;
using namespace pessoa::actors;

namespace {

struct snapshot_fixture : cluster_fixture {
  snapshot_fixture() { snapshot_bytes = 4096; }

  void create_topics(int at, int count) {
    for (int i = 0; i < count; ++i) {
      auto made = create(at, "t" + std::to_string(++topics));
      until([&] { return done(made); });
    }
    pass(milliseconds{200});
  }
  persistence::storage_env& disk(int id) { return places.at(id)->disk.env(); }
  std::vector<offset> snapshots(int id) {
    return persistence::snapshot_files{disk(id), "metadata"}.list().value();
  }
  void damage(int id, offset which) {
    auto path = persistence::snapshot_files{disk(id), "metadata"}.path(which);
    auto content = persistence::read_whole_file(disk(id), path, 1 << 20).value();
    content[content.size() / 2] ^= 1;
    persistence::replace_file(disk(id), path, content).value();
  }
  // As a start finds it.
  result<metadata_log> open(int id) {
    auto commits =
        persistence::commit_service::open(disk(id), "journal", pool, time, {.reserve_bytes = 0}).value();
    persistence::recovery_report report;
    return open_metadata_log(disk(id), "metadata", *commits, false, report, {snapshot_bytes, true});
  }
  bool logged(const std::string& what) {
    return std::any_of(log_lines.lines.begin(), log_lines.lines.end(),
                       [&](auto& line) { return line.find(what) != std::string::npos; });
  }

  int topics = 0;
};

} // namespace

#define SNAPSHOT_TEST(name)                                                                                  \
  TEST_CASE_METHOD(snapshot_fixture, "metadata snapshots: " name, "[actors][controller][snapshot]")

SNAPSHOT_TEST("a start reads the newest one and the log behind it") {
  begin(1);
  create_topics(1, 100);
  auto before = at(1).told;
  REQUIRE(snapshots(1).size() == 2);
  kill(1);

  auto opened = open(1).value();
  CHECK(opened.damage.empty());
  CHECK(opened.state.snapshot.end == snapshots(1).back());
  CHECK(opened.log->log_start() == snapshots(1).front());
  CHECK(opened.records.size() < 40);
  for (auto& record : opened.records)
    opened.state.image.apply(record, opened.state.image.last() + 1).value();
  CHECK(opened.state.image == before);

  start(1);
  auto back = enter(1);
  until([&] { return done(back); });
  create_topics(1, 1);
  CHECK(at(1).told.topics().size() == 101);
  CHECK(fatal.empty());
}

SNAPSHOT_TEST("a damaged one is reported, and the one before it is used") {
  begin(1);
  create_topics(1, 100);
  auto before = at(1).told.topics();
  auto ends = snapshots(1);
  kill(1);
  damage(1, ends.back());
  CHECK(open(1).value().state.snapshot.end == ends.front());
  start(1);
  CHECK(logged("cannot be used"));
  auto back = enter(1);
  until([&] { return done(back); });
  CHECK(at(1).told.topics().size() == before.size());
  CHECK(fatal.empty());
}

SNAPSHOT_TEST("without any, the log must have its beginning") {
  SECTION("it has") {
    cuts_log = false;
    begin(1);
    create_topics(1, 100);
    auto before = at(1).told;
    for (auto end : snapshots(1))
      damage(1, end);
    kill(1);
    auto opened = open(1).value();
    CHECK(opened.damage.size() == 2);
    CHECK(opened.state.snapshot.end == offset{0});
    for (auto& record : opened.records)
      opened.state.image.apply(record, opened.state.image.last() + 1).value();
    CHECK(opened.state.image == before);
  }
  SECTION("it has not") {
    begin(1);
    create_topics(1, 100);
    for (auto end : snapshots(1))
      damage(1, end);
    kill(1);
    auto opened = open(1);
    REQUIRE_FALSE(opened.ok());
    CHECK(opened.error().code == ec::corrupt_data);
    CHECK(opened.error().message.find("let this node join again") != std::string::npos);
  }
}

SNAPSHOT_TEST("a node that was away for long gets one, and follows from there") {
  begin(3);
  create_topics(1, 10);
  crash(3);
  create_topics(1, 100);
  start(3);
  auto back = enter(3);
  until([&] { return done(back); });
  pass(seconds{1});
  CHECK(logged("and gets the one up to"));
  check_all_equal();
  // It has the log behind the snapshot, votes, and can lead.
  crash(1);
  create_topics(3, 5);
  crash(3);
  start(3);
  back = enter(3);
  until([&] { return done(back); });
  pass(seconds{1});
  check_all_equal();
}

SNAPSHOT_TEST("a node that joins late gets one") {
  begin(3);
  create_topics(1, 100);
  start(4);
  auto entered = enter(4);
  until([&] { return done(entered); });
  pass(seconds{1});
  CHECK(logged("node 4 needs records"));
  check_all_equal();
}

SNAPSHOT_TEST("an installation that a crash interrupted is finished by the next start") {
  begin(1);
  create_topics(1, 60);
  kill(1);
  auto state = open(1).value().state;
  REQUIRE(state.snapshot.end > offset{0});

  places.try_emplace(2, std::make_unique<place>(2));
  persistence::create_directories_durably(disk(2), "metadata").value();
  SECTION("the log had not begun") {}
  SECTION("the log had other entries") {
    auto opened = open(2).value();
    for (int64_t i = 0; i < state.snapshot.end.value() + 5; ++i) {
      auto batch = encode_proposal({term_began{node_id{2}}}, offset{i}, leader_epoch{9}, timestamp{0});
      opened.log->write({frame_of(batch)}).value();
    }
    opened.log->sync().value();
  }
  persistence::snapshot_files{disk(2), "metadata"}.write(state.snapshot.end, state.snapshot.data).value();
  auto opened = open(2).value();
  CHECK(opened.log->log_start() == state.snapshot.end);
  CHECK(opened.log->log_end() == state.snapshot.end);
  CHECK(opened.state.image == state.image);
  CHECK(opened.entries.empty());
}

// As docs/operating.md says.
SNAPSHOT_TEST("a partition with three replicas takes 210 bytes of it") {
  begin(3);
  create_topic_request wanted;
  wanted.name = "orders";
  wanted.partitions = 1000;
  auto made = ask(1, wanted);
  until([&] { return done(made); });
  crash(3); // every partition has changed since
  until([&] { return at(1).told.find_node(node_id{3})->fenced; });
  auto size = encode_state(at(1).told, leader_epoch{0}).size();
  CHECK(size > 1000 * 150);
  CHECK(size < 1000 * 210 + 4000);
}
