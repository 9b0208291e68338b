// Stream joins against a comparison of all pairs, and the size of their state.
#include "schema/seams/random.hpp"
#include "services/streams/core/task.hpp"
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

namespace {

struct join_input {
  bool is_left = false;
  text key, value;
  int64_t time = 0;
  bool matched = false;
};

topology left_join_within(std::chrono::milliseconds within, std::chrono::milliseconds grace) {
  topology app{"app"};
  app.read<text, text>("left")
      .left_join(
          "join", app.read<text, text>("right"), {within, grace},
          [](const text& left, const text* right) { return left + "+" + (right != nullptr ? *right : ""); })
      .write("out");
  return app;
}

texts all_pairs(std::vector<join_input> records, int64_t within) {
  texts out;
  for (auto& left : records) {
    if (!left.is_left) continue;
    for (const auto& right : records) {
      if (right.is_left || right.key != left.key || std::abs(right.time - left.time) > within) continue;
      left.matched = true;
      out.push_back(left.key + "=" + left.value + "+" + right.value + "@"
                    + std::to_string(std::max(left.time, right.time)));
    }
    if (!left.matched) out.push_back(left.key + "=" + left.value + "+@" + std::to_string(left.time));
  }
  std::ranges::sort(out);
  return out;
}

class counted_state final : public committed_state {
public:
  [[nodiscard]] bool empty() const override { return entries.empty(); }
  std::optional<text> get(std::string_view key) override {
    const auto found = entries.find(key);
    return found == entries.end() ? std::nullopt : std::optional{found->second};
  }
  void scan(std::string_view from, const visitor& visit) override {
    for (auto at = entries.lower_bound(from); at != entries.end() && visit(at->first, at->second);)
      ++at;
  }
  [[nodiscard]] uint64_t digest(std::string_view /*key*/, std::string_view value) const override {
    return value.size();
  }

  // Returns the number of changes.
  size_t apply(const commit_batch& batch) {
    std::vector<client::header_ref> headers;
    for (auto i = batch.changelog_begins.front(); i < batch.changelog_begins.back(); ++i) {
      const auto change = batch.records.record(i, headers);
      if (change.value)
        entries.insert_or_assign(text{change.key.value_or("")}, *change.value);
      else
        REQUIRE(entries.erase(text{change.key.value_or("")}) == 1);
    }
    return batch.changelog_begins.back() - batch.changelog_begins.front();
  }

  std::map<text, text, std::less<>> entries;
};

} // namespace

TEST_CASE("streams: a join finds every pair within its distance, whatever the cache holds", "[streams]") {
  const int64_t within = GENERATE(0, 1, 7, 300);
  const auto memory_bytes = static_cast<size_t>(GENERATE(0, 64 << 10, 64 << 20));
  constexpr int64_t grace = 20;
  seeded_random random{static_cast<uint64_t>(within)};
  test_driver driver{left_join_within(std::chrono::milliseconds{within}, std::chrono::milliseconds{grace}),
                     {.settings = {.memory_bytes = memory_bytes}}};
  std::vector<join_input> records;
  for (int64_t i = 0; i < 2000; ++i) {
    const auto& next = records.emplace_back(
        join_input{random.below(2) == 0, std::to_string(random.below(4 + static_cast<uint64_t>(within))),
                   std::to_string(i), i / 2 + static_cast<int64_t>(random.below(grace + 1))});
    driver.send(next.is_left ? "left" : "right", next.key, next.value,
                at(std::chrono::milliseconds{next.time}));
    if (random.below(200) == 0) driver.restart();
  }
  driver.finish();
  auto found = results(driver);
  std::ranges::sort(found);
  CHECK(found == all_pairs(records, within));
}

TEST_CASE("streams: a join deletes expired records a few at a time, with two changes for each", "[streams]") {
  constexpr int64_t within = 2000, grace = 500, count = 20'000, per_commit = 50;
  const auto cache_bytes = static_cast<size_t>(GENERATE(0, 64 << 20));
  const auto app = left_join_within(std::chrono::milliseconds{within}, std::chrono::milliseconds{grace});
  counted_state state;
  const auto running = task::open({plan::make(app.internals()).value(), 0, 0, {1}}, {&state}).value();
  running->input(0).feed({}, std::nullopt, instant{}, instant{});
  size_t changes = 0;
  for (int64_t first = 0; first < count; first += per_commit) {
    std::vector<client::received> right;
    for (auto time = first; time < first + per_commit; ++time)
      right.push_back({"right", 0, time, time, "key", "value", {}});
    running->input(1).feed({std::move(right), {}}, first + per_commit, std::nullopt, instant{});
    REQUIRE(running->run(timestamp{count}, {SIZE_MAX, SIZE_MAX, cache_bytes}).value() == per_commit);
    const auto committed = state.apply(running->prepare_commit().value());
    REQUIRE(committed < within / 2);
    REQUIRE(state.entries.size() < 2 * within + grace + 2 * per_commit);
    changes += committed;
  }
  CHECK(state.entries.size() > within + grace);
  CHECK(changes < 2 * count);
}

TEST_CASE("streams: a pair that fails a join's condition is no match", "[streams]") {
  topology app{"app"};
  app.read<text, text>("left")
      .left_join(
          "join", app.read<text, text>("right"), {5ms, 0ms},
          [](const text& left, const text* right) { return left + "+" + (right != nullptr ? *right : ""); },
          [](const text& left, const text& right) { return left < right; })
      .with_key([](const text& pair) { return pair.substr(0, 1); })
      .write("out");
  test_driver driver{app};
  driver.send("left", "k", "a", at(1ms));
  driver.send("left", "k", "z", at(1ms));
  driver.send("right", "k", "m", at(2ms));
  driver.send("left", "k", "y", at(3ms));
  CHECK(driver.stored_bytes() > 0);
  driver.finish();
  CHECK(results(driver) == texts{"a=a+m@2", "z=z+@1", "y=y+@3"});
}

TEST_CASE("streams: a gate holds records back, undecoded and in order", "[streams]") {
  int64_t admitted = 1, decoded = 0;
  topology app{"app"};
  app.read<text, text>(
         "in", {.decode = [&](const client::received& record) { return ++decoded, text{*record.value}; },
                .gate = [&](const client::received& record) { return record.offset < admitted; }})
      .write("out");
  test_driver driver{app};
  for (const char* value : {"a", "b", "c"})
    driver.send("in", "k", value);
  CHECK(driver.values<text>("out") == texts{"a"});
  CHECK(decoded == 1);
  admitted = 3;
  driver.process();
  CHECK(driver.values<text>("out") == texts{"b", "c"});
}

} // namespace pessoa::streams::test
