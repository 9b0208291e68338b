#include "protocol/archive/bucket_listing.hpp"
#include "protocol/archive/catalog_duties.hpp"
#include "tests/protocol/moves_fixture.hpp"
#include "tests/support/stepped_store.hpp"

namespace pessoa::protocol {

namespace {

const archive_id catalog_test_archive{raw_id(7)};
constexpr uint64_t first_term = 0xa, second_term = 0xb, other_term = 0xc;

log_position catalog_at(int64_t index, uint64_t nonce) { return {metadata_index{index}, nonce}; }

// The node has registered at index 55, in the second term.
struct catalog_watch_fixture {
  static constexpr duration interval = std::chrono::seconds{30};
  term_history history{{{metadata_index{3}, first_term}, {metadata_index{50}, second_term}}};
  metadata_index last{60};
  catalog_watch watch{metadata_index{55}, interval};
  instant now{};
  const log_position own = catalog_at(55, second_term);

  void list(const std::vector<log_position>& listed, int times = 1, duration pause = interval) {
    for (; times > 0; --times) {
      now += pause;
      if (watch.take(listed, now)) watch.judge(history, last);
    }
  }
};

struct catalog_duties_fixture {
  using duty = catalog_duties::duty;
  catalog_duties duties;
  catalog now{catalog_test_archive,
              {},
              catalog_at(60, second_term),
              no_timestamp,
              {{topic_id{raw_id(1)}, "orders", 1, 1}}};
  sorted_catalogs listed{{catalog_at(40, first_term)}, {}, {}};

