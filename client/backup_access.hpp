// The calls with which `pessoa backup` and `pessoa restore` move batches as the log holds them. Not installed.
//
// All block, and are repeated through failovers up to "default.api.timeout.ms". Errors: those of pessoa/admin.hpp, and
// not_found if the topic was deleted and created again since `topic` was read.
#pragma once

#include "client/backup/cut_contents.hpp"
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

class backup_hold;

// Holds compaction and DeleteRecords in all topics until they are released, or until this ends.
class held_cluster {
public:
  // Error also: denied; then the cluster makes no cut for this caller.
  static result<std::unique_ptr<held_cluster>> begin(const cluster& on);
  held_cluster(cluster on, std::shared_ptr<backup_hold> hold)
      : cluster_(std::move(on)), hold_(std::move(hold)) {}
  held_cluster(const held_cluster&) = delete;
  held_cluster& operator=(const held_cluster&) = delete;
  ~held_cluster();

  // As client/backup/cut_taking.hpp. `selected` is called on the cluster's thread.
  result<cluster_cut> take_cut(const std::function<bool(const std::string& name)>& selected,
                               std::chrono::milliseconds timeout) const;
  void release(const topic_info& topic) const;
  // As far as the renewals have shown. It does not block.
  [[nodiscard]] bool is_lost() const;
  // Error also: not_found, if the hold has not lasted since the cut.
  result<void> confirm() const;

private:
  cluster cluster_;
  std::shared_ptr<backup_hold> hold_;
};

class backup_access {
public:
  explicit backup_access(cluster on) : cluster_(std::move(on)) {}

  // In the order of `partitions`, whose leaders are asked in parallel.
  result<std::vector<int64_t>> offsets(const std::vector<partition_ref>& partitions, log_bound bound) const;
  // Whole batches from the one that has `from`: about `bytes_max`, and at least one. `open`: of a cut. Requires: `from` is
  // below the end of that cut, or else below a last stable offset. Error also: offset_out_of_range.
  result<committed_batches> read(const topic_info& topic, int32_t partition, int64_t from, uint32_t bytes_max,
                                 const std::vector<aborted_range>& open = {}) const;

  // The users with their verifiers, and the rules. Error also: denied.
  result<access_changed> export_access() const;

  // Admin.beginRestore, restoreBatches and finishRestore of client.capnp.
  result<topic_info> begin_restore(const new_topic& topic, uint64_t source,
                                   const std::vector<topic_origin>& origins) const;
  result<void> restore_batches(const topic_info& topic, int32_t partition, bytes batches) const;
  result<void> finish_restore(const topic_info& topic) const;
  // admin::seek_group(), with the metadata of the offsets.
  result<void> restore_group(const std::string& group, const std::vector<group_offset>& offsets) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client
