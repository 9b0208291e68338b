// A node, put together: which object is given to which, and in what order they begin and end. Reads like a diagram.
//
// Everything that varies comes in through node_seams, so that the simulator runs this very code. Starting and stopping
// are continuations, not waits: the simulator has one thread.
//
// Order of the end: listeners, actors, pending answers, then the loops (KJ objects must live until no actor
// can answer them).
#pragma once

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "kafka/server.hpp"
#include "node/metrics/node_metrics.hpp"
#include "node/metrics/request_times.hpp"
#include "node/metrics/storage_metrics.hpp"
#include "node/security/node_security.hpp"
#include "node/services.hpp"
#include "node/settings/node_size.hpp"
#include "node/stream/byte_budget.hpp"
#include "node/stream/listener_security.hpp"
#include "persistence/commit/async_writer.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/log/log_extents.hpp"
#include "persistence/log/page_cache.hpp"
#include "persistence/log/set_aside.hpp"
#include "persistence/removed_nodes.hpp"
#include "schema/feature_level.hpp"
#include "schema/seams/io_loop.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace pessoa {
class object_store;
} // namespace pessoa

namespace pessoa::node {

class http_server;
class peer_links;
class rpc_listener;
struct cluster_entry;
struct http_handlers;
struct kafka_listener_budgets;
class stream_listener;

struct node_release {
  int32_t feature_level = newest_feature_level;
  uint16_t link_version = peer::version_max;
};

struct node_seams {
  clock* time = nullptr;
  random_source* random = nullptr;
  persistence::storage_env* disk = nullptr;
  network* net = nullptr;
  log_sink* log = nullptr;
  std::string boot; // of the machine: another text each time it starts; empty: unknown
  machine_size machine;
  // Another text for a copy of the directory. It may be empty.
  std::function<std::string(const std::string& path)> mark_directory;
  std::function<std::unique_ptr<thread_pool>(size_t threads, std::string name)> make_pool;
  // For the journal in `directory`. It may be empty, or return null.
  std::function<std::unique_ptr<persistence::async_writer>(io_loop& loop, const std::string& directory,
                                                           log_sink& log)>
      make_async_writer;
  // Called once in start(), if the settings name a bucket. An error stops the start.
  std::function<result<std::unique_ptr<object_store>>(const node_settings&)> make_store;
  // The last word on the actor system's configuration (the simulator brings its own scheduler). May be empty.
  std::function<void(caf::actor_system_config&)> configure_actors;
  // Other threads may run actors too (actors/direct_delivery.hpp).
  bool direct_delivery = false;
  size_t roles_in_parallel = 256; // the simulator has few partitions, and so takes fewer
  std::function<void(caf::abstract_actor&)> ran_directly; // for the simulator's checkers; may be empty
  // Hears of every actor (actors/environment.hpp). May be empty.
  std::function<void(const caf::actor_addr&)> born;
  // An internal error. Must not return in production.
  std::function<void(const std::string&)> fatal;
  // The node must end, and a restart does not help. Must not return in production. May be empty: `fatal` is used.
  std::function<void(const error&)> halt;
  node_release release;                    // the simulator has nodes of two
  std::shared_ptr<node_security> security; // null: the cluster is open
};

class running_node {
public:
  // Opens the data directory, recovers the logs, registers the node and then serves. Errors from before the
  // first actor runs are returned here. `on_ready` is called once, on any thread, when the node serves
  // clients or cannot. Errors: those of data_directory::open, address_in_use, invalid_argument (an empty
  // directory with neither new nor join), storage_failed, disk_full, corrupt_data.
  static result<std::unique_ptr<running_node>> start(const node_settings& settings, node_seams seams,
                                                     std::function<void(result<void>)> on_ready);
  // Requires: stop() has finished, or nothing runs any more that could call into the node (a simulated crash). Not on one
  // of the node's own threads.
  ~running_node();

  // Stops serving, closes every log, marks the stop as clean. `on_stopped` runs once, on any thread; an error means that
  // the next start recovers as after a crash. Call once; also before the node is ready, and when it cannot be.
  void stop(std::function<void(result<void>)> on_stopped);

  // `ready node=ID rpc=H:P peer=H:P kafka=H:P http=H:P`, `off` for what is off; then `kafka.NAME=H:P` or `rpc.NAME=H:P` for each named listener
  [[nodiscard]] std::string ready_line() const;
  // There as soon as start() has returned, before the first actor.
  [[nodiscard]] caf::actor_system& actor_system() { return *system_; }
  [[nodiscard]] const services& service() const { return services_; }

private:
  running_node(const node_settings& settings, node_seams seams);

