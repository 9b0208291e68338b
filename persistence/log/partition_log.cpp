#include "persistence/log/partition_log.hpp"

#include "persistence/log/segmented_log.hpp"

#include <algorithm>

namespace pessoa::persistence {

log_settings log_settings::with(const topic_config& config) const {
  auto s = *this;
  s.segment_bytes = config.segment_bytes;
  // Only closed segments are compacted.
  s.segment_ms =
      config.compacts() ? std::min(config.segment_ms, config.erasure_step_ms()) : config.segment_ms;
  s.segment_jitter_ms = config.segment_jitter_ms;
  s.retention_ms = config.removes() ? config.retention_ms : -1;
  s.retention_bytes = config.removes() ? config.retention_bytes : -1;
  s.flush_messages = config.syncs_later() ? config.flush_messages : 1;
  s.may_use_reserve = may_use_reserve || config.may_use_reserve;
  s.flush_ms = config.syncs_later() ? config.flush_ms : 0;
  // Single records are read from all over the log.
  if (config.is_indexed()) {
    s.index_interval_bytes = std::min<int64_t>(s.index_interval_bytes, 8 << 10);
    s.open_sealed_max = 8;
  }
  return s;
}

result<std::unique_ptr<partition_log>> partition_log::open(storage_env& env, std::string directory,
                                                           partition_key key, log_settings settings,
                                                           bool clean_stop, journal_frames journal,
                                                           recovery_report& report) {
  report = {};
  auto log = std::make_unique<segmented_log>(log_directory{env, std::move(directory), key}, settings);
  PESSOA_CHECK(log->open(clean_stop, journal, report));
  return std::unique_ptr<partition_log>{std::move(log)};
}

partition_log::~partition_log() = default;

// -- defaults for a log without files ---

compaction_backlog partition_log::backlog(offset, timestamp) const { return {}; }

result<std::unique_ptr<log_rewrite>> partition_log::rewrite(offset) {
  return error{ec::invalid_argument, "this log cannot be compacted"};
}

result<void> partition_log::begin_evicted(offset, const producer_table&, const evicted_records&) {
  return error{ec::invalid_argument, "this log cannot have evicted records"};
}

result<uint64_t> partition_log::evict_before(offset, timestamp) {
  return error{ec::invalid_argument, "this log cannot have evicted records"};
}

result<uint64_t> partition_log::bytes_from(offset from) const {
  PESSOA_TRY(const auto extent, measure(from, log_end()));
  return extent.bytes_left;
}

result<void> partition_log::note_compacted(offset) { return {}; }

result<void> partition_log::verify(verify_cursor&, uint64_t, const batch_visitor&) const {
  return error{ec::invalid_argument, "this log has no files to verify"};
}

} // namespace pessoa::persistence
