// Random requests, lost nodes and restarts against a cluster of which the test knows what has been acknowledged: whatever is
// decided, a leader has every acknowledged record, and an epoch is served by one life of one node.
#include "tests/protocol/metadata_fixture.hpp"

#include <set>

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct cluster_walk : metadata_fixture {
  struct copies {
    int acknowledged = 0;
    std::map<node_id, int> has; // how much of it lies on each node
  };
  std::map<partition_key, copies> data;
  std::map<std::pair<partition_key, leader_epoch>, std::pair<node_id, incarnation>> served;
  std::set<node_id> up;

  uint64_t draw(uint64_t below) { return random.below(below); }
  node_id any_node() { return node_id{1 + static_cast<int32_t>(draw(image.nodes().size()))}; }
  const topic_state* any_topic() {
    if (image.topics().empty()) return nullptr;
    return &std::next(image.topics().begin(), static_cast<ptrdiff_t>(draw(image.topics().size())))->second;
  }

  void commit(const metadata_records& records) {
    auto before = image.topics();
    must(result<metadata_records>{records});
    for (auto& [id, topic] : image.topics()) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        auto& now = topic.partitions[i];
        partition_key key{id, partition_id{static_cast<int32_t>(i)}};
        INFO("partition " << to_string(key) << ", record " << image.last());
        auto& copies = data[key];
        if (now.leader != node_id{-1}) {
          CHECK(copies.has[now.leader] == copies.acknowledged);
          auto life = std::pair{now.leader, image.find_node(now.leader)->life};
          CHECK(served.emplace(std::pair{key, now.epoch}, life).first->second == life);
        }
        auto old = before.find(id);
        if (old == before.end() || i >= old->second.partitions.size()) continue;
        auto& then = old->second.partitions[i];
        if (now != then) CHECK(now.partition_epoch > then.partition_epoch);
        if (now.replicas != then.replicas) CHECK(now.epoch > then.epoch);
        for (auto node : then.replicas)
          if (!contains(now.replicas, node)) copies.has[node] = 0; // it deletes its copy
      }
    }
  }
  decision ask(const controller_request& request) {
    auto decided = decide(request, image, random);
    commit(decided.records);
    return decided;
  }

  // Each leader that has enough company acknowledges something.
  void produce() {
    for (auto& [id, topic] : image.topics()) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        auto& now = topic.partitions[i];
        if (now.leader == node_id{-1} || now.isr.size() < static_cast<size_t>(now.min_in_sync)
            || draw(2) == 0)
          continue;
        auto& copies = data[{id, partition_id{static_cast<int32_t>(i)}}];
        ++copies.acknowledged;
        for (auto member : now.isr)
          copies.has[member] = copies.acknowledged;
      }
    }
  }

  member_life life_of(node_id node) { return {node, image.find_node(node)->life}; }

  void propose() {
    auto* topic = any_topic();
    if (topic == nullptr) return;
    auto index = draw(topic->partitions.size());
    auto& now = topic->partitions[index];
    if (now.leader == node_id{-1}) return;
    partition_key key{topic->id, partition_id{static_cast<int32_t>(index)}};
    change_in_sync_request request{key, life_of(now.leader), now.epoch, now.partition_epoch, {}, false};
    request.swap = !now.adding.empty() && draw(2) == 0;
    auto& copies = data[key];
    auto candidates = now.replicas;
    if (request.swap) candidates.insert(candidates.end(), now.adding.begin(), now.adding.end());
    for (auto node : candidates) {
      bool stays = contains(now.isr, node) && draw(3) > 0;
      bool comes = up.count(node) > 0 && draw(3) > 0;
      if (node != now.leader && !stays && !comes && !(request.swap && contains(now.adding, node))) continue;
      request.isr.push_back(life_of(node));
    }
    // Now and then the leader is late, or has seen a member in an earlier life.
    auto fault = draw(8);
    if (fault == 0) --request.partition_epoch;
    if (fault == 1) request.isr.back().life = incarnation{request.isr.back().life.value() - 1};
    // A proposed member has caught up, whatever the result of the proposal.
    for (auto& member : request.isr)
      copies.has[member.node] = copies.acknowledged;
    auto decided = ask(request);
    REQUIRE(decided.outcome.partition);
    if (fault == 0) CHECK(decided.refused.code == ec::fenced_leader_epoch);
    if (fault == 0) CHECK(decided.records.empty());
    if (fault == 1) CHECK(decided.refused.code == ec::invalid_argument);
    if (fault == 1)
      CHECK(decided.records.size() == 1); // the refusal ends what an earlier copy may have begun
  }

  void fail_replica() {
    auto* topic = any_topic();
    if (topic == nullptr) return;
    partition_key key{topic->id, partition_id{static_cast<int32_t>(draw(topic->partitions.size()))}};
    auto node = any_node();
    ask(replica_failed_request{key, life_of(node), "test"});
    auto& now = image.find(key.topic)->partitions[static_cast<size_t>(key.index.value())];
    if (!contains(now.isr, node) && !contains(now.eligible, node)) data[key].has[node] = 0;
  }

  void compare_logs() {
    candidates reports;
    for (auto& [key, copies] : data) {
      auto* now = image.find(key);
      if (now == nullptr || now->leader != node_id{-1}) continue;
      for (auto node : now->replicas)
        reports.hear({key,
                      life_of(node),
                      now->epoch,
                      0,
                      {},
                      false,
                      log_tip{leader_epoch{0}, offset{copies.has[node]}}});
    }
    commit(look_after(image, up, random, reports));
  }

  void step() {
    switch (draw(12)) {
    case 0:
      ask(create_topic_request{"t" + std::to_string(draw(6)), static_cast<int32_t>(1 + draw(4)), -1, {}});
      break;
    case 1:
      ask(alter_topic_request{"t" + std::to_string(draw(6)),
                              -1,
                              {{"min.insync.replicas", draw(2) == 0 ? "" : std::to_string(1 + draw(3))}}});
      break;
    case 2:
      if (draw(4) == 0) ask(delete_topic_request{"t" + std::to_string(draw(6)), std::nullopt});
      break;
    case 3:
    case 4: { // lost, and noticed
      auto node = any_node();
      up.erase(node);
      commit(fence(node, image));
      CHECK(fence(node, image).empty());
      break;
    }
    case 5: {
      auto node = any_node();
      if (!image.find_node(node)->left) up.insert(node);
      commit(unfence(node, image));
      break;
    }
    case 6:
    case 7: { // started anew, noticed or not
      auto registration = image.find_node(any_node())->registration;
      registration.page_cache_lost = draw(4) == 0;
      up.insert(registration.node);
      ask(register_node_request{registration});
      break;
    }
    case 8: {
      auto node = any_node();
      ask(leave_request{life_of(node)});
      if (image.find_node(node)->fenced) up.erase(node);
      break;
    }
    case 9:
      compare_logs();
      break;
    case 10:
      fail_replica();
      break;
    default:
      propose();
    }
    produce();
  }
};

} // namespace

TEST_CASE_METHOD(cluster_walk, "controller: whatever happens, a leader has all that was acknowledged",
                 "[protocol][controller][model]") {
  auto seed = GENERATE(range(1, 41));
  INFO("seed " << seed);
  random = seeded_random{static_cast<uint64_t>(seed)};
  form(static_cast<int32_t>(1 + draw(5)));
  for (auto& [id, node] : image.nodes())
    up.insert(id);
  for (int i = 0; i < 400; ++i) {
    if (i == 200)
      must(register_node(node_record(static_cast<int32_t>(image.nodes().size()) + 1), image)); // one joins
    step();
  }
}
