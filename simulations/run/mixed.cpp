#include "simulations/run/mixed.hpp"

#include "schema/base/crc32c.hpp"
#include "simulations/world/streams.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

class mixed_draws {
public:
  explicit mixed_draws(uint64_t seed) : seed_(seed) {}

  [[nodiscard]] int32_t number(const std::string& name, int32_t least, int32_t most) const {
    const auto salt = "mixed/" + name;
    seeded_random random{seed_ ^ (uint64_t{crc32c(as_bytes(salt))} << 32)};
    return static_cast<int32_t>(between(random, least, most));
  }
  [[nodiscard]] bool has(const std::string& name, int32_t percent) const {
    return number(name, 0, 99) < percent;
  }
  // From 1 to `most` in `percent` of the seeds, and else 0.
  [[nodiscard]] int32_t count(const std::string& name, int32_t percent, int32_t most = 1) const {
    return has(name, percent) ? number(name + "/count", 1, most) : 0;
  }

private:
  uint64_t seed_;
};

void mix_cluster(const mixed_draws& draws, scenario& into) {
  constexpr int32_t sizes[] = {1, 3, 3, 3, 3, 4, 4, 4, 4, 5};
  into.nodes = sizes[draws.number("nodes", 0, static_cast<int32_t>(std::size(sizes)) - 1)];
  into.seconds = 24;
  into.topics = draws.number("topics", 1, 2);
  into.partitions = draws.number("partitions", 1, 2);
  if (into.nodes >= 3) into.operators = draws.count("operators", 40);
  if (into.nodes < 4) return;
  into.leaving = draws.count("leaving", 30);
  into.joining = draws.count("joining", 20);
}

void mix_sites(const mixed_draws& draws, scenario& into) {
  if (into.nodes < 3 || !draws.has("racks", 65)) return;
  auto& racks = into.sites.racks = {"east", "west", "north"};
  if (draws.has("two_racks", 20)) racks.pop_back();
  constexpr int32_t round_trips_ms[] = {0, 0, 0, 5, 20, 80, 80, 80, 150, 250};
  const auto chosen = draws.number("round_trip", 0, static_cast<int32_t>(std::size(round_trips_ms)) - 1);
  into.sites.round_trip = round_trips_ms[chosen] * millisecond;
  // The tiny timeouts of clients are shorter than a few such round trips.
  if (into.sites.round_trip > 20 * millisecond) into.draw_clients = false;
  if (draws.has("leader-rack", 40)) into.node["leader-rack"] = "east";
  if (draws.has("leader.rack", 25)) into.topic["leader.rack"] = "west";
}

void mix_workload(const mixed_draws& draws, scenario& into) {
  into.writers = into.readers = 1;
  into.plain_writers = draws.count("plain_writers", 20);
  into.kafka_writers = draws.count("kafka_writers", 40, 2);
  into.kafka_short_writers = draws.count("kafka_short_writers", 25, 2);
  into.kafka_readers = draws.count("kafka_readers", 30);
  into.hostile = draws.count("hostile", 10);
  into.compacted_topics = draws.count("compacted_topics", 30);
  into.stream_workers = draws.count("stream_workers", 15, 2);
  into.table_workers = draws.count("table_application", 7, 2);
  into.connect_workers = draws.count("connect_workers", 15, 2);
  into.queue_workers = draws.count("queue_workers", 33, 2);
  into.key_clients = 2 * draws.count("key_clients", 20);
  into.lease_clients = 3 * draws.count("lease_clients", 10);
  into.timed_workers = draws.count("timed_workers", 15);
  into.mirrors = draws.count("mirrors", 20);
  if (draws.has("transactions", 60)) {
    into.transactors = draws.count("transactors", 60);
    into.kafka_old_transactors = draws.count("kafka_old_transactors", 60, 4);
    into.kafka_transactors = draws.count("kafka_transactors", 60, 2);
    into.backups = draws.count("backups", 25);
  }
  if (draws.has("groups", 40)) {
    into.group_members = draws.count("group_members", 50, 2);
    into.group_kafka_members = draws.count("group_kafka_members", 50, 2);
    into.group_newer_members = draws.count("group_newer_members", 40);
    into.group_static_members = draws.count("group_static_members", 20);
    into.group_watchers = draws.count("group_watchers", 30);
  }
  into.removers = draws.count("removers", 40);
  into.churning_topics = draws.count("churning_topics", 25);
  into.administrators = into.removers + into.churning_topics > 0 ? 1 : 0;
}

