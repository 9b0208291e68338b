// A leader's side of its archiver: tells it of the log, reads the log for it, and hands it the requests for evicted records.
#pragma once

#include "actors/archive/archiver_messages.hpp"
#include "actors/environment.hpp"
#include "actors/log_loan.hpp"

namespace pessoa::actors {

class archiver_link {
public:
  struct eviction {
    offset before;
    timestamp max_time;
  };

  // Spawns the archiver. `rules`, `config` and `log` are the leader's own, and outlive this.
  archiver_link(caf::scheduled_actor& parent, const leader_actor& leader, replica_actor replica,
                environment& env, const protocol::partition_leader& rules, const topic_config& config,
                const log_loan& log);

  [[nodiscard]] const archiver_actor& actor() const { return archiver_; }

  // Tells the archiver of changes that it has to know of.
  void update();
  // Also without any: time has passed, or the settings are new.
  void tell();
  // Returns true if the log was used. `lineage` includes this epoch.
  bool serve(archive_request& request, const std::vector<protocol::epoch_begin>& lineage);
  // All records so far are to leave the disks. Returns true if the active segment is to be closed first.
  bool make_room();

  // Where the head ends; nullopt until the bucket has been listed.
  [[nodiscard]] std::optional<offset> uploaded_end() const { return uploaded_end_; }
  [[nodiscard]] bool may_have_uploaded() const {
    return !uploaded_end_ || *uploaded_end_ > rules_.log_start();
  }
  // Objects outlast the log start, until the next one has published it and the archiver has deleted them.
  [[nodiscard]] bool may_keep_records() const { return may_keep_records_; }
  // The starts that the archiver has found.
  [[nodiscard]] offset wanted_log_start() const { return std::min(wanted_log_start_, rules_.last_stable()); }
  // An eviction lapses with its check; the archiver then checks again.
  [[nodiscard]] bool has_eviction() const;
  // Requires: has_eviction(). If it fails, retry_eviction() makes it due again.
  eviction take_eviction();
  void retry_eviction();

private:
  [[nodiscard]] protocol::log_bounds bounds() const;
  [[nodiscard]] log_changed view() const;
  void read_block(archive_request::read_block request);
  void measure(archive_request::measure request) const;
  bool compare(archive_request::compare request, const std::vector<protocol::epoch_begin>& lineage);

  replica_actor replica_;
  environment& env_;
  const protocol::partition_leader& rules_;
  const topic_config& config_;
  const log_loan& log_;
  offset room_end_{0};
  log_changed told_;
  archiver_actor archiver_;
  std::optional<offset> uploaded_end_;
  offset offered_end_{0}; // of all reads for uploads
  offset wanted_log_start_{0};
  eviction eviction_{offset{0}, no_timestamp};
  instant eviction_checked_at_{};
  bool eviction_due_ = false;
  bool may_keep_records_ = true;
};

// Whether the bucket may have records of the partition above its log start. They are never compacted, and come back when
// they are evicted or restored, so the tombstones behind them have to stay. `link` is null if there is none yet, or no bucket.
[[nodiscard]] bool may_be_in_bucket(const environment& env, const topic_config& config,
                                    const archiver_link* link);

} // namespace pessoa::actors
