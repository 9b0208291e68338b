#include "protocol/metadata/partition_deltas.hpp"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

namespace pessoa::protocol {

namespace {

uint64_t replica_bit(size_t position) { return uint64_t{1} << position; }

size_t replica_position(const partition_state& state, node_id node) {
  return static_cast<size_t>(std::ranges::find(state.replicas, node) - state.replicas.begin());
}

uint64_t replica_bits(const partition_state& state, const std::vector<node_id>& nodes) {
  uint64_t bits = 0;
  for (const auto node : nodes)
    bits |= replica_bit(replica_position(state, node));
  return bits;
}

node_id leader_after(const partition_state& state, const partition_delta& delta) {
  return delta.leader < 0 ? node_id{-1} : state.replicas[static_cast<size_t>(delta.leader)];
}

void toggle_members(std::vector<node_id>& list, uint64_t bits, const std::vector<node_id>& replicas) {
  for (; bits != 0; bits &= bits - 1) {
    const auto node = replicas[static_cast<size_t>(std::countr_zero(bits))];
    if (std::erase(list, node) == 0) list.push_back(node);
  }
}

} // namespace

partition_delta delta_between(const partition_state& before, const partition_state& after) {
  PESSOA_ASSERT(after.replicas == before.replicas && after.min_in_sync == before.min_in_sync
                && after.adding == before.adding && after.removing == before.removing
                && after.target == before.target);
  PESSOA_ASSERT(after.epoch == before.epoch || after.epoch == before.epoch + 1, before.epoch, after.epoch);
  const auto toggled = [&](std::vector<node_id> partition_state::*list) {
    return replica_bits(before, before.*list) ^ replica_bits(before, after.*list);
  };
  partition_delta delta;
  if (after.leader != node_id{-1}) delta.leader = static_cast<int8_t>(replica_position(before, after.leader));
  delta.new_epoch = after.epoch != before.epoch;
  delta.isr = toggled(&partition_state::isr);
  delta.eligible = toggled(&partition_state::eligible);
  delta.suspect = toggled(&partition_state::suspect);
  delta.stale = toggled(&partition_state::stale);
  return delta;
}

const char* find_contradiction(const partition_state& state, const partition_delta& delta) {
  const auto named = delta.isr | delta.eligible | delta.suspect | delta.stale;
  if (std::cmp_greater(std::bit_width(named), state.replicas.size()) || delta.leader < -1
      || delta.leader >= std::ssize(state.replicas))
    return "a replica is named that it does not have";
  const auto isr = replica_bits(state, state.isr) ^ delta.isr;
  const auto eligible = replica_bits(state, state.eligible) ^ delta.eligible;
  const auto suspect = replica_bits(state, state.suspect) ^ delta.suspect;
  const auto stale = replica_bits(state, state.stale) ^ delta.stale;
  if (delta.leader >= 0 && (isr & replica_bit(static_cast<size_t>(delta.leader))) == 0)
    return "its leader is not in sync";
  if (!delta.new_epoch && leader_after(state, delta) != state.leader)
    return "it has two leaders in one epoch";
  if ((isr & eligible) != 0) return "a node is eligible, and in sync";
  if ((suspect & ~eligible) != 0) return "a node is suspect, and not eligible";
  if ((stale & ~suspect) != 0) return "a node is stale, and not suspect";
  constexpr auto epoch_max = std::numeric_limits<int32_t>::max();
  if (state.partition_epoch == epoch_max || (delta.new_epoch && state.epoch.value() == epoch_max))
    return "its epochs are used up";
  return nullptr;
}

void apply_delta(partition_state& state, const partition_delta& delta) {
  state.leader = leader_after(state, delta);
  if (delta.new_epoch) ++state.epoch;
  ++state.partition_epoch;
  toggle_members(state.isr, delta.isr, state.replicas);
  toggle_members(state.eligible, delta.eligible, state.replicas);
  toggle_members(state.suspect, delta.suspect, state.replicas);
  toggle_members(state.stale, delta.stale, state.replicas);
}

} // namespace pessoa::protocol
