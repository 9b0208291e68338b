// The frame of an archive's small objects: their kind, a version, and a checksum. docs/internals/protocols/catalogs.md
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/field_codec.hpp"

namespace pessoa::protocol {

inline constexpr uint8_t catalog_version = 1;

// Requires: `fields` began with catalog_version.
std::vector<uint8_t> seal_catalog_object(std::string_view magic, field_writer& fields);
// `what` names the kind in messages. Errors: corrupt_data, unsupported_version.
result<field_reader> open_catalog_object(std::string_view magic, std::string_view what, byte_view data);

} // namespace pessoa::protocol
