#include "tools/dev/guardian/node_launcher.hpp"

#include "schema/base/joined.hpp"
#include "services/program/files.hpp"
#include "tools/dev/dev_sites.hpp"

#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <sys/mman.h>
#include <sys/wait.h>

namespace pessoa::dev {

namespace {

result<std::shared_ptr<node_controls>> create_controls(const std::string& path) {
  PESSOA_CHECK(program::make_directories(std::filesystem::path{path}.parent_path().string()));
  ::unlink(path.c_str()); // an earlier guardian's, with its faults
  const program::owned_descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!file) return file_error("cannot create", path, errno);
  if (const int number = program::write_all(file.get(), std::string(sizeof(node_controls), '\0'));
      number != 0)
    return file_error("cannot write", path, number);
  void* mapped = ::mmap(nullptr, sizeof(node_controls), PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  if (mapped == MAP_FAILED) return file_error("cannot map", path, errno);
  return std::shared_ptr<node_controls>{static_cast<node_controls*>(mapped),
                                        [](node_controls* at) { ::munmap(at, sizeof *at); }};
}

void append_to_list(std::string& list, const std::string& item) { list += (list.empty() ? "" : ":") + item; }

} // namespace

result<std::string> find_faults_library() {
  const std::string name = "libpessoa_faults.so";
  const auto beside = std::filesystem::path{own_path()}.parent_path();
  const auto installed = beside.parent_path() / "lib/pessoa" / name;
  for (const auto& path : {beside / name, installed})
    if (::access(path.c_str(), R_OK) == 0) return path.string();
  return error{ec::not_found, "--faults needs " + name + ", which comes with pessoa; it is neither in "
                                  + beside.string() + " nor in " + installed.parent_path().string()};
}

// The loader splits LD_PRELOAD at spaces and colons, and expands $LIB in it, so such a path is given as a descriptor's.
result<std::string> node_launcher::preload_path() {
  PESSOA_TRY(auto path, find_faults_library());
  if (path.find_first_of(" :$") == std::string::npos) return path;
  if (!library_) library_ = program::owned_descriptor{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!library_) return file_error("cannot open", path, errno);
  return joined("/proc/", ::getpid(), "/fd/", library_.get());
}

result<program::environment> node_launcher::prepare_faults(const dev_cluster& cluster, dev_node& node) {
  PESSOA_TRY(const auto library, preload_path());
  const auto path = cluster.folder_of(node) + "/faults";
  if (!controls_.contains(node.place())) {
    PESSOA_TRY(auto created, create_controls(path));
    created->source_address = source_address_of(node.place());
    controls_[node.place()] = created;
  }
  if (!cluster.sites.empty())
    proxy_.set_distance(
        {static_cast<int>(cluster.sites.size()), std::chrono::microseconds{round_trip_of(cluster)} / 2});
  PESSOA_CHECK(proxy_.open(node.place(), node.at, cluster.secret_file.empty()));
  auto variables = program::process_environment();
  variables[node_controls_variable] = path;
  append_to_list(variables["LD_PRELOAD"], library);
  // A node that is built with AddressSanitizer would refuse any library in front of that.
  append_to_list(variables["ASAN_OPTIONS"], "verify_asan_link_order=0");
  return variables;
}

result<launched_node> node_launcher::launch(const dev_cluster& cluster, dev_node node) {
  reap();
  auto variables = program::process_environment();
  if (cluster.with_faults) {
    PESSOA_TRY(variables, prepare_faults(cluster, node));
  }
  auto launched = launch_node(cluster, node, variables);
  if (!launched) {
    proxy_.close(node.place());
    return launched;
  }
  node.runs = launched->runs;
  running_[node.runs.pid] = node;
  return launched;
}

void node_launcher::reap() {
  std::erase_if(running_, [&](const auto& entry) {
    if (::waitpid(entry.first, nullptr, WNOHANG) == 0) return false;
    proxy_.close(entry.second.place());
    return true;
  });
}

void node_launcher::kill_all() {
  for (auto& [pid, node] : running_)
    send_signal(node.runs, SIGKILL);
  for (auto& [pid, node] : running_)
    (void)await_end(node.runs, std::chrono::seconds{30});
}

node_controls* node_launcher::controls_of(int place) const {
  const auto found = controls_.find(place);
  return found == controls_.end() ? nullptr : found->second.get();
}

} // namespace pessoa::dev
