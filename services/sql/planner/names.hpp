// Resolves the names in a statement: qualifiers, references to the select list, and the names of results. Throws refusal.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// Afterwards:
// - each item of the select list has a unique alias, and each star belongs to one source;
// - each source has an alias, and each column its source; USING has become a condition;
// - a column of a join without a qualifier belongs to the one source that is described to have it;
// - GROUP BY and ORDER BY have the items that they named by position or alias;
// - window_start and window_end are the window's bounds where they mean those, and not in GROUP BY.
// `is_stored`: the results go to a topic, so their names must be the user's choice.
void resolve_names(statement& of, bool is_stored, const descriptions_by_topic& descriptions);

// The part of that which needs no sources: the names of results, and the references to them. `is_input` tells whether a
// source is known to have a column, which GROUP BY then prefers to a result.
void resolve_results(query_syntax& of, bool is_stored,
                     const std::function<bool(const std::string&)>& is_input);

// Whether two resolved expressions mean the same.
bool are_same(const syntax& a, const syntax& b);

bool is_window(const syntax& node);
// A name of USING after several sources is the member of whichever has it, so either may stand for the other.
bool is_merged_into(const syntax& member, const syntax& merged);
// The name that an expression gives its result; empty if it has none.
std::string default_name(const syntax& node);
// `name`, or else the first of name_2, name_3 and so on that is not taken.
std::string unique_name(const std::string& name, const std::vector<std::string>& taken);

// A bit for each source that a resolved expression reads.
uint32_t sources_of(const syntax& node);

// The expressions of for_each_clause().
std::vector<const syntax*> clauses_of(const query_syntax& query);

// Calls `visit` with those expressions and all their parts.
template <class Visitor>
void for_each_node(const query_syntax& of, const Visitor& visit) {
  for_each_clause(of, [&visit](const syntax& clause) { for_each_part(clause, visit); });
}

} // namespace pessoa::sql
