#include "actors/member/member.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

member_actor::behavior_type connected_member(member_actor::stateful_pointer<member_state> self,
                                             member_options options) {
  supervise(self, options.env, "member");
  return {
      [on_rebalance = std::move(options.on_rebalance)](rebalance_atom) {
        if (on_rebalance) on_rebalance();
      },
  };
}

} // namespace pessoa::actors
