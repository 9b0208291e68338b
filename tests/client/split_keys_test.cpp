#include "client/core/deletion_watch.hpp"
#include "client/core/split_keys.hpp"
#include "schema/seams/random.hpp"
#include "simulations/plants/plants.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdlib>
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
    readers_.assign(static_cast<size_t>(count_), split_keys{key_scope::of_table("t"), count_});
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
      const bool goes_on = (!is_used || reader.use({key, partition}).ok()) && survey(reader);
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
      if (!reader.see({key, partition})) return false;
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

// Whether a reader of a stream stops at one key in two partitions at these times.
bool stops_at(int64_t reach_ms, int64_t seen_ms, int64_t used_ms) {
  split_keys keys{{{"s"}, {}, false, reach_ms}, 2};
  keys.see({"k", 0, true, seen_ms}).value();
  return !keys.use({"k", 1, true, used_ms}).ok();
}

bool finds_all_within_the_reach(const std::string& plant) {
  plants::active() = plant;
  bool is_right = true;
  for (int64_t seen = 0; seen < 40; ++seen)
    for (int64_t used = 0; used < 40; ++used)
      if (const auto distance = std::abs(seen - used); distance <= 7 || distance >= 14)
        is_right = is_right && stops_at(7, seen, used) == (distance <= 7);
  plants::active().clear();
  return is_right;
}

// A reader of partition 0 commits a mark. Its successor surveys only some records of partition 1, where a key of partition 0 may
// be too. If it trusts the mark and has no strays, no key may be in both.
bool marks_hide_no_split_key(const std::string& plant) {
  plants::active() = plant;
  int trusted = 0, hidden = 0;
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    seeded_random random{seed};
    const auto keys_of = [&random](int32_t partition) {
      const auto by = key_partitioners.at(random.below(3));
      std::vector<std::string> keys;
      for (int i = 0; i < 12; ++i)
        if (const auto key = std::to_string(random.below(12));
            place_of(by, key, 2) == partition || random.below(30) == 0)
          keys.push_back(key);
      return keys;
    };
    const auto own = keys_of(0), others = keys_of(1);
    split_keys first{key_scope::of_table("t"), 2}, successor = first;
    for (const auto& key : own)
      first.use({key, 0}).value();
    const auto mark = first.mark(0, std::ssize(own));
    if (!mark) continue;
    successor.skip(0, *mark);
    for (const auto& key : others)
      successor.see({key, 1}).value();
    if (!successor.trusts(*mark)) continue;
    ++trusted;
    hidden += std::ranges::find_first_of(own, others) != own.end() ? 1 : 0;
  }
  plants::active().clear();
  return trusted > 100 && hidden == 0;
}

} // namespace

TEST_CASE("split keys: a mark that is trusted hides no split key", "[client][consumer]") {
  CHECK(marks_hide_no_split_key(""));
  CHECK_FALSE(marks_hide_no_split_key("stray_is_marked"));
  CHECK_FALSE(marks_hide_no_split_key("any_mark_is_trusted"));
}

TEST_CASE("split keys: a mark is not trusted after growth, or with its empty key elsewhere",
          "[client][consumer]") {
  split_keys first{key_scope::of_table("t"), 2}, successor = first;
  first.use({"", 0}).value();
  const auto mark = first.mark(0, 1).value();
  CHECK_FALSE(split_keys{key_scope::of_table("t"), 3}.trusts(mark));
  successor.skip(0, mark);
  successor.use({"", 0}).value();
  CHECK(successor.trusts(mark));
  CHECK_FALSE(successor.see({"", 1}).ok());
  CHECK_FALSE(successor.trusts(mark));
}

