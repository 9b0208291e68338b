// The file access.json of a backup: users, access rules and quotas. docs/internals/formats/backup.md.
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/base/result.hpp"

namespace pessoa::backup {

// Of the change, its users, added rules and quotas are kept.
std::string encode_access_file(const access_changed& all);
// The users have the action `create`. Errors: corrupt_data, unsupported_version.
result<access_changed> decode_access_file(std::string_view text);

} // namespace pessoa::backup
