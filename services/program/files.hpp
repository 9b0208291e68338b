// Small files of the command line: profiles. Whole at a time; a write is seen whole or not at all.
#pragma once

#include "schema/files/small_file.hpp"
#include "services/program/console.hpp"

#include <string>

namespace pessoa::program {

// From `offset` on, and without a limit: for data, and not for settings. Errors of all three: those of file_error().
result<std::string> read_file(const std::string& path, size_t offset = 0);
// Makes the directories that are missing, for their owner only: other users must not read them.
result<void> make_directories(const std::string& path);
// Makes the directories that are missing, writes a neighbour, syncs and renames it. Only the owner may read it.
result<void> write_file(const std::string& path, std::string_view text);

// The XDG specification's directory for a kind of files: the variable if it is set to an absolute path, else
// below HOME.
std::string base_directory(const environment& env, const char* variable, const char* below_home);

} // namespace pessoa::program
