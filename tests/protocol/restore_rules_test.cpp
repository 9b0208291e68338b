#include "protocol/archive/restore_origin.hpp"
#include "protocol/metadata/restore_rules.hpp"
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

TEST_CASE("restore: a mirror learns its ends until it is promoted", "[protocol][restore]") {
  moves_fixture cluster{1};
  const auto begin = [&](const std::vector<offset>& ends) {
    return cluster.operate(create_topic_request{.name = "orders",
                                                .partitions = 1,
                                                .config = {},
                                                .restore_source = 7,
                                                .origins = {{topic_id{{8}}, cut_id{{9}}, ends, ends}},
                                                .mirror = true});
  };
  CHECK(begin({offset{5}}).refused.code == ec::unknown_topic);
  const auto id = begin({}).outcome.topic;
  CHECK(begin({offset{-5}}).refused.code == ec::invalid_argument);
  CHECK(begin({offset{5}}).outcome.topic == id);
  CHECK(begin({}).records.empty());
  cluster.operate(alter_topic_request{.name = "orders", .config = {}, .restore_source = 7});
  CHECK(begin({offset{6}}).records.empty());
  const auto& image = cluster.image;
  CHECK(image.find("orders")->restore.origins.at(0).ends == std::vector{offset{5}});
  CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);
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

namespace {

struct archive_restore_fixture : moves_fixture {
  const archive_id own{{1}}, lost{{2}};
  const partition_origin origin{4, offset{10}, offset{50}, leader_epoch{6}, leader_epoch{7}, timestamp{99}};

  archive_restore_fixture() : moves_fixture{2} { operate(choose_bucket_request{own, "/bucket", {}}); }

  decision begin(const std::string& name, uint8_t id, const partition_origin& from) {
    return operate(create_topic_request{.name = name,
                                        .partitions = 2,
                                        .replicas = 3,
                                        .config = {},
                                        .restore_source = 7,
                                        .id = topic_id{{id}},
                                        .archived = {lost, {from, {}}}});
  }
};

} // namespace

TEST_CASE_METHOD(archive_restore_fixture,
                 "restore: topics from a bucket keep their ids, and the archive is taken over last",
                 "[protocol][restore]") {
  begin("orders", 8, origin);
  const auto& topic = *image.find("orders");
  CHECK(topic.id == topic_id{{8}});
  CHECK(topic.restore.awaits_archive());
  for (const auto& partition : topic.partitions)
    CHECK(partition.epoch > origin.writer_epoch + unrecorded_epochs_max);
  CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);
  CHECK(begin("orders", 8, origin).records.empty());
  auto grown = origin;
  ++grown.object;
  CHECK(begin("orders", 8, grown).refused.code == ec::topic_exists);
  CHECK(begin("clicks", 8, origin).refused.code == ec::topic_exists);
  CHECK(operate(alter_topic_request{.name = "orders", .config = {}, .restore_source = 7}).refused.code
        == ec::denied);
  CHECK(operate(adopt_archive_request{lost, 2}).refused.code == ec::unknown_topic);

  operate(create_topic_request{.name = "other", .config = {}});
  CHECK(begin("clicks", 9, origin).refused.code == ec::topic_exists);
  CHECK(operate(adopt_archive_request{lost, 1}).refused.code == ec::topic_exists);
  operate(delete_topic_request{"other", {}});
  CHECK(image.bucket().archive == own);

  const auto adopted = adopt_archive({lost, 1}, image, timestamp{5000}).value();
  CHECK(std::get<producer_ids_allocated>(adopted.back()).next == producer_id{5'000'000});
  operate(adopt_archive_request{lost, 1});
  CHECK(image.bucket() == bucket_chosen{lost, "/bucket", own, true, false, true});
  CHECK_FALSE(topic.restore.running);
  CHECK(operate(adopt_archive_request{lost, 1}).records.empty());
  CHECK(begin("clicks", 9, origin).refused.code == ec::invalid_argument);
}

TEST_CASE_METHOD(archive_restore_fixture, "restore: a rehearsal never comes to own an archive",
                 "[protocol][restore]") {
  begin("orders", 8, origin);
  operate(adopt_archive_request{lost, 1, true});
  const bucket_chosen rehearsed{lost, "/bucket", own, false, true};
  CHECK(image.bucket() == rehearsed);
  CHECK_FALSE(image.find("orders")->restore.running);
  CHECK(operate(adopt_archive_request{lost, 1, true}).refused.code == ec::none);
  CHECK(operate(adopt_archive_request{lost, 1}).refused.code == ec::invalid_argument);
  CHECK(operate(adopt_archive_request{own, 1}).refused.code == ec::invalid_argument);
  CHECK(operate(choose_bucket_request{lost, "/bucket", lost, true}).refused.code == ec::invalid_argument);
  CHECK(operate(choose_bucket_request{own, "/bucket", lost}).refused.code == ec::invalid_argument);
  CHECK(image.bucket() == rehearsed);
}

