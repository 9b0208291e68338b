#include "schema/files/private_directory.hpp"

#include <cerrno>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace pessoa {

namespace {

std::error_code last_system_error() { return {errno, std::generic_category()}; }

std::error_code take_rights_of_others(const std::filesystem::path& path, mode_t mode) {
  constexpr mode_t of_others = S_IRWXG | S_IRWXO;
  if ((mode & of_others) == 0 || ::chmod(path.c_str(), mode & ALLPERMS & ~of_others) == 0) return {};
  return errno == ENOENT ? std::error_code{} : last_system_error();
}

} // namespace

std::error_code create_private_directories(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return {};
  if (const auto parent = std::filesystem::path{path}.parent_path(); parent.has_relative_path())
    if (const auto failed = create_private_directories(parent)) return failed;
  if (::mkdir(path.c_str(), S_IRWXU) == 0) return {};
  if (errno != EEXIST) return last_system_error();
  // Another process may just have made it.
  return std::filesystem::is_directory(path, ignored) ? std::error_code{}
                                                      : std::make_error_code(std::errc::not_a_directory);
}

std::error_code restrict_to_owner(const std::string& directory) {
  struct stat about {};
  if (::stat(directory.c_str(), &about) != 0)
    return errno == ENOENT ? std::error_code{} : last_system_error();
  if (about.st_uid == ::geteuid() && (about.st_mode & S_ISVTX) == 0)
    return take_rights_of_others(directory, about.st_mode);
  std::error_code failed;
  for (std::filesystem::directory_iterator entry{directory, failed}, end; !failed && entry != end;
       entry.increment(failed)) {
    if (::lstat(entry->path().c_str(), &about) != 0 || S_ISLNK(about.st_mode) || about.st_uid != ::geteuid())
      continue;
    if (const auto kept = take_rights_of_others(entry->path(), about.st_mode)) return kept;
  }
  return failed;
}

} // namespace pessoa
