// The controller's view of which nodes are alive, and its decisions to fence and unfence them. Pure.
//
// A node is alive while a link to its registered process is up. A node that is down is fenced at once; one that
// has not been reached yet, or whose new process has not registered yet, gets a lease first.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "protocol/metadata/stalled_nodes.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace pessoa::protocol {

struct lease_settings {
  node_id self;
  uint64_t process = 0; // of this node
  duration replica_lag_max{};
  duration lost_after{}; // a node that is down for longer is replaced
  duration round_trip{}; // between two sites
};

struct fencing_decision {
  enum class cause : uint8_t { down, stalled, returned };
  node_id node;
  cause why = cause::down;
  std::vector<metadata_record> records; // about the node, and about its partitions
};

class node_leases {
public:
  explicit node_leases(const lease_settings& settings) : settings_(settings) {}

  void link_up(node_id node, uint64_t process, instant now) { links_[node] = {true, process, now}; }
  void link_down(node_id node, instant now) { links_[node] = {false, 0, now}; }
  // This node has become the controller: every lease starts again.
  void elected(instant now) { elected_ = now; }
  void forget_progress() { stalled_ = {}; }
  // `stored` is the end of the metadata log on the node's disk; nullopt while it has no link.
  void note_progress(node_id node, std::optional<offset> stored, offset committed, instant now) {
    stalled_.look(node, stored, committed, now);
  }

  // The next node to fence or unfence, if any.
  [[nodiscard]] std::optional<fencing_decision> decide(const metadata_image& image, instant now) const;

  [[nodiscard]] bool is_linked(node_id node) const;
  [[nodiscard]] bool is_alive(const node_state& node) const;
  [[nodiscard]] bool is_lost(node_id node, instant now) const;
  // The nodes with a link, registered or not, and this one.
  [[nodiscard]] std::set<node_id> linked() const;
  // The live nodes. This one counts only once its present process has registered.
  [[nodiscard]] std::set<node_id> alive(const metadata_image& image) const;
  // The fenced nodes whose replicas should move to others.
  [[nodiscard]] std::set<node_id> lost(const metadata_image& image, instant now) const;

private:
  struct link {
    bool up = false;
    uint64_t process = 0;
    instant since;
  };

  [[nodiscard]] bool has_lease(node_id node, instant now) const;

  lease_settings settings_;
  std::map<node_id, link> links_;
  stalled_nodes stalled_;
  instant elected_{};
};

} // namespace pessoa::protocol
