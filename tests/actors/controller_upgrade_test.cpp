// Controllers that meet the metadata, or the leader, of a release before 0.6.
#include "tests/actors/controller_cluster.hpp"

using namespace pessoa;
using namespace pessoa::actors;

namespace {

struct older_cluster_fixture : cluster_fixture {
  static constexpr leader_epoch old_term{1};

  // Three voters, and a partition that node 3 leads.
  [[nodiscard]] std::vector<metadata_record> log_of_level(int32_t level) const {
    std::vector<metadata_record> out{cluster_created{cluster, ""}};
    voters_changed all;
    for (const int id : {1, 2, 3}) {
      node_registered node;
      node.node = node_id{id};
      node.directory = directory_of(id);
      node.feature_level = level;
      out.emplace_back(node);
      all.voters.push_back({node.node, node.directory});
    }
    out.emplace_back(all);
    if (level > 0) out.emplace_back(feature_level_raised{level});
    out.emplace_back(topic_created{topic_id{{7}}, "old", 3, {}, {{{node_id{3}, node_id{1}, node_id{2}}}}});
    return out;
  }

  void store(int id, const std::vector<metadata_record>& records) {
    auto& disk = places.try_emplace(id, std::make_unique<place>(id)).first->second->disk.env();
    const auto commits =
        persistence::commit_service::open(disk, "journal", pool, time, {.reserve_bytes = 0}).value();
    persistence::recovery_report report;
    const auto opened = open_metadata_log(disk, "metadata", *commits, false, report, {}).value();
    REQUIRE(opened.votes->write({old_term, std::nullopt}).ok());
    REQUIRE(opened.log->write({frame_of(encode_proposal(records, offset{0}, old_term, time.wall()))}).ok());
    REQUIRE(opened.log->sync().ok());
  }

  // Node 1, which speaks version 4, sends these as its committed log to the empty node 4, which wants to register.
  void lead_with_version_4(const std::vector<metadata_record>& past,
                           const std::vector<metadata_record>& newest) {
    on_send = [this](const peer::message& what) {
      requests += std::holds_alternative<peer::ask_controller>(what);
    };
    start(4);
    const peer_identity leader{node_id{1}, 99, 1};
    at(4).links->link_changed({leader, directory_of(1), true, "", 4});
    enter(4);
    const auto say = [&](peer::message what) {
      caf::anon_send(at(4).controller, std::make_shared<peer_word>(peer_word{leader, std::move(what)}));
      pass(milliseconds{100});
    };
    const offset middle{std::ssize(past)};
    const auto end = middle + std::ssize(newest);
    const metadata_index last{end.value() - 1};
    say(peer::leader_history{old_term, {}, last, last});
    say(peer::append_request{old_term, offset{0}, no_epoch,
                             encode_proposal(past, offset{0}, old_term, time.wall()), end, 1});
    REQUIRE(at(4).told.nodes().size() == 3);
    CHECK(fatal.empty());
    CHECK(requests == 0);
    say(peer::append_request{old_term, middle, old_term,
                             encode_proposal(newest, middle, old_term, time.wall()), end, 2});
  }

  int requests = 0; // that were sent to a leader
};

} // namespace

#define OLDER_CLUSTER_TEST(name)                                                                             \
  TEST_CASE_METHOD(older_cluster_fixture, "controllers: " name, "[actors][controller][cluster]")

OLDER_CLUSTER_TEST("two of three raise the metadata of an earlier release, and the third follows") {
  const auto level = GENERATE(0, 1, 4);
  CAPTURE(level);
  for (const int id : {1, 2, 3})
    store(id, log_of_level(level));
  for (const int id : {1, 2})
    start(id);
  for (const auto& entered : {enter(1), enter(2)})
    until([&] { return done(entered); });
  until([&] { return at(1).told.find_node(node_id{3})->fenced; });
  CHECK(at(1).told.feature_level() == oldest_feature_level);
  CHECK(at(1).told.history().terms().size() == 1);
  CHECK(at(1).told.find("old")->partitions.at(0).leader != node_id{3});
  start(3);
  const auto entered = enter(3);
  until([&] { return done(entered); });
  pass(seconds{1});
  check_all_equal();
}

OLDER_CLUSTER_TEST("an empty node asks nothing of a cluster before release 0.6, and ends with the remedy") {
  lead_with_version_4(log_of_level(3), {feature_level_raised{4}});
  CHECK(requests == 0);
  REQUIRE(fatal.size() == 1);
  CHECK_THAT(fatal.front(), Catch::StartsWith("node 1 runs a release before 0.6: stop all older nodes"));
}

OLDER_CLUSTER_TEST("an empty node enters a cluster of release 0.6 whose log begins at a lower level") {
  lead_with_version_4(log_of_level(3), {feature_level_raised{oldest_feature_level}});
  CHECK(requests == 1);
  CHECK(fatal.empty());
}
