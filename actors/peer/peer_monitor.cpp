#include "actors/peer/peer_monitor.hpp"

#include "actors/peer/peer.hpp"
#include "schema/probes.hpp"

namespace pessoa::actors {

bool peer_monitor::add(const peer_linked& linked) {
  newest_[linked.peer.node] = linked.actor.id();
  peer_changed link{linked.peer, linked.directory, false, {}, linked.version};
  return watched_.insert_or_assign(linked.actor.id(), std::move(link)).second;
}

std::optional<peer_changed> peer_monitor::on_down(const caf::down_msg& down) {
  auto ended = watched_.extract(down.source.id());
  PESSOA_ASSERT(!ended.empty(), down.source.id());
  auto& lost = ended.mapped();
  if (newest_.at(lost.peer.node) != ended.key()) {
    PESSOA_PROBE("late_peer_down");
    return std::nullopt;
  }
  lost.why = describe_peer_exit(down.reason);
  return std::move(lost);
}

} // namespace pessoa::actors
