// The settings of a node: every setting with its type, range, default and a sentence, in one table.
//
// Flags win over the environment, the environment over the TOML file, and this over the default. `peer-listen` is the flag
// --peer-listen, the variable PESSOA_PEER_LISTEN and the key peer-listen. An unknown key is an error that names the nearest
// known one; a value out of its range is an error, never a fallback. Nothing is opened, bound or created here.
#pragma once

#include "schema/base/result.hpp"
#include "schema/host_port.hpp"
#include "schema/seams/clock.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::node {

// Kafka's security protocols. `of_cluster`: SASL_SSL with a secret, else PLAINTEXT.
enum class listener_protocol : uint8_t { of_cluster, plaintext, ssl, sasl_plaintext, sasl_ssl };

// A listener for clients beside the default one.
struct named_listener {
  std::string name; // in lower case
  host_port listen;
  host_port advertise; // as node_settings::kafka_advertise
  listener_protocol security = listener_protocol::of_cluster;
  friend bool operator==(const named_listener&, const named_listener&) = default;
};

struct node_settings {
  std::string data;            // --data, required
  bool begin_new = false;      // --new: begin a cluster in an empty directory
  std::vector<host_port> join; // enter the cluster of one of these nodes
  bool rejoin = false;         // as a new node, if the directory is that of a removed one
  duration new_wait = std::chrono::seconds{1};
  bool peer_address_chosen = false; // by the operator, so an existing cluster may expect a member there
  std::string host = "127.0.0.1";   // of all listeners without a host of their own
  // The address that is given to clients. No host: the address that the client reached; port 0: the one that is
  // listened on. The other three are for one listener each; without a host they have this one.
  host_port advertise;
  host_port kafka_advertise;
  host_port peer_advertise;
  host_port http_advertise;
  // Port 0: any free one.
  host_port listen{"127.0.0.1", 18880};      // clients
  host_port peer_listen{"127.0.0.1", 18881}; // other nodes
  bool peer_port_may_differ = false; // peer_listen is the default: when its port is in use, any free one does
  std::optional<host_port> kafka_listen = host_port{"127.0.0.1", 9092}; // nullopt: off
  std::vector<named_listener> listeners, kafka_listeners;
  std::string kafka_api_max; // as kafka::advertised_apis::limited() reads it, and has read it
  std::optional<host_port> http_listen = host_port{"127.0.0.1", 18882}; // nullopt: off
  std::string rack;
  std::string leader_rack;        // the default of the topics' leader.rack
  duration round_trip{0};         // the longest between two sites
  std::string log_level = "info"; // error, warning, info, debug
  bool logs_json = false;
  bool auto_create = false;          // topics come into being when first written to
  uint32_t default_partitions = 1;   // of a topic that is created without a number
  int64_t default_retention_ms = -1; // of a topic that is created without retention.ms; -1: none
  uint32_t coordinator_log_records = 10'000;
  uint32_t offsets_partitions = 8; // of the topic that holds consumer groups, when the first group begins
  std::optional<duration> offsets_retention;         // Kafka's offsets.retention.minutes; nullopt: for ever
  duration group_session = std::chrono::seconds{45}; // Kafka's group.consumer.session.timeout.ms
  // For bytes in flight: requests, replies, batches on their way to disk. nullopt: see node_size.hpp
  std::optional<uint64_t> memory_budget_bytes;
  uint64_t disk_reserve_bytes = 256ull << 20; // below this much free space writes are refused
  uint32_t cpus = 0;                          // 0: those that the process may use
  uint32_t workers = 0;                       // threads that run actors; 0: one per core
  uint32_t network_threads = 0;               // 0: one per two cores, at least one
  std::optional<uint32_t> io_threads;         // threads that may block on the disk

  // -- security ---
  std::string secret_file;
  std::string secret; // PESSOA_SECRET, which is no setting: it is never printed
  std::string tls_certificate, tls_key, tls_client_authorities; // paths
  std::vector<std::string> tls_names; // further hosts in the certificate that the node issues itself
  std::string oauth_keys, oauth_issuer, oauth_audience;
  std::string audit_log; // empty: in the data directory; or "off"
  bool metrics_open = false;
  bool insecure = false;                           // it may serve beyond loopback without a secret
  duration enforce_after = std::chrono::hours{25}; // longer than a day, so that a daily job is seen
  [[nodiscard]] bool is_secured() const { return !secret_file.empty() || !secret.empty(); }

