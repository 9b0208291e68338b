// Avro's schema resolution: can one type read the data of another?
#pragma once

#include "services/registry/avro/types.hpp"

namespace pessoa::registry::avro {

// See parsed_schema::why_cannot_read().
std::vector<std::string> why_cannot_read(const type& reader, const type& writer);
// See changed_avro_scales(). Empty if neither can read the other.
std::vector<std::string> changed_scales(const type& next, const type& former);

} // namespace pessoa::registry::avro
