#include "protocol/group/partition_shares.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace pessoa;
namespace p = protocol;

namespace {

p::topic_sizes sizes(std::map<std::string, int32_t> known) {
  return [known = std::move(known)](const std::string& topic) {
    auto found = known.find(topic);
    return found == known.end() ? 0 : found->second;
  };
}

} // namespace

TEST_CASE("shares: a topic is shared out evenly", "[group]") {
  auto got = p::share_partitions({{"a", {"t"}, {}}, {"b", {"t"}, {}}, {"c", {"t"}, {}}}, sizes({{"t", 7}}));
  REQUIRE(got.size() == 3);
  size_t all = 0;
  for (auto& [member, parts] : got) {
    CHECK((parts.size() == 2 || parts.size() == 3));
    all += parts.size();
  }
  CHECK(all == 7);
}

TEST_CASE("shares: who comes late gets nothing that another one still reads", "[group]") {
  p::topic_parts four{{"t", 0}, {"t", 1}, {"t", 2}, {"t", 3}};
  auto got = p::share_partitions({{"a", {"t"}, four}, {"b", {"t"}, {}}}, sizes({{"t", 4}}));
  CHECK(got["a"].size() == 2);
  CHECK(got["b"].empty());
  // It has given up the two, and joins again.
  got = p::share_partitions({{"a", {"t"}, got["a"]}, {"b", {"t"}, {}}}, sizes({{"t", 4}}));
  CHECK(got["a"].size() == 2);
  CHECK(got["b"].size() == 2);
}

TEST_CASE("shares: what is shared out evenly stays as it is", "[group]") {
  p::topic_parts of_a{{"t", 1}, {"t", 3}}, of_b{{"t", 0}, {"t", 2}, {"t", 4}};
  auto got = p::share_partitions({{"a", {"t"}, of_a}, {"b", {"t"}, of_b}}, sizes({{"t", 5}}));
  CHECK(got["a"] == of_a);
  CHECK(got["b"] == of_b);
}

TEST_CASE("shares: members get only topics that they want and that exist", "[group]") {
  auto got = p::share_partitions({{"a", {"t", "gone"}, {{"gone", 0}, {"u", 1}}}, {"b", {"t", "u"}, {}}},
                                 sizes({{"t", 2}, {"u", 2}}));
  CHECK(got["a"] == p::topic_parts{{"t", 0}, {"t", 1}});
  CHECK(got["b"] == p::topic_parts{{"u", 0}, {"u", 1}});
}

TEST_CASE("shares: of two that claim a partition the later one has it", "[group]") {
  p::topic_parts both{{"t", 0}};
  auto got = p::share_partitions({{"a", {"t"}, both, 3}, {"b", {"t"}, both, 4}}, sizes({{"t", 1}}));
  CHECK(got["a"].empty());
  CHECK(got["b"] == both);
}

TEST_CASE("shares: members get partitions with a replica in their rack", "[group]") {
  // Partitions 0 to 5, with replicas in the racks x and y in turn.
  auto racks = [](const p::topic_part& part) {
    return std::set<std::string>{part.second % 2 == 0 ? "x" : "y"};
  };
  p::topic_parts even{{"t", 0}, {"t", 2}, {"t", 4}}, odd{{"t", 1}, {"t", 3}, {"t", 5}}, all = even;
  all.insert(odd.begin(), odd.end());
  auto member = [](std::string name, std::string rack, p::topic_parts owned = {}) {
    return p::share_claim{std::move(name), {"t"}, std::move(owned), -1, std::move(rack)};
  };
  auto share = [&](const std::vector<p::share_claim>& members) {
    return p::share_all_partitions(members, sizes({{"t", 6}}), racks);
  };
  SECTION("when they are given out") {
    auto got = share({member("a", "y"), member("b", "x")});
    CHECK(got["a"] == odd);
    CHECK(got["b"] == even);
  }
  SECTION("when another one joins") {
    auto got = share({member("a", "x", all), member("b", "y")});
    CHECK(got["a"] == even);
    CHECK(got["b"] == odd);
  }
  SECTION("as long as that is even") {
    auto got = share({member("a", "x"), member("b", "x")});
    CHECK(got["a"].size() == 3);
    CHECK(got["b"].size() == 3);
  }
  SECTION("but nothing moves for that alone") {
    auto got = share({member("a", "x", odd), member("b", "y", even)});
    CHECK(got["a"] == odd);
    CHECK(got["b"] == even);
  }
}

