// The bucket actor between a bucket in memory and a metadata image that the test changes.
#include "actors/archive/bucket.hpp"

#include "actors/archive/bucket_command.hpp"
#include "actors/archive/bucket_status.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/broker/route_book.hpp"
#include "actors/type_ids.hpp"
#include "protocol/archive/catalog_format.hpp"
#include "protocol/archive/sign_of_life.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/metadata_fixture.hpp"
#include "tests/support/deterministic_system.hpp"
#include "tests/support/stepped_store.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

using namespace std::chrono_literals;

// Node 1, the controller, with an upkeep interval of a second and an hour of a minute.
struct bucket_actor_fixture : protocol::metadata_fixture {
  using state = bucket_status::state;
  using action = bucket_command::action;

  test::deterministic_system system;
  test::stepped_bucket objects;
  environment env;
  routing_table routes;
  route_book book;
  protocol::hosted_replicas hosting{node_id{1}, 1, true};
  bucket_actor actor;
  bool has_quorum = true;

  bucket_actor_fixture() {
    env.time = &system.time;
    env.random = &random;
    env.log = &system.log_lines;
    env.routes = &routes;
    env.process = 77;
    env.upkeep_interval = 1s;
    env.fatal = [](const std::string& what) { FAIL(what); };
    env.bucket = std::make_shared<node_bucket>(
        std::make_unique<test::stepped_store>(objects), system.time, bucket_settings{10s}, [this] {
          const auto newest = routes.load();
          return newest->bucket.rehearsal ? newest->archive : archive_id{};
        });
    env.ask_controller = [this](const ptr<controller_command>& command) {
      if (!has_quorum) return command->reply->answer(error{ec::leader_not_available, "no quorum"});
      auto decided = protocol::decide(command->what, image, random);
      commit(decided.records);
      decided.outcome.index = image.last();
      command->reply->answer(decided.refused.code == ec::none ? result<controller_outcome>{decided.outcome}
                                                              : decided.refused);
    };
    commit({cluster_created{cluster_id{protocol::raw_id(9)}, "test"}});
    actor = system.sys.spawn(bucket, &env);
  }
  ~bucket_actor_fixture() {
    caf::anon_send(actor, retire_atom::value);
    system.run();
    env.bucket->close();
  }
  bucket_actor_fixture(const bucket_actor_fixture&) = delete;
  bucket_actor_fixture& operator=(const bucket_actor_fixture&) = delete;

  void commit(const protocol::metadata_records& records) {
    protocol::metadata_changes changes;
    for (const auto& record : records) {
      must(record);
      changes.note(record);
    }
    book.changed(changes);
    routes.publish(book.next(image, hosting, {}, env.self, env.self));
  }
  void join(int32_t id, const std::string& bucket_name = "/bucket") {
    auto node = protocol::node_record(id);
    node.process = env.process;
    node.bucket = bucket_name;
    commit({node});
  }
  void raise_level() { commit({feature_level_raised{oldest_feature_level}, term_began{env.self, 0xa}}); }
  void found() {
    join(1);
    raise_level();
    pass(200ms);
    REQUIRE(status().may_upload);
  }
  void restart() {
    caf::anon_send(actor, retire_atom::value);
    system.run();
    ++env.process;
    actor = system.sys.spawn(bucket, &env);
    join(1);
    pass(500ms);
  }
  // As a process that has not founded the archive.
  void start() {
    found();
    restart();
    REQUIRE(status().may_upload);
  }
  void start_with_permit() {
    start();
    pass(13s);
    REQUIRE(status().has_permit);
  }
  void pass(duration time) {
    for (duration passed{0}; passed < time; passed += 50ms) {
      system.pass(50ms);
      while (objects.run() + system.run() > 0) {
      }
    }
  }
  result<bucket_outcome> command(action what, std::array<uint8_t, 16> id = {}) {
    auto outcome = std::make_shared<std::optional<result<bucket_outcome>>>();
    auto reply = make_responder<bucket_outcome>(
        [outcome](result<bucket_outcome> answer) { *outcome = std::move(answer); });
    caf::anon_send(actor, std::make_shared<bucket_command>(bucket_command{what, id, std::move(reply)}));
    pass(300ms);
    REQUIRE(outcome->has_value());
    return **outcome;
  }