  // -- connections ---
  uint32_t connections_max = 10'000; // of one listener; further ones are closed at once
  uint32_t connections_per_address_max = 2'000;
  duration slow_reader_deadline =
      std::chrono::seconds{30};                      // a peer that leaves its answers for so long is cut
  duration idle_deadline = std::chrono::minutes{10}; // Kafka's connections.max.idle.ms, for Kafka's clients

  // -- partitions ---
  uint64_t partition_queue_bytes_max =
      64ull << 20; // that wait for the disk; beyond it produce is refused as overloaded
  uint32_t parked_fetches_max =
      10'000; // of a partition; beyond it a fetch is answered at once, with what there is
  duration replica_lag_max = std::chrono::seconds{10}; // Kafka's replica.lag.time.max.ms
  duration node_lost_after = std::chrono::minutes{10}; // its replicas are then made again on others
  duration leader_return_delay = std::chrono::seconds{10};
  bool balance = true;
  bool balances_load = true;
  duration balance_wait = std::chrono::minutes{5};
  uint64_t balance_traffic_min = 10ULL << 20U, balance_size_min = 1ULL << 30U;

  // -- logs ---
  duration upkeep_interval = std::chrono::seconds{30};
  uint32_t opens_in_parallel = 8;
  duration scrub_interval = std::chrono::hours{24};
  uint64_t scrub_bytes_per_second = 32ull << 20;
  uint32_t journal_from_logs = 1;
  uint64_t journal_bytes_max = 256ull << 20;
  bool async_journal = true;
  bool always_check_space = false;
  uint64_t commit_overlap_bytes = 256 << 10;
  std::optional<uint64_t> page_cache_bytes; // nullopt: by the memory of the machine
  uint32_t cold_read_percent = 100;
  uint64_t index_interval_bytes = 64 << 10;
  uint64_t producer_snapshot_bytes = 64 << 10;
  uint64_t metadata_snapshot_bytes = 4 << 20;
  bool cut_metadata_log = true;
  duration transaction_timeout_max = std::chrono::hours{1};
  uint32_t producers_max = 10'000;
  duration producer_expiry = std::chrono::hours{24};

  // -- the bucket ---
  std::string bucket;             // as parse_bucket_address() reads it, and has read it; empty: none
  std::string bucket_credentials; // a path, or empty
  std::string bucket_provider;    // of the credentials; empty: the first that is set up
  std::string bucket_profile;     // in AWS's files, or empty
  duration bucket_interval = std::chrono::minutes{10};
  uint64_t bucket_memory_bytes = 128ULL << 20U;
  friend bool operator==(const node_settings&, const node_settings&) = default;
};

struct setting_info {
  std::string_view name;         // "peer-listen"
  std::string_view type;         // "host:port"
  std::string_view range;        // "or off"; empty when the type says it all
  std::string_view default_text; // empty: none
  std::string_view about;        // one sentence
  // The ends between which simulated nodes draw it, beside the default; empty: they do not.
  std::string_view tiny, huge;
};
// In the order in which help and documents show them.
const std::vector<setting_info>& setting_table();

// "PESSOA_PEER_LISTEN".
std::string environment_name(std::string_view setting);

struct settings_sources {
  std::map<std::string, std::string> flags; // by setting name; only those given
  std::map<std::string, std::string>
      environment; // the whole environment; what does not begin with PESSOA_ is ignored
  std::optional<std::string> config_file; // --config; else PESSOA_CONFIG; else no file
  bool without_data = false; // true: without a file no data directory need be named, since nothing starts
};

struct loaded_settings {
  node_settings settings;
  std::map<std::string, std::string>
      origin; // setting -> "--listen", "PESSOA_LISTEN", "node.toml" or "default"
  std::map<std::string, std::string> given; // setting -> its text; those by default are missing
  std::vector<std::string>
      warnings; // PESSOA_ variables that are not settings, listeners that are not built yet
};

// Errors: invalid_argument with source, key and value. A variable PESSOA_X that resembles no setting is a
// warning only: the environment is shared with other programs.
result<loaded_settings> load_settings(const settings_sources& sources);

// The parsing of the file alone: keys and values as text (a list is joined with commas). `name` is for
// messages.
result<std::map<std::string, std::string>> parse_settings_file(std::string_view text, std::string_view name);
// The reverse: a file with every setting and what it means. Given settings are written as they are, the
// others as comments with their defaults.
std::string write_settings_file(const std::map<std::string, std::string>& given);

} // namespace pessoa::node
