// The calls with which `pessoa backup` and `pessoa restore` move batches as the log holds them. Not installed.
//
// All block, and are repeated through failovers up to "default.api.timeout.ms". Errors: those of pessoa/admin.hpp, and
// not_found if the topic was deleted and created again since `topic` was read.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/consumer.hpp"
#include "schema/access/access_records.hpp"
#include "schema/base/bytes.hpp"

namespace pessoa::client {

struct partition_ref {
  const topic_info* topic = nullptr;
  int32_t index = 0;
};

enum class log_bound : uint8_t { start, last_stable, high_watermark };

struct committed_batches {
  std::vector<uint8_t> data; // markers and aborted batches are gaps
  bool compacted = false;    // the log itself lacks records in this range
};

class backup_access {
public:
  explicit backup_access(cluster on) : cluster_(std::move(on)) {}

  // In the order of `partitions`, whose leaders are asked in parallel.
  result<std::vector<int64_t>> offsets(const std::vector<partition_ref>& partitions, log_bound bound) const;
  // Whole batches from the one that has `from`: about `bytes_max`, and at least one. Requires: `from` is below a last stable
  // offset that offsets() has returned. Error also: offset_out_of_range.
  result<committed_batches> read(const topic_info& topic, int32_t partition, int64_t from,
                                 uint32_t bytes_max) const;

  // The users with their verifiers, and the rules. Errors also: denied, unsupported_version.
  result<access_changed> export_access() const;

  // Admin.beginRestore, restoreBatches and finishRestore of client.capnp.
  result<topic_info> begin_restore(const new_topic& topic, uint64_t source) const;
  result<void> restore_batches(const topic_info& topic, int32_t partition, bytes batches) const;
  result<void> finish_restore(const topic_info& topic) const;
  // admin::seek_group(), with the metadata of the offsets.
  result<void> restore_group(const std::string& group, const std::vector<group_offset>& offsets) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client
