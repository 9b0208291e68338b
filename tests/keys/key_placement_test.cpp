#include "client/core/key_placement.hpp"
#include "schema/base/joined.hpp"
#include "simulations/plants/plants.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace pessoa::client {

namespace {

// A table, another program that writes to it, and one of our producers.
class table_world {
public:
  explicit table_world(uint64_t seed)
      : random_(seed), theirs_(key_partitioners.at(below(key_partitioners.size()))),
        logs_(below(8) == 0 ? 65 + below(70) : 2 + below(5)), ours_(count()) {}

  size_t below(size_t limit) { return random_() % limit; }
  [[nodiscard]] int32_t count() const { return static_cast<int32_t>(logs_.size()); }

  void write_theirs(const std::string& key) {
    log_of(partition_of_key(theirs_, as_bytes(key), count())).push_back(key);
  }
  void write_anywhere(const std::string& key) { logs_[below(logs_.size())].push_back(key); }
  void clear() { logs_.assign(logs_.size(), {}); }
  void wait() { now_ += std::chrono::seconds{2}; }

  // False: it was refused.
  bool write_ours(const std::string& key, bool leaders_fail) {
    constexpr int rounds_max = 100'000;
    for (int round = 0; round < rounds_max; ++round) {
      const auto verdict = ours_.place(as_bytes(key), now_);
      if (std::holds_alternative<key_placement::none_fits>(verdict)) return false;
      if (const auto* at = std::get_if<partition_id>(&verdict)) {
        log_of(*at).push_back(key);
        return true;
      }
      std::vector<key_placement::answer> answers;
      for (const auto& asked : ours_.ask())
        answers.push_back(
            {asked.partition, leaders_fail && below(20) == 0 ? std::nullopt : std::optional{sample(asked)}});
      ours_.take(answers, now_);
      ++rounds;
      if (below(4) == 0) wait(); // a slow caller
    }
    FAIL("no verdict on " << key);
    return false;
  }

  [[nodiscard]] partitioner_set fitting() const {
    auto left = partitioner_set::all();
    for (int32_t i = 0; i < count(); ++i)
      for (const auto& key : logs_[static_cast<size_t>(i)])
        left = left.fitting(as_bytes(key), partition_id{i}, count());
    return left;
  }

  size_t rounds = 0;

private:
  std::vector<std::string>& log_of(partition_id at) { return logs_.at(static_cast<size_t>(at.value())); }

  sampled_keys sample(const key_placement::question& asked) {
    constexpr int64_t page = 8;
    const auto& log = log_of(asked.partition);
    const auto from = std::max<int64_t>(asked.from.value(), 0), end = std::min(from + page, std::ssize(log));
    sampled_keys out;
    for (auto i = from; i < end; ++i)
      out.note(as_bytes(log[static_cast<size_t>(i)]), asked.partition, count());
    out.next = offset{end};
    out.more = end < std::ssize(log);
    return out;
  }

  std::mt19937_64 random_;
  key_partitioner theirs_;
  std::vector<std::vector<std::string>> logs_;
  key_placement ours_;
  instant now_{};
};

// The other program writes few keys, some of them often. Ours changes them in between, and at last adds its own.
bool keeps_one_partitioner(uint64_t seed) {
  table_world world{seed};
  std::vector<std::string> keys;
  for (int turn = 0; turn < 6; ++turn) {
    for (size_t added = 1 + world.below(2); added > 0; --added) {
      keys.push_back(joined("key-", seed, '-', keys.size()));
      for (size_t repeats = 1 + world.below(30); repeats > 0; --repeats)
        world.write_theirs(keys.back());
    }
    world.wait();
    if (!world.write_ours(keys[world.below(keys.size())], true)) return false;
    if (world.below(3) == 0) break;
  }
  for (int i = 0; i < 10; ++i)
    if (!world.write_ours(joined("new-", i), true) || !world.write_ours(keys[world.below(keys.size())], true))
      return false;
  return !world.fitting().empty();
}

// 0: none.
uint64_t first_split_seed(const std::string& plant) {
  plants::active() = plant;
  uint64_t found = 0;
  for (uint64_t seed = 1; seed <= 1000 && found == 0; ++seed)
    if (!keeps_one_partitioner(seed)) found = seed;
  plants::active().clear();
  return found;
}

} // namespace

TEST_CASE("partitioners: the hashes are those of the clients", "[keys]") {
  const auto place = [](key_partitioner by, std::string_view key, int32_t partitions) {
    return partition_of_key(by, as_bytes(key), partitions).value();
  };
  CHECK(place(key_partitioner::murmur2, "21", 1000) == (-973'932'308 & 0x7fffffff) % 1000);
  CHECK(place(key_partitioner::crc32, "123456789", 1000) == 0xcbf43926U % 1000);
  CHECK(place(key_partitioner::fnv1a, "foobar", 1000) == (0x1'0000'0000 - 0xbf9cf968) % 1000);
  CHECK(place(key_partitioner::fnv1a, "foob", 1000) == 0x3f5076ef % 1000);
  CHECK(partitioner_set::all().fitting({}, partition_id{3}, 4) == partitioner_set::all());
}

TEST_CASE("key placement: a table keeps one partitioner, however few keys it has", "[keys]") {
  CHECK(first_split_seed("") == 0);
}

TEST_CASE("key placement: the planted bugs split keys", "[keys]") {
  CHECK(first_split_seed("guess_before_the_end") != 0);
  CHECK(first_split_seed("trust_an_old_sample") != 0);
}

TEST_CASE("key placement: one round decides a table with many keys", "[keys]") {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    table_world world{seed};
    for (int i = 0; i < 1000; ++i)
      world.write_theirs(joined("key-", i));
    for (int i = 990; i < 1010; ++i, world.wait())
      REQUIRE(world.write_ours(joined("key-", i), false));
    CHECK(world.rounds == 1);
  }
}

TEST_CASE("key placement: keys that fit no partitioner are refused until they are gone", "[keys]") {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    table_world world{seed};
    for (int i = 0; i < 100; ++i)
      world.write_anywhere(joined("key-", i));
    CHECK_FALSE(world.write_ours("key-1", false));
    world.clear();
    world.wait();
    CHECK(world.write_ours("key-1", false));
    CHECK(world.fitting().contains(key_partitioner::murmur2));
  }
}

} // namespace pessoa::client
