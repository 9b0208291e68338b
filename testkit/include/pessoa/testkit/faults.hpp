// Faults and their targets, in the words of the simulator's timelines: kill(leader("orders", 0)).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace pessoa::testkit {

using duration = std::chrono::nanoseconds;

// As in a file: "leader orders/0". A role is resolved when the fault strikes, and that same node is healed.
struct target {
  std::string text;
};

inline target node(int32_t id) { return {"node " + std::to_string(id)}; }
inline target leader(const std::string& topic, int32_t partition) {
  return {"leader " + topic + "/" + std::to_string(partition)};
}
inline target follower(const std::string& topic, int32_t partition) {
  return {"follower " + topic + "/" + std::to_string(partition)};
}
inline target controller() { return {"controller"}; }
inline target coordinator(const std::string& group) { return {"coordinator " + group}; }
// All its nodes. They still reach each other when it is cut off.
inline target site(const std::string& name) { return {"site " + name}; }
inline target all_nodes() { return {"all"}; }
inline target program(const std::string& name) { return {"program " + name}; }

struct fault {
  std::string action; // "kill"
  target who;
  target to = all_nodes(); // cut_link, slow_link: the other end
  bool one_way = false;    // likewise: only from `who` to `to`
  duration delay =
      std::chrono::milliseconds{100}; // slow_link, slow_disk: the mean of one transfer or operation
  uint64_t free_bytes = 0;            // full_disk
};

// These are functions, not types, so that they can stand beside kill() and pause() of POSIX.
inline fault kill(target who) { return {"kill", std::move(who)}; }
// As SIGTERM. A program is asked through its std::stop_token; one that takes none is killed.
inline fault stop(target who) { return {"stop", std::move(who)}; }
// Unsynced writes may be lost, and peers hear no reset.
inline fault power(target who) { return {"power", std::move(who)}; }
// As SIGSTOP.
inline fault pause(target who) { return {"pause", std::move(who)}; }
// From the nodes. Programs still reach a node that is cut off.
inline fault cut_off(target who) { return {"cut_off", std::move(who)}; }
inline fault cut_link(target who, target to) { return {"cut_link", std::move(who), std::move(to)}; }
inline fault slow_link(target who, target to, duration delay) {
  return {"slow_link", std::move(who), std::move(to), false, delay};
}
// Of cut_link() or slow_link(): only from its first target to its second.
inline fault one_way(fault link) {
  link.one_way = true;
  return link;
}
// These three strike nodes only.
inline fault slow_disk(target who, duration delay) {
  return {.action = "slow_disk", .who = std::move(who), .delay = delay};
}
inline fault hung_disk(target who) { return {"hung_disk", std::move(who)}; }
inline fault full_disk(target who, uint64_t free_bytes = 0) {
  return {.action = "full_disk", .who = std::move(who), .free_bytes = free_bytes};
}

} // namespace pessoa::testkit