// Kills, full disks and lost answers are the most frequent, because most recovery code runs after them.
int32_t mixed_percent(const std::string& kind) {
  if (kind == "bucket_careless" || kind == "bucket_unseen") return 25; // each also kills a node
  if (kind == "kill" || strikes_bucket(kind)) return 60;
  constexpr std::string_view frequent[] = {"below_reserve", "last_byte", "replica_damage",
                                           "client_cut",    "pause",     "site_cut"};
  return std::ranges::count(frequent, std::string_view{kind}) > 0 ? 25 : 12;
}

void mix_faults(const mixed_draws& draws, scenario& into) {
  into.all_faults = false;
  for (const auto& kind : mixed_fault_kinds())
    if (draws.has(kind, mixed_percent(kind)) && (into.has_bucket() || !strikes_bucket(kind)))
      into.faults.push_back({kind, 100});
  into.final_crash = true;
  into.expect.recovery_within = 150 * second;
}

void mix_settings(const mixed_draws& draws, scenario& into) {
  // The checkers of balancing and repair have time limits that extreme node settings would exceed.
  into.draw_node = draws.has("draw_node", 30) && into.operators + into.leaving == 0 && !into.loses_copies();
  into.draw_topics = draws.has("draw_topics", 30);
  into.draw_clients = draws.has("draw_clients", 40);
  into.node = {{"connections-max", "1000"}, // the clients of one seed together exceed its tiny value
               {"offsets-partitions", "2"},       {"offsets-retention", "7d"}, {"producers-max", "10000"},
               {"transaction-timeout-max", "1h"}, {"upkeep-interval", "200ms"}};
  // Readers must catch up in time, which one record for each poll or one batch for each fetch does not allow.
  if (into.group_members + into.kafka_short_writers > 0) {
    into.client["max.poll.records"] = "500";
    into.client["fetch.max.bytes"] = into.client["max.partition.fetch.bytes"] = "1048576";
  }
  if (draws.has("small_segments", 60)) into.topic["segment.bytes"] = "16384";
  if (into.loses_copies()) into.node["scrub-interval"] = "5s";
  // A node that is lost for good must not be the only one in sync.
  if (into.loses_copies() || into.leaving > 0) into.topic["min.insync.replicas"] = "2";
}

// The settings with which records reach the bucket and leave the disks within seconds, unless the scenario has others.
void mix_bucket_settings(const mixed_draws& draws, scenario& into) {
  constexpr const char* intervals[] = {"200ms", "200ms", "500ms", "1s"};
  into.node.emplace("bucket-interval", intervals[draws.number("bucket-interval", 0, 3)]);
  into.node.emplace("upkeep-interval", "200ms"); // the permit takes ten of them
  into.topic.emplace("segment.bytes", "16384");
  into.topic.emplace("remote.storage.enable", "true");
  if (into.topic.contains("local.retention.ms") || into.topic.contains("local.retention.bytes")) return;
  constexpr std::pair<const char*, const char*> limits[] = {{"local.retention.ms", "1"},
                                                            {"local.retention.ms", "2000"},
                                                            {"local.retention.bytes", "1"},
                                                            {"local.retention.bytes", "20000"}};
  into.topic.emplace(limits[draws.number("local.retention", 0, 3)]);
}

void mix_bucket(const mixed_draws& draws, scenario& into) {
  if (into.bucket_percent == 100) return;
  into.bucket_percent = draws.has("bucket", static_cast<int32_t>(into.bucket_percent)) ? 100 : 0;
  if (into.has_bucket()) into.time_searchers = std::max(into.time_searchers, 1);
}

scenario mixed_scenario(const std::string& name, uint64_t seed) {
  const mixed_draws draws{seed};
  scenario out;
  out.name = name;
  out.title = "seed " + std::to_string(seed) + " of a mixed scenario";
  out.bucket_percent = 30;
  mix_bucket(draws, out);
  mix_cluster(draws, out);
  mix_workload(draws, out);
  mix_faults(draws, out);
  mix_settings(draws, out);
  mix_sites(draws, out);
  return out;
}

} // namespace

const std::vector<std::string>& mixed_fault_kinds() {
  static const auto kinds = [] {
    // These may take the last intact copy of a record. replica_damage and directory_goes_back stand for them.
    constexpr std::string_view left_out[] = {
        "rot", "rot_on_read", "lost_write", "misdirected_write", "majority_goes_back", "journal_removed"};
    std::vector<std::string> out;
    for (const auto& kind : fault_kinds())
      if (std::ranges::count(left_out, std::string_view{kind.name}) == 0) out.emplace_back(kind.name);
    return out;
  }();
  return kinds;
}

scenario concrete_scenario(const scenario& what, uint64_t seed) {
  const mixed_draws draws{seed};
  auto out = what.mixed ? mixed_scenario(what.name, seed) : what;
  mix_bucket(draws, out);
  if (out.has_bucket()) mix_bucket_settings(draws, out);
  return out;
}

} // namespace pessoa::sim
