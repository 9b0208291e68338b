#include "protocol/liveness/node_leases.hpp"

#include "protocol/metadata/controller_rules.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// A restarted node registers within this time, and its partitions then change leaders once, not twice.
constexpr duration registration_lease = std::chrono::seconds{1};
// Added to replica-lag-max, so that the busy leaders of a stalled node hand over, and know it, before the fence.
constexpr duration stall_margin = std::chrono::seconds{5};

} // namespace

bool node_leases::is_linked(node_id node) const {
  auto found = links_.find(node);
  return found != links_.end() && found->second.up;
}

bool node_leases::is_alive(const node_state& node) const {
  const auto& registered = node.registration;
  if (registered.node == settings_.self) return true;
  return is_linked(registered.node)
         && (registered.process == 0 || registered.process == links_.at(registered.node).process);
}

bool node_leases::is_lost(node_id node, instant now) const {
  if (node == settings_.self || is_linked(node)) return false;
  auto found = links_.find(node);
  return now - (found == links_.end() ? elected_ : found->second.since) >= settings_.lost_after;
}

bool node_leases::has_lease(node_id node, instant now) const {
  const auto lease = registration_lease + 6 * settings_.round_trip;
  auto found = links_.find(node);
  if (found == links_.end()) return now - elected_ < lease;
  return found->second.up && now - std::max(elected_, found->second.since) < lease;
}

std::set<node_id> node_leases::linked() const {
  std::set<node_id> out{settings_.self};
  for (const auto& [node, known] : links_)
    if (known.up) out.insert(node);
  return out;
}

std::set<node_id> node_leases::alive(const metadata_image& image) const {
  std::set<node_id> out;
  for (const auto& [id, node] : image.nodes()) {
    auto process = node.registration.process;
    if (is_alive(node) && (id != settings_.self || process == 0 || process == settings_.process))
      out.insert(id);
  }
  return out;
}

std::set<node_id> node_leases::lost(const metadata_image& image, instant now) const {
  std::set<node_id> out;
  for (const auto& [id, node] : image.nodes())
    if (node.fenced && is_lost(id, now)) out.insert(id);
  return out;
}

std::optional<fencing_decision> node_leases::decide(const metadata_image& image, instant now) const {
  using cause = fencing_decision::cause;
  for (const auto& [id, node] : image.nodes()) {
    const bool stalled = stalled_.stalled(id, now - settings_.replica_lag_max - stall_margin);
    const bool healthy = is_alive(node) && !stalled;
    fencing_decision out;
    if (!healthy && !node.fenced && !has_lease(id, now))
      out = {id, stalled ? cause::stalled : cause::down, fence(id, image)};
    else if (healthy && node.fenced)
      out = {id, cause::returned, unfence(id, image)};
    if (!out.records.empty()) return out;
  }
  return std::nullopt;
}

} // namespace pessoa::protocol
