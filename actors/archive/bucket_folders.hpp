// Surveys the folders of the bucket. On the controller's node it removes those of deleted topics, the archive that a restore has
// left, and offsets of groups that no coordinator overwrites.
#pragma once

#include "actors/archive/bucket_catalogs.hpp"
#include "actors/archive/bucket_status.hpp"
#include "protocol/archive/bucket_listing.hpp"

#include <map>

namespace pessoa::actors {

class folder_keeper {
public:
  folder_keeper(const bucket_context& context, const catalog_keeper& catalogs)
      : context_(&context), catalogs_(&catalogs), callbacks_(context) {}

  void advance();
  // Answered after a survey that begins later.
  void survey_now(responder_ptr<bool> reply) { waiting_.push_back(std::move(reply)); }

  [[nodiscard]] const stray_folders& strays() const { return strays_; }
  [[nodiscard]] std::optional<error> problem() const;

private:
  struct removal {
    instant due;
    bool is_repeated = false; // once more afterwards, for the uploads that were running
  };

  void follow_deletions();
  [[nodiscard]] bool was_deleted(const topic_id& topic) const;
  void survey();
  void on_surveyed(const std::vector<protocol::folder_id>& topics,
                   const std::vector<protocol::folder_id>& archives);
  void end_survey(const result<void>& outcome);
  void remove_next();
  void remove_topic(const topic_id& topic);
  void check_former(const archive_id& former);
  void remove_former(const archive_id& former, const std::vector<protocol::folder_id>& topics);
  void remove_surplus_groups(size_t partitions);
  void end_removal(const result<void>& outcome, bool& due);

  const bucket_context* context_;
  const catalog_keeper* catalogs_;
  bucket_callbacks callbacks_;
  bucket_attempts surveys_, removals_;
  std::optional<instant> surveyed_at_, permit_since_; // as the controller
  std::vector<responder_ptr<bool>> waiting_, answering_;
  stray_folders strays_;
  std::shared_ptr<const std::vector<topic_id>> deleted_; // as followed
  std::vector<topic_id> sorted_deleted_;
  std::map<topic_id, removal> topics_due_;
  bool former_due_ = false, groups_due_ = false;
};

} // namespace pessoa::actors
