#include "client/core/client_config.hpp"

#include "client/core/default_port.hpp"
#include "schema/base/text.hpp"
#include "schema/base/units.hpp"
#include "schema/batch/compression.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <charconv>
#include <limits>

namespace pessoa::client {

namespace {

enum class kind { text, ms, bytes, count, boolean, choice };

struct row {
  setting_info info;
  kind type;
  int64_t low = 0;
  int64_t high = 0;
  std::vector<std::string_view> choices{}; // a choice "a=b" is understood as b
  std::string_view tiny{}, huge{};         // what simulated clients draw it from; empty: they do not
};

constexpr int64_t ms_max = 7ll * 24 * 3600 * 1000;
constexpr int64_t bytes_max = 1ll << 40;
// The largest batch in a request.
constexpr auto batch_limit = static_cast<int64_t>(message_bytes_max);

const std::vector<row>& table() {
  static const std::vector<row> rows = {
      // -- cluster ---
      {{"bootstrap.servers", "text", "", "cluster",
        "HOST:PORT[,HOST:PORT...] of the nodes to bootstrap from; the default port is 18880."},
       kind::text},
      {{"client.id", "text", "", "cluster", "A name for this client in the node's log."}, kind::text},
      {{"cluster.id", "text", "", "cluster",
        "The id the cluster must have; empty accepts the first that answers."},
       kind::text},
      {{"socket.connection.setup.timeout.ms", "ms", "10000", "cluster",
        "How long connecting and logging in to one address may take."},
       kind::ms,
       1,
       ms_max,
       {},
       "200",
       "60000"},
      {{"bootstrap.wait.ms", "ms", "0", "cluster", "How long connect() retries when no address answers."},
       kind::ms,
       0,
       ms_max},
      {{"request.timeout.ms", "ms", "30000", "cluster",
        "How long one request may go unanswered before its connection is closed."},
       kind::ms,
       1,
       ms_max,
       {},
       "500",
       "60000"},
      {{"default.api.timeout.ms", "ms", "60000", "cluster",
        "How long a call of cluster, admin or consumer may take, retries included."},
       kind::ms,
       1,
       ms_max,
       {},
       "20000",
       "120000"},
      {{"retry.backoff.ms", "ms", "100", "cluster",
        "The backoff before the first retry; it doubles each time, give or take a fifth."},
       kind::ms,
       0,
       ms_max,
       {},
       "0",
       "1000"},
      {{"retry.backoff.max.ms", "ms", "1000", "cluster", "The longest backoff between retries."},
       kind::ms,
       0,
       ms_max,
       {},
       "100",
       "5000"},
      {{"metadata.max.age.ms", "ms", "300000", "cluster", "Metadata is refreshed after this time."},
       kind::ms,
       1,
       ms_max,
       {},
       "500",
       "86400000"},
      {{"security.protocol", "one of plaintext, ssl, sasl_ssl", "plaintext", "cluster",
        "ssl logs in with a certificate, sasl_ssl with a password; neither falls back to plain text."},
       kind::choice,
       0,
       0,
       {"plaintext", "ssl", "sasl_ssl", "PLAINTEXT=plaintext", "SSL=ssl", "SASL_SSL=sasl_ssl"}},
      {{"sasl.mechanism", "one of SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, OAUTHBEARER", "SCRAM-SHA-256",
        "cluster", "How the user is proved."},
       kind::choice,
       0,
       0,
       {"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}},
      {{"sasl.username", "text", "", "cluster", "The user's name."}, kind::text},
      {{"sasl.password", "text", "", "cluster", "The user's password."}, kind::text},
      {{"sasl.oauthbearer.token.file", "text", "", "cluster",
        "A file with the token for OAUTHBEARER, which is read for each connection."},
       kind::text},
      {{"ssl.ca.location", "text", "", "cluster",
        "A PEM file with the authorities to trust; empty trusts the system's."},
       kind::text},
      {{"ssl.ca.pem", "text", "", "cluster", "The same as text, in which \\n may stand for a line break."},
       kind::text},
      {{"ssl.certificate.location", "text", "", "cluster",
        "A PEM file with this client's certificate chain."},
       kind::text},
      {{"ssl.key.location", "text", "", "cluster", "A PEM file with its private key."}, kind::text},
      {{"cluster.secret.file", "text", "", "cluster",
        "A file with the cluster's secret: TLS and every right, without other settings."},
       kind::text},
      {{"cluster.secret", "text", "", "cluster", "The same as text."}, kind::text},
      // -- producer ---
      {{"acks", "one of all, 1, 0", "all", "producer",
        "When a record counts as stored: synced on the in-sync replicas (with 1 and leader.acks.enable, on "
        "the leader), or without "
        "acknowledgement."},
       kind::choice,
       0,
       0,
       {"all", "1", "0", "-1=all"}},
      {{"enable.idempotence", "bool", "true", "producer",
        "Stored at most once and in order, however often it is retried; needs acks=all."},
       kind::boolean},
      {{"partitioner", "one of auto, murmur2, crc32, fnv1a", "auto", "producer",
        "The hash that gives a key its partition; auto is the one that a compacted topic's keys fit, and "
        "otherwise murmur2."},
       kind::choice,
       0,
       0,
       {"auto", "murmur2", "crc32", "fnv1a", "murmur2_random=murmur2", "consistent=crc32",
        "consistent_random=crc32", "fnv1a_random=fnv1a"}},
      {{"linger.ms", "ms", "0", "producer",
        "How long a batch waits to fill; 0 sends at once if its node has answered the last request, "
        "else with that answer or after 15 ms."},
       kind::ms,
       0,
       ms_max,
       {},
       "5",
       "500"},
      {{"batch.size", "bytes", "65536", "producer",
        "A batch this large does not linger; it grows beyond only while it cannot be sent yet."},
       kind::bytes,
       1,
       batch_limit,
       {},
       "1",
       "1048576"},
      {{"max.request.size", "bytes", "1048576", "producer",
        "The largest batch; the topic's max.message.bytes holds too."},
       kind::bytes,
       1024,
       batch_limit,
       {},
       "4096",
       "7340032"},
      {{"buffer.memory", "bytes", "33554432", "producer",
        "Memory for queued and in-flight records; beyond it send() blocks."},
       kind::bytes,
       1024,
       bytes_max,
       {},
       "16384",
       "1073741824"},
      {{"max.block.ms", "ms", "60000", "producer",
        "How long send() blocks for buffer space and for metadata."},
       kind::ms,
       0,
       ms_max,
       {},
       "1000",
       "120000"},
      {{"max.in.flight.requests.per.connection", "int", "5", "producer",
        "Batches of one partition in flight at once."},
       kind::count,
       1,
       5,
       {},
       "1",
       "5"},
      {{"compression.type", "one of none, gzip, snappy, lz4, zstd", "none", "producer",
        "How a batch is compressed."},
       kind::choice,
       0,
       0,
       {"none", "gzip", "snappy", "lz4", "zstd"}},
      {{"compression.level", "int", "0", "producer",
        "The codec's level, clamped to its range (gzip 1 to 9, lz4 to 12, zstd to 22; snappy has none); 0 is "
        "its own default."},
       kind::count,
       0,
       22,
       {},
       "1",
       "22"},
      {{"delivery.timeout.ms", "ms", "120000", "producer",
        "Time within which every record is stored or has failed."},
       kind::ms,
       1,
       ms_max,
       {},
       "5000",
       "130000"},
      {{"transactional.id", "text", "", "producer",
        "Makes the producer transactional. The name outlives its process: a new producer with the same name "
        "fences this one."},
       kind::text},
      {{"transaction.timeout.ms", "ms", "60000", "producer",
        "The cluster aborts a transaction that is open for longer."},
       kind::ms,
       1,
       ms_max,
       {},
       "3000",
       "60000"},
      // -- consumer ---
      {{"isolation.level", "one of read_committed, read_uncommitted", "read_committed", "consumer",
        "read_committed waits for open transactions, and leaves out aborted ones."},
       kind::choice,
       0,
       0,
       {"read_committed", "read_uncommitted"}},
      {{"fetch.min.bytes", "bytes", "1", "consumer",
        "A fetch is answered when this many bytes are available ..."},
       kind::bytes,
       0,
       static_cast<int64_t>(fetch_bytes_max),
       {},
       "0",
       "65536"},
      {{"fetch.max.wait.ms", "ms", "500", "consumer", "... or after this time."},
       kind::ms,
       0,
       600'000,
       {},
       "50",
       "5000"},
      {{"max.partition.fetch.bytes", "bytes", "1048576", "consumer",
        "How much one fetch of a partition brings at most; a larger batch comes whole."},
       kind::bytes,
       1,
       static_cast<int64_t>(fetch_bytes_max),
       {},
       "1",
       "4194304"},
      {{"fetch.max.bytes", "bytes", "33554432", "consumer",
        "How much is fetched ahead of poll(), all partitions together."},
       kind::bytes,
       1,
       bytes_max,
       {},
       "1",
       "1073741824"},
      {{"max.poll.records", "int", "500", "consumer", "How many records one poll() returns at most."},
       kind::count,
       1,
       std::numeric_limits<int32_t>::max(),
       {},
       "1",
       "100000"},
      {{"auto.offset.reset", "one of strict, earliest, latest, none", "strict", "consumer",
        "Where to read without a position, or if it is out of range. strict begins at the oldest record and "
        "fails in the second case; none fails in both."},
       kind::choice,
       0,
       0,
       {"strict", "earliest", "latest", "none", "start=earliest", "beginning=earliest", "end=latest"}},
      {{"group.id", "text", "", "consumer",
        "The group whose members share the topics that they subscribe to."},
       kind::text},
      {{"group.instance.id", "text", "", "consumer",
        "A name for this member that outlives its process: a new member with the same name replaces it."},
       kind::text},
      {{"client.rack", "text", "", "consumer",
        "Where this consumer runs. It reads from a replica in this rack, and a group gives it partitions "
        "that have one where that keeps the assignment balanced."},
       kind::text},
      {{"enable.auto.commit", "bool", "true", "consumer",
        "Commits processed records automatically; otherwise only commit() does."},
       kind::boolean},
      {{"auto.commit.interval.ms", "ms", "1000", "consumer", "The interval of automatic commits."},
       kind::ms,
       0,
       ms_max,
       {},
       "0",
       "60000"},
      {{"session.timeout.ms", "ms", "3000", "consumer",
        "How long a member may be gone before others take over its partitions."},
       kind::ms,
       1000,
       1'800'000,
       {},
       "1000",
       "60000"},
      {{"max.poll.interval.ms", "ms", "300000", "consumer",
        "How long a member may take between two polls before others take over."},
       kind::ms,
       1000,
       86'400'000,
       {},
       "1000",
       "3600000"},
  };
  return rows;
}

const row* find(std::string_view key) {
  auto& rows = table();
  auto at = std::find_if(rows.begin(), rows.end(), [&](const row& r) { return r.info.name == key; });
  return at == rows.end() ? nullptr : &*at;
}

error bad_value(const row& r, std::string_view value, const std::string& wanted) {
  return {ec::invalid_config,
          std::string{r.info.name} + " is " + pessoa::quoted(value) + ", must be " + wanted};
}

error unknown_key(std::string_view key) {
  std::vector<std::string_view> names;
  for (auto& r : table())
    names.push_back(r.info.name);
  error e{ec::invalid_config, "there is no setting " + pessoa::quoted(key)};
  auto near = nearest(key, names);
  e.hint =
      near.empty() ? "docs/reference/client-settings.md lists the settings" : "did you mean '" + near + "'?";
  return e;
}

result<std::string> check_number(const row& r, std::string_view value) {
  auto refusal =
      bad_value(r, value, "a number from " + std::to_string(r.low) + " to " + std::to_string(r.high));
  int64_t number = 0;
  if (r.type != kind::count && has_unit(value)) {
    const auto scaled = r.type == kind::ms ? parse_milliseconds(value) : parse_size(value);
    // In the message, because tools that read a file of settings pass on no hint.
    refusal.message +=
        "; " + pessoa::quoted(value) + " is " + (scaled ? std::to_string(*scaled) : scaled.error().message);
    if (!scaled) return refusal;
    number = *scaled;
  } else {
    const auto read = std::from_chars(value.data(), value.data() + value.size(), number);
    if (read.ec != std::errc{} || read.ptr != value.data() + value.size()) return refusal;
  }
  if (number < r.low || number > r.high) return refusal;
  return std::to_string(number);
}

result<std::string> check(const row& r, std::string_view value) {
  switch (r.type) {
  case kind::text:
    if (value.size() > 65'536)
      return bad_value(
          r, r.info.name == "sasl.password" || r.info.name == "cluster.secret" ? "..." : value.substr(0, 40),
          "at most 65536 bytes long");
    if (r.info.name == "client.id" && value.size() > 249)
      return bad_value(r, value, "at most 249 bytes long");
    return std::string{value};
  case kind::boolean:
    if (auto word = lower_case(value); word == "true" || word == "false") return word;
    return bad_value(r, value, "true or false");
  case kind::choice:
    for (auto choice : r.choices) {
      auto split = choice.find('=');
      if (choice.substr(0, split) != value) continue;
      return std::string{split == std::string_view::npos ? choice : choice.substr(split + 1)};
    }
    return bad_value(r, value, std::string{r.info.type});
  case kind::ms:
  case kind::bytes:
  case kind::count:
    return check_number(r, value);
  }
  return std::string{value};
}

// Typed reading of a checked value.
class reader {
public:
  explicit reader(const settings& from) : from_(from) {}
  [[nodiscard]] std::string text(std::string_view key) const { return from_.get(key).value(); }
  [[nodiscard]] int64_t number(std::string_view key) const { return std::stoll(text(key)); }
  [[nodiscard]] size_t bytes(std::string_view key) const { return static_cast<size_t>(number(key)); }
  [[nodiscard]] duration ms(std::string_view key) const { return std::chrono::milliseconds{number(key)}; }

private:
  const settings& from_;
};

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    auto comma = text.find(',');
    auto part = text.substr(0, comma);
    while (!part.empty() && part.front() == ' ')
      part.remove_prefix(1);
    while (!part.empty() && part.back() == ' ')
      part.remove_suffix(1);
    if (!part.empty()) parts.emplace_back(part);
    text = comma == std::string_view::npos ? std::string_view{} : text.substr(comma + 1);
  }
  return parts;
}

} // namespace

std::vector<setting_ends> settings_to_draw() {
  std::vector<setting_ends> out;
  for (auto& r : table())
    if (!r.tiny.empty()) out.push_back({r.info.name, r.tiny, r.info.default_value, r.huge});
  return out;
}

result<std::string> check_setting(std::string_view key, std::string_view value) {
  auto* r = find(key);
  if (!r) return unknown_key(key);
  return check(*r, value);
}

result<void> settings::set(std::string_view key, std::string_view value) {
  PESSOA_TRY(auto checked, check_setting(key, value));
  changed_.insert_or_assign(std::string{key}, std::move(checked));
  return {};
}

result<void> settings::set_all(const std::map<std::string, std::string>& entries) {
  for (auto& entry : entries)
    PESSOA_CHECK(set(entry.first, entry.second));
  return {};
}

result<std::string> settings::get(std::string_view key) const {
  auto* r = find(key);
  if (!r) return unknown_key(key);
  auto at = changed_.find(std::string{key});
  return at == changed_.end() ? std::string{r->info.default_value} : at->second;
}

const std::vector<setting_info>& settings::known() {
  static const std::vector<setting_info> infos = [] {
    std::vector<setting_info> all;
    for (auto& r : table())
      all.push_back(r.info);
    return all;
  }();
  return infos;
}

result<client_config> client_config::from(const settings& settings) {
  reader in{settings};
  client_config c;
  for (const auto& address : split_list(in.text("bootstrap.servers")))
    c.bootstrap.push_back(with_default_port(address));
  if (c.bootstrap.empty())
    return {ec::invalid_config, "bootstrap.servers is empty: name at least one node as HOST:PORT"};
  c.client_id = in.text("client.id");
  c.cluster = in.text("cluster.id");
  c.connect_timeout = in.ms("socket.connection.setup.timeout.ms");
  c.bootstrap_wait = in.ms("bootstrap.wait.ms");
  c.request_timeout = in.ms("request.timeout.ms");
  c.api_timeout = in.ms("default.api.timeout.ms");
  c.backoff = in.ms("retry.backoff.ms");
  c.backoff_max = std::max(c.backoff, in.ms("retry.backoff.max.ms"));
  c.metadata_max_age = in.ms("metadata.max.age.ms");

  auto acks = in.text("acks");
  c.acks = acks == "all" ? ack_level::all : acks == "1" ? ack_level::leader : ack_level::none;
  c.idempotent = in.text("enable.idempotence") == "true";
  if (c.idempotent && c.acks != ack_level::all) {
    if (settings.changed().count("enable.idempotence") != 0)
      return {ec::invalid_config, "enable.idempotence needs acks=all, but acks is " + acks};
    c.idempotent = false; // only the default: an explicit acks disables it, as in Kafka's client
  }
  c.partitioner = partitioner_named(in.text("partitioner"));
  c.linger = in.ms("linger.ms");
  c.request_bytes_max = in.bytes("max.request.size");
  c.batch_bytes = std::min(in.bytes("batch.size"), c.request_bytes_max);
  c.buffer_bytes = in.bytes("buffer.memory");
  c.in_flight_max = in.bytes("max.in.flight.requests.per.connection");
  PESSOA_TRY(c.codec, compression_named(in.text("compression.type")));
  c.compression_level = static_cast<int>(in.number("compression.level"));
  c.delivery_timeout = in.ms("delivery.timeout.ms");
  c.block_max = in.ms("max.block.ms");
  c.transactional_id = in.text("transactional.id");
  c.transaction_timeout = in.ms("transaction.timeout.ms");
  if (!c.transactional_id.empty() && !c.idempotent)
    return {ec::invalid_config, "transactional.id needs acks=all and enable.idempotence"};

  c.read_committed = in.text("isolation.level") == "read_committed";
  c.fetch_bytes_min = in.bytes("fetch.min.bytes");
  c.fetch_wait = in.ms("fetch.max.wait.ms");
  c.partition_fetch_bytes_max = in.bytes("max.partition.fetch.bytes");
  c.fetch_ahead_bytes_max = in.bytes("fetch.max.bytes");
  c.poll_records_max = in.bytes("max.poll.records");
  auto reset = in.text("auto.offset.reset");
  c.reset = reset == "strict"     ? offset_reset::strict
            : reset == "earliest" ? offset_reset::start
            : reset == "latest"   ? offset_reset::end
                                  : offset_reset::none;
  c.group = in.text("group.id");
  c.group_instance = in.text("group.instance.id");
  c.rack = in.text("client.rack");
  c.auto_commit = in.text("enable.auto.commit") == "true";
  c.commit_interval = in.ms("auto.commit.interval.ms");
  c.session = in.ms("session.timeout.ms");
  c.poll_interval_max = in.ms("max.poll.interval.ms");
  return c;
}

} // namespace pessoa::client
