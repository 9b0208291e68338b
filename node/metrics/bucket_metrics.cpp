#include "node/metrics/bucket_metrics.hpp"

#include "api/bucket_lacks.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

using actors::archive_report;

double longest_wait_for_upload(const actors::environment& env) {
  const auto now = env.time->now();
  auto since = now;
  for (const auto& [key, report] : env.bucket->reports())
    since = std::min(since, report.waiting_since.value_or(now));
  return std::chrono::duration<double>(now - since).count();
}

double longest_wait_of_offsets(const actors::environment& env) {
  int64_t ms = 0;
  for (const auto& lack : api::unsaved_at_node(*env.bucket, *env.routes->load(), env.self, env.time->now()))
    ms = std::max(ms, lack.waiting_ms);
  return static_cast<double>(ms) / 1000;
}

double damaged_partitions(const actors::node_bucket& bucket) {
  return static_cast<double>(
      std::ranges::count_if(bucket.reports(), [](const auto& each) { return each.second.damage.has_value(); })
      + std::ranges::count_if(bucket.kept(), [](const auto& each) { return each.second.is_damage; }));
}

} // namespace

metric_handles bucket_metrics(metrics_registry& registry, const actors::environment& env) {
  using state = archive_report::state;
  const auto& bucket = *env.bucket;
  auto out = counter_metrics(registry, bucket.counters());
  const auto gauge = [&](const char* name, const char* help, std::function<double()> read) {
    out.push_back(registry.gauge(name, help, {}, std::move(read)));
  };
  const auto sum = [&](const char* name, const char* help,
                       std::function<uint64_t(const archive_report&)> part,
                       const metric_labels& labels = {}) {
    out.push_back(registry.gauge(name, help, labels, [&bucket, part = std::move(part)] {
      uint64_t total = 0;
      for (const auto& [key, report] : bucket.reports())
        total += part(report);
      return static_cast<double>(total);
    }));
  };
  for (const auto what :
       {state::listing, state::current, state::waiting, state::uploading, state::local_only,
        state::rehearsing, state::unconfirmed, state::no_permit, state::failing, state::stuck})
    sum("pessoa_bucket_partitions", "Partitions that this node leads, by their state in `pessoa bucket`.",
        [what](const archive_report& report) { return report.what == what ? 1 : 0; },
        {{"state", api::name_of(what)}});
  gauge("pessoa_bucket_damaged_partitions",
        "Partitions in which this node has met a missing or damaged object.",
        [&bucket] { return damaged_partitions(bucket); });
  gauge("pessoa_bucket_kept_partitions",
        "Partitions whose evicted records this node keeps as a follower, because its check of their objects "
        "fails.",
        [&bucket] { return static_cast<double>(bucket.kept().size()); });
  sum("pessoa_bucket_stored_bytes", "Bytes in the bucket, of the partitions that this node leads.",
      &archive_report::bucket_bytes);
  sum("pessoa_bucket_objects", "Objects in the bucket, of the partitions that this node leads.",
      &archive_report::objects);
  sum("pessoa_bucket_evicted_records",
      "Records that only the bucket has, of the partitions that this node leads; counted by offsets.",
      [](const archive_report& report) {
        return std::max<int64_t>(report.local_start - report.log_start, 0);
      });
  sum("pessoa_bucket_waiting_bytes",
      "Bytes that are not uploaded yet, of the partitions that this node leads.",
      &archive_report::waiting_bytes);
  gauge("pessoa_bucket_waiting_seconds", "Longest time for which records have waited for their upload.",
        [&env] { return longest_wait_for_upload(env); });
  gauge("pessoa_bucket_interval_seconds", "The setting `--bucket-interval`.",
        [&bucket] { return std::chrono::duration<double>(bucket.settings().interval).count(); });
  gauge("pessoa_bucket_memory_bytes", "Memory in use for uploads and downloads.",
        [&bucket] { return static_cast<double>(bucket.memory_in_use()); });
  gauge("pessoa_bucket_memory_limit_bytes", "The setting `--bucket-memory`.",
        [&bucket] { return static_cast<double>(bucket.settings().memory_bytes); });
  gauge("pessoa_bucket_offsets_waiting_seconds",
        "Longest time for which offsets of groups have waited to be saved.",
        [&env] { return longest_wait_of_offsets(env); });
  gauge("pessoa_bucket_ready",
        "1 if this node can use the bucket, finds no copy of its cluster there, and no expiry is announced.",
        [&bucket] {
          using node_state = actors::bucket_status::state;
          const auto status = bucket.status();
          return status && status->expiry.empty()
                         && (status->what == node_state::ready || status->what == node_state::rehearsing)
                     ? 1.0
                     : 0.0;
        });
  gauge("pessoa_bucket_may_evict", "1 if this node may evict records.",
        [&bucket] { return bucket.may_evict() ? 1.0 : 0.0; });
  gauge("pessoa_bucket_rehearsal", "1 if the cluster rehearses a restore, and only reads the archive.",
        [&bucket] { return bucket.access().rehearses ? 1.0 : 0.0; });
  gauge("pessoa_bucket_permit", "1 if this node may delete objects.",
        [&bucket] { return bucket.access().has_permit ? 1.0 : 0.0; });
  return out;
}

} // namespace pessoa::node
