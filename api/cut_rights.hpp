// The right to read a table includes its cuts, which lie in the group of its owner.
#pragma once

#include "api/front.hpp"

namespace pessoa::api {

// Checks the request's right on the group, unless it asks only for the cuts of tables that the caller may read.
result<void> permit_fetch(const front& to, const protocol::fetch_offsets& request);

} // namespace pessoa::api