  [[nodiscard]] bucket_status status() const { return *env.bucket->status(); }
  [[nodiscard]] archive_id archive() const { return image.bucket().archive; }
  [[nodiscard]] std::vector<std::string> catalogs() const {
    return objects.keys(protocol::catalog_folder(archive()));
  }
  [[nodiscard]] size_t logged(const std::string& text) const {
    return static_cast<size_t>(std::ranges::count_if(
        system.log_lines.lines, [&](const auto& line) { return line.find(text) != std::string::npos; }));
  }
  topic_id create_topic(uint8_t id) {
    commit({protocol::topic_record(id, "t" + std::to_string(id), {{{env.self}}})});
    return topic_id{protocol::raw_id(id)};
  }
  // Empty objects, all on one path.
  void add_objects(const topic_id& topic, int count, std::optional<archive_id> in = {}) {
    for (int number = 0; number < count; ++number) {
      const protocol::object_header header{in.value_or(archive()), {topic, partition_id{0}}, number};
      objects.objects[protocol::object_key(header.archive, header.key, number)] =
          bytes::take(protocol::encode_object_header(header));
    }
  }
  [[nodiscard]] size_t objects_of(const topic_id& topic) const {
    return objects.keys(protocol::topic_folder(archive(), topic)).size();
  }
  std::string add_foreign_catalog(const archive_id& in) {
    auto key = protocol::catalog_key(in, {metadata_index{900}, 0xf});
    objects.objects[key] = {};
    return key;
  }
};

} // namespace

#define BUCKET_ACTOR_TEST(name) TEST_CASE_METHOD(bucket_actor_fixture, "bucket actor: " name, "[bucket]")

BUCKET_ACTOR_TEST(
    "one catalog follows the topics within a second, and an idle cluster only renews its sign of life") {
  start();
  const auto topic = create_topic(1);
  pass(1s);
  REQUIRE(catalogs().size() == 1);
  const auto written = protocol::decode_catalog(objects.objects.at(catalogs().front())).value();
  // At this feature level, a topic without a retention has a week.
  CHECK(written.topics
        == std::vector<protocol::catalog_topic>{{topic, "t1", 1, 1, {{"retention.ms", "604800000"}}}});
  CHECK(written.position.index == image.last());
  const auto sign = protocol::sign_key(archive(), env.self);
  const auto nonce = protocol::decode_sign(objects.objects.at(sign)).value().nonce;
  const auto before = std::pair{objects.keys(), image.last()};
  CHECK(before.first == std::vector{sign, catalogs().front()});
  const auto requests = objects.requests;
  pass(100s);
  CHECK(before == std::pair{objects.keys(), image.last()});
  CHECK(protocol::decode_sign(objects.objects.at(sign)).value().nonce != nonce);
  CHECK(objects.requests - requests < 210);
}

BUCKET_ACTOR_TEST("the founder of an archive has the permit at once, until it sees a copy") {
  found();
  CHECK(status().has_permit);
  const auto foreign = add_foreign_catalog(archive());
  pass(3s);
  CHECK_FALSE(status().has_permit);
  objects.objects.erase(foreign);
  pass(3s);
  CHECK_FALSE(status().has_permit);
}

BUCKET_ACTOR_TEST("each start probes the store again") {
  start();
  CHECK_FALSE(status().has_permit);
  objects.overwrites = true;
  restart();
  pass(5s);
  CHECK_FALSE(env.bucket->may_evict());
  CHECK_FALSE(status().may_upload);
  CHECK(logged("If-None-Match") == 1);
  objects.overwrites = false;
  pass(3s);
  CHECK(env.bucket->may_evict());
  CHECK(objects.keys(protocol::probe_folder(archive(), env.self)).empty());
}

