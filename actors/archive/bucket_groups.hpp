// Saves the committed offsets of the groups that this node coordinates, one object for each partition of the offsets topic.
// Between two writes, and without the permit, it finds out whether the bucket still has them. New offsets wait for the
// records that were written before them (protocol/archive/offset_gate.hpp).
#pragma once

#include "actors/archive/bucket_catalogs.hpp"
#include "actors/archive/stored_groups.hpp"
#include "actors/archive/upload_survey.hpp"

#include <map>
#include <set>

namespace pessoa::actors {

// For one epoch of one coordinator.
class group_saver {
public:
  group_saver(const bucket_context& context, const catalog_keeper& catalogs, upload_survey& survey,
              partition_id partition, const partition_route& route);

  void advance();
  [[nodiscard]] leader_epoch epoch() const { return epoch_; }
  // The bucket is known to have an object with offsets.
  [[nodiscard]] bool has_stored_offsets() const;
  [[nodiscard]] std::optional<error> problem() const;
  // The offsets have waited too long for uploads.
  [[nodiscard]] std::optional<error> delay() const;

private:
  void apply_rewinds();
  [[nodiscard]] duration waiting_pause() const;
  void read_page(std::string from);
  void on_page(result<protocol::group_answer> answer);
  void on_read(protocol::saved_groups content);
  void decide(protocol::saved_groups content);
  void await_uploads(protocol::saved_groups content, uint32_t checksum);
  void save_passed(uint32_t newest_checksum);
  void read_stored(protocol::saved_groups content, size_t size);
  void seed_gate(stored_groups stored);
  void compare(uint32_t checksum);
  void note_stored(uint32_t checksum);
  void write(protocol::saved_groups content, uint32_t checksum);
  void end(const result<void>& outcome);

  const bucket_context* context_;
  const catalog_keeper* catalogs_;
  upload_survey* survey_;
  protocol::offset_gate gate_;
  stored_groups_reader reader_;
  bucket_callbacks callbacks_;
  partition_id partition_;
  std::string key_;
  leader_epoch epoch_;
  std::shared_ptr<const coordinator_handle> coordinator_;
  bucket_attempts attempts_;
  instant due_{}, check_due_{}, rewind_due_{};
  std::vector<protocol::saved_offset> pages_;
  std::optional<uint32_t> saved_checksum_; // of the offsets alone
  std::vector<uint8_t> saved_header_;

  bool only_compares_ = false; // this round
  instant read_at_{}, compare_due_{};
  uint64_t read_changes_ = 0;               // of the coordinator, before this round
  std::optional<uint32_t> stored_checksum_; // of the offsets in the bucket, whoever has written them
  bool differs_ = false;                    // known, so only a write can end it
  bool is_seeded_ = false;                  // the gate knows what the bucket had at first
  bool has_moved_groups_ = false;           // that only other objects have, until the first write
  bool is_rewound_ = false;                 // the bucket has offsets that the gate has taken back
};

class group_savers {
public:
  group_savers(const bucket_context& context, const catalog_keeper& catalogs)
      : context_(&context), catalogs_(&catalogs), survey_(context) {}

  void advance();
  [[nodiscard]] std::set<partition_id> with_stored_offsets() const;
  [[nodiscard]] std::optional<error> problem() const;
  [[nodiscard]] std::optional<error> delay() const;

private:
  const bucket_context* context_;
  const catalog_keeper* catalogs_;
  upload_survey survey_;
  std::map<partition_id, group_saver> savers_;
};

} // namespace pessoa::actors
