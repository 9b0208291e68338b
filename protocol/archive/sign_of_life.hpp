// Signs of life: each node overwrites a small object at a fixed interval, so that a restore can tell whether the archive's
// cluster still runs. No clocks are compared: the restore watches whether one changes. docs/internals/protocols/catalogs.md
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/records/sign_of_life.hpp"

#include <string>
#include <vector>

namespace pessoa::protocol {

std::string signs_folder(const archive_id& archive);           // "ARCHIVE/alive/"
std::string sign_key(const archive_id& archive, node_id node); // ... "NODE"

std::vector<uint8_t> encode_sign(const sign_of_life& sign);
// Of a whole object. Errors: corrupt_data, unsupported_version.
result<sign_of_life> decode_sign(byte_view data);

// From the beginning of one renewal to that of the next. A node writes its first sign as soon as it has found the archive's catalog.
[[nodiscard]] duration sign_interval(duration upkeep_interval, duration bucket_interval);

} // namespace pessoa::protocol
