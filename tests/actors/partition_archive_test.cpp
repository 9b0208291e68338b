// The parts of an archiver together, with a bucket in memory and a leader that has one record to a batch.
#include "actors/archive/bucket_search.hpp"
#include "actors/archive/partition_archive.hpp"
#include "tests/support/archive_batches.hpp"
#include "tests/support/virtual_clock.hpp"

#include <catch2/catch.hpp>

#include <deque>

using namespace pessoa;
using namespace pessoa::actors;
using namespace std::chrono_literals;

namespace {

struct bucket_in_memory {
  std::map<std::string, bytes> objects;
  protocol::upload_receipt receipt;
  std::deque<std::function<void()>> pending;
  bool is_down = false;
  std::optional<std::string> expiry;
};

class store_in_memory final : public object_store {
public:
  explicit store_in_memory(bucket_in_memory& bucket) : bucket_(bucket) {}

  [[nodiscard]] std::string name() const override { return "memory"; }
  [[nodiscard]] std::optional<std::string> announced_expiry() const override { return bucket_.expiry; }
  void create(std::string key, bytes content, answer<bool> done) override {
    later<bool>(done,
                [this, key, content] { return bucket_.objects.emplace(key, bytes::copy(content)).second; });
  }
  void overwrite(std::string key, bytes content, answer<void> done) override {
    if (key.ends_with(".damage"))
      return later<void>(done,
                         [this, key, content] { return bucket_.objects[key] = content, result<void>{}; });
    CHECK(key.ends_with(".receipt"));
    later<void>(done, [this, content] {
      bucket_.receipt = protocol::decode_receipt(content).value();
      return result<void>{};
    });
  }
  void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) override {
    later<bytes>(done, [this, key, position, size]() -> result<bytes> {
      const auto found = bucket_.objects.find(key);
      if (found == bucket_.objects.end()) return error{ec::not_found, key};
      const auto begin = std::min<uint64_t>(position, found->second.size());
      return found->second.slice(begin, std::min(size, found->second.size() - begin));
    });
  }
  void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) override {
    later<object_listing>(done, [this, prefix, after, keys_max] {
      object_listing out;
      auto next = bucket_.objects.upper_bound(std::max(prefix, after));
      for (; next != bucket_.objects.end() && out.objects.size() < std::min<size_t>(keys_max, 3); ++next)
        out.objects.push_back({next->first, next->second.size()});
      out.more = next != bucket_.objects.end();
      return out;
    });
  }
  void remove(std::string key, answer<void> done) override {
    later<void>(done, [this, key] { return bucket_.objects.erase(key), result<void>{}; });
  }

private:
  template <class T>
  void later(const answer<T>& done, const std::function<result<T>()>& apply) {
    bucket_.pending.emplace_back([this, done, apply] {
      done(bucket_.is_down ? error{ec::disconnected, "down"} : apply());
    });
  }

  bucket_in_memory& bucket_;
};

struct silent_sink final : log_sink {
  void write(log_level /*level*/, std::string_view /*component*/, std::string_view /*line*/) override {}
};

struct archived_partition {
  static constexpr duration interval = 10min;

  archived_partition() {
    env.time = &time;
    env.log = &sink;
    env.counters = &counters;
    env.scrub_interval = 365 * 24h; // its requests are counted apart
    env.bucket = std::make_shared<node_bucket>(std::make_unique<store_in_memory>(bucket), time,
                                               bucket_settings{interval});
    env.bucket->set_access({archive_id{}, true, true});
    log.serves = true;
    log.config.retention_ms = -1;
    log.config.local_retention_ms = 0;
    elect();
  }

  // A new leader knows nothing of the bucket.
  void elect() {
    archive.reset();
    archive.emplace(archive_context{&env,
                                    {},
                                    {},
                                    [this](auto handle) { bucket.pending.push_back(std::move(handle)); },
                                    [this](const archive_request& request) {
                                      std::visit([this](const auto& what) { serve(what); }, request.what);
                                    },
                                    log});
    settle();
  }

  void settle() {
    do {
      if (!bucket.pending.empty()) {
        const auto next = std::move(bucket.pending.front());
        bucket.pending.pop_front();
        time.pass(delay);
        next();
      }
      archive->context.log = log;
      archive->advance();
    } while (!bucket.pending.empty());
  }

