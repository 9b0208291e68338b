// The rule for misspelt members: a name that neither a record nor the description has is an error.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/execution/row_reader.hpp"

namespace pessoa::query {

sql::query_failure fail_misspelling(const std::string& topic, const sql::misspelling& of);

// An owner's rows have only the columns that it describes, but their replaced versions may have others.
client::result<void> check_columns(const sql::source_plan& source, const client::topic_info& topic);

// Whether the field is a member of a union's star or of a choice, and a description or `has_member` knows it in another branch.
bool is_in_other_branch(const sql::plan& of, size_t source, size_t slot,
                        const std::function<bool(size_t source, size_t slot)>& has_member);

} // namespace pessoa::query
