#include "tools/console/api/dev_commands.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/json_io.hpp"
#include "services/program/files.hpp"

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace pessoa::console {

namespace {

constexpr std::chrono::seconds dev_command_timeout{60};

// Takes a child's output. Unlike a pipe, it need not be drained, nor closed by the child's own children.
class memory_file {
public:
  memory_file() = default;
  memory_file(const memory_file&) = delete;
  memory_file& operator=(const memory_file&) = delete;
  ~memory_file() { ::close(descriptor); }
  [[nodiscard]] std::string text() const {
    const auto read = program::read_file("/proc/self/fd/" + std::to_string(descriptor));
    return read ? *read : "";
  }
  const int descriptor = ::memfd_create("output", MFD_CLOEXEC);
};

// The wait status.
result<int> run_child(std::vector<std::string> arguments, const memory_file& out, const memory_file& errors) {
  std::vector<char*> pointers(arguments.size() + 1);
  std::ranges::transform(arguments, pointers.begin(), [](std::string& each) { return each.data(); });
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_adddup2(&files, out.descriptor, STDOUT_FILENO);
  ::posix_spawn_file_actions_adddup2(&files, errors.descriptor, STDERR_FILENO);
  pid_t child = 0;
  const int failure = ::posix_spawn(&child, pointers.front(), &files, nullptr, pointers.data(), environ);
  ::posix_spawn_file_actions_destroy(&files);
  if (failure != 0) return file_error("cannot run", arguments.front(), failure);
  const auto deadline = std::chrono::steady_clock::now() + dev_command_timeout;
  int status = 0;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    if (std::chrono::steady_clock::now() > deadline) ::kill(child, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
  return status;
}

} // namespace

std::shared_ptr<dev_commands> dev_commands::find(const program::connection_options& options,
                                                 const program::console& term) {
  const program::profile_store store{term.env()};
  const auto found = store.load(options.profile.value_or(store.selected()));
  return found && found->dev.is_object() ? std::make_shared<dev_commands>(store, found->name) : nullptr;
}

dev_commands::dev_commands(program::profile_store store, std::string name)
    : store_(std::move(store)), name_(std::move(name)),
      program_(std::filesystem::read_symlink("/proc/self/exe").replace_filename("pessoa")) {}

client::result<void> dev_commands::check_caller(const session& caller) const {
  if (const auto now = store_.load(name_); !now || now->cluster_id != caller.cluster.id())
    return client::with_remedy(ec::not_found, "the console shows another cluster than the profile " + name_,
                               "start it with 'pessoa dev up --console'");
  if (!caller.may_alter_cluster)
    return client::with_remedy(ec::denied, "user " + caller.user + " may not alter the cluster",
                               "log in as an administrator");
  return {};
}

client::result<program::json> dev_commands::status() const {
  PESSOA_TRY(const auto text, run({"status", "--output", "json"}));
  PESSOA_TRY(const auto saved, store_.load(name_));
  const auto printed = json_io::parse<program::json>(text);
  return program::json{
      {"name", name_},
      {"canCut", saved.dev.is_object() && saved.dev.value("faults", program::json{}) == true},
      {"nodes", printed.at("nodes")}};
}

client::result<std::string> dev_commands::run(std::vector<std::string> words) const {
  words.insert(words.begin(), {program_, "dev"});
  words.push_back("--name=" + name_);
  const memory_file out, errors;
  PESSOA_TRY(const int status, run_child(std::move(words), out, errors));
  if (status == 0) return out.text();
  auto message = errors.text();
  if (const auto at = message.find("error: "); at != std::string::npos) message.erase(0, at + 7);
  return client::with_remedy(ec::invalid_argument,
                             WIFSIGNALED(status) ? "the command did not finish within 60 s" : message,
                             "'pessoa dev status' shows the nodes");
}

} // namespace pessoa::console
