// Tells the node what keeps one replica from compacting: for a request that waits, and for health once the replica is overdue.
#pragma once

#include "actors/environment.hpp"
#include "schema/records/compaction_progress.hpp"

#include <optional>
#include <string>

namespace pessoa::actors {

struct compaction_obstacle {
  enum class cause : uint8_t {
    none,
    behind,
    uncommitted,
    transaction,
    young,
    backup,
    floors,
    queue,
    cut,
    failure
  };
  cause why = cause::none;
  std::string detail = {}; // the offset of the transaction, the queue, the owner, or the error
};

class erasure_report {
public:
  erasure_report(const environment& env, const partition_key& key) : env_(env), key_(key) {}
  ~erasure_report() { note_in_time(); }
  erasure_report(const erasure_report&) = delete;
  erasure_report& operator=(const erasure_report&) = delete;

  // Only a leader knows.
  void note_bucket(bool may_have_records) { is_in_bucket_ = may_have_records; }
  [[nodiscard]] bool is_in_bucket() const { return is_in_bucket_; }
  void note_pending(int64_t request, const compaction_obstacle& obstacle) const;
  void note_done(int64_t request, offset tombstones_end) const;

  void note_overdue(const compaction_obstacle& obstacle);
  void note_in_time();

private:
  [[nodiscard]] std::string topic_name() const;
  [[nodiscard]] remnant describe(const compaction_obstacle& obstacle, const std::string& predicate) const;
  [[nodiscard]] std::optional<remnant> describe_bucket() const;

  const environment& env_;
  partition_key key_;
  bool is_in_bucket_ = false;
  std::optional<instant> overdue_since_;
};

} // namespace pessoa::actors
