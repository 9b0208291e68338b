#include "node/settings/settings.hpp"

#include "kafka/codec/advertised.hpp"
#include "node/settings/listener_urls.hpp"
#include "node/settings/settings_values.hpp"
#include "schema/base/local_path.hpp"
#include "schema/base/text.hpp"
#include "schema/base/units.hpp"
#include "schema/bucket_address.hpp"
#include "schema/files/small_file.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>

namespace pessoa::node {

namespace {

// A row of the table and how its text becomes a value.
struct row {
  setting_info info;
  result<void> (*apply)(node_settings&, std::string_view);
};

template <auto Member>
result<void> set_text(node_settings& s, std::string_view text) {
  s.*Member = std::string{text};
  return {};
}
template <auto Member>
result<void> set_switch(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.*Member, parse_switch(text));
  return {};
}
template <auto Member>
result<void> set_address(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.*Member, parse_host_port(text));
  return {};
}
template <auto Member>
result<void> set_address_or_off(node_settings& s, std::string_view text) {
  if (text == "off") {
    s.*Member = std::nullopt;
    return {};
  }
  PESSOA_TRY(s.*Member, parse_host_port(text));
  return {};
}
template <auto Member, uint64_t Min, uint64_t Max>
result<void> set_bytes(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.*Member, parse_bytes(text, Min, Max));
  return {};
}
template <auto Member, uint64_t Min, uint64_t Max>
result<void> set_byte_rate(node_settings& s, std::string_view text) {
  return set_bytes<Member, Min, Max>(s, without_per_second(text));
}
template <auto Member, uint32_t Min, uint32_t Max>
result<void> set_count(node_settings& s, std::string_view text) {
  PESSOA_TRY(auto value, parse_count(text, Min, Max));
  s.*Member = static_cast<uint32_t>(value);
  return {};
}

template <auto Member, int64_t MinMs, int64_t MaxMs>
result<void> set_duration(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.*Member,
             parse_duration(text, std::chrono::milliseconds{MinMs}, std::chrono::milliseconds{MaxMs}));
  return {};
}
constexpr int64_t second_ms = 1000, minute_ms = 60 * second_ms, day_ms = 24 * 60 * minute_ms;

result<void> set_default_retention(node_settings& s, std::string_view text) {
  s.default_retention_ms = -1;
  if (text == "unlimited") return {};
  PESSOA_TRY(const auto kept, parse_duration(text, std::chrono::seconds{1}, std::chrono::days{3650}));
  s.default_retention_ms = kept / std::chrono::milliseconds{1};
  return {};
}
template <int64_t UnitMs>
result<void> set_kafka_retention(node_settings& s, std::string_view text) {
  s.default_retention_ms = -1;
  if (text == "-1") return {};
  PESSOA_TRY(const auto units, parse_count(text, 0, INT64_MAX / UnitMs));
  s.default_retention_ms = static_cast<int64_t>(units) * UnitMs;
  return {};
}
result<void> set_offsets_retention(node_settings& s, std::string_view text) {
  s.offsets_retention.reset();
  if (text == "unlimited") return {};
  return set_duration<&node_settings::offsets_retention, minute_ms, 3650 * day_ms>(s, text);
}

