// A name in GROUP BY that is an alias of the select list may be a member too, which PostgreSQL would prefer.
#pragma once

#include "services/sql/parser/syntax.hpp"

#include <functional>

namespace pessoa::sql {

// Where the other keys determine the aliased item, a query that ends also groups by the member, which changes nothing if
// the records lack it. In all other cases the name goes to the source's hidden members, for a warning. `hidden_members_of`
// gives null for a source whose members the query cannot name. Requires: the names are resolved.
void resolve_group_aliases(query_syntax& of, bool is_continuous,
                           const std::function<std::vector<std::string>*(size_t source)>& hidden_members_of);

} // namespace pessoa::sql
