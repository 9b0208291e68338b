// A development cluster: nodes as processes of this machine, remembered in a profile.
//
// The profile has the directory, pids with start times and all addresses, so that every command finds the nodes and a pid
// that was used again is not taken for one of them. Below the directory: lock, node-N/data, node-N/log.
#pragma once

#include "cli/dev/processes.hpp"
#include "cli/profile.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::cli {

struct node_addresses {
  std::string rpc;                 // empty: never started
  std::optional<std::string> peer; // nullopt: that listener is off
  std::optional<std::string> kafka;
  std::optional<std::string> http;
};
// From "ready node=1 rpc=H:P peer=off kafka=off http=H:P". Error: malformed_message.
struct ready_line {
  int id = 0;
  node_addresses at;
};
result<ready_line> parse_ready_line(std::string_view line);

struct dev_node {
  int id = 0;
  process runs; // pid 0: never started
  node_addresses at;
  int folder = 0;     // 0: as its id. The cluster gives the ids, and may leave one out
  bool ready = false; // it has said so to this command, which started it

  // Names its directory, and chooses its default ports.
  [[nodiscard]] int place() const { return folder != 0 ? folder : id; }
};

struct dev_cluster {
  std::string name; // of the profile
  std::string directory;
  std::string former; // the profile that was selected before; empty: none
  std::vector<dev_node> nodes;
  std::string id;               // that the profile pins; empty: not known
  std::string secret_file = {}; // empty: the cluster is open

  [[nodiscard]] std::string data_of(const dev_node& node) const {
    return directory + "/node-" + std::to_string(node.place()) + "/data";
  }
  [[nodiscard]] std::string log_of(const dev_node& node) const {
    return directory + "/node-" + std::to_string(node.place()) + "/log";
  }
  [[nodiscard]] dev_node* find(int id);
};

// Errors: not_found (there is none of this name), invalid_argument (the profile is no development cluster, or damaged).
result<dev_cluster> load_dev_cluster(const profile_store& store, const std::string& name);
result<void> save_dev_cluster(const profile_store& store, const dev_cluster& cluster);

// {"nodes":[{"id","state","pid","rpc","peer","kafka","http","data"}]}
json to_json(const dev_cluster& cluster);
std::string_view state_name(const dev_node& node); // "up", "down", "paused"

// -- operations on nodes ---

// The arguments of a node; port 0 asks for a free one. Without `join` it begins a cluster, else it enters the
// one of these peers; a directory that belongs to one already stays there.
std::vector<std::string> start_arguments(const std::string& data, const node_addresses& at,
                                         const std::vector<std::string>& join);

struct start_options {
  bool dies_with_us = false;
  int broken_off = -1; // readable when the wait is to be cancelled
  // For nodes that cannot become ready without others: they keep running if they are not ready by then, or if the wait is
  // cancelled.
  std::optional<std::chrono::milliseconds> leave_running_after{};
};
// Starts the processes, all at once, since the nodes of a stopped cluster need each other, and waits until they are ready;
// fills in processes, addresses and `ready`. `nodes` are some of the cluster's. After an error none of them runs. Errors: address_in_use
// (another program listens on a port), timed_out, storage_failed, shutting_down (broken off); with the end of the node's log.
result<void> start_nodes(dev_cluster& cluster, const std::vector<dev_node*>& nodes,
                         const start_options& options = {});
// SIGTERM to all, also to paused ones. stop_node() waits for the end.
void ask_to_stop(const std::vector<dev_node>& nodes);
// SIGTERM, also to a paused one, and waits for its end. Error: timed_out.
result<void> stop_node(const dev_node& node);
// SIGKILL; returns when it is gone or a zombie. Error: timed_out.
result<void> kill_node(const dev_node& node);

} // namespace pessoa::cli
