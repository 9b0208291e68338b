// A living group whose members change from Kafka's classic protocol to the newer one, and back.
#include "schema/records/consumer_assignment.hpp"
#include "schema/seams/random.hpp"
#include "tests/protocol/group_fixture.hpp"

#include <list>

using namespace pessoa;
using namespace pessoa::test;

namespace {

using parts = std::set<partition_key>;
using beat = p::consumer_group_heartbeat;

parts read_parts(const std::string& assignment) {
  parts out;
  auto read = read_consumer_assignment(assignment);
  REQUIRE(read);
  for (auto& [topic, indexes] : *read)
    for (auto index : indexes)
      out.insert(at(index));
  return out;
}

// A consumer of the topic "t". live() is one heartbeat, and whatever the answer makes it do.
struct consumer {
  group_world& w;
  bool is_classic;
  bool is_cooperative = false; // of a classic one
  std::string id = {};
  uint64_t connection = 1;
  int32_t epoch = 0;
  parts reads = {};
  bool is_in = false;
  p::request_id parked = 0; // a request that waits for others
  std::string rack = {};

  void live() { is_classic ? live_classic() : live_reconciled(); }

  void forget() {
    reads.clear();
    epoch = 0;
    is_in = false;
    parked = 0;
  }

  // -- the newer protocol ---
  void live_reconciled() {
    beat asks;
    asks.group = "g";
    asks.who.member = id;
    asks.epoch = epoch;
    asks.client_id = "new";
    asks.rebalance_timeout = 60s;
    asks.topics = std::vector<std::string>{"t"};
    asks.owned = reads;
    if (!rack.empty()) asks.rack = rack;
    auto told = w.ask<p::consumer_group_heard>(asks, connection);
    if (told.error != group_error::none) return forget();
    epoch = told.epoch;
    is_in = true;
    if (told.assignment) reads = *told.assignment;
  }

  // -- the classic one ---
  [[nodiscard]] p::join_group join_request() const {
    consumer_subscription says{{"t"}, {}, epoch, rack};
    if (is_cooperative)
      for (auto& partition : reads)
        says.owned.push_back({"t", {partition.index.value()}});
    auto out = join(id);
    out.id_first = true;
    out.protocols = {{is_cooperative ? "cooperative-sticky" : "range", write_consumer_subscription(says)}};
    return out;
  }
  void rejoin() {
    is_in = false;
    if (!is_cooperative) reads.clear();
    parked = w.send(join_request(), connection);
    go_on();
  }
  void live_classic() {
    if (parked != 0) return go_on();
    if (!is_in) return rejoin();
    auto told = w.ask<p::group_acknowledged>(heartbeat(epoch, id), connection).error;
    if (told == group_error::unknown_member_id || told == group_error::illegal_generation) forget();
    if (told == group_error::unknown_member_id) id.clear();
    if (told != group_error::none) rejoin();
  }
  void go_on() {
    if (!w.answered(parked)) return;
    auto what = std::exchange(parked, 0);
    if (auto* joined = std::get_if<p::group_joined>(&w.answers.at(what))) {
      auto told = *joined;
      w.answers.erase(what);
      if (told.error == group_error::unknown_member_id) forget();
      id = told.error == group_error::unknown_member_id ? "" : told.member;
      if (told.error == group_error::member_id_required) return rejoin();
      if (told.error != group_error::none) return;
      epoch = told.generation;
      std::vector<std::pair<std::string, std::string>> assigned;
      if (told.leader == told.member) assigned = share(told);
      parked = w.send(sync(epoch, id, std::move(assigned)), connection);
      return go_on();
    }
    auto told = w.take<p::group_synced>(what);
    if (told.error == group_error::unknown_member_id) {
      forget();
      id.clear();
    }
    if (told.error != group_error::none) return;
    is_in = true;
    auto now = read_parts(told.assignment);
    bool gives_up = std::any_of(reads.begin(), reads.end(), [&](auto& each) { return !now.contains(each); });
    reads = now;
    if (gives_up) rejoin();
  }
  // Partitions that one member reads and another shall have are given to nobody at first.
  [[nodiscard]] static std::vector<std::pair<std::string, std::string>> share(const p::group_joined& all) {
    std::vector<p::share_claim> claims;
    for (auto& member : all.members) {
      auto said = read_consumer_subscription(member.metadata);
      REQUIRE(said);
      auto& claim = claims.emplace_back(p::share_claim{member.member, said->topics, {}, said->generation});
      for (auto& [topic, indexes] : said->owned)
        for (auto index : indexes)
          claim.owned.insert({topic, index});
    }
    std::vector<std::pair<std::string, std::string>> out;
    for (auto& [member, share] : p::share_partitions(claims, [](auto&) { return 4; })) {
      partitions_by_topic given;
      for (auto& [topic, index] : share)
        given.push_back({topic, {index}});
      out.emplace_back(member, write_consumer_assignment(given));
    }
    return out;
  }