TEST_CASE("shares: racks change neither the balance nor how many partitions stay", "[group]") {
  size_t near_with = 0, near_without = 0;
  for (unsigned seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    std::mt19937 random{seed};
    auto below = [&](size_t n) { return static_cast<size_t>(random() % n); };
    auto rack = [](size_t n) { return std::string(1, static_cast<char>('x' + n)); };
    auto count = static_cast<int32_t>(1 + below(30));
    std::vector<std::set<std::string>> replicas;
    for (int32_t i = 0; i < count; ++i)
      replicas.push_back({rack(below(3)), rack(below(3))});
    auto racks = [&](const p::topic_part& part) { return replicas.at(static_cast<size_t>(part.second)); };
    std::vector<p::share_claim> members;
    for (size_t i = 0, n = 1 + below(6); i < n; ++i)
      members.push_back({"m" + std::to_string(i), {"t"}, {}, -1, below(4) == 0 ? "" : rack(below(3))});
    for (int32_t i = 0; i < count; ++i)
      if (below(2) == 0) members[below(members.size())].owned.insert({"t", i});
    auto judge = [&](std::map<std::string, p::topic_parts> got, size_t& near) {
      size_t stay = 0, all = 0;
      std::multiset<size_t> loads;
      for (auto& who : members) {
        auto& share = got.at(who.member);
        loads.insert(share.size());
        all += share.size();
        for (auto& part : share) {
          stay += who.owned.count(part);
          near += racks(part).count(who.rack);
        }
      }
      CHECK(all == static_cast<size_t>(count));
      return std::pair{stay, loads};
    };
    auto topics = sizes({{"t", count}});
    CHECK(judge(p::share_all_partitions(members, topics, racks), near_with)
          == judge(p::share_all_partitions(members, topics), near_without));
  }
  CHECK(near_with > near_without * 6 / 5);
}

TEST_CASE("shares: whatever the members want, rounds end with every partition read once and nobody two ahead",
          "[group]") {
  for (unsigned seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    std::mt19937 random{seed};
    auto below = [&](size_t n) { return static_cast<size_t>(random() % n); };
    std::map<std::string, int32_t> topics;
    for (size_t i = 0, n = 1 + below(4); i < n; ++i)
      topics["t" + std::to_string(i)] = static_cast<int32_t>(1 + below(9));
    std::vector<p::share_claim> members;
    std::map<p::topic_part, size_t> wanted;
    for (size_t i = 0, n = 1 + below(5); i < n; ++i) {
      auto& who = members.emplace_back(p::share_claim{"m" + std::to_string(i), {}, {}});
      for (auto& [topic, size] : topics) {
        if (below(3) == 0) continue;
        who.topics.push_back(topic);
        for (int32_t part = 0; part < size; ++part) {
          ++wanted[{topic, part}];
          if (below(4) == 0) who.owned.insert({topic, part});
        }
      }
    }
    for (int round = 0; round < 3; ++round) { // two claims; one is given up; it is given to another
      auto got = p::share_partitions(members, sizes(topics));
      for (auto& who : members)
        who.owned = got.at(who.member);
    }
    std::map<p::topic_part, std::string> owners;
    for (auto& who : members)
      for (auto& part : who.owned)
        CHECK(owners.emplace(part, who.member).second);
    CHECK(owners.size() == wanted.size());
    for (auto& rich : members)
      for (auto& poor : members)
        for (auto& [topic, part] : rich.owned)
          if (std::count(poor.topics.begin(), poor.topics.end(), topic) > 0)
            CHECK(rich.owned.size() <= poor.owned.size() + 1);
  }
}

TEST_CASE("shares: members give a newcomer only what is above their fair share", "[group]") {
  std::vector<p::share_claim> members;
  for (int32_t who = 0; who < 10; ++who) {
    auto& member = members.emplace_back(p::share_claim{std::to_string(who), {"t"}, {}});
    for (int32_t i = 0; i < 90; ++i)
      member.owned.insert({"t", who * 90 + i});
  }
  members.push_back({"new", {"t"}, {}});
  size_t kept = 0;
  for (auto& [member, parts] : p::share_partitions(members, sizes({{"t", 900}})))
    kept += parts.size();
  CHECK(kept == 900 - 900 / 11);
}

TEST_CASE("shares: the topics of a bundle follow its first, also when a partition moves", "[group]") {
  const p::topic_bundles bundles{{"orders", "users"}, {"words"}};
  const std::vector<std::string> topics{"orders", "users", "words"};
  const auto known = sizes({{"orders", 2}, {"users", 2}, {"words", 2}});
  auto got = p::share_bundles({{"a", topics, {}}}, bundles, known);
  CHECK(got["a"].size() == 6);
  for (int round = 0; round < 2; ++round)
    got = p::share_bundles({{"a", topics, got["a"]}, {"b", topics, got["b"]}}, bundles, known);
  CHECK(got["a"].size() + got["b"].size() == 6);
  CHECK(!got["b"].empty());
  for (const auto& [member, share] : got)
    for (const int32_t partition : {0, 1})
      CHECK(share.contains({"orders", partition}) == share.contains({"users", partition}));
  CHECK(p::bundle_strategy(bundles) == p::bundle_strategy({bundles[1], bundles[0]}));
  CHECK(p::bundle_strategy(bundles) != p::bundle_strategy({{"orders"}, {"users", "words"}}));
}
