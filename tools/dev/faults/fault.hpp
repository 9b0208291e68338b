// A fault of a development cluster as a value, in the words of the simulator's timelines. The command line, the control
// socket and a scenario file all give it as the same keys.
#pragma once

#include "schema/base/result.hpp"
#include "services/program/json.hpp"

#include <chrono>
#include <optional>

namespace pessoa::dev {

enum class fault_kind : uint8_t {
  kill,
  stop,
  pause,
  cut_off,
  cut_link,
  slow_link,
  slow_disk,
  hung_disk,
  full_disk,
  drop_ack,
  bucket_down,
};
inline constexpr size_t fault_kind_count = 11;
std::string_view name_of(fault_kind kind);

constexpr bool ends_process(fault_kind kind) { return kind == fault_kind::kill || kind == fault_kind::stop; }
constexpr bool is_signal(fault_kind kind) { return ends_process(kind) || kind == fault_kind::pause; }
constexpr bool is_link_fault(fault_kind kind) {
  return kind == fault_kind::cut_off || kind == fault_kind::cut_link || kind == fault_kind::slow_link;
}

struct fault_target {
  enum class role : uint8_t { all, controller, node, coordinator, leader, follower, site };
  role is = role::all;
  int number = 0;        // of the node or partition
  std::string name = {}; // of the topic, group or site

  [[nodiscard]] bool names_partition() const { return is == role::leader || is == role::follower; }
};
std::string text_of(const fault_target& who); // "leader orders/0"

struct fault {
  fault_kind kind = fault_kind::kill;
  fault_target who = {};
  std::optional<std::chrono::milliseconds> length = {}; // none: until it is healed
  fault_target to = {};                                 // of links: the other end
  bool one_way = false;                                 // only from `who` to `to`
  std::chrono::milliseconds delay{100};                 // slow_link, slow_disk
  uint64_t free_bytes = 0;                              // full_disk
  std::string topic = {};                               // drop_ack; empty: any
  std::optional<int64_t> count = {};                    // drop_ack; none: all
};

// From an object with the keys do, who, for and the options of that kind. Error: invalid_argument, with what is valid.
result<fault> read_fault(const program::json& keys);
// The keys that read_fault() reads back.
program::json keys_of(const fault& what);

// A value of such an object as text: 4096 and "4096" are the same.
std::string scalar_text(const program::json& value);
// Error: invalid_argument, naming `key`.
result<std::chrono::milliseconds> read_length(std::string_view key, const program::json& value);
std::string length_text(std::chrono::milliseconds length); // "2s", "1.25s"

// A line for people about a fault as the guardian describes it: "cut_off leader orders/0 (node 2) for 20s".
std::string summary_of(const program::json& described);

// "unknown WHAT 'x'; did you mean y? Valid are: y, z"
error unknown_choice(std::string_view what, std::string_view word,
                     const std::vector<std::string_view>& valid);

} // namespace pessoa::dev
