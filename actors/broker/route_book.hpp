// The routes of a node. A new snapshot copies only what has changed, and shares the rest with the one before.
#pragma once

#include "actors/interfaces.hpp"
#include "actors/load_meters.hpp"
#include "actors/routing.hpp"
#include "protocol/hosting/hosted_replicas.hpp"

#include <map>
#include <memory>
#include <set>

namespace pessoa::actors {

struct local_replica {
  replica_actor replica;               // null while its log is not open
  leader_actor leader;                 // of the epoch that it serves
  group_coordinator_actor coordinator; // beside the leader of a partition of the offsets topic
  transaction_coordinator_actor transaction_coordinator; // likewise, of the transactions topic
  leader_epoch coordinates = no_epoch;                   // in this epoch
  std::shared_ptr<const replica_meter> meter;
  bool has_old_links = false; // they have changed, which it is told with its next role
};
using local_replicas = std::map<partition_key, local_replica>;

class route_book {
public:
  void changed(const protocol::metadata_changes& what);
  void changed(const partition_key& partition) { partitions_.insert(partition); }
  void linked(node_id node, bool up) {
    up ? static_cast<void>(linked_.insert(node)) : static_cast<void>(linked_.erase(node));
  }
  void set_links(const protocol::reachability& links) { newest_.links = links; }
  // Null: it has ended.
  void set_dispatcher(const std::string& queue, const dispatcher_actor& actor);

  // `controller`: the known leader of the metadata log; -1: none.
  std::shared_ptr<const routing_snapshot> next(const protocol::metadata_image& image,
                                               const protocol::hosted_replicas& hosting,
                                               const local_replicas& local, node_id self, node_id controller);

private:
  struct sources {
    const protocol::metadata_image& image;
    const protocol::hosted_replicas& hosting;
    const local_replicas& local;
    node_id self;
  };

  void note_history(const protocol::metadata_image& image);
  void make_anew(const sources& from, const topic_id& id);
  void patch(const sources& from, const topic_id& id, std::vector<size_t> partitions);

  routing_snapshot newest_;
  std::set<topic_id> topics_; // to be made anew
  std::set<partition_key> partitions_;
  std::set<node_id> linked_;
};

} // namespace pessoa::actors