BUCKET_ACTOR_TEST(
    "a rehearsal changes nothing in its archive, whoever asks, and removes its own former one") {
  start();
  const auto former = archive();
  const archive_id taken{protocol::raw_id(5)};
  const auto catalog = add_foreign_catalog(taken);
  commit({bucket_chosen{taken, "/bucket", former, false, true}});
  pass(15s);
  restart();
  CHECK(status().what == state::rehearsing);
  CHECK_FALSE(env.bucket->may_evict());
  CHECK(command(action::claim).error().code == ec::invalid_argument);
  std::vector<ec> refusals;
  const auto note = [&refusals](const auto& outcome) {
    refusals.push_back(outcome ? ec::none : outcome.error().code);
  };
  env.bucket->store().create(catalog + "0", {}, note);
  env.bucket->store().overwrite(catalog, {}, note);
  env.bucket->store().remove(catalog, note);
  CHECK(refusals.empty());
  pass(1s);
  CHECK(refusals == std::vector(3, ec::denied));
  CHECK(objects.keys() == std::vector{catalog});
}

BUCKET_ACTOR_TEST("it waits for the other nodes' buckets, and says so") {
  join(1);
  join(2, "");
  raise_level();
  pass(1s);
  CHECK(logged("node 2 has no --bucket") == 1);
  CHECK(objects.objects.empty());
  join(2);
  pass(1s);
  CHECK(status().what == state::ready);
}

BUCKET_ACTOR_TEST("a store that accepts a second creation is not used") {
  objects.overwrites = true;
  join(1);
  raise_level();
  pass(20s);
  CHECK(archive().is_nil());
  CHECK(objects.objects.empty());
  CHECK(logged("If-None-Match") == 1);
}

BUCKET_ACTOR_TEST("a drawn archive that loses is removed") {
  has_quorum = false;
  join(1);
  raise_level();
  pass(5s);
  REQUIRE_FALSE(objects.objects.empty());
  commit({bucket_chosen{archive_id{protocol::raw_id(5)}, "/bucket"}});
  pass(1s);
  CHECK(objects.objects.empty());
}

BUCKET_ACTOR_TEST("an outage is logged when it begins and ends, and costs few requests") {
  start_with_permit();
  objects.failure = error{ec::disconnected, "the server is down"};
  create_topic(1);
  const auto requests = objects.requests;
  pass(30s);
  CHECK(status().what == state::failing);
  CHECK(objects.requests - requests < 70);
  objects.failure.reset();
  pass(2s);
  CHECK(logged("'/bucket' fails: the server is down") == 1);
  CHECK(logged("is in order now") == 1);
  CHECK(protocol::decode_catalog(objects.objects.at(catalogs().back()))->topics.size() == 1);
}

BUCKET_ACTOR_TEST("a deleted topic's folder goes with the permit, and again after a late upload") {
  start();
  const auto topic = create_topic(1);
  const topic_id unknown{protocol::raw_id(2)};
  add_objects(topic, 7);
  add_objects(unknown, 3);
  commit({topic_deleted{topic}});
  pass(5s);
  CHECK(objects_of(topic) == 7);
  pass(10s);
  CHECK(objects_of(topic) == 0);
  add_objects(topic, 1);
  pass(61s);
  CHECK(objects_of(topic) == 0);
  CHECK(objects_of(unknown) == 3);
  CHECK(status().strays.topics == std::vector{unknown});
}

