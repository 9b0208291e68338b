// The simulator's bucket, and the scenarios that have one.
#include "simulations/command/shrink.hpp"
#include "simulations/run/mixed.hpp"
#include "simulations/world/bucket.hpp"
#include "tests/support/object_store_contract.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::sim;

namespace {

struct bucket_world {
  explicit bucket_world(uint64_t seed) : bucket(time, tracing, seed) {}

  sim_bucket::connection connect(const std::string& address) {
    return bucket.connect(address, [](const std::function<void()>& answer) { answer(); });
  }
  bool step() {
    if (const auto next = time.next()) time.advance_to(*next);
    return time.run_one();
  }
  void run() {
    while (step()) {
    }
  }

  timeline time;
  trace tracing;
  sim_bucket bucket;
};

} // namespace

TEST_CASE("sim_bucket: it keeps the contract of a store, with long and short pages", "[sim]") {
  bucket_world made{GENERATE(range<uint64_t>(1, 9))};
  const auto node = made.connect("a");
  const std::function<void()> step = [&] { made.step(); };
  // The seed draws the order of listings.
  tests::awaited_store store{*node.store, step};
  for (const auto* key : {"a.c", "a/b"})
    store.create(key, "").value();
  const bool walks_folders = store.list_all("").at(0).starts_with("a/b");
  for (const auto* key : {"a.c", "a/b"})
    store.remove(key).value();
  tests::check_object_store_contract(*node.store, step,
                                     walks_folders ? tests::key_order::folders : tests::key_order::bytes);
}

TEST_CASE("sim_bucket: changes take effect after their failure, and after their sender's death", "[sim]") {
  bucket_world made{1};
  made.bucket.faults().late_percent = 100;
  auto node = made.connect("a");
  size_t failed_before_effect = 0;
  constexpr size_t count = 40;
  for (size_t i = 0; i < count; ++i)
    node.store->create(std::to_string(i), {}, [&, i](const result<bool>& done) {
      CHECK(made.time.now() <= sim_bucket::deadline);
      if (!done.ok() && !made.bucket.objects().contains(std::to_string(i))) ++failed_before_effect;
    });
  made.run();
  CHECK(failed_before_effect > 0);
  CHECK(made.bucket.objects().size() == count);

  node.store->remove("0", [](const result<void>&) { FAIL("a dead process got an answer"); });
  node.drop();
  node.store->remove("1", [](const result<void>&) { FAIL("a dead process got an answer"); });
  made.run();
  CHECK_FALSE(made.bucket.objects().contains("0"));
  CHECK(made.bucket.objects().contains("1"));
  CHECK(made.bucket.changes_under_way() == 0);
}

TEST_CASE("sim_bucket: an outage strikes one machine, and damage one read", "[sim]") {
  bucket_world made{1};
  const auto cut_off = made.connect("a"), other = made.connect("b");
  const auto content = bytes::copy(as_bytes("records"));
  made.bucket.cut_off("a", 10 * second);
  made.bucket.faults().damage_percent = 100;
  const auto read = [&](object_store& store) {
    std::optional<result<bytes>> got;
    store.read("k", 0, 100, [&](result<bytes> answer) { got = std::move(answer); });
    made.run();
    return got.value();
  };
  other.store->create("k", content, [](const result<bool>& done) { CHECK(done.value()); });
  made.run();
  CHECK_FALSE(read(*other.store).value() == content);
  CHECK(read(*other.store).value() == content);
  CHECK_FALSE(read(*cut_off.store).ok());
  made.bucket.calm();
  CHECK(read(*cut_off.store).value() == content);
}

