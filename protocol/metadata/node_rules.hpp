// The controller's decisions about nodes: they register, are lost, return, stop in order, and get ids. Their
// partitions change in the same proposal, so no record ever shows a lost node as leader.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"

#include <set>

namespace pessoa::protocol {

inline constexpr int64_t producer_ids_per_block = 1000;
inline constexpr size_t node_address_bytes_max = 512; // of each address and label of a registration

struct producer_id_block {
  producer_id first{0};
  int64_t count = 0;
  friend bool operator==(const producer_id_block&, const producer_id_block&) = default;
};

[[nodiscard]] size_t count_changed_partitions(const metadata_records& records);

// "0.0.0.0:PORT", "[::]:PORT": where a node listens, and no address that another machine could call.
bool is_everywhere(std::string_view address);
// Nodes that listen everywhere and say nothing else would not find each other after a restart of all. Error: invalid_argument,
// with the remedy.
result<void> check_peer_address(std::string_view address);

// A node enters or comes back: its registration first. Its replicas become suspects, and each partition that it led gets a
// new leader epoch, because an epoch is served by one incarnation. The cluster's feature level may rise with it. Errors: invalid_argument (also
// check_peer_address(), unless the node is alone), directory_foreign (the id or the directory is another node's),
// unsupported_version (check_feature_level()).
// `linked`: the nodes that the controller hears, if it knows. `avoided`: as for fence().
result<metadata_records> register_node(const node_registered& registration, const metadata_image& image,
                                       const std::set<node_id>* linked = nullptr,
                                       const std::vector<node_id>& avoided = {});

// An id for a node that is about to enter. Error: invalid_argument, while a node that is up has no address for it
// (check_peer_address).
result<metadata_records> reserve_node_id(const metadata_image& image);

// This life of the node is lost: it leads nothing and is in no in-sync set. No records if that is so already.
// `avoided`: nodes that succeed it only where no other can, in the order given.
metadata_records fence(node_id node, const metadata_image& image, const std::vector<node_id>& avoided = {});
// The same life is heard again. No records if it is not fenced, or has left.
metadata_records unfence(node_id node, const metadata_image& image);
// The node is about to stop: as fence(), and no sign of life brings it back, only a new registration. No
// records if it is the only node that is up: no other could take over. Errors: fenced_leader_epoch (that life
// is over).
result<metadata_records> leave(const member_life& node, const metadata_image& image,
                               const std::vector<node_id>& avoided = {});

// Error: fenced_leader_epoch (that incarnation is over).
result<metadata_records> mark_disk(const mark_disk_request& request, const metadata_image& image);
// The mark stays until the node registers again. Errors: unsupported_version, not_found.
result<metadata_records> mark_diverged(node_id node, const metadata_image& image);

// The block that allocate_producer_ids() hands out on this image.
producer_id_block next_producer_ids(const metadata_image& image);
// No id is handed out twice (failures T8). Errors: leader_not_available (the node is not registered yet).
result<metadata_records> allocate_producer_ids(node_id node, const metadata_image& image);
// For metadata that may have forgotten some ids. A partition would drop the batches of a reused one as duplicates.
producer_ids_allocated skip_producer_ids(node_id node, const metadata_image& image);

} // namespace pessoa::protocol
