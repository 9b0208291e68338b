// The calls with which `pessoa backup` and `pessoa restore` move batches as the log holds them. Not installed.
//
// All block, and are repeated through failovers up to "default.api.timeout.ms". Errors: those of pessoa/admin.hpp, and
// not_found if the topic was deleted and created again since `topic` was read.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/consumer.hpp"
#include "schema/base/bytes.hpp"

namespace pessoa::client {

class backup_access {
public:
  explicit backup_access(cluster on) : cluster_(std::move(on)) {}

  // By partition.
  result<std::vector<offset_range>> ranges(const topic_info& topic) const;
  // Whole committed batches from the one that has `from`: about `bytes_max`, and at least one. Requires: `from` is below a
  // high watermark that ranges() has returned. Error also: offset_out_of_range.
  result<std::vector<uint8_t>> read(const topic_info& topic, int32_t partition, int64_t from,
                                    uint32_t bytes_max) const;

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
