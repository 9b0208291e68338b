#include "node/node.hpp"

#include "node/async_writer_posix.hpp"
#include "node/log_stderr.hpp"
#include "node/supervision.hpp"
#include "node/wiring.hpp"
#include "persistence/bucket/open_store.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/files/private_directory.hpp"
#include "schema/seams/process_posix.hpp"
#include "schema/seams/seams_posix.hpp"

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <future>
#include <mutex>
#include <optional>
#include <sys/stat.h>
#include <unistd.h>

namespace pessoa::node {

namespace {

// The main thread waits by sigwait for SIGTERM, SIGINT and SIGUSR2. The node sends itself the last when it is
// ready or has failed (KJ reserves SIGUSR1). Every thread made later inherits the mask.
constexpr int has_news = SIGUSR2;
sigset_t block_stop_signals() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGTERM);
  sigaddset(&set, SIGINT);
  sigaddset(&set, has_news);
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  return set;
}

// Whether the node is ready; said once, on one of its threads, read on the main thread.
class readiness {
public:
  void say(result<void> outcome) {
    {
      std::lock_guard guard{mutex_};
      said_ = std::move(outcome);
    }
    ::kill(::getpid(), has_news);
  }
  [[nodiscard]] std::optional<result<void>> said() const {
    std::lock_guard guard{mutex_};
    return said_;
  }

private:
  mutable std::mutex mutex_;
  std::optional<result<void>> said_;
};

// Waits until the node is ready, has failed, or is told to stop. Returns the signal.
int next_signal(const sigset_t& signals) {
  int signal = 0;
  while (sigwait(&signals, &signal) != 0) {
  }
  return signal;
}

// Empty unless this user may not write the data directory, its lock, or the parent in which it would be created.
std::string ownership_hint(const std::string& data) {
  std::error_code ignored;
  auto path = std::filesystem::absolute(data, ignored) / "pessoa.lock";
  struct stat found {};
  while (::stat(path.c_str(), &found) != 0 && path.has_relative_path())
    path = path.parent_path();
  const int needed = R_OK | W_OK | (S_ISDIR(found.st_mode) ? X_OK : 0);
  if (::faccessat(AT_FDCWD, path.c_str(), needed, AT_EACCESS) == 0 || errno != EACCES) return {};
  return joined(
      path.string(), " belongs to user ", found.st_uid, ", and this node runs as user ", ::geteuid(),
      ", which may not write it; as root, create the data directory if it is missing, and run ",
      cited(joined("chown -R ", ::geteuid(), ':', ::getegid(), data.starts_with('-') ? " -- " : " ",
                   shell_word(data))),
      "; for a container, do that to the mounted folder, or add :U (owner, with podman) and :Z (SELinux) to "
      "the mount");
}

ec fail(const error& why, const node_settings& settings) {
  // Here a wrong argument is a setting, or a file that one names.
  auto text = why.code == ec::invalid_argument ? why.message + "\n  try: pessoa start --help" : explain(why);
  if (const auto hint = why.code == ec::storage_failed ? ownership_hint(settings.data) : ""; !hint.empty())
    text = why.message + "\n  try: " + hint;
  print_last_words(text, settings.logs_json);
  if (why.code == ec::address_in_use && std::getenv(supervised_variable) != nullptr)
    (void)std::fputs(address_in_use_line, stderr);
  // `systemctl status` leaves out the log while systemd waits to start the node again.
  tell_service_manager(("STATUS=" + why.message).c_str());
  return why.code;
}

result<std::shared_ptr<node_security>> secure_node(const node_settings& settings,
                                                   persistence::storage_env& disk, log_sink& log) {
  if (!settings.is_secured()) return std::shared_ptr<node_security>{};
  PESSOA_TRY(const auto kind, persistence::data_directory::inspect(disk, settings.data));
  auto loaded = load_node_security(
      settings, kind != persistence::directory_kind::known && settings.begin_new && settings.join.empty(),
      log);
  if (!loaded) return error{ec::invalid_argument, loaded.error().message};
  return loaded;
}

} // namespace