BUCKET_ACTOR_TEST("a purge needs the permit, and spares the cluster's topics and archive") {
  start();
  const auto topic = create_topic(1);
  const topic_id unknown{protocol::raw_id(2)};
  add_objects(topic, 1);
  add_objects(unknown, 5);
  CHECK_THAT(command(action::purge, unknown.raw()).error().message, Catch::Contains("try again in"));
  pass(13s);
  CHECK(command(action::purge, topic.raw()).error().code == ec::invalid_argument);
  CHECK(command(action::purge, archive().raw()).error().code == ec::invalid_argument);
  CHECK(command(action::purge, unknown.raw())->removed == 5);
  CHECK(command(action::purge, unknown.raw()).error().code == ec::not_found);
  CHECK(objects_of(topic) == 1);
}

BUCKET_ACTOR_TEST("a deposed controller leaves its successor's catalog, also at a claim") {
  start_with_permit();
  has_quorum = false;
  objects.objects.clear();
  const auto successor = add_foreign_catalog(archive());
  pass(5s);
  CHECK_FALSE(status().has_permit);
  CHECK(command(action::claim).error().code == ec::leader_not_available);
  CHECK(catalogs() == std::vector{successor});
}

BUCKET_ACTOR_TEST("a copy is answered with one record, and a claim removes its catalog") {
  start_with_permit();
  const auto before = image.last();
  const auto foreign = add_foreign_catalog(archive());
  pass(20s);
  CHECK(image.last() == before + 1);
  CHECK(catalogs() == std::vector{protocol::catalog_key(archive(), {image.last(), 0xa}), foreign});
  CHECK(status().foreign_catalogs == std::vector{foreign});
  CHECK(logged("pessoa bucket claim") == 1);
  CHECK(command(action::claim)->removed == 1);
  CHECK(status().what == state::ready);
  pass(13s);
  CHECK(status().has_permit);
}

BUCKET_ACTOR_TEST("a bucket without catalogs gets nothing until it is claimed") {
  start_with_permit();
  const auto first = archive();
  const auto topic = create_topic(1);
  objects.objects.clear();
  pass(5s);
  objects.objects.erase(protocol::sign_key(first, env.self)); // it may be older than the listing
  pass(5s);
  CHECK(objects.objects.empty());
  CHECK(status().what == state::no_catalog);
  CHECK(env.bucket->access() == bucket_access{first, false, false});

  SECTION("an empty one gets a new archive") {
    CHECK(command(action::claim)->archive != first);
    CHECK(env.bucket->access() == bucket_access{archive(), true, true});
  }
  SECTION("whole paths go on") {
    add_objects(topic, 5);
    CHECK(command(action::claim)->archive == first);
    CHECK(status().may_upload);
  }
  SECTION("a path with a gap is refused") {
    add_objects(topic, 5);
    objects.objects.erase(protocol::object_key(first, {topic, partition_id{0}}, 2));
    CHECK_THAT(command(action::claim).error().message, Catch::Contains("objects of t1/0 are missing"));
    CHECK(catalogs().empty());
  }
  SECTION("so is a node whose bucket differs from the others'") {
    join(2, "/right");
    CHECK_THAT(command(action::claim).error().message, Catch::Contains("node 2 has --bucket '/right'"));
    CHECK(objects.objects.empty());
  }
}

BUCKET_ACTOR_TEST(
    "after a restore the former archive goes, unless another cluster or unknown records are in it") {
  start();
  const auto former = archive();
  const archive_id taken{protocol::raw_id(5)};
  add_foreign_catalog(taken);
  const auto other = GENERATE(as<std::string>{}, "nothing", "catalog", "objects");
  if (other == "catalog") add_foreign_catalog(former);
  if (other == "objects") add_objects(topic_id{protocol::raw_id(2)}, 1, former);
  commit({bucket_chosen{taken, "/bucket", former, true}});
  pass(1s);
  CHECK(status().what == state::restoring);
  REQUIRE(command(action::claim)->removed == 1);
  pass(20s);
  CHECK(status().has_permit);
  CHECK(logged("a copy of this cluster") == 0);
  CHECK(objects.keys(protocol::archive_folder(former)).empty() == (other == "nothing"));
}

} // namespace pessoa::actors
