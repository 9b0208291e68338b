#include "client/cluster_state.hpp"
#include "client/core/chunk_reader.hpp"
#include "client/scan.hpp"
#include "pessoa/client.hpp"
#include "tests/client/fake_node.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <thread>

namespace pessoa::client::test {

using namespace std::chrono_literals;

namespace {

struct filled {
  explicit filled(int partitions = 1, int records = 100) {
    fake.add_topic("t", partitions);
    settings s;
    s.set("bootstrap.servers", fake.bootstrap()).value();
    s.set("retry.backoff.ms", "5").value();
    s.set("fetch.max.wait.ms", "20").value();
    s.set("max.request.size", "1024").value(); // several batches
    s.set("default.api.timeout.ms", "20000").value();
    on.emplace(cluster::connect(s).value());
    p.emplace(producer::create(*on).value());
    for (int i = 0; i < records; ++i)
      p->send("t", {.value = std::to_string(i), .timestamp_ms = 1'000 + i, .partition = i % partitions}, {})
          .value();
    p->flush(20s).value();
  }
  consumer make(const std::map<std::string, std::string>& more = {}) {
    settings s;
    s.set_all(more).value();
    return consumer::create(*on, s).value();
  }
  // The next record, whatever it takes.
  static record next(consumer& c) {
    for (int i = 0; i < 1'000; ++i) {
      auto got = c.poll(100ms);
      if (!got.ok()) FAIL(explain(got.error()));
      if (!got->empty()) return (*got)[0].to_record();
    }
    FAIL("nothing came");
    return {};
  }
  fake_cluster fake;
  std::optional<cluster> on;
  std::optional<producer> p;
};

const topic_partition t0{"t", 0};

} // namespace

TEST_CASE("consumer: seeks by offset, start, end and time", "[client][consumer]") {
  filled f;
  auto c = f.make({{"max.poll.records", "1"}});
  c.assign({t0}).value();
  CHECK(c.position(t0).value() == 0);
  c.seek(t0, 7).value();
  c.seek_to_start(t0).value();
  CHECK(filled::next(c).value == "0");
  CHECK(c.position(t0).value() == 1);
  c.seek(t0, 42).value();
  CHECK(c.position(t0).value() == 42);
  CHECK(filled::next(c).value == "42");
  CHECK(filled::next(c).value == "43");
  c.seek_to_time(t0, 1'077).value();
  CHECK(filled::next(c).value == "77");
  c.seek_to_time(t0, 99'999).value();
  CHECK(c.position(t0).value() == 100);
  c.seek_to_end(t0).value();
  CHECK(c.position(t0).value() == 100); // found now, before there is more
  CHECK(c.poll(0ms)->empty());
  f.p->send("t", {.value = "new"}).get().value();
  CHECK(filled::next(c).value == "new");
  CHECK(c.seek({"t", 7}, 0).error().code == ec::invalid_argument);
  CHECK(c.seek(t0, -1).error().code == ec::invalid_argument);
  CHECK(c.offsets(t0)->start == 0);
  CHECK(c.offsets(t0)->end == 101);
  CHECK(c.offset_at_time(t0, 1'010).value() == 10);
  CHECK_FALSE(c.offset_at_time(t0, INT64_MAX).value().has_value());
  CHECK(c.offsets({"nobody", 0}).error().code == ec::unknown_topic);
  c.begin_at([](const topic_partition&) { return int64_t{5}; });
  CHECK(c.poll(0ms).ok()); // it has no group, but has placed its partition
  c.assign(std::vector<topic_partition>{}).value();
  c.assign({t0}).value();
  CHECK(c.poll(0ms).error().code == ec::invalid_argument);
  (void)c.until_end();
  CHECK(c.error().has_value());
  CHECK(c.offsets({"t", 9}).error().code == ec::unknown_partition);
}

TEST_CASE("consumer: assignment can be replaced, and kept partitions go on", "[client][consumer]") {
  filled f{3};
  auto c = f.make({{"auto.offset.reset", "earliest"}, {"max.poll.records", "5"}});
  CHECK(c.assign({{"t", 3}}).error().code == ec::unknown_partition);
  CHECK(c.assign({{"nobody", 0}}).error().code == ec::unknown_topic);
  CHECK(c.assignment().empty());
  c.assign({t0}).value();
  CHECK(filled::next(c).value == "0");
  auto before = c.position(t0).value();
  c.assign({t0, {"t", 1}}).value();
  CHECK(c.position(t0).value() == before);
  CHECK(c.position({"t", 1}).value() == 0);
  c.assign({{"t", 2}}).value();
  CHECK(c.position(t0).error().code == ec::invalid_argument);
  CHECK(filled::next(c).value == "2");
}

TEST_CASE("consumer: a paused partition is left out and goes on where it was", "[client][consumer]") {
  filled f{2};
  auto c = f.make({{"auto.offset.reset", "earliest"}, {"max.poll.records", "3"}});
  c.assign("t").value();
  CHECK(filled::next(c).value.has_value());
  c.pause({t0}).value();
  auto stays = c.position(t0).value();
  int others = 0;
  while (c.position({"t", 1}).value() < 50) {
    auto got = c.poll(1s).value();
    for (auto& r : got) {
      CHECK(r.partition == 1);
      ++others;
    }
  }
  CHECK(others > 0);
  CHECK(c.position(t0).value() == stays);
  c.resume({t0}).value();
  CHECK(filled::next(c).value == std::to_string(stays * 2));
}

TEST_CASE("consumer: out of range resets as told, or is an error", "[client][consumer]") {
  filled f;
  auto reset = GENERATE("earliest", "latest", "none");
  auto c = f.make({{"auto.offset.reset", reset}});
  c.assign({t0}).value();
  if (std::string{reset} == "none") CHECK(c.poll(1s).error().code == ec::offset_out_of_range);
  CHECK(admin{*f.on}.delete_records(t0, 60).value() == 60);
  std::vector<offset_gap> gaps, expected;
  c.on_gap([&](const offset_gap& gap) { gaps.push_back(gap); }, false);
  c.seek(t0, 10).value();
  if (std::string{reset} == "none") {
    auto got = c.poll(20s);
    REQUIRE_FALSE(got.ok());
    CHECK(got.error().code == ec::offset_out_of_range);
    c.seek(t0, 70).value();
    CHECK(filled::next(c).value == "70");
  } else if (std::string{reset} == "earliest") {
    CHECK(filled::next(c).value == "60");
    expected.push_back({t0, 10, 60});
  } else {
    for (int i = 0; i < 1'000 && c.position(t0).value() != 100; ++i)
      CHECK(c.poll(10ms)->empty());
    CHECK(c.position(t0).value() == 100);
    CHECK(c.poll(0ms)->empty());
    expected.push_back({t0, 10, 100});
  }
  CHECK(gaps == expected);
}

TEST_CASE("consumer: by default it begins at the oldest record, and fails at a gap until a seek",
          "[client][consumer]") {
  filled f;
  admin{*f.on}.delete_records(t0, 60).value();
  auto c = f.make();
  c.assign({t0}).value();
  CHECK(filled::next(c).value == "60");
  c.seek(t0, 10).value();
  for (int attempt = 0; attempt < 2; ++attempt) {
    for (const auto& r : c.until_end())
      FAIL(r.offset);
    REQUIRE(c.error().has_value());
    CHECK(c.error()->code == ec::offset_out_of_range);
    CHECK_THAT(c.error()->hint, Catch::Contains("seek_to_start()"));
    CHECK(c.position(t0).value() == 10);
  }
  c.seek_to_start().value();
  CHECK(filled::next(c).value == "60");

  auto of_new_records = f.make({{"auto.offset.reset", "latest"}});
  of_new_records.assign({t0}).value();
  CHECK(of_new_records.position(t0).value() == 100);
}

TEST_CASE("consumer: a loop to the end reads exactly what was there", "[client][consumer]") {
  filled f{4, 1'000};
  auto c = f.make({{"auto.offset.reset", "earliest"}, {"max.poll.records", "7"}});
  c.assign("t").value();
  int count = 0;
  std::map<int32_t, int64_t> next;
  for (auto& r : c.until_end()) {
    CHECK(r.offset == next[r.partition]);
    next[r.partition] = r.offset + 1;
    ++count;
  }
  CHECK_FALSE(c.error().has_value());
  CHECK(count == 1'000);
  for (auto& r : c.until_end())
    FAIL(r.offset);
}

TEST_CASE("consumer: a loop to the end leaves records that were written meanwhile to the next reader",
          "[client][consumer]") {
  const bool leaves_early = GENERATE(false, true);
  filled f{4, 2'000};
  auto c = f.make({{"auto.offset.reset", "earliest"}, {"max.poll.records", "7"}});
  c.assign("t").value();
  std::map<int32_t, int64_t> next;
  int count = 0;
  for (auto& r : c.until_end()) {
    if (count == 0)
      for (int i = 0; i < 40; ++i)
        f.p->send("t", {.value = "late", .partition = i % 4}).get().value();
    REQUIRE(r.value != "late");
    REQUIRE(r.offset == next[r.partition]++);
    if (++count == 1'999 && leaves_early) break;
  }
  CHECK(count == (leaves_early ? 1'999 : 2'000));
  for (int polls = 0; polls < 1'000 && count < 2'040; ++polls) {
    const auto batch = c.poll(20ms).value();
    for (auto& r : batch) {
      REQUIRE(r.offset == next[r.partition]++);
      ++count;
    }
  }
  CHECK(count == 2'040);
}

TEST_CASE("consumer: a seek back in a loop to the end reads again, also after a batch went past the end",
          "[client][consumer]") {
  filled f{1, 10};
  auto c = f.make({{"auto.offset.reset", "earliest"}});
  c.assign({t0}).value();
  std::vector<int64_t> offsets;
  for (auto& r : c.until_end()) {
    offsets.push_back(r.offset);
    if (r.offset != 9 || offsets.size() > 20) continue;
    // The second pass fetches this record together with the others.
    f.p->send("t", {.value = "late", .partition = 0}).get().value();
    c.seek(t0, 0).value();
  }
  CHECK(!c.error());
  REQUIRE(offsets.size() == 30);
  CHECK(offsets.back() == 9);
}

TEST_CASE("consumer: a loop to the end lists the offsets that a deletion made it skip",
          "[client][consumer]") {
  const std::string reset = GENERATE("earliest", "latest");
  filled f;
  auto c = f.make({{"auto.offset.reset", reset}});
  c.assign({t0}).value();
  admin{*f.on}.delete_records(t0, 60).value();
  c.seek(t0, 10).value();
  int64_t count = 0;
  for (const auto& r : c.until_end())
    CHECK(r.offset == 60 + count++);
  CHECK_FALSE(c.error().has_value());
  REQUIRE(c.omissions().size() == 1);
  const auto left_out = c.omissions().front();
  CHECK(left_out.at == t0);
  CHECK(left_out.cause == omission_cause::deleted);
  CHECK(left_out.missing.start == 10);
  CHECK(left_out.missing.end == (reset == "earliest" ? 60 : 100));
  CHECK(left_out.missing.end + count == 100);

  c.seek_to_start().value();
  for (const auto& r : c.until_end())
    CHECK(r.offset >= 60);
  CHECK(c.omissions().empty());
}

TEST_CASE("scan: it reads only its ranges and joins no group, and a closed cluster is no end",
          "[client][consumer]") {
  filled f;
  auto reader = scan::open(*f.on, {.deleted = on_deleted::fail,
                                   .settings = {{"group.id", "g"}, {"max.poll.records", "7"}}})
                    .value();
  std::vector<int64_t> offsets;
  const auto note = [&](const received& r) -> result<void> {
    offsets.push_back(r.offset);
    return {};
  };
  reader.add({{t0, {95, 98}}}).value();
  reader.for_each(note).value();
  CHECK(offsets == std::vector<int64_t>{95, 96, 97});
  reader.add_to_end({t0}, on_open_transaction::wait).value();
  reader.for_each(note).value();
  CHECK(offsets == std::vector<int64_t>{95, 96, 97, 98, 99});
  CHECK(reader.take_omissions().empty());

  reader.add({{t0, {0, 100}}}).value();
  CHECK_FALSE(reader.next().value().empty());
  f.on->close();
  CHECK(reader.for_each(note).error().code == ec::shutting_down);
  CHECK_FALSE(reader.is_done());
}

TEST_CASE("consumer: stop ends a loop that follows, also from another thread", "[client][consumer]") {
  filled f{1, 10};
  auto c = f.make({{"auto.offset.reset", "earliest"}});
  c.assign({t0}).value();
  int count = 0;
  for (auto& r : c.follow()) {
    (void)r;
    if (++count == 10) break;
  }
  std::thread other{[&] { c.stop(); }};
  other.join();
  c.stop();
  std::thread later{[&] {
    for (int i = 0; i < 3; ++i) {
      f.p->send("t", {.value = "x"}).get().value();
    }
    c.stop();
  }};
  for (auto& r : c.follow())
    CHECK(r.value == "x");
  later.join();
  CHECK_FALSE(c.error().has_value());
}

TEST_CASE("consumer: other threads process records, never more at once than there is credit",
          "[client][consumer]") {
  filled f{3, 300};
  auto c = f.make({{"max.poll.records", "40"}, {"auto.offset.reset", "earliest"}});
  c.assign("t").value();
  std::mutex mutex;
  std::condition_variable more;
  std::deque<consumer::task> jobs;
  std::map<int32_t, std::set<int64_t>> processed;
  size_t in_hand = 0, most = 0, count = 0;
  auto work = [&] {
    for (;;) {
      std::unique_lock lock{mutex};
      more.wait(lock, [&] { return !jobs.empty() || count == 300; });
      if (jobs.empty()) return;
      auto job = std::move(jobs.back()); // the youngest first: order does not matter
      jobs.pop_back();
      CHECK(job->value == std::to_string(job->offset * 3 + job->partition));
      CHECK(processed[job->partition].insert(job->offset).second);
      --in_hand;
      if (++count == 300) c.stop(), more.notify_all();
      lock.unlock();
      job.done();
      job.done();
    }
  };
  std::thread one{work}, other{work};
  auto ended = c.process(7, [&](consumer::task job) {
    std::lock_guard lock{mutex};
    jobs.push_back(std::move(job));
    most = std::max(most, ++in_hand);
    more.notify_one();
  });
  one.join();
  other.join();
  if (!ended.ok()) FAIL(explain(ended.error()));
  CHECK(most <= 7);
  for (int32_t p = 0; p < 3; ++p)
    CHECK(processed[p].size() == 100);
}

TEST_CASE("consumer: a record that was let go without done() is an error, and the next to be read",
          "[client][consumer]") {
  filled f;
  auto c = f.make({{"auto.offset.reset", "earliest"}});
  c.assign({t0}).value();
  std::vector<consumer::task> kept;
  auto ended = c.process(10, [&](const consumer::task& job) {
    if (job->offset == 5) return; // dropped
    if (job->offset == 3) kept.push_back(job);
    job.done();
  });
  REQUIRE(!ended.ok());
  CHECK(ended.error().code == ec::invalid_argument);
  CHECK(ended.error().message.find("offset 5 of t-0") != std::string::npos);
  CHECK(c.position(t0).value() == 5);
  CHECK(kept.at(0)->value == "3"); // a task keeps its record alive
  CHECK(filled::next(c).value == "5");

  CHECK(c.process(0, [](const consumer::task&) {}).error().code == ec::invalid_argument);
}

TEST_CASE("consumer: processing ends when nothing is done for too long", "[client][consumer]") {
  filled f;
  auto c = f.make({{"auto.offset.reset", "earliest"}, {"max.poll.interval.ms", "1000"}});
  c.assign({t0}).value();
  std::vector<consumer::task> kept;
  auto ended = c.process(2, [&](consumer::task job) { kept.push_back(std::move(job)); });
  REQUIRE(!ended.ok());
  CHECK(ended.error().code == ec::timed_out);
  CHECK(kept.size() == 2);
  CHECK(c.position(t0).value() == 0);
  kept.clear(); // too late to matter
}

TEST_CASE("consumer: a batch that is damaged is an error that names its place, and those before it are given",
          "[client][consumer]") {
  filled f;
  f.fake.on_loop([](fake_world& w) {
    auto& batches = w.topics["t"].partitions[0].batches;
    batches.back().back() ^= 1;
  });
  auto c = f.make({{"auto.offset.reset", "earliest"}});
  c.assign({t0}).value();
  int good = 0;
  std::optional<client::error> failure;
  for (int i = 0; i < 1'000 && !failure; ++i) {
    auto got = c.poll(1s);
    if (got.ok())
      good += static_cast<int>(got->size());
    else
      failure = got.error();
  }
  REQUIRE(failure.has_value());
  CHECK(failure->code == ec::corrupt_message);
  CHECK(good > 0);
  CHECK(good < 100);
  CHECK(failure->message.find("t-0 at offset " + std::to_string(good)) != std::string::npos);
  CHECK(c.position(t0).value() == good);
  c.seek(t0, 5).value();
  CHECK(filled::next(c).value == "5");
}

TEST_CASE("consumer: a topic that is deleted ends with an error, passing troubles do not",
          "[client][consumer]") {
  filled f;
  auto c = f.make({{"auto.offset.reset", "earliest"}});
  std::atomic<int> errors = 0;
  f.fake.on_loop([&](fake_world& w) {
    w.fetch_error = [&errors]() -> std::optional<pessoa::error> {
      if (++errors > 3) return std::nullopt;
      return pessoa::error{ec::overloaded, "a little later"};
    };
  });
  c.assign({t0}).value();
  CHECK(filled::next(c).value == "0");
  CHECK(errors > 3);
  CHECK(admin{*f.on}.delete_topic("t").ok());
  std::optional<client::error> failure;
  for (int i = 0; i < 1'000 && !failure; ++i)
    if (auto got = c.poll(100ms); !got.ok()) failure = got.error();
  REQUIRE(failure.has_value());
  CHECK(failure->code == ec::unknown_topic);
  c.close();
  CHECK(c.poll(1s).error().code == ec::shutting_down);
}

} // namespace pessoa::client::test
