#include "schema/internal_topics.hpp"
#include "tests/protocol/moves_fixture.hpp"
#include "tests/protocol/partition_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

TEST_CASE("restore: a topic is created with its mark, and only its own source continues it",
          "[protocol][restore]") {
  moves_fixture cluster{2};
  auto begin = [&](const std::string& name, uint64_t source) {
    return cluster.operate(create_topic_request{
        .name = name, .partitions = 2, .replicas = 5, .config = {}, .restore_source = source});
  };
  auto finish = [&](uint64_t source) {
    return cluster.operate(alter_topic_request{.name = "orders", .config = {}, .restore_source = source});
  };
  CHECK(finish(7).refused.code == ec::unknown_topic);
  const auto first = begin("orders", 7);
  const auto& topic = *cluster.image.find("orders");
  CHECK(topic.restore == restore_mark{7, true});
  CHECK(topic.wanted_replicas == 5);
  CHECK(topic.partitions.at(1).replicas.size() == 2);

  const auto again = begin("orders", 7);
  CHECK(again.records.empty());
  CHECK(again.outcome.topic == first.outcome.topic);
  CHECK(begin("orders", 8).refused.code == ec::topic_exists);
  CHECK(finish(8).refused.code == ec::topic_exists);

  CHECK(finish(7).records.size() == 1);
  CHECK(finish(7).records.empty());
  CHECK(begin("orders", 7).records.empty());
  CHECK(cluster.image.find("orders")->restore == restore_mark{7, false});

  cluster.place({1});
  CHECK(begin("log", 7).refused.code == ec::topic_exists);
  CHECK(begin(std::string{offsets_topic}, 7).refused.code == ec::denied);
}

TEST_CASE("restore: a topic keeps origins that fit it", "[protocol][restore]") {
  moves_fixture cluster{1};
  const topic_origin origin{topic_id{{1}}, cut_id{{2}}, {offset{9}}, {offset{5}}};
  const auto begin = [&](const topic_origin& from) {
    return cluster.operate(create_topic_request{
        .name = "orders", .partitions = 1, .config = {}, .restore_source = 7, .origins = {from}});
  };
  auto wrong = origin;
  SECTION("without a cut") { wrong.cut = {}; }
  SECTION("stable beyond its end") { wrong.stable_ends = {offset{10}}; }
  SECTION("with more partitions") { wrong.ends = wrong.stable_ends = {offset{0}, offset{0}}; }
  CHECK(begin(wrong).refused.code == ec::invalid_argument);
  begin(origin);
  CHECK(cluster.image.find("orders")->restore.origins == std::vector{origin});
}

TEST_CASE("restore: a mirror continues only its own topic, and keeps its mark when it is promoted",
          "[protocol][restore]") {
  moves_fixture cluster{1};
  const auto begin = [&](const std::string& name, uint64_t source, bool mirror) {
    return cluster.operate(
        create_topic_request{.name = name, .config = {}, .restore_source = source, .mirror = mirror});
  };
  begin("restored", 7, false);
  CHECK(begin("restored", 7, true).refused.code == ec::topic_exists);
  begin("orders", 7, true);
  CHECK(begin("orders", 7, true).refused.code == ec::none);
  CHECK(begin("orders", 8, true).refused.code == ec::topic_exists);
  CHECK_FALSE(cluster.image.find("orders")->restore.refuses_consumers());
  cluster.operate(alter_topic_request{.name = "orders", .config = {}, .restore_source = 7});
  CHECK(cluster.image.find("orders")->restore == restore_mark{7, false, {}, true});
}

TEST_CASE_METHOD(partition_fixture,
                 "restore: the leader refuses batches after the promotion, or after a producer's",
                 "[protocol][restore]") {
  CHECK(error_of(restore(0, plain_batch())) == ec::none);
  SECTION("the promotion") { leader->end_restore(); }
  SECTION("a producer's batch") { produce(plain_batch()); }
  const auto end = leader->log_end();
  CHECK(error_of(restore(end.value(), plain_batch())) == ec::denied);
  CHECK(leader->log_end() == end);
}
