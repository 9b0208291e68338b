#include "protocol/metadata/term_history.hpp"

#include <algorithm>

namespace pessoa::protocol {

void term_history::add(peer::term_start term) {
  if (terms_.size() >= terms_max) terms_.erase(terms_.begin());
  terms_.push_back(term);
}

log_position term_history::position_of(metadata_index index) const {
  auto found = std::find_if(terms_.rbegin(), terms_.rend(), [&](auto& term) { return term.index <= index; });
  return found == terms_.rend() ? log_position{} : log_position{index, found->nonce};
}

bool term_history::lacks(const log_position& position, metadata_index last) const {
  if (position == log_position{}) return false;
  if (terms_.size() >= terms_max && position.index < terms_.front().index) return false;
  return position.index > last || position_of(position.index) != position;
}

bool has_diverged(const own_history& own, const peer::leader_history& leader) {
  const term_history theirs{leader.terms};
  // The leader of a current term has every committed record.
  if (leader.term >= own.term || leader.committed >= own.acted_on.index)
    return theirs.lacks(own.acted_on, leader.last);
  if (own.log.lacks(own.acted_on, own.acted_on.index)) return false; // this node's log is being copied again
  return own.log.lacks(theirs.position_of(leader.committed), own.acted_on.index);
}

std::string explain_divergence(const std::string& evidence, bool is_voter) {
  auto out = "the metadata has another history on the other nodes: " + evidence
             + ". Probably they, or this node, were restored from older disks. ";
  if (!is_voter)
    out += "This node is not a voter, so its metadata counts in no election: to restore a whole cluster, use "
           "snapshots of which the newest is a voter's. ";
  return out
         + "Nothing here was changed. To continue with this node's data, stop the others and run 'pessoa "
           "recover' on this directory, with --lost and the ids of all other nodes; otherwise keep the "
           "directory, and join with an empty one";
}

} // namespace pessoa::protocol
