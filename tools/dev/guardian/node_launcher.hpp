// The nodes that a guardian starts: their processes, and with --faults their proxies and controls. Not thread-safe.
#pragma once

#include "services/program/descriptor.hpp"
#include "tools/dev/faults/node_controls.hpp"
#include "tools/dev/guardian/proxy.hpp"

namespace pessoa::dev {

// The path of libpessoa_faults.so: beside this program, or where it is installed. Error: not_found.
result<std::string> find_faults_library();

class node_launcher {
public:
  // Must be called on a thread that lives as long as the process, because nodes may die with it.
  // Errors: those of launch_node(), proxy::open() and find_faults_library().
  result<launched_node> launch(const dev_cluster& cluster, dev_node node);
  // Collects the nodes that have ended, and closes their proxies.
  void reap();
  // Returns when all are gone.
  void kill_all();

  // Null for a node that was never launched with --faults.
  [[nodiscard]] node_controls* controls_of(int place) const;
  void set_rules(traffic_rules rules) { proxy_.set_rules(std::move(rules)); }

private:
  result<std::string> preload_path();
  result<program::environment> prepare_faults(const dev_cluster& cluster, dev_node& node);

  program::owned_descriptor library_; // see preload_path()
  proxy proxy_;
  std::map<pid_t, dev_node> running_;
  std::map<int, std::shared_ptr<node_controls>> controls_; // by place; they outlast a restart
};

} // namespace pessoa::dev
