// One partition, and the requests that its nodes make to the controller.
#pragma once

#include "tests/protocol/metadata_fixture.hpp"

#include <set>

namespace pessoa::protocol {

struct in_sync_fixture : metadata_fixture {
  partition_key key;

  const partition_state& log() const { return image.find(key.topic)->partitions.at(0); }
  // One partition on nodes 1 to `replicas`, led by node 1.
  void lay(int32_t nodes, int32_t replicas) {
    form(nodes);
    auto record = topic_record(1, "log", {{}});
    record.wanted_replicas = static_cast<int16_t>(replicas);
    for (int32_t id = 1; id <= replicas; ++id)
      record.partitions[0].replicas.push_back(node_id{id});
    must(record);
    key = {record.topic, partition_id{0}};
  }
  void commit(const metadata_records& records) { must(result<metadata_records>{records}); }
  decision ask(const controller_request& request) {
    auto decided = decide(request, image, random);
    commit(decided.records);
    return decided;
  }
  member_life life(int32_t id) { return {node_id{id}, image.find_node(node_id{id})->life}; }
  change_in_sync_request proposal(std::initializer_list<int32_t> isr) {
    change_in_sync_request out{key,  life(log().leader.value()), log().epoch, log().partition_epoch, {},
                               false};
    for (auto id : isr)
      out.isr.push_back(life(id));
    return out;
  }
  void restart(int32_t id, bool page_cache_lost = false) {
    auto record = node_record(id);
    record.page_cache_lost = page_cache_lost;
    must(register_node(record, image));
  }
  // The machine is back after a power loss. The controller hears the nodes that have come back before, and this one.
  void come_back(int32_t id) {
    auto record = node_record(id);
    record.page_cache_lost = true;
    must(register_node(record, image, &back));
    back.insert(node_id{id});
  }
  std::set<node_id> back;
  candidates said;
  // What the controller does then; whether it had to.
  bool look(instant now = {}) {
    said.look(image, now);
    auto out = look_after(image, back, random, said);
    commit(out);
    return !out.empty();
  }
  decision stand(int32_t id, int32_t last_epoch, int64_t end) {
    change_in_sync_request word{
        key, life(id), log().epoch, 0, {}, false, log_tip{leader_epoch{last_epoch}, offset{end}}};
    auto decided = ask(word);
    if (decided.refused.code == ec::none) said.hear(word);
    return decided;
  }
  std::set<node_id> everybody() {
    std::set<node_id> out;
    for (auto& [id, node] : image.nodes())
      out.insert(id);
    return out;
  }
};

} // namespace pessoa::protocol
