#include "protocol/metadata/node_rules.hpp"

#include "protocol/metadata/feature_rules.hpp"
#include "protocol/metadata/partition_deltas.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "protocol/metadata/security_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::protocol {

// The changes of all replicas of a node fit one proposal, beside the node's own records.
static_assert(partitions_per_node_max * partitions_changed::entry_bytes_max + (256U << 10U)
              <= proposal_bytes_max);

namespace {

template <class... Ts>
error refusal(ec code, const Ts&... parts) {
  return {code, joined(parts...)};
}

// Calls `decide` with a draft of each partition of which the node has a replica, and appends what has changed.
template <class Decide>
void each_replica(node_id node, const metadata_image& image, const living_nodes& living,
                  metadata_records& out, Decide decide) {
  partitions_changed all;
  for (auto& [id, topic] : image.topics()) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (!contains(topic.partitions[i].replicas, node)) continue;
      partition_draft draft{topic, i, living};
      decide(draft);
      if (!draft.changed()) continue;
      all.entries.push_back(
          {{id, partition_id{static_cast<int32_t>(i)}}, delta_between(topic.partitions[i], draft.state())});
    }
  }
  if (!all.entries.empty()) out.emplace_back(std::move(all));
}

result<void> check_registration(const node_registered& r, const metadata_image& image) {
  if (r.node < node_id{1}) return refusal(ec::invalid_argument, "node id ", r.node, " is below 1");
  if (r.directory.is_nil()) return refusal(ec::invalid_argument, "node ", r.node, " names no directory");
  if (contains(image.recovery().removed, r.node))
    return refusal(ec::denied, "node ", r.node,
                   " was given up by 'pessoa recover': join with an empty directory");
  if (contains(image.removed_nodes(), r.node))
    return refusal(ec::node_removed, "node ", r.node,
                   " was removed from the cluster: join with an empty directory");
  for (auto* text : {&r.rpc, &r.peer, &r.kafka, &r.http, &r.rack, &r.leader_rack, &r.version}) {
    if (text->size() > node_address_bytes_max) {
      return refusal(ec::invalid_argument, "node ", r.node, " registers a text of ", text->size(),
                     " bytes, more than ", node_address_bytes_max);
    }
  }
  for (auto& [name, address] : r.kafka_listeners)
    if (std::max(name.size(), address.size()) > node_address_bytes_max)
      return refusal(ec::invalid_argument, "node ", r.node, " registers a listener of more than ",
                     node_address_bytes_max, " bytes");
  // A node whose disk was replaced is a new node (failures C22).
  for (auto& [id, known] : image.nodes()) {
    auto same_node = id == r.node, same_directory = known.registration.directory == r.directory;
    if (same_node == same_directory) continue;
    return refusal(ec::directory_foreign, "node ", r.node, " comes with directory ", r.directory,
                   ", and node ", id, " is known with directory ", known.registration.directory);
  }
  bool alone = std::all_of(image.nodes().begin(), image.nodes().end(),
                           [&](auto& known) { return known.first == r.node; });
  if (!alone) return check_peer_address(r.peer);
  return {};
}

metadata_records take_out(node_id node, const metadata_image& image, bool left,
                          const std::vector<node_id>& avoided) {
  auto* known = image.find_node(node);
  if (known == nullptr || (known->fenced && (known->left || !left))) return {};
  metadata_records out;
  const auto living = living_nodes{image}.without(node).avoiding(avoided);
  each_replica(node, image, living, out, [&](partition_draft& draft) {
    auto leader = draft.state().leader;
    if (contains(draft.state().isr, node)) draft.remove_from_in_sync(node);
    if (leader == node) draft.elect_any();
  });
  out.push_back(node_fenced{node, known->life, left});
  return out;
}

// A repeated registration of one process has the same count, and is no second start.
bool went_back(const node_registered& now, const metadata_image& image) {
  auto* known = image.find_node(now.node);
  return known != nullptr && now.starts != 0 && now.starts <= known->registration.starts
         && now.process != known->registration.process;
}

// Adds what the node's last registration knew and this one cannot.
node_registered completed(node_registered registration, const metadata_image& image) {
  auto* known = image.find_node(registration.node);
  if (known == nullptr) return registration;
  if (registration.starts == 0) registration.starts = known->registration.starts;
  return registration;
}

result<metadata_records> set_marks(const node_state& node, const node_marks& marks) {
  if (marks == node.marks) return metadata_records{};
  return metadata_records{node_marked{node.registration.node, marks}};
}

} // namespace

size_t count_changed_partitions(const metadata_records& records) {
  size_t count = 0;
  for (const auto& record : records)
    if (const auto* many = std::get_if<partitions_changed>(&record)) count += many->entries.size();
  return count;
}

bool is_everywhere(std::string_view address) {
  return address.starts_with("0.0.0.0:") || address.starts_with("[::]:");
}