ec run_node(const node_settings& settings) {
  keep_standard_streams();
  auto descriptors = raise_descriptor_limit();
  auto stop_signals = block_stop_signals();
  auto log = make_stderr_log(settings.log_level, settings.logs_json);
  if (descriptors_for_connections(descriptors) < settings.connections_max)
    log->warn("node",
              "the system allows " + std::to_string(descriptors)
                  + " open files: fewer connections than connections-max are accepted (raise 'ulimit -Hn')");
  auto time = make_system_clock();
  auto random = make_system_random();
  auto disk = persistence::make_posix_storage_env();
  auto net = make_system_network();

  auto security = secure_node(settings, *disk, *log);
  if (!security) return fail(security.error(), settings);

  node_seams seams;
  seams.security = *security;
  seams.time = time.get();
  seams.random = random.get();
  seams.disk = disk.get();
  seams.net = net.get();
  seams.log = log.get();
  seams.boot = machine_boot();
  seams.mark_directory = directory_mark;
  seams.machine = {usable_cpus(), usable_memory_bytes()};
  seams.make_pool = make_thread_pool;
  seams.make_async_writer = make_async_writer;
  seams.make_store = [&log](const node_settings& given) {
    std::vector<std::string> warnings;
    auto store = persistence::open_object_store(
        given.bucket, {given.bucket_credentials, given.bucket_provider, given.bucket_profile}, warnings);
    for (const auto& warning : warnings)
      log->warn("bucket", warning);
    return store;
  };
  seams.direct_delivery = true;
  seams.fatal = [as_json = settings.logs_json](const std::string& what) {
    print_last_words(what + "; the process exits and recovers from disk when it is started again", as_json);
    std::fflush(stderr);
    std::abort();
  };
  seams.halt = [as_json = settings.logs_json](const error& why) {
    print_last_words(why.message, as_json);
    tell_service_manager(("STATUS=" + why.message).c_str());
    std::fflush(stderr);
    std::_Exit(1);
  };

  auto readiness_said = std::make_shared<readiness>();
  const auto on_ready = [readiness_said](result<void> r) { readiness_said->say(std::move(r)); };
  auto node = running_node::start(settings, seams, on_ready);
  // That attempt has found the removal in the metadata log, marked the directory, and stopped the security services.
  if (!node && node.error().code == ec::node_removed && settings.rejoin) {
    security = secure_node(settings, *disk, *log);
    if (!security) return fail(security.error(), settings);
    seams.security = *security;
    node = running_node::start(settings, seams, on_ready);
  }
  if (!node) return fail(node.error(), settings);
  // Only now is it known to be a data directory.
  if (const auto trouble = restrict_to_owner(settings.data))
    log->warn("security", "other users may be able to read " + settings.data + ": " + trouble.message());
  std::optional<result<void>> up; // empty: told to stop while it recovers
  bool told_to_stop = false;
  while (!up && !told_to_stop) {
    told_to_stop = next_signal(stop_signals) != has_news;
    up = readiness_said->said();
  }
  bool ready = up && up->ok();
  if (ready && !told_to_stop) {
    std::printf("%s\n", (*node)->ready_line().c_str());
    std::fflush(stdout);
    tell_service_manager("READY=1");
    while (next_signal(stop_signals) == has_news) {
    }
    told_to_stop = true;
  }
  if (told_to_stop) tell_service_manager("STOPPING=1");
  if (told_to_stop) log->info("node", ready ? "stopping" : "stopping before it was ready");
  // Also after a failed start: actors run, and logs are open.
  std::promise<result<void>> stopped;
  (*node)->stop([&stopped](result<void> r) { stopped.set_value(std::move(r)); });
  auto end = stopped.get_future().get();
  node->reset();
  if (up && !up->ok()) return fail(up->error(), settings);
  // Stopping during recovery is not a failure: the next start recovers again.
  if (!end && !ready) log->info("node", "the next start recovers again: " + to_string(end.error()));
  if (!end && ready) return fail(end.error(), settings);
  log->info("node", "stopped");
  return ec::none;
}

} // namespace pessoa::node