  void leave() {
    if (is_classic) {
      w.ask<p::group_left>(test::leave(id), connection);
    } else {
      beat last;
      last.group = "g";
      last.who.member = id;
      last.epoch = beat::leaves;
      w.ask<p::consumer_group_heard>(last, connection);
    }
    forget();
  }
  group_error commit(int32_t partition, int64_t next) {
    return w.ask<p::offsets_committed>(test::commit(epoch, id, partition, next), connection).offsets.at(0);
  }
};

struct mixed_world : group_world {
  mixed_world() { topics.set("t", 4); }
  std::list<consumer> all;

  consumer& classic(bool is_cooperative = false) {
    all.push_back({*this, true, is_cooperative});
    all.back().connection = ++connections;
    return all.back();
  }
  consumer& reconciled() {
    all.push_back({*this, false, false, "n" + std::to_string(all.size())});
    all.back().connection = ++connections;
    return all.back();
  }
  void check() {
    std::map<partition_key, std::string> readers;
    for (auto& who : all)
      for (auto& partition : who.reads) {
        INFO(partition.index.value() << " is read by " << who.id);
        REQUIRE(readers.emplace(partition, who.id).second);
      }
  }
  void settle(int rounds = 12) {
    for (int i = 0; i < rounds; ++i) {
      pass(500ms);
      for (auto& who : all) {
        who.live();
        check();
      }
    }
  }
  // Who is in the group, and which clients there are.
  std::string explain() {
    auto group = told();
    std::string out = group.state + " " + group.protocol + " " + std::to_string(group.generation);
    for (auto& member : group.members)
      out += "; " + member.id + " has " + std::to_string(member.owned.size()) + ", shall have "
             + std::to_string(member.target.size()) + " in " + std::to_string(member.epoch);
    for (auto& who : all)
      out += "; client " + who.id + (who.is_in ? "" : " (out)") + " reads " + std::to_string(who.reads.size())
             + " in " + std::to_string(who.epoch) + (who.parked != 0 ? ", waits" : "");
    return out;
  }
  p::group_description told() { return ask<p::group_description>(p::describe_group{"g"}); }

  uint64_t connections = 0;
};

} // namespace

TEST_CASE("mixed group: members move to the newer protocol one after the other", "[groups]") {
  bool is_cooperative = GENERATE(false, true);
  CAPTURE(is_cooperative);
  mixed_world w;
  auto &a = w.classic(is_cooperative), &b = w.classic(is_cooperative);
  w.settle();
  REQUIRE(a.reads.size() == 2);
  REQUIRE(b.reads.size() == 2);
  CHECK(w.told().type == p::group_type::classic);
  auto first = *a.reads.begin();
  CHECK(a.commit(first.index.value(), 7) == group_error::none);

  auto& c = w.reconciled();
  w.settle();
  CHECK(w.told().type == p::group_type::reconciled);
  CHECK(w.told().state == "Stable");
  CHECK(c.reads.size() == 1);
  CHECK(a.reads.size() + b.reads.size() == 3);
  CHECK(w.ask<p::offsets_fetched>(fetch(first.index.value())).offsets.at(0).next == offset{7});
  for (auto* who : {&a, &b, &c}) {
    auto own = who->reads.begin()->index.value();
    CHECK(who->commit(own, 9) == group_error::none);
    for (auto* other : {&a, &b, &c})
      if (other != who) CHECK(other->commit(own, 1) == group_error::partition_moved);
  }

  a.leave();
  w.all.pop_front();
  b.leave();
  w.all.pop_front();
  auto& d = w.reconciled();
  w.settle();
  CHECK(c.reads.size() == 2);
  CHECK(d.reads.size() == 2);
}

TEST_CASE("mixed group: who stays behind goes back to the classic protocol", "[groups]") {
  bool is_cooperative = GENERATE(false, true);
  CAPTURE(is_cooperative);
  mixed_world w;
  auto& c = w.reconciled();
  w.settle();
  REQUIRE(c.reads.size() == 4);
  auto &a = w.classic(is_cooperative), &b = w.classic(is_cooperative);
  w.settle();
  CHECK(w.told().members.size() == 3);
  CHECK(a.reads.size() + b.reads.size() + c.reads.size() == 4);
  SECTION("when the last of the newer one leaves") { c.leave(); }
  SECTION("when it is silent") {
    c.forget();
    c.is_classic = true; // and comes back with the older configuration
    c.is_cooperative = is_cooperative;
    c.id.clear();
    for (int i = 0; i < 50; ++i) {
      w.pass(1s);
      a.live();
      b.live();
    }
  }
  bool comes_back = c.is_classic;
  if (!comes_back) w.all.pop_front();
  w.settle();
  CHECK(w.told().type == p::group_type::classic);
  CHECK(w.told().members.size() == (comes_back ? 3 : 2));
  size_t sum = 0;
  for (auto& who : w.all)
    sum += who.reads.size();
  CHECK(sum == 4);
}

