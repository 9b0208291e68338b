// Tells the schema store which of the cluster's records were not written with it.
#pragma once

#include "services/registry/store/provenance.hpp"
#include "services/registry/store/store.hpp"

namespace pessoa::registry {

// A range for each topic's present records, if the store has no schema yet. Topics that the user may not read are left out, and
// so are those without a leader: neither may keep the first schema from being stored.
outcome<std::vector<set_provenance>> find_earlier_records(store& schemas);

// store::add(), with the earlier records if it is the first schema.
outcome<registered> register_schema(store& schemas, registration request);

// In as many changes as their size needs.
outcome<> add_provenance(store& schemas, const std::vector<set_provenance>& notes);

} // namespace pessoa::registry
