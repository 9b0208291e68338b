// Versions of a large state that share what did not change: each stays as it was when it was copied.
#include "schema/base/snapshot_map.hpp"
#include "schema/base/snapshot_vector.hpp"
#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <string>

using namespace pessoa;

namespace {

template <class Snapshot, class Model>
bool same(const Snapshot& snapshot, const Model& model) {
  return snapshot.size() == model.size()
         && std::equal(snapshot.begin(), snapshot.end(), model.begin(),
                       [](auto& a, auto& b) { return a.first == b.first && a.second == b.second; });
}

} // namespace

TEST_CASE("snapshot map: every version keeps what it had, whatever comes later", "[schema]") {
  seeded_random random{GENERATE(as<uint64_t>{}, 1, 2, 3)};
  snapshot_map<std::string, int> subject;
  std::map<std::string, int> model;
  std::vector<std::pair<snapshot_map<std::string, int>, std::map<std::string, int>>> versions;
  for (int step = 0; step < 6000; ++step) {
    auto key = std::to_string(random.below(1500));
    // Grows, shrinks to nothing, and grows again.
    bool grows = step / 2000 != 1;
    if (random.below(10) < (grows ? 8u : 1u)) {
      subject.insert_or_assign(key, step);
      model[key] = step;
    } else {
      if (!grows && !model.empty()) key = model.begin()->first;
      subject.erase(key);
      model.erase(key);
    }
    auto found = subject.find(std::string_view{key});
    REQUIRE((found != subject.end()) == (model.count(key) > 0));
    if (found != subject.end()) REQUIRE(found->second == model.at(key));
    auto next = subject.lower_bound(key);
    auto expected = model.lower_bound(key);
    REQUIRE((next != subject.end()) == (expected != model.end()));
    if (next != subject.end()) REQUIRE(next->first == expected->first);
    if (step % 300 == 0) versions.emplace_back(subject, model);
  }
  REQUIRE(same(subject, model));
  for (auto& [version, expected] : versions)
    CHECK(same(version, expected));
}

TEST_CASE("snapshot vector: a change is seen by nobody who has a copy", "[schema]") {
  snapshot_vector<int> subject;
  CHECK(subject.empty());
  for (int i = 0; i < 200; ++i)
    subject.push_back(i);
  auto before = subject;
  subject.replace({3, 70, 71}, [](size_t i) { return i == 70 ? -1 : -2; });
  subject.push_back(200);
  CHECK(before.size() == 200);
  CHECK(before[70] == 70);
  CHECK(subject[70] == -1);
  CHECK(subject[71] == -2);
  CHECK(subject[72] == 72);
  CHECK(subject.at(200) == 200);
  int next = 0;
  for (auto& value : before)
    REQUIRE(value == next++);
  CHECK(next == 200);
}
