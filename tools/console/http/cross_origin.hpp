// CORS for the pages of --allowed-origins. They get no consent to cookies, and log in by a header.
#pragma once

#include "tools/console/http/guards.hpp"
#include "tools/console/http/request_handlers.hpp"

namespace pessoa::console {

request_handlers with_cross_origin(request_handlers inner, const served_names& names);

} // namespace pessoa::console
