// A name for a schema that follows from its text. Records may carry it, so it must never change.
#pragma once

#include "services/registry/store/change.hpp"

namespace pessoa::registry {

// As a UUID. It is computed as in Confluent's registry, so that an imported schema keeps its own.
std::string guid_of(const schema_text& schema, std::string_view salt = {});

} // namespace pessoa::registry
