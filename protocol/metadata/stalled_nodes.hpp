// Finds nodes that answer heartbeats and store no metadata, as with a hung disk. Such a node would never learn
// that it was elected, so the controller fences it.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>

namespace pessoa::protocol {

class stalled_nodes {
public:
  // `stored` is the end of the metadata log on the node's disk; nullopt while it has no link.
  void look(node_id node, std::optional<offset> stored, offset committed, instant now) {
    auto found = behind_.find(node);
    if (!stored || *stored >= committed)
      behind_.erase(node);
    else if (found == behind_.end() || found->second.stored != *stored)
      behind_[node] = {*stored, now};
  }

  // Whether the node has lacked committed records, without progress, since `since` or longer.
  [[nodiscard]] bool stalled(node_id node, instant since) const {
    auto found = behind_.find(node);
    return found != behind_.end() && found->second.since <= since;
  }

private:
  struct progress {
    offset stored;
    instant since;
  };
  std::map<node_id, progress> behind_;
};

} // namespace pessoa::protocol
