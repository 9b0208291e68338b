#include "persistence/bucket/blocking_store.hpp"
#include "persistence/bucket/expiry_watch.hpp"
#include "persistence/bucket/open_store.hpp"
#include "schema/bucket_address.hpp"
#include "schema/http/aws_profiles.hpp"
#include "tests/support/object_store_contract.hpp"
#include "tests/support/temporary_directory.hpp"

#include <fstream>
#include <thread>

using namespace pessoa;
using namespace pessoa::persistence;
using namespace std::chrono_literals;
using Catch::Contains;
using tests::awaited_store;
using tests::code_of_answer;
namespace fs = std::filesystem;

namespace {

void let_threads_work() { std::this_thread::sleep_for(100us); }

std::unique_ptr<object_store> open_store(const std::string& address) {
  std::vector<std::string> warnings;
  return open_object_store(address, {}, warnings).value();
}

struct directory_bucket {
  tests::temporary_directory parent;
  std::string path = parent.path() + "/bucket";
  std::unique_ptr<object_store> opened = open_store(path);
  awaited_store store{*opened, let_threads_work};

  [[nodiscard]] std::set<std::string> files() const {
    std::set<std::string> out;
    for (const auto& entry : fs::recursive_directory_iterator{path})
      out.insert(entry.path().lexically_relative(path));
    return out;
  }
};

// Its deletions hang as in the kernel, until they are released.
struct hanging_store final : blocking_store {
  std::chrono::milliseconds allowed = 10min;
  std::atomic<int> begun{0};
  std::promise<void> release;
  std::shared_future<void> released = release.get_future();

  [[nodiscard]] std::string name() const override { return "/hung"; }
  [[nodiscard]] std::chrono::milliseconds time_allowed(uint64_t) const override { return allowed; }
  result<bool> create(const std::string&, byte_view) override { return true; }
  result<void> overwrite(const std::string&, byte_view) override { return {}; }
  result<bytes> read(const std::string&, uint64_t, uint64_t) override { return bytes{}; }
  result<object_listing> list(const std::string&, const std::string&, size_t) override {
    return object_listing{};
  }
  result<void> remove(const std::string&) override {
    ++begun;
    std::shared_future{released}.wait();
    return {};
  }
};

template <class Condition>
bool comes_true(Condition condition) {
  for (const auto end = std::chrono::steady_clock::now() + 60s;
       !condition() && std::chrono::steady_clock::now() < end;)
    let_threads_work();
  return condition();
}

} // namespace

TEST_CASE("directory store: keeps the contract, and leaves no folder or temporary file") {
  directory_bucket bucket;
  CHECK(bucket.opened->name() == bucket.path);
  tests::check_object_store_contract(*bucket.opened, let_threads_work);
  CHECK(bucket.files() == std::set<std::string>{".tmp"});
}

// tests/system/bucket_stores_test.py starts the server.
TEST_CASE("S3 store: keeps the contract", "[.s3]") {
  const char* address = std::getenv("TEST_BUCKET");
  REQUIRE(address != nullptr);
  const auto endpoint = parse_bucket_address(address).value().endpoint;
  REQUIRE((endpoint.starts_with("http://127.0.0.1:") || endpoint.starts_with("http://localhost:")));
  const auto order = std::getenv("TEST_BUCKET_WALKS_FOLDERS") == nullptr ? tests::key_order::bytes
                                                                         : tests::key_order::folders;
  tests::check_object_store_contract(*open_store(address), let_threads_work, order);
}

TEST_CASE("directory store: one that has vanished fails every request, and is not made again") {
  directory_bucket bucket;
  REQUIRE(bucket.store.create("a/1", "x").value());
  fs::rename(bucket.path, bucket.path + ".away");
  const bool leaves_mount_point = GENERATE(false, true);
  if (leaves_mount_point) fs::create_directory(bucket.path);
  CHECK_THAT(bucket.store.list("").error().message, Contains(bucket.path) && Contains("mounted"));
  CHECK(code_of_answer(bucket.store.read("a/1")) == ec::disconnected);
  CHECK(code_of_answer(bucket.store.create("a/1", "y")) == ec::disconnected);
  CHECK(code_of_answer(bucket.store.overwrite("a/1", "y")) == ec::disconnected);
  CHECK(code_of_answer(bucket.store.remove("a/1")) == ec::disconnected);
  CHECK(fs::remove(bucket.path) == leaves_mount_point);
  fs::rename(bucket.path + ".away", bucket.path);
  CHECK(bucket.store.read("a/1").value() == "x");
}

TEST_CASE("directory store: waits for a missing parent, and never makes it") {
  const tests::temporary_directory root;
  const auto opened = open_store(root.path() + "/mount/bucket");
  awaited_store store{*opened, let_threads_work};
  CHECK_THAT(store.list("").error().message, Contains("check the path"));
  REQUIRE(fs::create_directory(root.path() + "/mount"));
  CHECK(store.create("a", "x").value());
}

