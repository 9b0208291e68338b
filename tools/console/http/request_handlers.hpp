// The functions by which a server answers requests.
#pragma once

#include "tools/console/http/message.hpp"

namespace pessoa::console {

struct request_handlers {
  // On the loop, before the body is read; must not block. None: the request goes on to `handle`.
  std::function<std::optional<response>(const request&)> answer_head;
  // On a worker.
  std::function<response(const request&)> handle;
  // Replaces each error_response(), for an API whose errors have another form.
  std::function<response(int status, const error_text&)> restate_error = {};
};

} // namespace pessoa::console
