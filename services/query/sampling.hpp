// Reads the sample that settles the types of a continuous query's fields (services/sql/planner/settled_types.hpp).
#pragma once

#include "services/query/query.hpp"

namespace pessoa::query {

// For the fields that have none yet, from the first 10,000 committed records of each source. It waits for no transaction, and
// leaves out the sources without a record. It also checks the names, and reads on while one is missing. With `checks_all` it
// reads also the sources whose fields all have one.
// Errors also: timed_out, if the registry has an outage; invalid_argument, for a name that nothing has, or a field that would compare wrongly as text.
client::result<sql::field_samples> take_samples(const client::cluster& cluster, const planned_query& query,
                                                bool checks_all);
// Only the check of the names. Requires: the plan was made with empty samples.
client::result<void> check_member_names(const client::cluster& cluster, const planned_query& query);

} // namespace pessoa::query
