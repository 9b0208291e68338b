// Directories for records and secrets, which only their owner may enter.
#pragma once

#include <string>
#include <system_error>

namespace pessoa {

// With the parents that are missing. One that exists stays as it is.
std::error_code create_private_directories(const std::string& path);

// Takes all rights from group and others. A directory of another user, such as the root of a Kubernetes volume, or a sticky one
// stays as it is, and this user's entries in it are restricted instead. A missing directory is no error.
std::error_code restrict_to_owner(const std::string& directory);

} // namespace pessoa
