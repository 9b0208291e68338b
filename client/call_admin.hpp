// A blocking call of the admin capability. Not installed.
#pragma once

#include "client/cluster_state.hpp"
#include "client/rpc/admin_request.hpp"

namespace pessoa::client {

// `build` makes the request; `read` takes the value from an answer without an error.
template <class T, class Build, class Read>
result<T> call_admin(const cluster::state& state, const std::string& what, engine::repeat mode, Build build,
                     Read read) {
  return state.wait<T>([=](engine& core) {
    return core.ask<T>(what, mode, [=, &core](link& at) -> kj::Promise<result<T>> {
      return request_admin<T>(at, build, [read, &core](auto& answer) { return read(core, answer); });
    });
  });
}

} // namespace pessoa::client
