#include "tools/cli/apply/part_check.hpp"

#include "services/program/descriptor.hpp"
#include "services/program/status.hpp"
#include "tools/dev/processes.hpp"

#include <cstring>
#include <filesystem>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::cli::apply {

int check_parts(const std::string& path, const std::string& text, program::console& term) {
  const auto program = std::filesystem::path{dev::own_path()}.replace_filename("pessoa-connect");
  std::error_code unknown;
  const bool is_file =
      path != "-" && !path.starts_with("/dev/") && std::filesystem::is_regular_file(path, unknown);
  const program::owned_descriptor copy{::memfd_create("file", MFD_CLOEXEC)};
  int failure = program::write_all(copy.get(), text);
  ::lseek(copy.get(), 0, SEEK_SET);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, copy.get(), STDIN_FILENO);
  const dev::exec_list arguments{
      std::vector<std::string>{"pessoa run", "--dry-run", "--", is_file ? path : "/dev/stdin"}};
  pid_t child = 0;
  if (failure == 0)
    failure = ::posix_spawn(&child, program.c_str(), &files, nullptr, arguments.data(), environ);
  ::posix_spawn_file_actions_destroy(&files);
  if (failure != 0)
    return term.refuse(program::exit_failed,
                       "the file's parts cannot be checked without " + program.string() + ": "
                           + std::strerror(failure),
                       "install the package pessoa-connect, or keep the parts in a file of their own");
  int status = 0;
  return ::waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status)
                                                                    : program::exit_failed;
}

} // namespace pessoa::cli::apply
