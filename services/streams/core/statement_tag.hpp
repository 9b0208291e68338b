// The one tag that names no operator. It tells SQL statements apart, which can have the same topology.
#pragma once

namespace pessoa::streams {

inline constexpr const char* statement_tag = "#statement";

} // namespace pessoa::streams
