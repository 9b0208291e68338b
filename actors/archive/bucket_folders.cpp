#include "actors/archive/bucket_folders.hpp"

#include "schema/internal_topics.hpp"

#include <algorithm>

namespace pessoa::actors {

using protocol::folder_id;

void folder_keeper::advance() {
  const auto now = context_->now();
  // A rehearsing cluster has no permit, so it only removes the empty archive that it had before.
  const bool is_controller =
      catalogs_->duties() != nullptr || (catalogs_->rehearses() && context_->is_controller());
  follow_deletions();
  if (!is_controller) {
    surveyed_at_.reset();
    topics_due_.clear();
    former_due_ = groups_due_ = false;
  }
  if (catalogs_->duties() == nullptr || !catalogs_->may_delete()) {
    permit_since_.reset();
  } else if (!permit_since_) {
    permit_since_ = now;
    // With the permit more may be removed of it.
    former_due_ = std::ranges::count(strays_.archives, context_->routes->bucket.former) > 0;
  }

  const bool due = is_controller && (!surveyed_at_ || now >= *surveyed_at_ + context_->check_interval());
  if (!waiting_.empty() ? !surveys_.is_running() : due && surveys_.may_begin(now)) survey();
  if (is_controller && removals_.may_begin(now)) remove_next();
}

std::optional<error> folder_keeper::problem() const {
  if (catalogs_->duties() == nullptr)
    return std::nullopt; // nothing is repeated here, so nothing would end it
  return removals_.problem() ? removals_.problem() : surveys_.problem();
}

void folder_keeper::follow_deletions() {
  const auto& deleted = context_->routes->deleted_topics;
  if (deleted == deleted_) return;
  // The first survey finds the earlier ones.
  if (deleted_)
    for (const auto& topic : *deleted)
      if (!std::ranges::binary_search(sorted_deleted_, topic)) topics_due_[topic] = {context_->now(), true};
  deleted_ = deleted;
  sorted_deleted_ = *deleted;
  std::ranges::sort(sorted_deleted_);
}

bool folder_keeper::was_deleted(const topic_id& topic) const {
  return context_->routes->find(topic) == nullptr && std::ranges::binary_search(sorted_deleted_, topic);
}

// -- surveys ---

void folder_keeper::survey() {
  surveys_.begin(*context_);
  answering_ = std::exchange(waiting_, {});
  auto on_topics = [this](const result<std::vector<folder_id>>& topics) {
    if (!topics) return end_survey(topics.error());
    protocol::list_folders(
        context_->store(), "",
        callbacks_.of<std::vector<folder_id>>([this, topics = *topics](const auto& archives) {
          if (archives) on_surveyed(topics, *archives);
          end_survey(success_of(archives));
        }));
  };
  protocol::list_folders(context_->store(), protocol::topics_folder(catalogs_->archive()),
                         callbacks_.of<std::vector<folder_id>>(std::move(on_topics)));
}

void folder_keeper::on_surveyed(const std::vector<folder_id>& topics,
                                const std::vector<folder_id>& archives) {
  const auto now = context_->now();
  follow_deletions();
  strays_ = {};
  for (const auto& raw : topics) {
    const topic_id topic{raw};
    if (was_deleted(topic))
      topics_due_.try_emplace(topic, removal{now});
    else if (context_->routes->find(topic) == nullptr)
      strays_.topics.push_back(topic);
  }
  for (const auto& raw : archives)
    if (raw != catalogs_->archive().raw()) strays_.archives.emplace_back(raw);
  former_due_ = std::ranges::count(strays_.archives, context_->routes->bucket.former) > 0;
  // By then the coordinators have written their own, since offsets that the bucket has wait for no upload.
  groups_due_ = !context_->routes->bucket.former.is_nil() && permit_since_
                && now >= *permit_since_ + 2 * context_->env->bucket->settings().interval;
  surveyed_at_ = now;
}

void folder_keeper::end_survey(const result<void>& outcome) {
  surveys_.end(*context_, outcome);
  if (!outcome) surveyed_at_.reset();
  for (const auto& reply : std::exchange(answering_, {}))
    reply->answer(outcome ? result<bool>{true} : outcome.error());
}

// -- removals ---

void folder_keeper::remove_next() {
  const auto& routes = *context_->routes;
  if (permit_since_) {
    for (auto each = topics_due_.begin(); each != topics_due_.end();) {
      const bool due = each->second.due <= context_->now();
      if (due && !was_deleted(each->first)) // it is restored again
        each = topics_due_.erase(each);
      else if (due && catalogs_->duties()->has_written_without(each->first))
        return remove_topic(each->first);
      else
        ++each;
    }
    if (const auto* offsets = routes.find(offsets_topic); groups_due_ && offsets != nullptr)
      return remove_surplus_groups(offsets->partitions.size());
  }
  if (former_due_ && !routes.bucket.former.is_nil()) return check_former(routes.bucket.former);
  removals_ = {}; // nothing is left that could fail
}

void folder_keeper::remove_topic(const topic_id& topic) {
  removals_.begin(*context_);
  auto done = [this, topic](const result<uint64_t>& removed) {
    removals_.end(*context_, success_of(removed));
    const auto found = topics_due_.find(topic);
    if (!removed || found == topics_due_.end()) return;
    if (found->second.is_repeated)
      found->second = {context_->now() + context_->env->upkeep_interval};
    else
      topics_due_.erase(found);
  };
  protocol::remove_folder(context_->store(), protocol::topic_folder(catalogs_->archive(), topic),
                          callbacks_.of<uint64_t>(std::move(done)));
}

// If this cluster is a copy, its former archive is the original's.
void folder_keeper::check_former(const archive_id& former) {
  removals_.begin(*context_);
  auto on_topics = [this, former](const result<std::vector<folder_id>>& topics) {
    if (!topics) return end_removal(topics.error(), former_due_);
    remove_former(former, *topics);
  };
  auto on_catalogs = [this, former, on_topics](const result<std::vector<listed_object>>& listing) {
    if (!listing) return end_removal(listing.error(), former_due_);
    const auto& routes = *context_->routes;
    if (!protocol::sort_catalogs(protocol::catalog_positions(former, *listing), *routes.history, routes.index)
             .others()
             .empty())
      return end_removal({}, former_due_);
    protocol::list_folders(context_->store(), protocol::topics_folder(former),
                           callbacks_.of<std::vector<folder_id>>(on_topics));
  };
  protocol::list_all(context_->store(), protocol::catalog_folder(former),
                     callbacks_.of<std::vector<listed_object>>(std::move(on_catalogs)));
}

// The permit means that an original has had the time to answer this cluster's last catalog there.
void folder_keeper::remove_former(const archive_id& former, const std::vector<folder_id>& topics) {
  auto may_go = [this](const folder_id& topic) { return permit_since_ && was_deleted(topic_id{topic}); };
  if (!std::ranges::all_of(topics, may_go)) return end_removal({}, former_due_);
  protocol::remove_folder(context_->store(), protocol::archive_folder(former),
                          callbacks_.of<uint64_t>([this, former](const result<uint64_t>& removed) {
                            if (removed) std::erase(strays_.archives, former);
                            end_removal(success_of(removed), former_due_);
                          }));
}

// The cluster from which this one was restored may have had more partitions in its offsets topic.
void folder_keeper::remove_surplus_groups(size_t partitions) {
  removals_.begin(*context_);
  auto on_listed = [this, partitions](const result<std::vector<listed_object>>& listing) {
    if (!listing) return end_removal(listing.error(), groups_due_);
    std::vector<std::string> keys;
    for (const auto& object : *listing)
      if (const auto partition = protocol::partition_of_groups(catalogs_->archive(), object.key);
          partition && static_cast<size_t>(partition->value()) >= partitions)
        keys.push_back(object.key);
    protocol::remove_keys(
        context_->store(), std::move(keys),
        callbacks_.of<void>([this](const result<void>& removed) { end_removal(removed, groups_due_); }));
  };
  protocol::list_all(context_->store(), protocol::groups_folder(catalogs_->archive()),
                     callbacks_.of<std::vector<listed_object>>(std::move(on_listed)));
}

void folder_keeper::end_removal(const result<void>& outcome, bool& due) {
  removals_.end(*context_, outcome);
  if (outcome) due = false;
}

} // namespace pessoa::actors