TEST_CASE("split keys: a mark shares an offset's metadata", "[client][consumer]") {
  const key_mark mark{7, 4, partitioner_set::all(), true};
  std::string alone, shared = "pessoa began=2 moved=10 to=7";
  mark.append_to(alone);
  mark.append_to(shared);
  CHECK(alone == "pessoa keys=7,4,murmur2,crc32,fnv1a,empty");
  CHECK(key_mark::from_metadata(shared + " backlog=3") == mark);
  CHECK(deletion_watch::from_metadata(shared).to_metadata() == "pessoa began=2 moved=10 to=7");
  for (const auto* other : {"", "pessoa keys=", "pessoa keys=7,4", "pessoa keys=7,0,crc32",
                            "pessoa keys=7x,4,crc32", "pessoa keys=7,4,crc32,new"})
    CHECK_FALSE(key_mark::from_metadata(other).has_value());
}

TEST_CASE("split keys: readers of single partitions stop if a key of theirs is in two, and only then",
          "[client][consumer]") {
  CHECK(first_split_key_violation("") == "");
}

TEST_CASE("split keys: each bug in the rule is found", "[client][consumer]") {
  CHECK(first_split_key_violation("settled_by_own_keys") == "a split key is missed");
  CHECK(first_split_key_violation("stray_key_overlooked") == "a split key is missed");
  CHECK(first_split_key_violation("unused_key_stops") == "a reader has stopped without cause");
}

TEST_CASE("split keys: each key of a table is found, and more than the limit are refused",
          "[client][consumer]") {
  constexpr int32_t count = 100'000;
  split_keys keys{key_scope::of_table("t"), 4, count};
  int32_t added = 0, found = 0;
  for (int32_t i = 0; i < count; ++i)
    added += keys.see({std::to_string(i), i % 4}).ok() ? 1 : 0;
  for (int32_t i = 0; i < count; ++i)
    found += keys.use({std::to_string(i), i % 4}) && !keys.use({std::to_string(i), (i + 1) % 4}) ? 1 : 0;
  CHECK(added == count);
  CHECK(found == count);
  const auto why = keys.use({"one more", 0}).error();
  CHECK_THAT(why.message, Catch::Contains("more than 100000 are too many"));
  CHECK_THAT(why.hint, Catch::Contains("pessoa topic copy t NEW"));
}

TEST_CASE("split keys: there is no limit while one partitioner fits", "[client][consumer]") {
  const auto by = GENERATE(from_range(key_partitioners));
  split_keys keys{key_scope::of_table("t"), 4, 8};
  for (int i = 0; i < 100; ++i)
    keys.use({std::to_string(i), place_of(by, std::to_string(i), 4)}).value();
  CHECK_FALSE(keys.use({"50", (place_of(by, "50", 4) + 1) % 4}).ok());
}

TEST_CASE("split keys: records of a stream meet only within the reach", "[client][consumer]") {
  CHECK(finds_all_within_the_reach(""));
  CHECK_FALSE(finds_all_within_the_reach("period_stands_alone"));
  CHECK(stops_at(key_scope::endless, 0, 1'000'000'000));
  CHECK_FALSE(stops_at(0, 5, 5));
}

TEST_CASE("split keys: a lookup contradicts only a row, and only if the reader makes it",
          "[client][consumer]") {
  split_keys keys{{{"s", "t"}, {"t"}}, 3};
  CHECK(keys.use({"absent", 0, true, 5}).ok());
  CHECK(keys.use({"absent", 1, true, 5}).ok());
  CHECK(keys.use({"k", 0}).ok());
  CHECK(keys.see({"k", 1, true, 5}).ok());
  CHECK_THAT(keys.use({"k", 1, true, 5}).error().hint,
             Catch::Contains("pessoa topic copy s NEW --partitioner murmur2") && Catch::Contains("key_by"));
  CHECK_FALSE(keys.see({"absent", 1}).ok());
}

TEST_CASE("split keys: tombstones alone may be in every partition, as in a changelog", "[client][consumer]") {
  split_keys keys{key_scope::of_table("t"), 3};
  for (int32_t partition = 0; partition < 3; ++partition)
    CHECK(keys.use({"#open", partition, false}).ok());
  CHECK_FALSE(keys.use({"#open", 0}).ok());
}

} // namespace pessoa::client::test
