// A call of the admin capability that nodes of earlier releases do not have. On the loop.
#pragma once

#include "client/rpc/link.hpp"
#include "client/rpc/wire_words.hpp"

namespace pessoa::client {

// `build` makes the request; `read` takes the value from an answer without an error. Error also: unsupported_version.
template <class T, class Build, class Read>
kj::Promise<result<T>> request_admin(link& at, const Build& build, Read read) {
  if (at.admin_refused()) return result<T>{*at.admin_refused()};
  return build(at.admin())
      .send()
      .then(
          [read](auto&& answer) -> kj::Promise<result<T>> {
            if (answer.hasError()) return result<T>{error_of(answer.getError())};
            return result<T>{read(answer)};
          },
          [](kj::Exception&& e) -> kj::Promise<result<T>> {
            if (e.getType() != kj::Exception::Type::UNIMPLEMENTED) return kj::mv(e);
            return result<T>{ec::unsupported_version,
                             "the node runs a release that does not know this request"};
          });
}

} // namespace pessoa::client
