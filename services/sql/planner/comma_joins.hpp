// Turns FROM a, b WHERE a.x = b.y into an inner join.
#pragma once

#include "services/sql/parser/syntax.hpp"

namespace pessoa::sql {

// Moves terms of WHERE to the sources that follow a comma. If there are only commas, it first orders the sources so that
// each has an equality with earlier ones. Requires: the names are resolved.
void resolve_comma_joins(statement& of);

} // namespace pessoa::sql
