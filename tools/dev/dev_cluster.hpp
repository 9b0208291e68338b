// A development cluster: nodes as processes of this machine, remembered in a profile.
//
// The profile has the directory, pids with start times and all addresses, so that every command finds the nodes and a pid
// that was used again is not taken for one of them. Below the directory: lock, bucket, node-N/data, node-N/log;
// with a guardian also control, guardian.log and node-N/faults.
#pragma once

#include "services/program/profile.hpp"
#include "tools/dev/processes.hpp"

#include <pessoa/settings.hpp>

#include <optional>
#include <string>
#include <vector>

namespace pessoa::dev {

inline constexpr const char* any_loopback_port = "127.0.0.1:0";
// With --faults a node listens here, and a proxy on the same ports of 127.0.0.1.
inline constexpr const char* hidden_host = "127.77.0.1";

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
  bool with_faults = false;     // its nodes have proxies and the preloaded library
  bool temporary = false;       // of `dev run`: its profile lies in its directory, and its ports are random
  std::map<std::string, std::string> settings = {}; // of every node
  std::vector<std::string> sites = {};              // the nodes' racks, in turn
  bool with_bucket = false; // in its directory; clusters of earlier releases have none

  // Empty in a cluster without sites.
  [[nodiscard]] std::string site_of(const dev_node& node) const {
    return sites.empty() ? "" : sites[static_cast<size_t>(node.place() - 1) % sites.size()];
  }
  [[nodiscard]] std::string folder_of(const dev_node& node) const {
    return directory + "/node-" + std::to_string(node.place());
  }
  [[nodiscard]] std::string data_of(const dev_node& node) const { return folder_of(node) + "/data"; }
  [[nodiscard]] std::string log_of(const dev_node& node) const { return folder_of(node) + "/log"; }
  [[nodiscard]] std::string bucket() const { return directory + "/bucket"; }
  [[nodiscard]] std::string control_socket() const { return directory + "/control"; }
  [[nodiscard]] std::string guardian_log() const { return directory + "/guardian.log"; }
  // Only its guardian starts its nodes, and they die with that.
  [[nodiscard]] bool is_guarded() const { return with_faults || temporary; }
  [[nodiscard]] dev_node* find(int id);
};

// not_found, with the ids that exist.
error no_such_node(const dev_cluster& cluster, int64_t id);
// For a client of its own, whose calls wait so long.
client::settings dev_client_settings(const dev_cluster& cluster, const std::string& bootstrap,
                                     std::chrono::milliseconds timeout);

// The store that has its profile.
program::profile_store store_of(const program::environment& env, const dev_cluster& cluster);
// From the `dev` part of a profile. Error: invalid_argument.
result<dev_cluster> read_dev_state(const std::string& name, const program::json& dev);
// Errors: not_found (there is none of this name), invalid_argument (the profile is no development cluster, or damaged).
result<dev_cluster> load_dev_cluster(const program::profile_store& store, const std::string& name);
result<void> save_dev_cluster(const program::profile_store& store, const dev_cluster& cluster);

// {"nodes":[{"id","state","pid","rpc","peer","kafka","http","data"}]}; with sites, each also has "rack"
program::json to_json(const dev_cluster& cluster);
std::string_view state_name(const dev_node& node); // "up", "down", "paused"

// -- operations on nodes ---

// The arguments of a node; port 0 asks for a free one. Without `join` it begins a cluster, else it enters the
// one of these peers; a directory that belongs to one already stays there.
std::vector<std::string> start_arguments(const std::string& data, const node_addresses& at,
                                         const std::vector<std::string>& join);

struct launched_node {
  process runs;
  std::string log;
  size_t log_before = 0; // what earlier processes wrote there
};
// Starts the process as a child of this one, and does not wait. Errors: those of spawn() and make_directories().
result<launched_node> launch_node(const dev_cluster& cluster, const dev_node& node,
                                  const program::environment& variables);

struct start_options {
  int broken_off = -1; // readable when the wait is to be cancelled
  // For nodes that cannot become ready without others: they keep running if they are not ready by then, or if the wait is
  // cancelled.
  std::optional<std::chrono::milliseconds> leave_running_after{};
};
// Fills in the node's id, addresses and `ready`. Errors: as start_nodes().
result<void> await_ready(const launched_node& started, dev_node& node, const start_options& options);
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

} // namespace pessoa::dev