TEST_CASE("directory store: hidden files are no objects, and only old temporary ones are removed") {
  directory_bucket bucket;
  REQUIRE(bucket.store.create("a/1", "x").value());
  for (const auto* name : {"/.tmp/old", "/.tmp/of-another-process", "/a/.nfs0001"})
    std::ofstream{bucket.path + name} << "half";
  fs::last_write_time(bucket.path + "/.tmp/old", fs::file_time_type::clock::now() - 2h);
  CHECK(bucket.store.list_all("") == std::vector<std::string>{"a/1=1"});
  CHECK(bucket.store.list_all(".tmp/").empty());
  REQUIRE(bucket.store.create("b", "").value());
  CHECK(bucket.files()
        == std::set<std::string>{".tmp", ".tmp/of-another-process", "a", "a/.nfs0001", "a/1", "b"});
}

TEST_CASE("directory store: no key leads out of it") {
  directory_bucket bucket;
  std::ofstream{bucket.parent.path() + "/outside"} << "x";
  for (const auto& key : std::vector<std::string>{"../outside", "a/../../outside",
                                                  bucket.parent.path() + "/outside", "", "a//b", "a/"}) {
    CAPTURE(key);
    CHECK(code_of_answer(bucket.store.overwrite(key, "y")) == ec::invalid_config);
    CHECK(code_of_answer(bucket.store.read(key)) == ec::invalid_config);
    CHECK(code_of_answer(bucket.store.remove(key)) == ec::invalid_config);
    CHECK(bucket.store.list_all(key).empty());
  }
}

TEST_CASE("directory store: one writes into a folder that another empties and removes") {
  directory_bucket bucket;
  const auto other = open_store(bucket.path);
  for (int round = 0; round < 100; ++round) {
    const auto key = "a/b/c/" + std::to_string(round);
    awaited_store::pending<void> removal;
    other->remove("a/b/c/" + std::to_string(round - 1), removal.answer());
    REQUIRE(bucket.store.create(key, "x").value());
    bucket.store.await(removal).value();
    REQUIRE(bucket.store.list_all("a/") == std::vector{key + "=1"});
  }
}

TEST_CASE("threaded store: a request that hangs is answered once, at its deadline") {
  const auto hanging = std::make_shared<hanging_store>();
  hanging->allowed = 50ms;
  const auto opened = make_threaded_store(hanging);
  awaited_store store{*opened, let_threads_work};
  for (int round = 0; round < 2; ++round)
    CHECK(code_of_answer(store.remove("a")) == ec::timed_out);
  hanging->release.set_value();
}

TEST_CASE("threaded store: runs 16 requests, and ends without them or their answers") {
  const auto hanging = std::make_shared<hanging_store>();
  auto opened = make_threaded_store(hanging);
  const auto answers = std::make_shared<std::atomic<int>>(0);
  for (int i = 0; i < 20; ++i)
    opened->remove("a", [answers](const result<void>&) { ++*answers; });
  REQUIRE(comes_true([&] { return hanging->begun == 16; }));
  opened.reset();
  CHECK(answers.use_count() == 1);
  hanging->release.set_value();
  REQUIRE(comes_true([&] { return hanging.use_count() == 1; }));
  CHECK(hanging->begun == 16);
  CHECK(*answers == 0);
}

TEST_CASE("credentials file: the profile default or the only one, or a file of variables") {
  const auto read = [](std::string_view text) {
    const auto found = [&]() -> result<s3_credentials> {
      PESSOA_TRY(const auto profiles, parse_aws_profiles(text));
      PESSOA_TRY(const auto profile, default_aws_profile(profiles));
      return profile.keys();
    }();
    return found ? found->access_key + ' ' + found->secret_key + ' ' + found->session_token
                 : found.error().message;
  };
  CHECK(read("[a]\naws_access_key_id=1\naws_secret_access_key=2\naws_session_token=3\n\n# note\n[default]\r\n"
             "aws_access_key_id = id\r\naws_secret_access_key = s/+=\r\nregion = x")
        == "id s/+= ");
  CHECK(read("[ci]\naws_access_key_id=id\naws_secret_access_key=s\naws_session_token=t==\n") == "id s t==");
  CHECK(read("[default]\raws_access_key_id=id\raws_secret_access_key=s\r") == "id s ");
  CHECK(read("AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=\"s\"\n") == "id s ");
  CHECK(read("export AWS_ACCESS_KEY_ID=id\nexport AWS_SECRET_ACCESS_KEY='s'\n") == "id s ");
  CHECK(read("aws_access_key_id=id\naws_secret_access_key=s\nexport AWS_SESSION_TOKEN=t") == "id s ");
  CHECK(read("aws_access_key_id=id\naws_secret_access_key=s\ns3 =\n  aws_access_key_id=nested") == "id s ");
  CHECK_THAT(read("[a]\n[b]\n"), Contains("it has several profiles; name one of them [default]"));
  CHECK(read("") == "it lacks a line aws_access_key_id = KEY");
  CHECK(read("aws_access_key_id=id") == "it lacks a line aws_secret_access_key = KEY");
  CHECK(read("\nid secret") == "line 2 must be like aws_access_key_id = KEY, or [default]");
  CHECK_THAT(read("aws_access_key_id=i\ad\naws_secret_access_key=s"), Contains("control character"));
}

