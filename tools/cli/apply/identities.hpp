// The identities of things, by which a file knows those that it has created.
#pragma once

#include "client/queue_state.hpp"
#include "schema/access/access_records.hpp"
#include "services/registry/store/store_state.hpp"
#include "tools/cli/apply/ownership.hpp"

namespace pessoa::cli::apply {

using identity_map = std::map<std::string, identity>; // by name

identity identity_of(const user_change& user);
identity identity_of(const client::stored_queue& queue);
// Of those with a version that is not deleted.
identity_map subject_identities(const registry::store_state& schemas);

} // namespace pessoa::cli::apply