TEST_CASE("mixed group: a member that syncs after the group has turned classic is told to join again",
          "[groups]") {
  mixed_world w;
  auto& newer = w.reconciled();
  w.settle();
  const auto& older = w.classic(true);
  w.settle();
  newer.leave();
  auto late = sync(older.epoch, older.id);
  late.protocol = "cooperative-sticky";
  CHECK(w.ask<p::group_synced>(late, older.connection).error == group_error::rebalance_in_progress);
}

TEST_CASE("mixed group: classic members whose part stays are not disturbed", "[groups]") {
  mixed_world w;
  auto &a = w.classic(), &b = w.classic();
  w.settle();
  auto& c = w.reconciled(); // gets one partition
  w.settle();
  auto before = std::pair{a.epoch, b.epoch};
  auto& d = w.reconciled();
  w.settle();
  CHECK(c.reads.size() == 1);
  CHECK(d.reads.size() == 1);
  w.reconciled(); // there is nothing left for it
  auto after = std::pair{a.epoch, b.epoch};
  CHECK(((before.first == after.first) != (before.second == after.second))); // one gave up a partition
  w.settle();
  CHECK(after == std::pair{a.epoch, b.epoch});
}

TEST_CASE("mixed group: members of something else than topics keep their protocol", "[groups]") {
  mixed_world w;
  auto worker = join();
  worker.protocol_type = "connect";
  auto first = w.send(worker);
  w.pass(w.settings.first_join_delay);
  REQUIRE(w.take<p::group_joined>(first).error == group_error::none);
  auto& c = w.reconciled();
  beat asks;
  asks.group = "g";
  asks.who.member = c.id;
  asks.rebalance_timeout = 60s;
  asks.topics = std::vector<std::string>{"t"};
  asks.owned = parts{};
  auto told = w.ask<p::consumer_group_heard>(asks);
  CHECK(told.error == group_error::group_id_not_found);
  CHECK_THAT(told.reason, Catch::Contains("something else"));
  CHECK(w.told().members.size() == 1);
}

TEST_CASE("mixed group: classic members have a way to assign in common", "[groups]") {
  mixed_world w;
  w.reconciled();
  w.classic(true);
  w.settle();
  CHECK(w.told().members.size() == 2);
  auto other = w.classic(false).join_request();
  other.id_first = false;
  CHECK(w.ask<p::group_joined>(other).error == group_error::inconsistent_group_protocol);
  other.protocols.push_back({"cooperative-sticky", other.protocols[0].metadata});
  CHECK(w.ask<p::group_joined>(other).error == group_error::none);
}

TEST_CASE("mixed group: members of both protocols get partitions in their rack", "[groups]") {
  mixed_world w;
  auto &a = w.classic(true), &c = w.reconciled();
  a.rack = "odd";
  c.rack = "even";
  w.settle();
  CHECK(a.reads == parts{at(1), at(3)});
  CHECK(c.reads == parts{at(0), at(2)});
}

// Members of all kinds come, go, die and change their coordinator. Nobody ever reads what another one reads, and in the end all
// share alike.
TEST_CASE("mixed group: a partition has one reader, whatever happens", "[groups]") {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    seeded_random random{seed};
    mixed_world w;
    bool is_cooperative = random.below(2) == 0;
    int born = 0;
    for (int step = 0; step < 100; ++step) {
      auto what = random.below(24);
      if (w.all.empty() || (what == 0 && w.all.size() < 5)) {
        bool is_new = random.below(2) == 0;
        auto& who = is_new ? w.reconciled() : w.classic(is_cooperative);
        if (is_new) who.id = "n" + std::to_string(++born);
        continue;
      }
      auto which = std::next(w.all.begin(), static_cast<std::ptrdiff_t>(random.below(w.all.size())));
      if (what == 1 && which->parked == 0 && !which->id.empty()) {
        which->leave();
        w.all.erase(which);
      } else if (what == 2) { // dies; the others live on
        if (which->parked != 0) w.groups->abandon(which->parked, "g", w.now, w.wall);
        w.all.erase(which);
        w.settle(100);
      } else if (what == 3) {
        w.fail_over();
        for (auto& each : w.all) {
          each.connection = ++w.connections;
          each.parked = 0;
        }
      } else {
        w.pass(std::chrono::milliseconds{random.below(40)});
        which->live();
      }
      w.check();
    }
    w.settle(150);
    INFO(w.explain());
    size_t sum = 0;
    for (auto& who : w.all) {
      CHECK(who.reads.size() <= (4 + w.all.size() - 1) / w.all.size());
      sum += who.reads.size();
    }
    if (!w.all.empty()) CHECK(sum == 4);
  }
}