TEST_CASE("restore: an epoch of restored records is no divergence", "[protocol][restore]") {
  const partition_origin origin{2, offset{0}, offset{300}, leader_epoch{2}, leader_epoch{2}};
  const std::vector<epoch_begin> lineage{
      {leader_epoch{0}, offset{0}}, {leader_epoch{2}, offset{299}}, {leader_epoch{9}, offset{300}}};
  const auto answer = [&](int32_t epoch) {
    const auto found = with_restored_epochs(end_of_epoch(lineage, offset{400}, leader_epoch{epoch}),
                                            leader_epoch{epoch}, origin);
    return std::pair{found.epoch.value(), found.end.value()};
  };
  CHECK(answer(1) == std::pair<int32_t, int64_t>{1, 299});
  CHECK(answer(2) == std::pair<int32_t, int64_t>{2, 300});
  CHECK(answer(3) == std::pair<int32_t, int64_t>{2, 300}); // its records were never uploaded
}

TEST_CASE("restore: a partition continues from the bucket if no living log has as much",
          "[protocol][restore]") {
  moves_fixture f{3};
  f.place({1, 2});
  f.operate(choose_bucket_request{archive_id{{1}}, "/bucket", {}});
  const partition_origin origin{4, offset{10}, offset{50}, leader_epoch{0}, leader_epoch{70}};
  elect_leader_request request{"log", partition_id{0}, true, node_id{-1}, false, origin};
  CHECK(f.operate(request).refused.code == ec::election_not_needed);
  for (const int32_t id : {2, 1})
    f.kill(id);
  CHECK_THAT(f.operate(elect_leader_request{"log", partition_id{0}, true}).refused.message,
             Catch::Contains("--from-bucket"));
  f.join(2);
  f.settle();
  CHECK_THAT(f.operate(request).refused.message, Catch::Contains("has not reported"));
  f.stand(2, 0, 50);
  CHECK_THAT(f.operate(request).refused.message, Catch::Contains("use --unclean"));
  request.origin->end = offset{51};
  request.node = node_id{2};
  CHECK_THAT(f.operate(request).refused.message, Catch::Contains("has a replica"));
  request.node = node_id{-1};
  REQUIRE(f.operate(request).refused.code == ec::none);
  CHECK(f.log().leader == node_id{3});
  CHECK(f.log().epoch > origin.writer_epoch);
  CHECK(f.image.find("log")->restore.archived.partitions == std::vector{*request.origin});
  CHECK(f.image.losses().at(0).from == offset{51});
}

TEST_CASE_METHOD(archive_restore_fixture, "restore: a topic that is restored again does not count as deleted",
                 "[protocol][restore]") {
  begin("orders", 8, origin);
  operate(delete_topic_request{"orders", {}});
  REQUIRE(image.was_deleted(topic_id{{8}}));
  begin("orders", 8, origin);
  CHECK_FALSE(image.was_deleted(topic_id{{8}}));
}

TEST_CASE_METHOD(archive_restore_fixture, "restore: an origin that no log can have is refused",
                 "[protocol][restore]") {
  auto wrong = origin;
  SECTION("a start beyond its end") { wrong.start = offset{51}; }
  SECTION("records without an epoch") { wrong.last_epoch = no_epoch; }
  SECTION("records from a later leader") { wrong.last_epoch = leader_epoch{8}; }
  SECTION("no epochs left") { wrong.writer_epoch = leader_epoch{INT32_MAX}; }
  CHECK(begin("orders", 8, wrong).refused.code == ec::invalid_argument);
}

TEST_CASE("restore: the newest header gives the origin", "[protocol][restore]") {
  object_header newest{.archive = {},
                       .key = {},
                       .number = 4,
                       .writer_epoch = leader_epoch{7},
                       .base = offset{40},
                       .end = offset{50},
                       .last = {leader_epoch{6}},
                       .start = offset{10},
                       .max_time = timestamp{99}};
  CHECK(origin_after(newest)
        == partition_origin{4, offset{10}, offset{50}, leader_epoch{6}, leader_epoch{7}, timestamp{99}});
  newest.start = offset{60};
  CHECK(origin_after(newest) == partition_origin{4, offset{60}, offset{60}, no_epoch, leader_epoch{7}});
}