  void pass(duration span) {
    time.pass(span);
    settle();
  }

  // One object, which is then evicted.
  void upload(const std::vector<int64_t>& record_times) {
    for (const auto each : record_times)
      batches.push_back(test::timed_batch(std::ssize(batches), {each}));
    log.last_stable = offset{std::ssize(batches)};
    appended = time.wall();
    settle();
    pass(interval);
  }

  // Each batch becomes a block.
  void serve(const archive_request::read_block& read) const {
    const auto limit = std::min(read.limit, log.last_stable);
    read.done(
        log_block{{read.from < limit ? batches.at(static_cast<size_t>(read.from.value())) : bytes{}, {}},
                  appended,
                  limit});
  }
  void serve(const archive_request::measure& measure) const { measure.done(log_backlog{0, 0, appended}); }
  void serve(const archive_request::compare& compare) const {
    auto bounds = log.bounds;
    if (compare.for_reading) bounds.local_start = std::min(bounds.local_start, compare.object->end);
    compare.done(protocol::check_fit(*compare.object, bounds, log.last_stable, {{leader_epoch{0}, offset{0}}})
                 != protocol::object_fit::no);
  }
  static void serve(const archive_request::head_found& /*head*/) {}
  static void serve(const archive_request::records_kept& /*kept*/) {}
  void serve(const archive_request::raise_log_start& start) {
    log.bounds.log_start = log.bounds.published_start = start.to;
    log.bounds.local_start = std::max(log.bounds.local_start, start.to);
    bucket.pending.emplace_back([] {});
  }
  void serve(const archive_request::raise_local_start& start) {
    if (!disk_refuses) log.bounds.local_start = start.to;
    bucket.pending.emplace_back([] {});
  }

  // Empty while it is not there.
  result<bytes> read(int64_t at) {
    if (archive->objects.cached(offset{at}) == nullptr) archive->loader.load(offset{at}, 0);
    settle();
    if (auto damage = archive->loader.damage_at(offset{at})) return *damage;
    const auto block = archive->objects.cached(offset{at});
    if (block == nullptr) return bytes{};
    archive->loader.read_on(*block, 0);
    return block->content.batches;
  }

  // Without a time, the newest record. -1: none.
  int64_t search(std::optional<int64_t> since) {
    std::optional<int64_t> at;
    const auto running = std::make_shared<bucket_search>(
        archive->context, archive->objects, archive->chain.head(),
        [&at](const auto& found) { at = found.value() ? (*found)->at.value() : -1; });
    since ? running->find_first(timestamp{*since}) : running->find_newest();
    settle();
    return at.value();
  }

  [[nodiscard]] uint64_t gets() const { return env.bucket->counters().gets; }
  [[nodiscard]] uint64_t requests() const {
    const auto& all = env.bucket->counters();
    return all.puts + all.gets + all.lists + all.deletes;
  }
  [[nodiscard]] archive_report report() const {
    archive_report out;
    archive->fill(out);
    return out;
  }
  static std::string key_of(protocol::object_number number) { return protocol::object_key({}, {}, number); }

  test::virtual_clock time;
  silent_sink sink;
  bucket_in_memory bucket;
  actor_counters counters;
  environment env;
  log_changed log;
  std::vector<bytes> batches;
  timestamp appended{0};
  duration delay{0};         // of each answer
  bool disk_refuses = false; // to evict
  std::optional<partition_archive> archive;
};

} // namespace

TEST_CASE_METHOD(archived_partition, "archive: an object costs five requests, and an idle partition none",
                 "[bucket]") {
  log.config.retention_ms = 30LL * 24 * 3600 * 1000;
  for (int i = 0; i < 5; ++i)
    upload({1, 2});
  const auto before = requests();
  upload({3});
  CHECK(requests() == before + 5);
  CHECK(log.bounds.local_start == offset{11});
  CHECK(report().objects == 6);
  CHECK(bucket.receipt == protocol::upload_receipt{5, offset{11}});
  for (int i = 0; i < 1000; ++i)
    pass(interval);
  CHECK(requests() == before + 5);
}