TEST_CASE("sim_bucket: harm and wrong servers show in reads, listings and creations", "[sim]") {
  bucket_world made{GENERATE(range<uint64_t>(1, 5))};
  const auto content = bytes::copy(as_bytes("records"));
  const std::string key = "a/topics/t/0/1";
  auto node = made.connect("a");
  const auto create = [&] {
    bool created = false;
    node.store->create(key, content, [&](const result<bool>& done) { created = done.value(); });
    made.run();
    return created;
  };
  // -1: it is not there.
  const auto size = [&] {
    int64_t read = -1, listed = -1;
    node.store->read(key, 0, 100,
                     [&](const result<bytes>& got) { read = got ? std::ssize(got->view()) : -1; });
    node.store->list("", "", 1, [&](const result<object_listing>& page) {
      for (const auto& object : page.value().objects)
        listed = static_cast<int64_t>(object.size);
    });
    made.run();
    CHECK(read == listed);
    return read;
  };
  made.bucket.faults().drop_percent = 100;
  CHECK((create() && size() == -1));
  made.bucket.calm();
  CHECK((create() && size() == 7));
  made.bucket.harm(key, 3);
  CHECK(size() == 3);
  made.bucket.put_back(key);
  made.bucket.harm(key, std::nullopt);
  CHECK(size() == -1);
  made.bucket.calm();

  made.bucket.redirect("a", bucket_server::careless, 100 * second);
  CHECK_FALSE(create());
  node = made.connect("a");
  CHECK(create());
  made.bucket.redirect("a", bucket_server::empty, 100 * second);
  node = made.connect("a");
  CHECK(size() == -1);
  made.bucket.calm();
  CHECK(size() == 7);
}

TEST_CASE("bucket: after all its faults and the loss of the cluster, a restore is whole", "[sim]") {
  const auto out = run_seed(find_scenario("bucket_restore").value(), 1);
  CAPTURE(out.reason, out.why);
  CHECK(out.verdict == verdict::ok);
  CHECK(out.features.contains("eviction"));
  CHECK(out.read > 0);
}

TEST_CASE("scenario: a share of the seeds has a bucket, and says so when it is printed", "[scenario]") {
  const auto what = parse_scenario("s", "bucket = 25\nnode = { bucket-interval = \"2s\" }").value();
  int with_bucket = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    const auto drawn = concrete_scenario(what, seed);
    with_bucket += drawn.has_bucket() ? 1 : 0;
    CHECK(drawn.node.at("bucket-interval") == "2s");
    CHECK(drawn.topic.empty() != drawn.has_bucket());
    CHECK(to_toml(concrete_scenario(parse_scenario("s", to_toml(drawn)).value(), seed)) == to_toml(drawn));
  }
  CHECK((with_bucket > 30 && with_bucket < 70));
}

TEST_CASE("scenario: mistakes about the bucket are explained", "[scenario]") {
  const auto [text, message] = GENERATE(table<std::string, std::string>({
      {"bucket = \"s3://events\"", "true, false, or the percentage"},
      {"node = { bucket = \"/tmp/b\" }", "write bucket = true"},
      {"cluster = { nodes = 3 }\nloss = \"older_disk\"", "did you mean older_disks?"},
      {"loss = \"older_disks\"", "it needs cluster = { nodes = 3 }"},
      {"cluster = { nodes = 3 }\nloss = \"older_disks\"\nfault = []", "its own clients and faults"},
  }));
  const auto read = parse_scenario("s", text);
  REQUIRE_FALSE(read.ok());
  CHECK_THAT(read.error().message, Catch::Contains(message));
}

TEST_CASE("bucket: an outage delays no write, and evicted records are read after it", "[sim]") {
  const std::string steps = R"(
cluster = { nodes = 3, seconds = 10, topics = 1, partitions = 1 }
timeline = [ { at = "2s", do = "bucket_down", who = "all", for = "4s" } ]
expect = { write_pause_max = "500ms" }
)";
  const auto out = run_seed(parse_scenario("s", steps + "bucket = true").value(), 1);
  CAPTURE(out.reason, out.why);
  CHECK(out.verdict == verdict::ok);
  CHECK(out.features.contains("eviction"));
  CHECK(out.all_read_back);
  CHECK_THAT(run_seed(parse_scenario("s", steps).value(), 1).why,
             Catch::Contains("the cluster has no bucket"));
}
