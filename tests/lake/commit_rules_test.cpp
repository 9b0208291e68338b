// Three workers that all believe they own a table, and another program that merges its files, on a simulated store. One runs
// at a time, and a seed decides at each request which goes on, which is paused or killed, and which answer is lost.
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/lake/table.hpp"
#include "simulations/plants/plants.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <random>
#include <thread>

namespace pessoa::lake {

namespace {

constexpr size_t writer_count = 4, foreign_writer = 3, checker = writer_count;
constexpr int64_t requests_per_seed = 1500;
constexpr uint64_t seed_count = 40;

struct killed_writer {};

class rival_world {
public:
  explicit rival_world(uint64_t seed) : random_(seed) {}

  // The first violation; empty if there is none.
  std::string run() {
    {
      std::vector<std::jthread> threads;
      for (size_t writer = 0; writer < writer_count; ++writer)
        threads.emplace_back([this, writer] { live(writer); });
    }
    check_table();
    return violation_;
  }
  int64_t commit_count = 0;

private:
  class store final : public file_store {
  public:
    store(rival_world& of, size_t writer) : world_(of), writer_(writer) {}
    [[nodiscard]] std::string location() const override { return "s3://bucket/t"; }

    result<bool> create(const std::string& name, std::string_view content) override {
      world_.pass_turn(writer_);
      const bool is_new = world_.files_.try_emplace(name, content).second;
      return world_.happens(4) ? result<bool>{connect::unavailable("the answer is lost")} : is_new;
    }
    result<bool> replace(const std::string& name, std::string_view content,
                         const stored_file& before) override {
      world_.pass_turn(writer_);
      if (world_.files_[name] != before.content) return false;
      world_.files_[name] = content;
      return true;
    }
    result<std::optional<stored_file>> read(const std::string& name) override {
      world_.pass_turn(writer_);
      return world_.files_.contains(name) ? std::optional{stored_file{world_.files_.at(name)}} : std::nullopt;
    }
    result<void> read_range(const std::string&, int64_t, std::span<char>) override {
      return connect::unavailable("no ranges");
    }
    result<std::vector<std::string>> list(const std::string& prefix) override {
      world_.pass_turn(writer_);
      std::vector<std::string> names;
      for (const auto& [name, content] : world_.files_)
        if (name.starts_with(prefix)) names.push_back(name);
      return names;
    }
    result<void> remove(const std::string& name) override {
      world_.pass_turn(writer_);
      world_.files_.erase(name);
      return {};
    }

  private:
    rival_world& world_;
    size_t writer_;
  };

  bool happens(uint64_t percent) { return random_() % 100 < percent; }
  [[nodiscard]] bool is_over() const { return now_ >= requests_per_seed || !violation_.empty(); }

  // A writer mostly keeps its turn, or the rivals would only take the table from each other.
  void pass_turn(size_t writer) {
    if (writer == checker) return;
    ++now_;
    if (happens(2)) wakes_at_[writer] = now_ + 50 + static_cast<int64_t>(random_() % 500);
    size_t next = writer == foreign_writer && happens(10) ? 0 : writer;
    if (happens(2)) next = random_() % writer_count;
    if (wakes_at_[next] > now_)
      next = static_cast<size_t>(std::ranges::min_element(wakes_at_) - wakes_at_.begin());
    if (!is_over()) give_turn(next, writer);
    if (is_over() || random_() % 400 == 0) throw killed_writer{};
  }

  void give_turn(size_t to, std::optional<size_t> waiting) {
    std::unique_lock lock{mutex_};
    turn_ = to;
    changed_.notify_all();
    if (waiting) changed_.wait(lock, [&] { return turn_ == *waiting; });
  }

  void live(size_t writer) {
    {
      std::unique_lock lock{mutex_};
      changed_.wait(lock, [&] { return turn_ == writer; });
    }
    while (!is_over()) {
      try {
        static_cast<void>(write(writer));
      } catch (const killed_writer&) {
        continue;
      }
    }
    has_ended_[writer] = true;
    give_turn(static_cast<size_t>(std::ranges::find(has_ended_, false) - has_ended_.begin()), std::nullopt);
  }

  table make_table(size_t writer) {
    const auto files = std::make_shared<store>(*this, writer);
    const surroundings world{[this] { return now_; }, [this] { return random_(); }};
    return {make_file_catalog(files, world),
            [files](const std::string&) { return result<std::shared_ptr<file_store>>{files}; }, world};
  }

