// A name in GROUP BY that is an alias of the select list may be a member too, which PostgreSQL would prefer.
#pragma once

#include "services/sql/parser/syntax.hpp"

namespace pessoa::sql {

// Where the other keys determine the aliased item, a query that ends also groups by the member, which changes nothing if
// the records lack it. In all other cases the name goes to the sources' hidden_members, for a warning.
// Requires: the names are resolved.
void resolve_group_aliases(statement& of, bool is_continuous);

} // namespace pessoa::sql