TEST_CASE_METHOD(archived_partition, "archive: the scrub reads each object once in thirty intervals",
                 "[bucket]") {
  const bool is_raised = GENERATE(false, true);
  env.scrub_interval = is_raised ? 100h : 1h;
  elect();
  for (int i = 0; i < 5; ++i)
    upload({1, 2});
  const auto read_in_a_pass = [this] {
    const auto before = counters.verified_bytes.load();
    for (int i = 0; i < 30 * 6; ++i)
      pass(interval);
    return counters.verified_bytes.load() - before;
  };
  read_in_a_pass();
  if (is_raised)
    CHECK(read_in_a_pass() < report().bucket_bytes / 2);
  else
    CHECK(read_in_a_pass() == report().bucket_bytes);
}

TEST_CASE_METHOD(archived_partition,
                 "archive: a hundred times the objects cost twice the requests of a seek at most",
                 "[bucket]") {
  const auto requests_of_seeks = [this](int64_t objects) {
    while (std::ssize(batches) < objects)
      upload({1});
    uint64_t sum = 0;
    for (int64_t at = objects / 100; at < objects; at += objects / 20) {
      elect();
      const auto before = requests();
      REQUIRE(read(at).value() == batches[static_cast<size_t>(at)]);
      sum += requests() - before;
    }
    return sum;
  };
  const auto few = requests_of_seeks(100);
  CHECK(requests_of_seeks(10'000) <= 2 * few);
}

TEST_CASE_METHOD(archived_partition,
                 "archive: a consumer that reads on gets each block once, four to a request", "[bucket]") {
  for (int i = 0; i < 4; ++i)
    upload(std::vector<int64_t>(40, 1));
  elect();
  const auto before = gets();
  for (int64_t at = 0; at < 160; ++at) {
    if (at > 2) CHECK(archive->objects.is_cached(offset{at}));
    CHECK(read(at).value() == batches[static_cast<size_t>(at)]);
    settle();
  }
  CHECK(gets() - before < 160 / 4 + 20);
}

TEST_CASE_METHOD(archived_partition,
                 "archive: objects are deleted only after their start is published (KAFKA-15352)",
                 "[bucket]") {
  for (int i = 0; i < 10; ++i)
    upload({1, 2});
  env.bucket->set_access({archive_id{}, true, false});
  serve(archive_request::raise_log_start{offset{15}});
  pass(interval);
  pass(interval);
  CHECK(bucket.objects.size() == 10);
  CHECK(report().what == archive_report::state::waiting);
  CHECK(report().saved_start == offset{0});

  env.bucket->set_access({archive_id{}, true, true});
  settle();
  pass(interval);
  CHECK(bucket.objects.size() == 4);
  CHECK(read(15).value() == batches[15]);
  CHECK(report().what == archive_report::state::current);
  CHECK(report().saved_start == offset{15});

  bucket.objects.emplace(key_of(2), batches[0]); // a late upload
  pass(interval * object_sweeper::intervals_per_sweep);
  CHECK(bucket.objects.size() == 4);

  log.config.retention_ms = 1;
  settle();
  pass(interval);
  CHECK(log.bounds.log_start == offset{20});
  CHECK(bucket.objects.size() == 1);
  CHECK(report().bucket_bytes == 0);
}

TEST_CASE_METHOD(archived_partition, "archive: a search by time is right after the largest time was deleted",
                 "[bucket]") {
  upload({10, 900, 20});
  upload({50, 40});
  upload({30, 70, 70});
  upload({60});
  CHECK(search(45) == 1);
  CHECK(search(std::nullopt) == 1);
  serve(archive_request::raise_log_start{offset{2}});
  settle();
  CHECK(search(45) == 3);
  CHECK(search(55) == 6);
  CHECK(search(71) == -1);
  CHECK(search(std::nullopt) == 6);
}

TEST_CASE_METHOD(archived_partition,
                 "archive: a damaged or missing object is named, and the others stay readable", "[bucket]") {
  for (int i = 0; i < 9; ++i)
    upload({1, 2});
  elect();
  const auto whole = bucket.objects.at(key_of(4));
  if (GENERATE(true, false))
    bucket.objects.erase(key_of(4));
  else
    bucket.objects[key_of(4)] = whole.slice(0, whole.size() - 1);
  for (const size_t at : {0, 7, 10, 17})
    CHECK(read(static_cast<int64_t>(at)).value() == batches[at]);
  CHECK(read(9).error().code == ec::corrupt_data);
  CHECK_THAT(report().damage.value().message, Catch::Contains(key_of(4)));

  bucket.objects[key_of(4)] = whole;
  pass(5s);
  CHECK(read(9).value() == batches[9]);
  CHECK_FALSE(report().damage);
}

TEST_CASE_METHOD(archived_partition, "archive: an outage delays reads and uploads, and evicts nothing",
                 "[bucket]") {
  upload({1});
  bucket.is_down = true;
  upload({2});
  CHECK(read(0).value().empty());
  CHECK(log.bounds.local_start == offset{1});
  CHECK(report().what == archive_report::state::failing);

  bucket.is_down = false;
  pass(30s);
  CHECK(read(0).value() == batches[0]);
  CHECK(log.bounds.local_start == offset{2});
  CHECK(report().what == archive_report::state::current);
}

TEST_CASE_METHOD(archived_partition, "archive: uploads stop while the bucket lacks evicted records",
                 "[bucket]") {
  upload({1});
  upload({2});
  bucket.objects.erase(key_of(1));
  elect();
  upload({3});
  CHECK(report().what == archive_report::state::stuck);
  CHECK(read(0).value() == batches[0]);
  CHECK_THAT(read(1).error().message, Catch::Contains("offsets 1 to 1 are missing"));
  CHECK(bucket.objects.size() == 1);

  serve(archive_request::raise_log_start{offset{2}});
  pass(interval);
  pass(interval);
  CHECK(read(2).value() == batches[2]);
}

TEST_CASE_METHOD(archived_partition, "archive: eviction stops before an object that is missing or cut short",
                 "[bucket]") {
  log.config.local_retention_ms = -1;
  for (int i = 0; i < 40; ++i)
    upload({1});
  const auto lost = bucket.objects.extract(key_of(20));
  if (GENERATE(true, false)) bucket.objects[key_of(20)] = lost.mapped().slice(0, lost.mapped().size() - 1);
  if (GENERATE(true, false)) elect();
  if (GENERATE(true, false))
    log.config.local_retention_ms = 0;
  else
    log.room_end = offset{40};
  for (int i = 0; i < 3; ++i)
    pass(30s);
  CHECK(log.bounds.local_start == offset{20});
  CHECK_THAT(report().damage.value().message, Catch::Contains("offsets 20 to 20"));

  bucket.objects[lost.key()] = lost.mapped();
  pass(30s);
  CHECK(log.bounds.local_start == offset{40});
  CHECK_FALSE(report().damage);
}

TEST_CASE_METHOD(archived_partition,
                 "archive: a new leader knows the damaged blocks, and evicts none of them", "[bucket]") {
  log.config.local_retention_ms = -1;
  const auto count = GENERATE(3, 2 + static_cast<int>(protocol::damaged_parts_max));
  for (int i = 0; i < count; ++i)
    upload({1});
  const auto intact = bucket.objects;
  for (int i = 1; i < count; ++i) {
    auto& object = bucket.objects.at(key_of(i));
    std::vector<uint8_t> flipped{object.view().begin(), object.view().end()};
    flipped.back() ^= 1U;
    object = bytes::take(std::move(flipped));
    CHECK(read(i).error().code == ec::corrupt_data);
  }
  elect();
  CHECK_THAT(report().damage.value().message, Catch::Contains(key_of(1)));
  log.config.local_retention_ms = 0;
  pass(30s);
  CHECK(log.bounds.local_start == offset{1});

  for (const auto& [key, object] : intact)
    bucket.objects[key] = object;
  pass(30s);
  CHECK(log.bounds.local_start == offset{count});
  elect();
  CHECK_FALSE(report().damage);
}

TEST_CASE_METHOD(archived_partition, "archive: an unreadable damage note stops eviction", "[bucket]") {
  const auto key = protocol::damage_note_key({}, {});
  bucket.objects[key] = bytes::take(std::vector<uint8_t>(20));
  upload({1});
  CHECK(log.bounds.local_start == offset{0});
  CHECK_THAT(report().failure.value().message, Catch::Contains(key));
  bucket.objects.erase(key);
  pass(30s);
  CHECK(log.bounds.local_start == offset{1});
}

TEST_CASE_METHOD(archived_partition,
                 "archive: in an outage even a disk that is short of space does not evict", "[bucket]") {
  log.config.local_retention_ms = -1;
  for (int i = 0; i < 3; ++i)
    upload({1});
  bucket.is_down = true;
  log.config.local_retention_ms = 0;
  pass(30s);
  CHECK(log.bounds.local_start == offset{0});
  log.room_end = offset{3};
  pass(30s);
  CHECK(log.bounds.local_start == offset{0});
  bucket.is_down = false;
  pass(30s);
  CHECK(log.bounds.local_start == offset{3});
}

TEST_CASE_METHOD(archived_partition, "archive: an announced expiry stops eviction, and uploads go on",
                 "[bucket]") {
  bucket.expiry = "tomorrow";
  log.room_end = offset{1};
  upload({1});
  CHECK(bucket.objects.size() == 1);
  CHECK(log.bounds.local_start == offset{0});
  bucket.expiry.reset();
  pass(1s);
  CHECK(log.bounds.local_start == offset{1});
}

TEST_CASE_METHOD(archived_partition, "archive: an eviction that the disk has put off needs a new check",
                 "[bucket]") {
  disk_refuses = true;
  upload({1});
  const auto lost = bucket.objects.extract(key_of(0));
  disk_refuses = false;
  pass(check_trusted_for);
  CHECK(log.bounds.local_start == offset{0});
  bucket.objects[lost.key()] = lost.mapped();
  pass(30s);
  CHECK(log.bounds.local_start == offset{1});
}

TEST_CASE_METHOD(archived_partition,
                 "archive: eviction goes on although two checks take longer than one is trusted",
                 "[bucket]") {
  log.config.local_retention_ms = -1;
  for (int i = 0; i < 3; ++i)
    upload({1});
  log.config.local_retention_ms = 0;
  delay = check_trusted_for * 2 / 3;
  settle();
  CHECK(log.bounds.local_start == offset{3});
}

TEST_CASE_METHOD(archived_partition, "archive: a reader gets an error at a gap between two sound objects",
                 "[bucket]") {
  upload({1});
  upload({1, 2});
  upload({3});
  const auto whole = bucket.objects.at(key_of(1));
  auto shorter = protocol::decode_object_header(whole).value();
  shorter.end = shorter.base;
  shorter.total_bytes -= shorter.blocks_bytes();
  shorter.blocks.clear();
  bucket.objects[key_of(1)] = bytes::take(protocol::encode_object_header(shorter));
  elect();
  CHECK_THAT(read(2).error().message, Catch::Contains("no object has offsets 1 to 2"));
  CHECK_THAT(report().damage.value().message, Catch::Contains(key_of(1)));
  CHECK(read(3).value() == batches[3]);

  bucket.objects[key_of(1)] = whole;
  pass(5s);
  CHECK(read(2).value().empty()); // the cached header is found to be outdated
  pass(5s);
  CHECK(read(2).value() == batches[2]);
  CHECK_FALSE(report().damage);
}

TEST_CASE_METHOD(archived_partition, "archive: the rest stays readable when most objects are gone",
                 "[bucket]") {
  for (int i = 0; i < 400; ++i)
    upload({1});
  for (int number = 0; number < 390; ++number)
    bucket.objects.erase(key_of(number));
  elect();
  CHECK(read(390).value() == batches[390]);
  CHECK_THAT(read(5).error().message, Catch::Contains("offsets 0 to 389"));
}

TEST_CASE_METHOD(archived_partition, "archive: a damaged newest object leaves the older ones readable",
                 "[bucket]") {
  for (int i = 0; i < 5; ++i)
    upload({1});
  bucket.objects[key_of(4)] = batches[0];
  elect();
  CHECK(read(3).value() == batches[3]);
  CHECK(read(4).error().code == ec::corrupt_data);
  CHECK_THAT(report().failure.value().message, Catch::Contains("remove it"));
}

TEST_CASE_METHOD(archived_partition, "archive: new leaders do not postpone an upload", "[bucket]") {
  batches.push_back(test::timed_batch(0, {1}));
  log.last_stable = offset{1};
  appended = time.wall();
  for (int i = 0; i < 3; ++i) {
    CHECK(bucket.objects.empty());
    pass(interval * 2 / 5);
    elect();
  }
  CHECK(bucket.objects.size() == 1);
}
