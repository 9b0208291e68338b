// Calls whose answers have an error or a value. On the loop.
#pragma once

#include "client/rpc/link.hpp"
#include "client/rpc/wire_words.hpp"

namespace pessoa::client {

// Sends the request; `read` takes the value from an answer without an error.
template <class T, class Request, class Read>
kj::Promise<result<T>> answer_to(Request request, Read read) {
  return request.send().then([read](auto&& answer) -> result<T> {
    if (answer.hasError()) return error_of(answer.getError());
    return result<T>{read(answer)};
  });
}

// Likewise for a request that `build` makes with the admin capability.
template <class T, class Build, class Read>
kj::Promise<result<T>> request_admin(link& at, const Build& build, Read read) {
  if (at.admin_refused()) return result<T>{*at.admin_refused()};
  return answer_to<T>(build(at.admin()), read);
}

} // namespace pessoa::client