result<void> set_data(node_settings& s, std::string_view text) {
  if (text.empty()) return error{ec::invalid_argument, "an empty path"};
  s.data = std::string{text};
  return {};
}
result<void> set_host(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.host, parse_host(text));
  return {};
}
template <host_port node_settings::*Where>
result<void> set_advertised(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.*Where, parse_advertised(text));
  return {};
}
result<void> set_kafka_api_max(node_settings& s, std::string_view text) {
  PESSOA_CHECK(kafka::advertised_apis::limited(text));
  s.kafka_api_max = std::string{text};
  return {};
}
result<void> set_listeners(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.listeners, parse_listener_urls(text));
  for (const auto& listener : s.listeners)
    if (listener.security != listener_protocol::of_cluster)
      return {ec::invalid_argument, "these listeners have the security of the cluster: leave out security="};
  return {};
}
result<void> set_kafka_listeners(node_settings& s, std::string_view text) {
  PESSOA_TRY(s.kafka_listeners, parse_listener_urls(text));
  return {};
}
result<void> set_balance(node_settings& s, std::string_view text) {
  const auto on = text == "counts" ? result<bool>{true} : parse_switch(text);
  if (!on) return error{ec::invalid_argument, "not on, counts or off"};
  s.balance = *on;
  s.balances_load = text != "counts";
  return {};
}
result<void> set_listen_first(node_settings& s, std::string_view text) {
  PESSOA_TRY(bool on, parse_switch(text));
  s.new_wait = on ? node_settings{}.new_wait : duration{0};
  return {};
}
result<void> set_join(node_settings& s, std::string_view text) {
  constexpr size_t addresses_max = 1000;
  PESSOA_TRY(s.join, parse_addresses(text));
  if (s.join.size() > addresses_max) return error{ec::invalid_argument, "more than 1000 addresses"};
  return {};
}
result<void> set_tls_names(node_settings& s, std::string_view text) {
  constexpr size_t names_max = 100; // clients limit the size of a handshake
  PESSOA_TRY(s.tls_names, parse_hosts(text));
  if (s.tls_names.size() > names_max) return error{ec::invalid_argument, "more than 100 names"};
  return {};
}
template <auto Member, uint64_t Min, uint64_t Max>
result<void> set_bytes_or_auto(node_settings& s, std::string_view text) {
  (s.*Member).reset();
  return text == "auto" ? result<void>{} : set_bytes<Member, Min, Max>(s, text);
}
result<void> set_io_threads(node_settings& s, std::string_view text) {
  s.io_threads.reset();
  return text == "auto" ? result<void>{} : set_count<&node_settings::io_threads, 1, 64>(s, text);
}
result<void> set_bucket(node_settings& s, std::string_view text) {
  if (!text.empty()) PESSOA_CHECK(parse_bucket_address(text));
  s.bucket = std::string{text};
  return {};
}
result<void> set_bucket_provider(node_settings& s, std::string_view text) {
  if (!text.empty() && text != "variables" && text != "profile" && text != "web-identity"
      && text != "container" && text != "aws")
    return {ec::invalid_argument, "no such source of credentials"};
  s.bucket_provider = std::string{text};
  return {};
}
result<void> set_log_level(node_settings& s, std::string_view text) {
  auto word = lower_case(text);
  if (word == "warn") word = "warning"; // as Kafka's log4j has it
  for (auto level : {"error", "warning", "info", "debug"}) {
    if (word == level) {
      s.log_level = level;
      return {};
    }
  }
  return error{ec::invalid_argument, "not one of error, warning, info, debug"};
}
result<void> set_log_format(node_settings& s, std::string_view text) {
  if (text != "text" && text != "json") return error{ec::invalid_argument, "not text or json"};
  s.logs_json = text == "json";
  return {};
}

using s = node_settings;