  catalog_duties_fixture() { apply(60); }
  void apply(int64_t index, int64_t registration = 55) {
    now.position.index = metadata_index{index};
    duties.follow(now, metadata_index{registration});
  }
  void write() {
    REQUIRE(duties.next(listed, false) == duty::write);
    duties.written(duties.current());
    listed.own = {now.position};
    REQUIRE(duties.next(listed, false) == duty::none);
    REQUIRE_FALSE(duties.is_outdated());
  }
};

template <class T>
object_store::answer<T> kept_in(std::optional<result<T>>& outcome) {
  return [&outcome](result<T> answer) {
    REQUIRE_FALSE(outcome);
    outcome = std::move(answer);
  };
}

} // namespace

TEST_CASE("catalogs: keys sort by index, and no other key is taken for one", "[protocol][catalogs]") {
  const auto& archive = catalog_test_archive;
  const auto key = catalog_key(archive, catalog_at(90, 0xfedcba9876543210));
  CHECK(key == to_string(archive) + "/catalog/0000000000000000090-fedcba9876543210");
  CHECK(key < catalog_key(archive, catalog_at(100, 1)));
  CHECK(position_of_catalog(archive, key) == catalog_at(90, 0xfedcba9876543210));
  for (const auto& other : {key + "~", key.substr(0, key.size() - 1), catalog_folder(archive), std::string{},
                            catalog_key(archive_id{raw_id(8)}, catalog_at(90, 1))})
    CHECK_FALSE(position_of_catalog(archive, other));
  CHECK(partition_of_groups(archive, groups_key(archive, partition_id{12})) == partition_id{12});
  for (const auto* name : {"", "012", "-1", "1x", "99999999999"})
    CHECK_FALSE(partition_of_groups(archive, groups_folder(archive) + name));
}

TEST_CASE("catalogs: both formats survive their bytes, and every damage is found", "[protocol][catalogs]") {
  const topic_id topic{raw_id(1)};
  const catalog content{
      catalog_test_archive,
      cluster_id{raw_id(9)},
      catalog_at(90, UINT64_MAX),
      timestamp{1'700'000'000'000},
      {{topic, "orders", 12, 3, {{"retention.ms", "-1"}}, true, true}, {topic_id{raw_id(2)}, "t", 1, 1}}};
  const saved_groups groups{timestamp{5},
                            {{std::string{"a\0\xff", 3}, {topic, partition_id{3}}, offset{77}, "note"}}};
  const auto catalog_bytes = encode_catalog(content);
  const auto groups_bytes = encode_saved_groups(groups);
  CHECK(decode_catalog(catalog_bytes).value() == content);
  CHECK(decode_saved_groups(groups_bytes).value() == groups);
  CHECK(decode_catalog(groups_bytes).error().code == ec::corrupt_data);
  for (size_t at = 0; at < catalog_bytes.size(); ++at) {
    auto damaged = catalog_bytes;
    damaged[at] ^= 1U;
    CHECK(decode_catalog(damaged).error().code == ec::corrupt_data);
    CHECK(decode_catalog(byte_view{catalog_bytes}.first(at)).error().code == ec::corrupt_data);
  }
  auto newer = groups_bytes;
  ++newer[4];
  CHECK(decode_saved_groups(newer).error().code == ec::unsupported_version);
}

TEST_CASE_METHOD(catalog_watch_fixture,
                 "catalogs: uploads wait for the cluster's own catalog from after the registration",
                 "[protocol][catalogs]") {
  list({catalog_at(54, second_term)}, 20);
  CHECK_FALSE(watch.may_upload());
  CHECK_FALSE(watch.has_permit());
  list({catalog_at(58, other_term)});
  CHECK_FALSE(watch.may_upload());
  list({own});
  CHECK(watch.may_upload());
}

TEST_CASE_METHOD(catalog_watch_fixture, "catalogs: the permit takes ten clean listings, an interval apart",
                 "[protocol][catalogs]") {
  list({own}, 25, std::chrono::seconds{1});
  CHECK(watch.listings_to_permit() == 9);
  list({own}, 8);
  CHECK_FALSE(watch.has_permit());
  list({own});
  CHECK(watch.has_permit());

  // Of a copy; and of the original, as a copy sees it.
  const auto foreign =
      GENERATE(catalog_at(58, other_term), catalog_at(58, first_term), catalog_at(900, first_term));
  list({own, foreign});
  CHECK(watch.may_upload());
  CHECK(watch.suspected(now) == std::vector{foreign});
  list({own}, 9);
  CHECK_FALSE(watch.has_permit());
  list({own});
  CHECK(watch.has_permit());
}

TEST_CASE_METHOD(catalog_watch_fixture,
                 "catalogs: one that is ahead suspends the permit until the node knows its index",
                 "[protocol][catalogs]") {
  list({own}, 10);
  SECTION("the node was behind") {
    list({catalog_at(61, second_term)});
    CHECK_FALSE(watch.has_permit());
    CHECK(watch.suspected(now + interval).empty());
    watch.judge(history, metadata_index{61});
    CHECK(watch.has_permit());
  }
  SECTION("it is a copy's") {
    list({own, catalog_at(61, other_term)});
    CHECK(watch.suspected(now).empty());
    CHECK(watch.suspected(now + interval).size() == 1);
    watch.judge(history, metadata_index{61});
    CHECK(watch.listings_to_permit() == 10);
  }
  SECTION("it has gone before the node could tell") {
    list({own, catalog_at(61, other_term)});
    list({own});
    CHECK(watch.listings_to_permit() == 9);
  }
}

TEST_CASE_METHOD(catalog_watch_fixture, "catalogs: the second empty listing ends uploads and the permit",
                 "[protocol][catalogs]") {
  list({own}, 10);
  list({});
  list({own});
  list({});
  CHECK(watch.has_permit());
  list({});
  CHECK(watch.lacks_catalogs());
  CHECK_FALSE(watch.may_upload());
  CHECK(watch.listings_to_permit() == 10);
}

TEST_CASE_METHOD(catalog_duties_fixture,
                 "catalogs: a controller writes at first, and after topics and registrations only",
                 "[protocol][catalogs]") {
  CHECK(duties.next({}, false) == duty::none);
  write();
  apply(70);
  CHECK_FALSE(duties.is_outdated());
  apply(71, 71);
  write();
  const auto topic = now.topics.front().id;
  now.topics.clear();
  apply(72, 71);
  CHECK_FALSE(duties.has_written_without(topic));
  write();
  CHECK(duties.has_written_without(topic));
}

TEST_CASE_METHOD(catalog_duties_fixture, "catalogs: a change during a write is written next",
                 "[protocol][catalogs]") {
  const auto under_way = duties.current();
  now.topics.front().partitions = 2;
  apply(61);
  duties.written(under_way);
  CHECK(duties.is_outdated());
}

TEST_CASE_METHOD(catalog_duties_fixture,
                 "catalogs: a foreign nonce is answered once, with a position that the copy lacks",
                 "[protocol][catalogs]") {
  write();
  listed.ahead = {catalog_at(63, other_term)};
  REQUIRE(duties.next(listed, false) == duty::commit);
  duties.committed(listed, metadata_index{61});
  CHECK(duties.next(listed, false) == duty::none);
  apply(61);
  write();
  listed.ahead = {catalog_at(80, other_term)};
  CHECK(duties.next(listed, false) == duty::none);
  listed.own.clear(); // by the copy's claim
  write();
  listed.foreign = {catalog_at(55, other_term + 1)};
  CHECK(duties.next(listed, false) == duty::commit);
}

TEST_CASE("catalogs: the newest of the cluster's and those of others are never superseded",
          "[protocol][catalogs]") {
  const sorted_catalogs listed{{catalog_at(1, 1), catalog_at(2, 1)}, {catalog_at(0, 2)}, {catalog_at(9, 2)}};
  CHECK(superseded_catalogs(listed) == std::vector{catalog_at(1, 1)});
  CHECK(superseded_catalogs(listed, metadata_index{2}) == std::vector{catalog_at(1, 1)});
  CHECK(superseded_catalogs(listed, metadata_index{3}) == listed.own);
}

TEST_CASE("catalogs: listings and removals go over all pages, and skip large folders",
          "[protocol][catalogs]") {
  test::stepped_bucket bucket;
  test::stepped_store store{bucket};
  const std::vector ids{raw_id(1), raw_id(2), raw_id(3)};
  for (const auto& folder : {uuid_text(ids[0]), uuid_text(ids[1]), uuid_text(ids[2]), std::string{"photos"}})
    for (int i = 0; i < 51; ++i)
      bucket.objects[folder + "/" + std::to_string(i)] = {};
  bucket.objects[uuid_text(ids[0]) + "0"] = bucket.objects["notes"] = {};

  std::optional<result<std::vector<folder_id>>> folders;
  list_folders(store, "", kept_in(folders));
  CHECK(bucket.run() <= 5);
  CHECK_THAT(folders->value(), Catch::UnorderedEquals(ids));

  std::optional<result<std::vector<listed_object>>> all;
  list_all(store, "photos/", kept_in(all));
  bucket.run();
  CHECK(all->value().size() == 51);

  std::optional<result<uint64_t>> removed;
  remove_folder(store, uuid_text(ids[0]) + "/", kept_in(removed));
  bucket.run();
  CHECK(removed->value() == 51);
  CHECK(bucket.objects.size() == 3 * 51 + 2);

  std::optional<result<void>> failed;
  bucket.failure = error{ec::denied, "no"};
  remove_keys(store, bucket.keys(), kept_in(failed));
  CHECK(bucket.run() <= 4);
  CHECK(failed->error().code == ec::denied);
}

TEST_CASE("catalogs: listings are the same wherever a store puts a folder", "[protocol][catalogs]") {
  test::stepped_bucket bucket;
  bucket.walks_folders = GENERATE(false, true);
  bucket.page_keys_max = static_cast<size_t>(GENERATE(1, 2, 3, 1000));
  test::stepped_store store{bucket};
  const auto folder = uuid_text(raw_id(1)) + '/';
  for (const auto* name : {"0/1", "0/2", "0.receipt", "1/1", "1.receipt", "10/1", "10.receipt", "\xc3\xa4"})
    bucket.objects[folder + name] = {};
  for (const auto* name : {"/1", "/2", "/3", "/4"}) // the id begins with this folder's name
    bucket.objects[folder.substr(0, 8) + name] = {};

  std::optional<result<std::vector<listed_object>>> all;
  list_all(store, folder, kept_in(all));
  std::optional<result<std::vector<folder_id>>> folders;
  list_folders(store, "", kept_in(folders));
  bucket.run();
  std::vector<std::string> keys;
  for (const auto& object : all->value())
    keys.push_back(object.key);
  CHECK(keys == bucket.keys(folder));
  CHECK(folders->value() == std::vector{raw_id(1)});

  std::optional<result<uint64_t>> removed;
  remove_folder(store, folder, kept_in(removed));
  bucket.run();
  CHECK(removed->value() == 8);
  CHECK(bucket.objects.size() == 4);
}

TEST_CASE("catalogs: of two archives the first is chosen, and each request commits a record",
          "[protocol][catalogs]") {
  moves_fixture cluster{3};
  const archive_id first{raw_id(1)};
  const archive_id second{raw_id(2)};
  CHECK(cluster.ask(choose_bucket_request{first, "/a", {}}).records.size() == 1);
  CHECK(cluster.ask(choose_bucket_request{second, "/a", {}}).refused.code == ec::invalid_argument);
  CHECK(cluster.ask(choose_bucket_request{first, "/a", {}}).records.size() == 1);
  CHECK(cluster.ask(choose_bucket_request{{}, "/a", first}).refused.code == ec::invalid_argument);

  cluster.must(bucket_chosen{second, "/a", first, true});
  CHECK(cluster.ask(choose_bucket_request{first, "/a", first, true}).refused.code == ec::invalid_argument);
  cluster.ask(choose_bucket_request{second, "/b", second});
  CHECK(cluster.image.bucket() == bucket_chosen{second, "/b", first, true});
  cluster.ask(choose_bucket_request{second, "/b", second, true});
  CHECK(cluster.image.bucket() == bucket_chosen{second, "/b", first, false});
}

TEST_CASE("catalogs: a leader's loss is always committed, and only in its own epoch",
          "[protocol][catalogs]") {
  moves_fixture cluster{3};
  cluster.place({1, 2, 3});
  const records_lost loss{cluster.key, offset{300}, offset{600}, node_id{-1}, true};
  const record_loss_request request{loss, node_id{1}, leader_epoch{0}};
  for (int i = 0; i < 2; ++i)
    CHECK(cluster.ask(request).records == metadata_records{loss});
  CHECK(cluster.image.losses() == std::vector{loss});
  CHECK(cluster.ask(record_loss_request{loss, node_id{2}, leader_epoch{0}}).refused.code
        == ec::fenced_leader_epoch);
  CHECK(cluster.ask(record_loss_request{loss, node_id{1}, leader_epoch{1}}).refused.code
        == ec::fenced_leader_epoch);
  cluster.kill(1);
  CHECK(cluster.ask(request).refused.code == ec::fenced_leader_epoch);
}

} // namespace pessoa::protocol
