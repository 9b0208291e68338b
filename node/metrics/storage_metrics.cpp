#include "node/metrics/storage_metrics.hpp"

#include "node/node_view.hpp"
#include "persistence/log/page_cache.hpp"

namespace pessoa::node {

namespace {

// Bucket i of the service counts what took less than 2^i microseconds. The sum is not kept there; the middle of each
// bucket stands for what is in it.
metric_histogram from_micros(const std::vector<uint64_t>& buckets) {
  metric_histogram out;
  for (size_t i = 0; i < buckets.size(); ++i) {
    out.count += buckets[i];
    double bound = static_cast<double>(uint64_t{1} << i) / 1e6;
    out.sum += static_cast<double>(buckets[i]) * bound * 0.75;
    out.cumulative.emplace_back(bound, out.count);
  }
  return out;
}

} // namespace

metric_handles storage_metrics(metrics_registry& registry, const actors::environment& env) {
  auto* commits = env.commits;
  using counters = persistence::commit_counters;
  auto count = [&](const char* name, const char* help, uint64_t counters::*field, metric_labels labels = {}) {
    return registry.counter(name, help, labels,
                            [commits, field] { return static_cast<double>(commits->counters().*field); });
  };
  auto space = [&](const char* name, const char* help, uint64_t persistence::space_info::*field) {
    // The last measured value: a disk that hangs must not block this page.
    return registry.gauge(name, help, {}, [commits, field] {
      auto found = commits->space();
      return found ? static_cast<double>((*found).*field) : -1.0;
    });
  };
  return {
      count("pessoa_storage_commit_rounds_total", "Group commits: each is one wait for the disk.",
            &counters::rounds),
      count("pessoa_storage_commits_total", "Commits of one log each.", &counters::requests),
      count("pessoa_storage_committed_bytes_total", "Bytes of frames committed.", &counters::bytes),
      count("pessoa_storage_syncs_total", "Syncs that acknowledgements waited for.", &counters::segment_syncs,
            {{"file", "segment"}}),
      count("pessoa_storage_syncs_total", "Syncs that acknowledgements waited for.", &counters::journal_syncs,
            {{"file", "journal"}}),
      count("pessoa_storage_async_rounds_total", "Group commits whose journal was written with io_uring.",
            &counters::async_rounds),
      count("pessoa_storage_journal_bytes_total", "Bytes written to the journal.", &counters::journal_bytes),
      count("pessoa_storage_refused_total", "Commits refused because the disk is full.",
            &counters::refused_disk_full),
      count("pessoa_io_errors_total", "Commits that failed.", &counters::failures),
      registry.gauge("pessoa_queue_bytes", "Bytes currently in the queue.", {{"queue", "commit"}},
                     [commits] { return static_cast<double>(commits->counters().queued_bytes); }),
      registry.histogram("pessoa_storage_fsync_seconds", "How long syncs took.", {},
                         [commits] { return from_micros(commits->counters().sync_micros_histogram); }),
      registry.histogram("pessoa_storage_append_seconds", "How long writes to the page cache took.", {},
                         [commits] { return from_micros(commits->counters().write_micros_histogram); }),
      space("pessoa_storage_disk_free_bytes", "Free space below the data directory.",
            &persistence::space_info::free_bytes),
      space("pessoa_storage_disk_total_bytes", "Size of the data directory's file system.",
            &persistence::space_info::total_bytes),
      registry.gauge("pessoa_storage_disk_full_in_seconds",
                     "When the growth of the topics will have filled the disk; -1 if that is not foreseen.",
                     {}, [&env] { return env.disk_full_in_seconds.load(); }),
      registry.gauge("pessoa_storage_disk_alert", "1 while writes are refused because the disk is full.", {},
                     [commits] { return commits->refusing() ? 1.0 : 0.0; }),
      registry.gauge(
          "pessoa_storage_oldest_write_seconds", "Age of the oldest write that the disk has not finished.",
          {}, [commits] { return std::chrono::duration<double>(commits->condition().oldest_write).count(); }),
      registry.gauge("pessoa_storage_journal_off",
                     "1 if the journal has failed, and stays off until a restart.", {},
                     [commits] { return commits->condition().journal_off ? 1.0 : 0.0; }),
      registry.gauge("pessoa_partition_replicas_damaged",
                     "Replicas that are served with a damaged batch, because no other is in sync.", {},
                     [&env] { return static_cast<double>(env.damage.all().size()); }),
  };
}

metric_handles page_cache_metrics(metrics_registry& registry, const persistence::page_cache* cache) {
  using usage = persistence::page_cache::usage;
  auto value = [cache](uint64_t usage::*field) {
    return [cache, field] {
      return cache != nullptr ? static_cast<double>(cache->current_usage().*field) : 0.0;
    };
  };
  return {
      registry.gauge("pessoa_storage_page_cache_bytes",
                     "Bytes of segments that count against `--page-cache`.", {}, value(&usage::cached_bytes)),
      registry.counter("pessoa_storage_page_cache_missed_bytes_total",
                       "Bytes read from the part of a log that is older than its cached end.", {},
                       value(&usage::cold_read_bytes)),
  };
}

metric_handles recovery_metrics(metrics_registry& registry, const recovery_figures& figures) {
  auto seconds = std::chrono::duration<double>(figures.took).count();
  return {
      registry.gauge("pessoa_storage_recovery_seconds", "Duration of the recovery at startup.", {},
                     [seconds] { return seconds; }),
      registry.counter("pessoa_storage_recovery_bytes_read_total", "Bytes read by the recovery at startup.",
                       {}, [bytes = figures.bytes_read] { return static_cast<double>(bytes); }),
  };
}

metric_handles health_metrics(metrics_registry& registry, const actors::environment& env) {
  auto of = [&](const char* name, const char* help, uint32_t api::health_verdict::*field) {
    return registry.gauge(name, help, {}, [&env, field] {
      return static_cast<double>(api::judge_health(view_of(env)).*field);
    });
  };
  return {
      registry.gauge("pessoa_cluster_healthy",
                     "1 if `pessoa cluster health` at this node finds nothing wrong.", {},
                     [&env] { return api::judge_health(view_of(env)).reasons.empty() ? 1.0 : 0.0; }),
      registry.gauge("pessoa_cluster_has_controller",
                     "1 if this node knows the controller and reaches a majority of the voters.", {},
                     [&env] { return api::live_controller(view_of(env)) != node_id{-1} ? 1.0 : 0.0; }),
      registry.gauge("pessoa_transactions_oldest_open_seconds",
                     "Age of the oldest open transaction in the partitions that this node leads.", {},
                     [&env] {
                       const auto open = env.open_transactions.oldest();
                       return open.empty()
                                  ? 0.0
                                  : std::max(0.0, static_cast<double>(env.time->wall() - open.front().since)
                                                      / 1000);
                     }),
      of("pessoa_cluster_nodes_down", "Nodes that are down and still have replicas or a vote.",
         &api::health_verdict::needed_nodes_down),
      of("pessoa_cluster_partitions_leaderless", "Partitions without a leader.",
         &api::health_verdict::leaderless),
      of("pessoa_cluster_partitions_under_replicated",
         "Partitions with fewer in-sync replicas than replicas.", &api::health_verdict::under_replicated),
      of("pessoa_cluster_partitions_under_min_isr",
         "Partitions that have a leader, but refuse writes with `acks=all` for lack of in-sync replicas.",
         &api::health_verdict::under_min_isr),
      registry.gauge(
          "pessoa_cluster_permissive", "1 if the cluster has a secret and still serves anonymous clients.",
          {}, [&env] { return env.routes->load()->access->mode == security_mode::permissive ? 1.0 : 0.0; }),
  };
}

} // namespace pessoa::node