TEST_CASE("expiry watch: only the object that an announcement was about takes it back") {
  const std::string rule = R"(expiry-date="Mon, 01 Feb 2027 00:00:00 GMT", rule-id="company")";
  expiry_watch watch;
  watch.on_written("a/1", "NotImplemented");
  CHECK_FALSE(watch.announced());
  CHECK(watch.take_key_to_check(instant{}, "other").empty());
  watch.on_written("a/1", rule);
  watch.on_read("a/1", rule);
  watch.on_written("a/small", "");
  watch.on_read("b/1", "");
  CHECK(watch.announced() == rule);
  CHECK(watch.take_key_to_check(instant{}, "other") == "a/1");
  CHECK(watch.take_key_to_check(instant{500ms}, "other").empty());
  SECTION("its answer") { watch.on_read("a/1", ""); }
  SECTION("any answer, once it has gone") {
    watch.on_gone("a/1");
    CHECK(watch.announced() == rule);
    CHECK(watch.take_key_to_check(instant{1s}, "other") == "other");
    watch.on_read("other", "");
  }
  CHECK_FALSE(watch.announced());
}

TEST_CASE("expiry watch: reads prove nothing on a server that tells only writers") {
  expiry_watch watch;
  watch.on_written("a/1", "rule");
  watch.on_read("a/1", "");
  watch.on_written("b/1", "");
  CHECK(watch.announced() == "rule");
  watch.on_written("a/2", "");
  CHECK_FALSE(watch.announced());
}

TEST_CASE("bucket address: its parts and its normal form") {
  const auto full =
      parse_bucket_address(
          "s3://events/eu/prod/?endpoint=https://s3.test:9000/&region=r-1&addressing=host&ca=/a%26b.pem")
          .value();
  CHECK(full.name() == "s3://events/eu/prod");
  CHECK(std::tie(full.bucket, full.prefix, full.endpoint, full.region, full.ca_file, full.by_host)
        == std::tuple{"events", "eu/prod", "https://s3.test:9000", "r-1", "/a&b.pem", true});
  CHECK(parse_bucket_address("s3://events/")->name() == "s3://events");
  CHECK(parse_bucket_address("s3://events?endpoint=http://[::1]")->endpoint == "http://[::1]");
  CHECK(parse_bucket_address("/mnt//x/../bucket/")->name() == "/mnt/bucket");
  CHECK(parse_bucket_address("./bucket")->name() == fs::current_path() / "bucket");
}

TEST_CASE("bucket address: an error says what is wrong, and never repeats the text") {
  const auto [text, problem] = GENERATE(table<std::string, std::string>({
      {"s3://id:hunter2@events/prod", "has a login"},
      {"s3://id:hunter2/x@events", "has a login"},
      {"s3://events?endpoint=http://id:hunter2%40host", "has a login"},
      {"s3://events?secret_key=hunter2", "unknown option"},
      {"s3://events?hunter2", "unknown option"},
      {"https://id:hunter2@host/events", "must begin with s3://"},
      {"s3:/events", "must begin with s3://"},
      {"s3://", "a bucket's name"},
      {"s3://host:9000/events", "?endpoint=URL"},
      {"s3://events/prod&endpoint=http://host", "options begin with '?'"},
      {"s3://events/a//b", "no part of the prefix"},
      {"s3://events/../other", "no part of the prefix"},
      {"s3://events/\xff", "UTF-8"},
      {"s3://events\n", "control character"},
      {"s3://events?endpoint=", "http://"},
      {"s3://events?endpoint=host:9000", "http://"},
      {"s3://events?endpoint=http://host:port", "HOST:PORT"},
      {"s3://events?endpoint=http://host?region=r", "without a query"},
      {"s3://events?region=a&region=b", "twice"},
      {"s3://events?region=a/b", "region must"},
      {"s3://events?addressing=virtual", "path or host"},
      {"s3://events?addressing=host&endpoint=http://127.0.0.1:9000", "not an IP address"},
      {"s3://events?addressing=host&endpoint=http://[::1]", "not an IP address"},
      {"s3://events?ca=%zz", "escape"},
      {"s3://events?ca=x&endpoint=http://host", "https://"},
      {"s3://events?encryption=hunter2", "AES256, aws:kms"},
      {"s3://events?encryption=AES256&kms-key=k", "needs encryption=aws:kms"},
      {"/", "root directory"},
  }));
  const auto parsed = parse_bucket_address(text);
  CAPTURE(text);
  REQUIRE(code_of_answer(parsed) == ec::invalid_argument);
  CHECK_THAT(parsed.error().message, Contains(problem) && !Contains("hunter2"));
}
