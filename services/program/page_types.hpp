// The requests and replies of a worker's HTTP listener, for programs that add pages to it.
#pragma once

#include "node/http/http_request.hpp"

namespace pessoa::program {

using page_request = node::http_request;
using page_reply = node::http_reply;

} // namespace pessoa::program