result<void> check_peer_address(std::string_view address) {
  if (!is_everywhere(address)) return {};
  return refusal(ec::invalid_argument, "other nodes cannot use the address ", address,
                 ": give --advertise HOST, the name or address at which they reach this node");
}

result<metadata_records> reserve_node_id(const metadata_image& image) {
  // The node that began the cluster has id 1, and metadata knows of it only once that node has registered.
  if (image.nodes().empty())
    return error{ec::leader_not_available, "the first node of the cluster has not registered yet"};
  for (auto& [id, known] : image.nodes()) {
    if (known.fenced || !is_everywhere(known.registration.peer)) continue;
    return refusal(ec::invalid_argument, "other nodes cannot use the address ", known.registration.peer,
                   " of node ", id, ": start node ", id,
                   " again with --advertise HOST, under which they reach it, and then join");
  }
  return metadata_records{node_id_reserved{image.next_node_id()}};
}

result<metadata_records> register_node(const node_registered& registration, const metadata_image& image,
                                       const std::set<node_id>* linked, const std::vector<node_id>& avoided) {
  PESSOA_CHECK(check_registration(registration, image));
  PESSOA_CHECK(check_feature_level(registration, image));
  PESSOA_CHECK(check_node_security(registration, image));
  auto node = registration.node;
  metadata_records out{completed(registration, image)};
  // Other nodes may have ended too, which metadata does not know before they are back or silent for long.
  auto living = living_nodes{image, linked}.with(node).avoiding(avoided);
  const bool stale = went_back(registration, image);
  each_replica(node, image, living, out, [&](partition_draft& draft) {
    auto leader = draft.state().leader;
    // No file can prove that it is the newest: the directory may be a copy.
    const bool doubted = draft.doubt(node, stale);
    if (leader == node) {
      PESSOA_PROBE("epoch_bumped");
      draft.elect_any();
    } else if (leader == node_id{-1} || (doubted && !living(leader))) {
      draft.elect_any();
    }
  });
  // The metadata of the only voter has gone back with it.
  if (stale && image.voters().voters.size() < 2) out.emplace_back(skip_producer_ids(node, image));
  auto raised = raise_feature_level(image, &registration);
  out.insert(out.end(), raised.begin(), raised.end());
  if (const auto mode = first_security_mode(registration, image); mode != security_mode::none)
    out.emplace_back(access_changed{.users = {}, .mode = mode});
  return out;
}

metadata_records fence(node_id node, const metadata_image& image, const std::vector<node_id>& avoided) {
  return take_out(node, image, false, avoided);
}

metadata_records unfence(node_id node, const metadata_image& image) {
  auto* known = image.find_node(node);
  if (known == nullptr || !known->fenced || known->left) return {};
  metadata_records out{node_unfenced{node, known->life}};
  each_replica(node, image, living_nodes{image}.with(node), out, [&](partition_draft& draft) {
    if (draft.state().leader == node_id{-1}) draft.elect_any();
  });
  return out;
}

result<metadata_records> leave(const member_life& node, const metadata_image& image,
                               const std::vector<node_id>& avoided) {
  auto* known = image.find_node(node.node);
  if (known == nullptr || known->life != node.life)
    return refusal(ec::fenced_leader_epoch, "incarnation ", node.life, " of node ", node.node, " is over");
  for (auto& [id, other] : image.nodes())
    if (id != node.node && !other.fenced) return take_out(node.node, image, true, avoided);
  return metadata_records{};
}

result<metadata_records> mark_disk(const mark_disk_request& request, const metadata_image& image) {
  auto* known = image.find_node(request.node.node);
  if (known == nullptr || known->life != request.node.life)
    return refusal(ec::fenced_leader_epoch, "incarnation ", request.node.life, " of node ", request.node.node,
                   " is over");
  auto marks = known->marks;
  marks.low = request.low || request.full;
  marks.full = request.full;
  return set_marks(*known, marks);
}

result<metadata_records> mark_diverged(node_id node, const metadata_image& image) {
  auto* known = image.find_node(node);
  if (known == nullptr) return refusal(ec::not_found, "node ", node, " is unknown to this cluster");
  auto marks = known->marks;
  marks.diverged = true;
  return set_marks(*known, marks);
}

producer_ids_allocated skip_producer_ids(node_id node, const metadata_image& image) {
  constexpr int64_t producer_id_gap = 1'000'000'000;
  return {node, producer_id{image.next_producer_id().value() + producer_id_gap}};
}

producer_id_block next_producer_ids(const metadata_image& image) {
  return {image.next_producer_id(), producer_ids_per_block};
}

result<metadata_records> allocate_producer_ids(node_id node, const metadata_image& image) {
  if (!image.find_node(node))
    return refusal(ec::leader_not_available, "node ", node, " is not registered yet");
  auto block = next_producer_ids(image);
  PESSOA_ASSERT(block.first.value() <= std::numeric_limits<int64_t>::max() - block.count, block.first);
  return metadata_records{producer_ids_allocated{node, producer_id{block.first.value() + block.count}}};
}

} // namespace pessoa::protocol
