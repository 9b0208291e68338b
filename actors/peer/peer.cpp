#include "actors/peer/peer.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

#include <caf/make_message.hpp>

namespace pessoa::actors {

namespace {

constexpr auto link_errors = caf::atom("link");
constexpr uint8_t link_lost_code = 1;

} // namespace

peer_actor::behavior_type remote_peer(peer_actor::stateful_pointer<peer_state> self, environment* env) {
  supervise(self, env, "peer");
  return {
      [self](const ptr<link_lost>& m) {
        self->quit(caf::error{link_lost_code, link_errors, caf::make_message(m->why)});
      },
  };
}

std::string describe_peer_exit(const caf::error& reason) {
  if (reason && reason.category() == link_errors) return reason.context().get_as<std::string>(0);
  return caf::to_string(reason);
}

} // namespace pessoa::actors
