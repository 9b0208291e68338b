// A fault as a value: what happens to whom, and for how long. A scenario's timeline lists such values and a seed draws
// them; `injector::apply` carries out both.
#pragma once

#include "schema/base/result.hpp"
#include "simulations/world/timeline.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sim {

class node_place;

enum class fault_action : uint8_t {
  kill,
  stop,
  power,
  pause,
  cut_off,
  cut_link,
  slow_link,
  slow_disk,
  hung_disk,
  full_disk,
  bucket_down,
};
std::string_view to_string(fault_action action);
// Error: invalid_argument, with the valid names.
result<fault_action> parse_action(std::string_view name);
constexpr bool ends_process(fault_action action) {
  return action == fault_action::kill || action == fault_action::stop || action == fault_action::power;
}
constexpr bool has_other_end(fault_action action) {
  return action == fault_action::cut_link || action == fault_action::slow_link;
}
constexpr bool is_between_nodes(fault_action action) {
  return action == fault_action::cut_off || action == fault_action::cut_link
         || action == fault_action::slow_link;
}

// A node, a role, the nodes of a site, or all nodes. A role is resolved when the fault strikes.
struct target {
  enum class kind : uint8_t { node, leader, follower, controller, coordinator, site, all };
  kind is = kind::all;
  int32_t number = 0;          // of the node or partition
  std::string name = {};       // of the topic, group or site
  node_place* drawn = nullptr; // a node that the seed chose; it may not have joined, and then has no id
};
// As it is written in a file: "leader t1/0".
std::string to_string(const target& who);
// Error: invalid_argument, with the valid forms.
result<target> parse_target(std::string_view text);

struct fault {
  static constexpr world_time default_delay = 100 * millisecond;

  fault_action action = fault_action::kill;
  target who = {};
  world_time span = 0;              // 0 only for kill, stop and power: the node may start again at once
  target to = {};                   // cut_link, slow_link: the other end
  bool one_way = false;             // likewise: only from `who` to `to`
  world_time delay = default_delay; // slow_link, slow_disk: the mean of one transfer or operation
  uint64_t free_bytes = 0;          // full_disk: the space that is left
};

struct timeline_step {
  world_time at = 0; // from the start of the load
  fault what;

  [[nodiscard]] world_time end() const { return at + what.span; }
};
// From the keys and values of one entry of `timeline`. Error: invalid_argument, with what is valid.
result<timeline_step> parse_step(const std::map<std::string, std::string>& keys);
// An inline table that parse_step() reads back. Times are cut to milliseconds.
std::string to_toml(const timeline_step& step);

// "250ms", "1.5s", "2m", "1h"; at most an hour. Error: invalid_argument, naming `key`.
result<world_time> parse_span(std::string_view key, std::string_view text);
std::string format_span(world_time span); // "2s", "1.25s"

// "unknown key 'x'; did you mean y? Valid are: y, z"
std::string unknown_name(std::string_view what, std::string_view name,
                         const std::vector<std::string_view>& valid);

} // namespace pessoa::sim
