// The frame of an archive's small objects: their kind, a version, and a checksum. docs/internals/protocols/catalogs.md
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/field_codec.hpp"

namespace pessoa::protocol {

inline constexpr uint8_t catalog_version = 1;
inline constexpr uint8_t catalog_version_with_columns = 2; // only of a catalog that has descriptions
inline constexpr uint8_t catalog_version_with_owners = 3;  // only of one with a topic_ownership

// Requires: `fields` began with one of these versions.
std::vector<uint8_t> seal_catalog_object(std::string_view magic, field_writer& fields);
// `what` names the kind in messages. Errors: corrupt_data, unsupported_version.
result<field_reader> open_catalog_object(std::string_view magic, std::string_view what, byte_view data,
                                         uint8_t newest = catalog_version);

} // namespace pessoa::protocol
