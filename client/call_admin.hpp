// A blocking call of the admin capability that nodes of earlier releases do not have. Not installed.
#pragma once

#include "client/cluster_state.hpp"
#include "client/rpc/wire_words.hpp"

namespace pessoa::client {

// `build` makes the request; `read` takes the value from an answer without an error.
template <class T, class Build, class Read>
result<T> call_admin(const cluster::state& state, const std::string& what, engine::repeat mode, Build build,
                     Read read) {
  return state.wait<T>([=](engine& core) {
    return core.ask<T>(what, mode, [=, &core](link& at) -> kj::Promise<result<T>> {
      if (at.admin_refused()) return result<T>{*at.admin_refused()};
      return build(at.admin())
          .send()
          .then(
              [read, &core](auto&& answer) -> kj::Promise<result<T>> {
                if (answer.hasError()) return result<T>{error_of(answer.getError())};
                return result<T>{read(core, answer)};
              },
              [](kj::Exception&& e) -> kj::Promise<result<T>> {
                if (e.getType() != kj::Exception::Type::UNIMPLEMENTED) return kj::mv(e);
                return result<T>{ec::unsupported_version,
                                 "the node runs a release that does not know this request"};
              });
    });
  });
}

} // namespace pessoa::client
