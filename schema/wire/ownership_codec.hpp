// An ownership_action on the wire.
#pragma once

#include "schema/topic_ownership.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

inline OwnershipAction write_ownership_action(ownership_action what) {
  return static_cast<OwnershipAction>(what);
}

inline result<ownership_action> read_ownership_action(OwnershipAction in) {
  if (in > OwnershipAction::SERVE_AS_ASKED)
    return error{ec::unsupported_version, "this release does not know that change of a topic's owner"};
  return static_cast<ownership_action>(in);
}

} // namespace pessoa::wire