  result<void> open();
  result<void> open_bucket();
  result<void> lock_directory();
  [[nodiscard]] bool may_rejoin() const;
  [[nodiscard]] error removed_error() const;
  result<void> prepare_to_rejoin();
  void wire_removal();
  result<void> bind();
  result<void> bind_peers();
  void make_actor_system();
  void join(std::function<void(result<void>)> on_ready);
  // How long --new listens for members of an existing cluster before it founds one.
  [[nodiscard]] duration listen_first() const;
  result<void> enter(const cluster_entry& cluster);
  result<void> open_stores();
  result<void> check_journal();
  void wire_small_files();
  void change_directory(std::function<result<void>()> change);
  result<void> start_actors();
  void link_peers(bool lacks_addresses);
  void register_self(std::function<void(result<void>)> on_ready);
  void register_as(bool is_stale, std::function<void(result<void>)> on_ready);
  void when_registered(std::function<void(result<void>)> on_ready);
  void note_boot();
  result<void> forget_lost_journal();
  void serve(std::function<void(result<void>)> on_ready);
  template <class Listener>
  struct client_endpoint {
    named_listener settings;                  // the default one has no name
    std::shared_ptr<listening_socket> socket; // until the listener takes it
    std::string address;
    std::unique_ptr<Listener> listener;
  };
  using rpc_endpoint = client_endpoint<rpc_listener>;
  using kafka_endpoint = client_endpoint<stream_listener>;
  result<void> bind_rpc();
  void add_rpc_addresses(node_registered& registration) const;
  void serve_rpc(rpc_endpoint& endpoint);
  result<void> bind_kafka();
  void add_kafka_addresses(node_registered& registration) const;
  void serve_kafka();
  void serve_kafka(kafka_endpoint& endpoint, const kafka_listener_budgets& budgets);
  void serve_http();
  void secure_http(http_handlers& handlers);
  void wire_security();
  result<void> read_security_mode();
  void follow_security_mode(const actors::routing_snapshot& routes);
  [[nodiscard]] listener_security
  security_of(const std::string& listener,
              listener_security::admission admits = listener_security::admission::encrypted) const;
  [[nodiscard]] std::shared_ptr<transport_security> transport() const {
    return seams_.security ? seams_.security->transport() : nullptr;
  }
  result<void> delete_partition(const partition_key& key);
  result<void> free_deleted();
  void hand_over(std::function<void()> done);
  void stop_clients(std::function<void()> done);
  void clients_stopped();
  void stop_actors(std::function<void(result<void>)> on_stopped);
  void stop_peers(std::function<void()> done);
  void finish_stop(bool clean, std::function<void(result<void>)> on_stopped);
  result<std::shared_ptr<listening_socket>> listen_on(const host_port& where, const char* setting);
  // The address of a listener for others; nullopt: the one that they connected to.
  [[nodiscard]] std::optional<host_port> advertised_by(const host_port& told,
                                                       const listening_socket& socket) const;
  [[nodiscard]] std::string advertised(const host_port& told, const listening_socket& socket) const;

  node_settings settings_;
  node_seams seams_;
  const node_size size_;
  instant began_{};           // open() did
  uint64_t read_before_ = 0;  // bytes, by the process, until then
  recovery_figures recovery_; // known when every log is open

  std::unique_ptr<persistence::data_directory> directory_;
  std::mutex directory_mutex_;                // several storage threads create and delete partitions
  bool freeing_ = false, free_again_ = false; // under it: one thread frees what was deleted
  std::atomic<bool> freeing_failed_{false};
  std::atomic<bool> other_voters_{false}, ballast_{false}; // as they are to be in the directory
  uint64_t starts_ = 0;
  bool has_lost_journal_ = false;
  bool awaits_voters_ = false; // under directory_mutex_: for that reason, it may not vote yet
  std::unique_ptr<persistence::log_extents> log_extents_;
  std::unique_ptr<persistence::set_aside_store> set_aside_;
  std::unique_ptr<persistence::removed_nodes> removed_nodes_; // null: there are none
  std::unique_ptr<persistence::page_cache> page_cache_;       // null: switched off
  std::unique_ptr<thread_pool> commit_pool_, read_pool_, index_pool_;
  std::shared_ptr<persistence::index_store> indexes_;
  std::unique_ptr<persistence::async_writer> journal_writer_; // may be null
  std::unique_ptr<persistence::commit_service> commits_;
  actors::routing_table routes_;
  actors::actor_counters counters_;
  kafka::counters kafka_counters_;
  std::shared_ptr<request_times> request_times_ = std::make_shared<request_times>();
  std::shared_ptr<kafka::fetch_session_pool> fetch_sessions_ = std::make_shared<kafka::fetch_session_pool>();
  actors::environment env_;
  std::shared_ptr<byte_budget> budget_, replies_; // of requests, of what is read for consumers

  std::shared_ptr<listening_socket> http_socket_;          // until its listener takes it
  std::string rpc_address_, kafka_address_, http_address_; // empty: off
  std::shared_ptr<listening_socket> peer_socket_;          // until the links take it
  std::string peer_address_, peer_advertised_;             // where it listens; the address for others
  uint64_t process_ = 0;                                   // drawn: this life, for the other nodes
  std::vector<std::shared_ptr<io_loop>> loops_;
  std::shared_ptr<io_loop> http_loop_, peer_loop_;
  std::shared_ptr<io_loop> journal_loop_; // null: the peer loop does its work
  std::vector<std::shared_ptr<io_loop>> data_loops_;
  caf::actor_system_config actor_config_;
  std::unique_ptr<caf::actor_system> system_;
  std::unique_ptr<peer_links> peers_;
  std::shared_ptr<void> joining_; // the attempt, until this node ends
  services services_;
  metrics_registry metrics_;
  metric_handles metric_handles_; // what they read is above
  std::vector<rpc_endpoint> rpc_; // the default one first
  std::vector<kafka_endpoint> kafka_;
  std::unique_ptr<http_server> http_;
  std::mutex life_mutex_; // serve() against stop()
  bool stopping_ = false; // under it
  enum class stage : uint8_t { serving, stopping, stopped };
  stage clients_ = stage::serving;                   // likewise; a removed node stops them early
  std::vector<std::function<void()>> after_clients_; // likewise
  std::atomic<bool> listener_ended_{false};          // by a failure of its socket
  std::atomic<bool> has_served_{false};              // the listeners for clients were started
  std::atomic<bool> stopped_{false};                 // the actors have ended
};

} // namespace pessoa::node
