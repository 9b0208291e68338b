// Paths that people write for another place than the one that the system would open.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

// The rest of a sentence about `path`, if it is an address (s3://name, host:/backups) or begins with an unexpanded ~.
// Either would become a directory below the present one. The path is not repeated, as an address may have a password.
inline std::optional<std::string> why_no_local_path(std::string_view path) {
  const auto first = path.substr(0, path.find('/'));
  if (first.ends_with(':')) return "is an address, and must be a path on this machine";
  if (first == "~") return "begins with ~, which only a shell replaces with the home directory";
  return std::nullopt;
}

} // namespace pessoa
