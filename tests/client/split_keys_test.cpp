#include "client/core/split_keys.hpp"
#include "schema/seams/random.hpp"
#include "simulations/plants/plants.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::client::test {

namespace {

int32_t place_of(key_partitioner by, const std::string& key, int32_t partitions) {
  return partition_of_key(by, as_bytes(key), partitions).value();
}

// Each partition has a reader of its own, which checks after every record, as key_survey does. Keys that begin with "-" are
// filtered out. The oracle knows the partitions of all keys.
class keyed_history {
public:
  explicit keyed_history(uint64_t seed) : random_(seed), count_(2 + static_cast<int32_t>(random_.below(3))) {
    readers_.assign(static_cast<size_t>(count_), split_keys{{"t"}, count_});
  }

  // Returns the first violation.
  std::string run() {
    // One hash; two, of which the second begins later; a producer that chooses partitions itself.
    const auto kind = random_.below(3);
    const auto first = key_partitioners.at(random_.below(3)), second = key_partitioners.at(random_.below(3));
    const auto second_from = random_.below(20);
    for (uint64_t step = 0; step < 40; ++step) {
      const auto number = random_.below(12);
      const bool is_used = kind != 2 || random_.below(8) > 0;
      const auto key = (is_used ? "k" : "-") + std::to_string(number);
      const auto by = kind == 1 && step >= second_from && random_.below(2) == 0 ? second : first;
      const auto chosen =
          is_used ? number % static_cast<uint64_t>(count_) : random_.below(static_cast<uint64_t>(count_));
      const auto partition = kind == 2 ? static_cast<int32_t>(chosen) : place_of(by, key, count_);
      log_.emplace_back(key, partition);
      places_[key].insert(partition);
      const bool is_split = is_used && places_[key].size() > 1;
      auto& reader = readers_[static_cast<size_t>(partition)];
      const bool goes_on = (!is_used || reader.use(key, partition, true).ok()) && survey(reader);
      if (!goes_on) return is_split ? "" : "a reader has stopped without cause";
      // The reader of the key's other partition notices it at its next check.
      if (is_split)
        return std::ranges::all_of(readers_, [this](split_keys& each) { return survey(each); })
                   ? "a split key is missed"
                   : "";
    }
    return "";
  }

private:
  bool survey(split_keys& reader) const {
    if (!reader.needs_survey()) return true;
    for (const auto& [key, partition] : log_)
      if (!reader.see(key, partition, true)) return false;
    reader.end_round();
    return true;
  }

  seeded_random random_;
  int32_t count_;
  std::vector<split_keys> readers_;
  std::vector<std::pair<std::string, int32_t>> log_;
  std::map<std::string, std::set<int32_t>> places_;
};

std::string first_split_key_violation(const std::string& plant) {
  plants::active() = plant;
  std::string found;
  for (uint64_t seed = 1; seed <= 3000 && found.empty(); ++seed) {
    found = keyed_history{seed}.run();
    if (!found.empty()) UNSCOPED_INFO("seed " << seed);
  }
  plants::active().clear();
  return found;
}

} // namespace

TEST_CASE("split keys: readers of single partitions stop if a key of theirs is in two, and only then",
          "[client][consumer]") {
  CHECK(first_split_key_violation("") == "");
}

TEST_CASE("split keys: each bug in the rule is found", "[client][consumer]") {
  CHECK(first_split_key_violation("settled_by_own_keys") == "a split key is missed");
  CHECK(first_split_key_violation("stray_key_overlooked") == "a split key is missed");
  CHECK(first_split_key_violation("unused_key_stops") == "a reader has stopped without cause");
}

TEST_CASE("split keys: one stray key is found among more keys than the sample holds", "[client][consumer]") {
  const auto by = GENERATE(from_range(key_partitioners));
  split_keys keys{{"t"}, 4, 8};
  const auto survey = [&] {
    result<void> seen;
    for (int i = 0; i < 1000 && seen; ++i)
      seen = keys.see(std::to_string(i), place_of(by, std::to_string(i), 4), true);
    keys.end_round();
    return seen;
  };
  keys.use("0", place_of(by, "0", 4), true).value();
  survey().value();
  CHECK_FALSE(keys.needs_survey());
  auto outcome = keys.use("500", (place_of(by, "500", 4) + 1) % 4, false);
  CHECK(keys.needs_survey());
  if (outcome) outcome = survey();
  REQUIRE_FALSE(outcome.ok());
  CHECK_THAT(outcome.error().message, Catch::Contains("'500' of topic t is in partitions"));
  CHECK_THAT(outcome.error().hint, Catch::Contains("pessoa topic copy t NEW"));
}

TEST_CASE("split keys: tombstones alone may be in every partition, as in a changelog", "[client][consumer]") {
  split_keys keys{{"t"}, 3};
  for (int32_t partition = 0; partition < 3; ++partition)
    CHECK(keys.use("#open", partition, false).ok());
  CHECK_FALSE(keys.use("#open", 0, true).ok());
}

} // namespace pessoa::client::test
