// Decides from its links whether another node is up. Pure, one object per node.
//
// A node is up when a whole link stands: we can speak to it and it to us. Its links may break and be made
// anew; as long as the same process is behind them, that is only a new generation. It is down when its
// address refuses us, when another process has taken its place, or when nothing was heard of it for a lease.
// Silence is counted only while our own loop runs on time: a busy or paused process must not take unread
// messages for silence (failures C15).
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::protocol {

struct liveness_settings {
  duration heartbeat = std::chrono::milliseconds{200}; // between two looks at the time
  duration lease = std::chrono::seconds{1};            // without a byte: the node is down
  duration half_open = std::chrono::seconds{1}; // it is heard, but no whole link stands for so long: down too
};

// A life of a node that a link has proven.
struct node_life {
  directory_id directory;
  uint64_t process = 0;
  friend bool operator==(const node_life&, const node_life&) = default;
};

// A change to report, once.
struct liveness_change {
  node_life life; // process 0: the node was never reached
  uint64_t generation = 0;
  bool up = false;
  std::string why; // when it is down
  friend bool operator==(const liveness_change&, const liveness_change&) = default;
};

class node_liveness {
public:
  node_liveness(const liveness_settings& settings, instant now) : settings_(settings), looked_(now) {}

  // A whole link to this life stands. Up to two changes: another life has ended, this one has a new link.
  // Requires: generation rises.
  std::vector<liveness_change> linked(const node_life& life, uint64_t generation);
  // A part of the link broke. It is being made again, and nothing is reported.
  void broken() { whole_ = false; }
  // Its address refuses connections, or its life is known to have ended.
  std::optional<liveness_change> ended(std::string why);
  // A byte of it came, over whatever connection.
  void heard() { silence_ = duration{0}; }
  // Requires: called every heartbeat, as well as the loop can.
  std::optional<liveness_change> look(instant now);

  [[nodiscard]] bool is_up() const { return state_ == state::up; }
  [[nodiscard]] const node_life& life() const { return life_; }
  [[nodiscard]] duration silence() const { return silence_; }

private:
  enum class state { unknown, up, down };

  liveness_settings settings_;
  state state_ = state::unknown;
  node_life life_; // the last that was up
  uint64_t generation_ = 0;
  bool whole_ = false;
  instant looked_;
  duration silence_{0}, incomplete_{0}; // as far as the loop was on time
};

} // namespace pessoa::protocol
