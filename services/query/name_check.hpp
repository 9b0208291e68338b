// The rule for misspelt members: a name that no record has, while some have a similar one, is an error.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/execution/row_reader.hpp"

namespace pessoa::query {

sql::query_failure fail_misspelling(const std::string& topic, const sql::misspelling& of);

// Applies the rule before a continuous query has read anything. A closed description counts as a record. It looks at the
// first 100,000 committed records of each source, and reads on only to confirm a misspelling. It waits for no transaction,
// and stops when `goes_on` is false.
// Error: invalid_argument. It leaves bad records, and sources that it cannot read, for the query to report.
client::result<void> check_member_names(const client::cluster& cluster, const planned_query& query,
                                        schemas::record_decoding& decoding,
                                        const std::function<bool()>& goes_on);

// Whether the field is a member of a union's star or of a choice, and a description or `has_member` knows it in another branch.
bool is_in_other_branch(const sql::plan& of, size_t source, size_t slot,
                        const std::function<bool(size_t source, size_t slot)>& has_member);

} // namespace pessoa::query
