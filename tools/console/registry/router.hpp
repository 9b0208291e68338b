// The handlers of `pessoa registry`: guards, login and routes, with errors in the form of Confluent's API.
#pragma once

#include "tools/console/api/sessions.hpp"
#include "tools/console/http/guards.hpp"
#include "tools/console/http/request_handlers.hpp"

namespace pessoa::console::rest {

// `sessions` outlives them.
request_handlers make_handlers(session_store& sessions, const served_names& names, bool read_only);

} // namespace pessoa::console::rest