const std::vector<row>& rows() {
  static const std::vector<row> table = {
      {{"data", "path", "", "", "The data directory. Without --new or --join it must exist."}, set_data},
      {{"new", "switch", "", "off",
        "Create a cluster if the directory is empty; with --join, only if all those nodes are empty too."},
       set_switch<&s::begin_new>},
      {{"join", "host:port list", "", "",
        "Join the cluster of one of these nodes if the directory is empty."},
       set_join},
      {{"rejoin", "switch", "", "off",
        "Set the files of a removed node aside, and join as a new node. A running node exits when it is "
        "removed."},
       set_switch<&s::rejoin>},
      {{"listen-first", "switch", "", "on",
        "Whether --new first listens for 1 s, in case a cluster expects a member at the peer address that "
        "was set."},
       set_listen_first},
      {{"host", "host", "", "127.0.0.1", "The default bind address of all listeners."}, set_host},
      {{"advertise", "host[:port]", "", "",
        "The address that others use for this node; by default the one that they reached. The port is for "
        "clients."},
       set_advertised<&s::advertise>},
      {{"listen", "host:port", "", "127.0.0.1:18880", "The listener for clients."}, set_address<&s::listen>},
      {{"listeners", "name://host:port list", "each with optional ?advertise=host[:port]", "",
        "More listeners for Pessoa's clients. A client gets the addresses of the listener that it reached."},
       set_listeners},
      {{"peer-listen", "host:port", "", "127.0.0.1:18881", "The listener for other nodes."},
       set_address<&s::peer_listen>},
      {{"peer-advertise", "host[:port]", "", "", "The address that other nodes use, if it differs."},
       set_advertised<&s::peer_advertise>},
      {{"kafka-listen", "host:port", "or off", "127.0.0.1:9092", "The listener for Kafka clients."},
       set_address_or_off<&s::kafka_listen>},
      {{"kafka-advertise", "host[:port]", "", "", "The address that Kafka clients use, if it differs."},
       set_advertised<&s::kafka_advertise>},
      {{"kafka-listeners", "name://host:port list",
        "each with optional ?advertise=host[:port]&security=protocol", "",
        "More listeners for Kafka clients. A client gets the addresses of the listener that it reached."},
       set_kafka_listeners},
      {{"kafka-api-max", "api=version list", "or api=off", "",
        "Highest API versions offered to Kafka clients, for those that fail with newer ones: "
        "Fetch=11,Produce=7."},
       set_kafka_api_max},
      {{"http-listen", "host:port", "or off", "127.0.0.1:18882", "The listener for health and metrics."},
       set_address_or_off<&s::http_listen>},
      {{"http-advertise", "host[:port]", "", "", "The address for health and metrics, if it differs."},
       set_advertised<&s::http_advertise>},
      {{"secret-file", "path", "", "",
        "The cluster's secret, which turns on TLS, login and access rules. A founding node writes it if it "
        "is missing."},
       set_text<&s::secret_file>},
      {{"insecure", "switch", "", "off",
        "Serve beyond loopback without a secret, so that everyone there may read, write and delete. With a "
        "secret it has no effect."},
       set_switch<&s::insecure>},
      {{"enforce-after", "duration", "1s to 365d", "25h",
        "Time without a client that would be refused, after which a cluster that got its secret later "
        "enforces it. Such clients prolong this wait by at most a week."},
       set_duration<&s::enforce_after, second_ms, 365 * day_ms>},
      {{"tls-names", "host list", "", "",
        "Further names and addresses in the certificate that a secured node issues itself."},
       set_tls_names},
      {{"tls-cert", "path", "", "",
        "A certificate chain in PEM that clients are shown instead of the node's own."},
       set_text<&s::tls_certificate>},
      {{"tls-key", "path", "", "", "The private key of tls-cert, in PEM."}, set_text<&s::tls_key>},
      {{"tls-client-ca", "path", "", "", "Authorities in PEM whose certificates log clients in."},
       set_text<&s::tls_client_authorities>},
      {{"oauth-jwks", "path", "", "", "A JSON Web Key Set whose tokens log clients in with OAUTHBEARER."},
       set_text<&s::oauth_keys>},
      {{"oauth-issuer", "text", "", "", "The issuer (iss) that a token must have."},
       set_text<&s::oauth_issuer>},
      {{"oauth-audience", "text", "", "", "The audience (aud) that a token must have."},
       set_text<&s::oauth_audience>},
      {{"audit-log", "path", "or off", "",
        "Where a secured node records logins, denials and changes; by default audit.log in the data "
        "directory."},
       set_text<&s::audit_log>},
      {{"metrics-open", "switch", "", "off", "Whether a secured node serves /metrics without TLS and login."},
       set_switch<&s::metrics_open>},
      {{"rack", "text", "", "", "The rack of this node; replicas of a partition are spread over racks."},
       set_text<&s::rack>},
      {{"leader-rack", "text", "", "",
        "The rack whose replicas lead, in topics without leader.rack. Set it alike on all nodes."},
       set_text<&s::leader_rack>},
      // Simulated nodes do not draw it one by one: a cluster with sites gives all the same.
      {{"round-trip", "duration", "0ms to 250ms", "0ms",
        "The longest round trip between two sites; waits for other nodes grow with it. Set it alike on all "
        "nodes."},
       set_duration<&s::round_trip, 0, 250>},
      {{"log-level", "word", "error, warning, info, debug", "info", "How much is logged to stderr."},
       set_log_level},
      {{"log-format", "word", "text, json", "text",
        "With json, each line of the log is an object with time, level, part and message."},
       set_log_format},
      {{"auto-create", "switch", "", "off", "Whether writing to an unknown topic creates it.", "off", "on"},
       set_switch<&s::auto_create>},
      {{"default-partitions", "count", "1 to 10000", "1", "Partitions of a new topic, if none are given.",
        "1", "7"},
       set_count<&s::default_partitions, 1, 10'000>},
      {{"default-retention", "duration", "1s to 3650d, or unlimited", "unlimited",
        "The retention.ms of a new topic, if none is given. Set it alike on all nodes.", "7d", "3650d"},
       set_default_retention},
      {{"log.retention.ms", "count", "or -1", "", "Kafka's name for default-retention, in milliseconds."},
       set_kafka_retention<1>},
      {{"log.retention.minutes", "count", "or -1", "",
        "The same in minutes, unless log.retention.ms is set."},
       set_kafka_retention<minute_ms>},
      {{"log.retention.hours", "count", "or -1", "", "The same in hours, unless one of those two is set."},
       set_kafka_retention<60 * minute_ms>},
      // More spread the groups over more nodes. The number stays for the life of the cluster.
      {{"offsets-partitions", "count", "1 to 1000", "8",
        "Partitions of the internal topic for consumer groups, when it is created.", "1", "50"},
       set_count<&s::offsets_partitions, 1, 1000>},
      {{"offsets-retention", "duration", "1m to 3650d, or unlimited", "unlimited",
        "How long the offsets of a consumer group are kept after its last member has left.", "1m", "3650d"},
       set_offsets_retention},
      {{"coordinator-log-records", "count", "1 to 1000000000", "10000",
        "Records in a partition of an internal topic above which outdated ones are removed.", "20",
        "1000000"},
       set_count<&s::coordinator_log_records, 1, 1'000'000'000>},
      {{"group-session", "duration", "2s to 30m", "45s",
        "How long a consumer with group.protocol=consumer may be silent before others take over its "
        "partitions.",
        "2s", "30m"},
       set_duration<&s::group_session, 2'000, 30 * minute_ms>},
      {{"transaction-timeout-max", "duration", "1s to 7d", "1h",
        "The longest timeout that a transactional producer may ask for.", "1m", "7d"},
       set_duration<&s::transaction_timeout_max, 1'000, 7 * day_ms>},
      {{"memory-budget", "bytes", "32MiB to 1TiB, or auto", "auto",
        "Memory for requests in flight; when it is used up, the node stops reading from clients. auto: "
        "256MiB, "
        "less below 1GiB of memory, and up to 4GiB on large machines.",
        "32MiB", "4GiB"},
       set_bytes_or_auto<&s::memory_budget_bytes, 32ull << 20, 1ull << 40>},
      {{"disk-reserve", "bytes", "0 to 1TiB", "256MiB", "Free disk space below which writes are refused.",
        "0", "1GiB"},
       set_bytes<&s::disk_reserve_bytes, 0, 1ull << 40>},
      // The defaults of these four depend on the machine, so simulated nodes draw other values.
      {{"cpus", "count", "0 to 256", "0",
        "The CPUs for which the node sizes its threads; 0 is those that it may use, by its affinity and its "
        "cgroup's quota.",
        "1", "16"},
       set_count<&s::cpus, 0, 256>},
      {{"workers", "count", "0 to 256", "0", "Threads that run actors; 0 is one per CPU.", "1", "8"},
       set_count<&s::workers, 0, 256>},
      {{"network-threads", "count", "0 to 64", "0", "Threads that serve connections; 0 is one per two CPUs.",
        "1", "4"},
       set_count<&s::network_threads, 0, 64>},
      {{"io-threads", "count", "1 to 64, or auto", "auto",
        "Threads that read from the disk. auto: one per two CPUs, from 4 to 32.", "1", "16"},
       set_io_threads},
      // -- connections ---
      {{"connections-max", "count", "8 to 1000000", "10000",
        "Connections of one listener; further ones are refused.", "24", "1000000"},
       set_count<&s::connections_max, 8, 1'000'000>},
      {{"connections-per-address-max", "count", "1 to 1000000", "2000",
        "Connections of one listener from one address.", "8", "1000000"},
       set_count<&s::connections_per_address_max, 1, 1'000'000>},
      {{"slow-reader-deadline", "duration", "100ms to 1d", "30s",
        "Time after which a client that does not read its responses is disconnected; a Kafka client only "
        "while unread responses use too much memory.",
        "2s", "1h"},
       set_duration<&s::slow_reader_deadline, 100, day_ms>},
      {{"idle-deadline", "duration", "1s to 365d", "10m",
        "Time after which an idle Kafka connection is closed.", "1s", "1d"},
       set_duration<&s::idle_deadline, second_ms, 365 * day_ms>},
      // -- partitions ---
      {{"partition-queue-max", "bytes", "1KiB to 16GiB", "64MiB",
        "Bytes of one partition that may wait for the disk; further ones are refused.", "1KiB", "1GiB"},
       set_bytes<&s::partition_queue_bytes_max, 1 << 10, 16ull << 30>},
      {{"parked-fetches-max", "count", "1 to 1000000", "10000",
        "Fetches that may wait for new records of one partition; further ones are answered at once.", "1",
        "1000000"},
       set_count<&s::parked_fetches_max, 1, 1'000'000>},
      {{"replica-lag-max", "duration", "1s to 1h", "10s",
        "Time after which a replica that is behind its leader leaves the in-sync set, so that no write waits "
        "for it.",
        "1s", "1m"},
       set_duration<&s::replica_lag_max, second_ms, 60 * minute_ms>},
      {{"node-lost-after", "duration", "5s to 365d", "10m",
        "Time after which a node that is down counts as lost, and its replicas are recreated on other nodes.",
        "5s", "365d"},
       set_duration<&s::node_lost_after, 5 * second_ms, 365 * day_ms>},
      {{"leader-return-delay", "duration", "0s to 1h", "10s",
        "Time that a node must be up after a failure before it gets its leaderships back. It should cover "
        "the clients' longest reconnect backoff.",
        "0s", "20s"},
       set_duration<&s::leader_return_delay, 0, 60 * minute_ms>},
      {{"balance", "switch", "or counts", "on",
        "Whether this node, as the controller, spreads replicas and leaders evenly, and also their traffic "
        "and "
        "sizes. counts: only their numbers. Set it alike on all nodes, as the next three."},
       set_balance},
      {{"balance-wait", "duration", "3s to 1d", "5m",
        "Time for which a node is a fifth above the mean load before partitions move. Nodes report their "
        "load 30 times as often, and what has moved stays 12 times as long.",
        "2m", "1d"},
       set_duration<&s::balance_wait, 3 * second_ms, day_ms>},
      {{"balance-traffic-min", "bytes", "1 to 1TiB", "10MiB",
        "Bytes a second, in and out, by which a node must exceed the mean before partitions move.", "1",
        "1TiB"},
       set_byte_rate<&s::balance_traffic_min, 1, 1ull << 40>},
      {{"balance-size-min", "bytes", "1 to 1TiB", "1GiB",
        "Bytes on disk by which a node must exceed the mean share of a disk before replicas move.", "1",
        "1TiB"},
       set_bytes<&s::balance_size_min, 1, 1ull << 40>},
      // -- logs ---
      {{"upkeep-interval", "duration", "10ms to 1d", "30s",
        "How often retention runs, idle files are closed and free disk space is checked.", "200ms", "60s"},
       set_duration<&s::upkeep_interval, 10, day_ms>},
      {{"opens-in-parallel", "count", "1 to 1000", "8", "Logs that are recovered in parallel at startup.",
        "1", "100"},
       set_count<&s::opens_in_parallel, 1, 1000>},
      {{"scrub-interval", "duration", "1s to 365d", "24h",
        "How often every log is read in the background to find damage; objects in the bucket, 30 times less "
        "often.",
        "5m", "365d"},
       set_duration<&s::scrub_interval, second_ms, 365 * day_ms>},
      {{"scrub-rate", "bytes", "64KiB to 1TiB", "32MiB",
        "Bytes a second that the background scrub reads at most.", "64KiB", "1TiB"},
       set_byte_rate<&s::scrub_bytes_per_second, 64ull << 10, 1ull << 40>},
      {{"journal-from-logs", "count", "1 to 1000000", "1",
        "When at least this many logs have new records, one journal is synced instead of each log.", "1",
        "1000000"},
       set_count<&s::journal_from_logs, 1, 1'000'000>},
      {{"journal-max", "bytes", "16KiB to 1TiB", "256MiB",
        "Size of the journal above which it waits until its logs are synced.", "16KiB", "16GiB"},
       set_bytes<&s::journal_bytes_max, 16ull << 10, 1ull << 40>},
      {{"async-journal", "switch", "", "on",
        "Whether small commits write only the journal, and their segments up to 1 s later. Only on ext4 "
        "and XFS.",
        "off", "on"},
       set_switch<&s::async_journal>},
      {{"always-check-space", "switch", "", "off",
        "Whether every small commit asks for the free space. Otherwise some pass after another program has "
        "filled the disk.",
        "on", "off"},
       set_switch<&s::always_check_space>},
      {{"commit-overlap", "bytes", "1 to 1TiB", "256KiB",
        "Size from which the next commit is written while the one before is synced.", "1", "1TiB"},
       set_bytes<&s::commit_overlap_bytes, 1, 1ull << 40>},
      {{"page-cache", "bytes", "0 to 1TiB, or auto", "auto",
        "Records that stay in the kernel's page cache; older ones are read from the disk. auto: half the "
        "memory of the machine or cgroup. 0: the kernel decides.",
        "1", "1TiB"},
       set_bytes_or_auto<&s::page_cache_bytes, 0, 1ull << 40>},
      {{"cold-read-share", "count", "1 to 100", "100",
        "Percent of the time in which consumers that read from disk may do so while the node writes.", "1",
        "100"},
       set_count<&s::cold_read_percent, 1, 100>},
      {{"index-interval", "bytes", "512 to 1GiB", "64KiB", "Bytes of a log between two entries of its index.",
        "512", "1GiB"},
       set_bytes<&s::index_interval_bytes, 512, 1ull << 30>},
      {{"producer-snapshot-interval", "bytes", "1KiB to 1GiB", "64KiB",
        "Bytes of a log that startup may have to read to restore its idempotent producers, beside the last "
        "five seconds of a busy log.",
        "1KiB", "1GiB"},
       set_bytes<&s::producer_snapshot_bytes, 1 << 10, 1ull << 30>},
      {{"metadata-snapshot-interval", "bytes", "4KiB to 1GiB", "4MiB",
        "Bytes of the metadata log that startup may have to read; a snapshot replaces older records.", "4KiB",
        "1GiB"},
       set_bytes<&s::metadata_snapshot_bytes, 4 << 10, 1ull << 30>},
      {{"cut-metadata-log", "switch", "", "on",
        "Whether records of the metadata log are removed from the disk when two snapshots replace them.",
        "off", "on"},
       set_switch<&s::cut_metadata_log>},
      {{"producers-max", "count", "8 to 1000000", "10000",
        "Idempotent producers that a partition remembers; beyond that it forgets those that have been idle "
        "for 15 minutes. When 100,000 have written in that time, or an eighth more than this if that is "
        "higher, new ones wait.",
        "8", "1000000"},
       set_count<&s::producers_max, 8, 1'000'000>},
      // Shorter than a client repeats, it would forget what it must still know.
      {{"producer-expiry", "duration", "3m to 3650d", "1d",
        "Time after which an idle idempotent producer is forgotten.", "3m", "3650d"},
       set_duration<&s::producer_expiry, 3 * minute_ms, 3650 * day_ms>},
      // -- the bucket ---
      {{"bucket", "s3://bucket/prefix or path",
        "with optional "
        "?endpoint=url&region=name&addressing=host&ca=path&encryption=kind&kms-key=id&lifecycle=none",
        "",
        "Object storage to which committed records are copied, so that old ones can leave the disks. Set it "
        "alike on all nodes."},
       set_bucket},
      {{"bucket-credentials", "path", "", "",
        "A file in the form of AWS's credentials, read again when it changes; it counts before AWS's "
        "variables and files."},
       set_text<&s::bucket_credentials>},
      {{"bucket-credentials-from", "word", "variables, profile, web-identity, container or aws", "",
        "Where the bucket's credentials come from; by default aws, the source that AWS's tools would "
        "take."},
       set_bucket_provider},
      {{"bucket-profile", "name", "", "",
        "The profile with the bucket's credentials: in the file of bucket-credentials, or else in AWS's own "
        "files."},
       set_text<&s::bucket_profile>},
      {{"bucket-interval", "duration", "100ms to 1d", "10m",
        "Time after which a partition's new records are copied to the bucket, even if they are few.", "200ms",
        "10m"},
       set_duration<&s::bucket_interval, 100, day_ms>},
      {{"bucket-memory", "bytes", "16MiB to 1TiB", "128MiB",
        "Memory for the bucket: half for uploads, half for records that are read from it.", "16MiB", "1GiB"},
       set_bytes<&s::bucket_memory_bytes, 16ull << 20, 1ull << 40>},
  };
  return table;
}

const row* find(std::string_view name) {
  for (auto& r : rows())
    if (r.info.name == name) return &r;
  return nullptr;
}

std::string near(std::string_view word) {
  std::vector<std::string_view> names;
  for (auto& r : rows())
    names.push_back(r.info.name);
  return nearest(word, names);
}

error unknown_key(std::string_view source, std::string_view key) {
  auto guess = near(key);
  return {ec::invalid_argument,
          std::string{source} + ": unknown setting " + pessoa::quoted(key)
              + (guess.empty() ? "; 'pessoa start --help' lists them all" : "; did you mean " + guess + "?")};
}

// Variables of the command line and of `dev run`, which a node may see and need not know.
bool belongs_to_others(std::string_view name) {
  for (auto known : {"PESSOA_BOOTSTRAP", "PESSOA_PROFILE", "PESSOA_HTTP", "PESSOA_CONFIG", "PESSOA_OUTPUT",
                     "PESSOA_SECRET", "PESSOA_CLIENT_SETTINGS", "PESSOA_DEV", "PESSOA_SUPERVISED"})
    if (name == known) return true;
  return false;
}

// Kubernetes gives each pod such variables for every service of its namespace: a service `pessoa-listen` makes
// PESSOA_LISTEN_PORT=tcp://..., PESSOA_LISTEN_PORT_80_TCP_ADDR and PESSOA_LISTEN_SERVICE_HOST, among others.
bool is_service_link(std::string_view name, std::string_view value) {
  const auto has = [](std::string_view text, std::string_view part) {
    return text.find(part) != std::string_view::npos;
  };
  return name.ends_with("_SERVICE_HOST") || name.ends_with("_SERVICE_PORT") || has(name, "_PORT_")
         || (name.ends_with("_PORT") && has(value, "://"));
}

result<void> apply(loaded_settings& loaded, const row& r, std::string_view value, const std::string& source) {
  if (auto done = r.apply(loaded.settings, value); !done) {
    // A bucket's address may have a credential in it by mistake.
    if (r.info.name == "bucket") return error{ec::invalid_argument, source + ": " + done.error().message};
    std::string range = r.info.range.empty() ? std::string{} : " " + std::string{r.info.range};
    return error{ec::invalid_argument, source + " " + pessoa::quoted(value) + ": " + done.error().message
                                           + " (expected: " + std::string{r.info.type}
                                           + (range.empty() ? "" : "," + range) + ")"};
  }
  loaded.origin[std::string{r.info.name}] = source;
  loaded.given[std::string{r.info.name}] = value;
  return {};
}

result<void> apply_environment(loaded_settings& loaded,
                               const std::map<std::string, std::string>& environment) {
  constexpr std::string_view prefix = "PESSOA_";
  for (auto& variable : environment) {
    auto& name = variable.first;
    if (!name.starts_with(prefix) || belongs_to_others(name)) continue;
    std::string key = name.substr(prefix.size());
    for (auto& c : key)
      c = c == '_' ? '-' : static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    const auto r =
        std::ranges::find(rows(), name, [](const row& each) { return environment_name(each.info.name); });
    if (r != rows().end()) {
      PESSOA_CHECK(apply(loaded, *r, variable.second, name));
      continue;
    }
    // Short names resemble something by chance; only a likely slip of the fingers stops the node.
    auto guess = key.size() >= 5 && !is_service_link(name, variable.second) ? near(key) : std::string{};
    if (!guess.empty())
      return error{ec::invalid_argument, "environment: unknown setting " + pessoa::quoted(name)
                                             + "; did you mean " + environment_name(guess) + "?"};
    loaded.warnings.push_back("the environment variable " + pessoa::quoted(name)
                              + " is not a node setting; ignored");
  }
  return {};
}

result<void> apply_file(loaded_settings& loaded, const std::string& path) {
  const auto text = read_text_file(path);
  if (!text) return error{ec::invalid_argument, "the configuration file: " + text.error().message};
  PESSOA_TRY(auto entries, parse_settings_file(*text, path));
  for (auto& entry : entries) {
    auto* r = find(entry.first);
    if (r == nullptr) return unknown_key(path, entry.first);
    PESSOA_CHECK(apply(loaded, *r, entry.second, path + ": " + entry.first));
  }
  return {};
}

// Among Kafka's names the finest unit wins, as it does there.
result<void> choose_default_retention(loaded_settings& loaded) {
  for (const auto* name : {"log.retention.ms", "log.retention.minutes", "log.retention.hours"}) {
    if (!loaded.given.contains(name)) continue;
    if (loaded.given.contains("default-retention"))
      return {ec::invalid_argument,
              std::string{"both default-retention and "} + name + " are set: give one of them"};
    return find(name)->apply(loaded.settings, loaded.given.at(name));
  }
  return {};
}

result<void> check_security(const node_settings& given) {
  if (!given.secret.empty() && !given.secret_file.empty())
    return {ec::invalid_argument, "both PESSOA_SECRET and secret-file are set: give one of them"};
  if (given.tls_certificate.empty() != given.tls_key.empty())
    return {ec::invalid_argument, "tls-cert and tls-key go together: set both"};
  if (given.oauth_keys.empty() != given.oauth_issuer.empty()
      || given.oauth_keys.empty() != given.oauth_audience.empty())
    return {ec::invalid_argument, "oauth-jwks, oauth-issuer and oauth-audience go together: set all three"};
  if (given.is_secured()) return {};
  if (!given.oauth_keys.empty() || (!given.audit_log.empty() && given.audit_log != "off"))
    return {ec::invalid_argument, "oauth-jwks and audit-log need the cluster's secret: set secret-file"};
  if (!given.tls_certificate.empty() || !given.tls_client_authorities.empty())
    return {ec::invalid_argument, "TLS needs the cluster's secret: set secret-file"};
  for (const auto& listener : given.kafka_listeners)
    if (listener.security > listener_protocol::plaintext)
      return {ec::invalid_argument, "kafka-listeners " + pessoa::quoted(listener.name)
                                        + ": without secret-file only PLAINTEXT is supported"};
  return {};
}

result<void> check_bucket_login(const node_settings& given) {
  if (given.bucket_provider.empty() || given.bucket_provider == "profile"
      || (given.bucket_credentials.empty() && given.bucket_profile.empty()))
    return {};
  return {ec::invalid_argument, "bucket-credentials-from is " + given.bucket_provider
                                    + ", so leave out bucket-credentials and bucket-profile"};
}

result<void> check_bucket_directory(const node_settings& given) {
  if (given.bucket.empty() || is_s3_address(given.bucket) || given.data.empty()) return {};
  const auto resolved = [](const std::string& path) {
    std::error_code trouble;
    const auto whole = std::filesystem::absolute(path, trouble);
    const auto real = std::filesystem::weakly_canonical(whole, trouble);
    return ((trouble ? whole.lexically_normal() : real) / "").string();
  };
  const auto bucket = resolved(given.bucket), data = resolved(given.data);
  if (!bucket.starts_with(data) && !data.starts_with(bucket)) return {};
  return {ec::invalid_argument,
          "the bucket and the data directory lie within one another: give the bucket a directory "
          "of its own, which all nodes share"};
}

} // namespace

const std::vector<setting_info>& setting_table() {
  static const std::vector<setting_info> table = [] {
    std::vector<setting_info> out;
    for (auto& r : rows())
      out.push_back(r.info);
    return out;
  }();
  return table;
}

std::string environment_name(std::string_view setting) {
  std::string name = "PESSOA_";
  for (char c : setting)
    name.push_back(c == '-' || c == '.' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c));
  return name;
}

result<loaded_settings> load_settings(const settings_sources& sources) {
  loaded_settings loaded;
  for (auto& r : rows())
    loaded.origin[std::string{r.info.name}] = "default";
  // The weakest first, so that each next one replaces what it says.
  std::optional<std::string> file = sources.config_file;
  if (auto found = sources.environment.find("PESSOA_CONFIG"); !file && found != sources.environment.end())
    file = found->second;
  if (file) PESSOA_CHECK(apply_file(loaded, *file));
  PESSOA_CHECK(apply_environment(loaded, sources.environment));
  for (auto& flag : sources.flags) {
    auto* r = find(flag.first);
    if (r == nullptr) return unknown_key("flags", flag.first);
    PESSOA_CHECK(apply(loaded, *r, flag.second, "--" + flag.first));
  }
  auto& out = loaded.settings;
  if (auto found = sources.environment.find("PESSOA_SECRET"); found != sources.environment.end()) {
    if (found->second.empty())
      return error{ec::invalid_argument,
                   "PESSOA_SECRET is empty: give the secret, or unset the variable for an open cluster"};
    out.secret = found->second;
  }
  if (loaded.given.contains("secret-file") && out.secret_file.empty())
    return error{ec::invalid_argument,
                 "secret-file is empty: name a file, or leave the setting out for an open cluster"};
  if (out.rejoin && out.join.empty())
    return {ec::invalid_argument, "rejoin needs join: name the peer addresses of other nodes"};
  PESSOA_CHECK(choose_default_retention(loaded));
  PESSOA_CHECK(check_security(out));
  PESSOA_CHECK(check_bucket_directory(out));
  PESSOA_CHECK(check_bucket_login(out));
  for (const auto& [name, value] : {std::pair{"bucket-credentials", out.bucket_credentials},
                                    std::pair{"bucket-credentials-from", out.bucket_provider},
                                    std::pair{"bucket-profile", out.bucket_profile}})
    if (!value.empty() && !is_s3_address(out.bucket))
      loaded.warnings.push_back(std::string{name} + " is ignored, because bucket is no address with s3://");
  // No error, since a node of an earlier release may have its records there.
  if (const auto why = why_no_local_path(out.data))
    loaded.warnings.push_back("data " + *why + ", so it is taken as a path below the working directory");
  auto by_default = [&](const char* name) { return loaded.origin[name] == "default"; };
  if (by_default("listen")) out.listen.host = out.host;
  if (by_default("peer-listen")) out.peer_listen.host = out.host;
  if (by_default("kafka-listen")) out.kafka_listen->host = out.host;
  if (by_default("http-listen")) out.http_listen->host = out.host;
  // Several single-node clusters on one machine should start without --peer-listen, as no other node connects to them.
  out.peer_port_may_differ = by_default("peer-listen");
  out.peer_address_chosen = out.peer_listen.port != 0
                            && !(by_default("peer-listen") && by_default("peer-advertise")
                                 && by_default("host") && by_default("advertise"));
  // A file is checked as for a start: what is said about it must hold at the next one.
  if (out.data.empty() && (file || !sources.without_data))
    return error{ec::invalid_argument, "no data directory: --data DIR says where the node keeps its records"};
  return loaded;
}

} // namespace pessoa::node