  // A data file is a text with a line for each of its records.
  result<file_ptr> store_file(table& in, size_t writer, const std::string& lines) {
    const auto name =
        writer == foreign_writer ? joined("data/foreign-", random_()) : in.new_name("data/", ".parquet");
    PESSOA_CHECK(in.store().create(name, lines));
    return std::make_shared<const data_file>(
        data_file{in.store().path_of(name), false, {}, std::ranges::count(lines, '\n'), std::ssize(lines)});
  }

  result<void> write(size_t writer) {
    auto own = make_table(writer);
    PESSOA_TRY(const bool exists, own.open("t"));
    if (!exists) PESSOA_CHECK(own.create("t", {{"id", type_kind::int64}}, json::object()));
    if (writer == foreign_writer) return merge(own, writer);
    PESSOA_CHECK(own.claim());
    PESSOA_CHECK(own.remove_leftovers());
    for (;;) {
      PESSOA_CHECK(append(own, writer));
      if (happens(30)) PESSOA_CHECK(merge(own, writer));
      PESSOA_CHECK(own.expire(std::chrono::milliseconds{20}));
    }
  }

  result<void> append(table& to, size_t writer) {
    const auto partition = static_cast<int32_t>(random_() % 2);
    auto offsets = to.offsets();
    auto& next = offsets["id"][partition];
    PESSOA_TRY(const auto file, store_file(to, writer, joined(partition, ':', next++, '\n')));
    PESSOA_CHECK(to.commit({.files = {{file}}, .offsets = offsets}));
    ++commit_count;
    acknowledged_[partition] = std::max(acknowledged_[partition], next);
    check_table();
    return {};
  }

  result<void> merge(table& of, size_t writer) {
    table_change change{.files = {.keeps_rows = true}};
    std::string lines;
    for (const auto& [path, file] : of.live_files()) {
      PESSOA_TRY(const auto content, of.store().read(of.name_of(path).value()));
      if (!content) return connect::unavailable("it has expired");
      lines += content->content;
      change.files.removed.insert(path);
    }
    if (change.files.removed.size() < 2) return {};
    PESSOA_TRY(change.files.added.emplace_back(), store_file(of, writer, lines));
    return of.commit(change);
  }

  void check_table() {
    if (!violation_.empty()) return;
    auto reader = make_table(checker);
    if (const auto opened = reader.open("t"); !opened) violation_ = opened.error().message;
    std::multiset<std::string> found, expected;
    for (const auto& [path, file] : reader.live_files()) {
      const auto content = files_.find(reader.name_of(path).value());
      if (content == files_.end()) violation_ = "a live file was deleted";
      for (auto& line : split_at(content == files_.end() ? "" : content->second, '\n'))
        if (!line.empty()) found.insert(std::move(line));
    }
    auto offsets = reader.offsets();
    for (const int32_t partition : {0, 1}) {
      if (offsets["id"][partition] < acknowledged_[partition])
        violation_ = "the table lacks a commit that succeeded";
      for (int64_t offset = 0; offset < offsets["id"][partition]; ++offset)
        expected.insert(joined(partition, ':', offset));
    }
    if (violation_.empty() && found != expected) violation_ = "a record is lost or doubled";
  }

  std::mt19937_64 random_;
  std::map<std::string, std::string> files_;
  std::map<int32_t, int64_t> acknowledged_;
  std::string violation_;
  int64_t now_ = 0;
  std::array<int64_t, writer_count> wakes_at_{};
  std::array<bool, writer_count> has_ended_{};
  std::mutex mutex_;
  std::condition_variable changed_;
  size_t turn_ = 0;
};

// The first violation within the seeds.
std::string find_violation(const std::string& plant) {
  plants::active() = plant;
  std::string found;
  for (uint64_t seed = 1; seed <= 5 * seed_count && found.empty(); ++seed)
    found = rival_world{seed}.run();
  plants::active().clear();
  return found;
}

} // namespace

TEST_CASE("lake: rival owners neither lose nor double a record", "[lake]") {
  int64_t commits = 0;
  for (uint64_t seed = 1; seed <= seed_count; ++seed) {
    CAPTURE(seed);
    rival_world world{seed};
    REQUIRE(world.run() == "");
    commits += world.commit_count;
  }
  CHECK(commits > 10 * static_cast<int64_t>(seed_count));
}

TEST_CASE("lake: each bug in the rules of the commit is found", "[lake]") {
  CHECK(find_violation("commit_without_looking") != "");
  CHECK(find_violation("replace_a_replaced_file") == "a record is lost or doubled");
  CHECK(find_violation("create_a_deleted_version") == "the table lacks a commit that succeeded");
  CHECK(find_violation("sweep_the_present_epoch") != "");
}

} // namespace pessoa::lake
