#include "services/backup/archive_plan.hpp"

#include "schema/base/joined.hpp"
#include "schema/index_errors.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/report.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <bit>

namespace pessoa::backup {

namespace {

bool has_archived_records(const archived_partition& partition) {
  return partition.origin.start < partition.origin.end;
}

// Settings that this release cannot read are left to the cluster, which reports them.
topic_config archived_settings(const archived_topic& topic) {
  const auto settings = settings_in_force(topic.name, topic.config);
  return settings ? *settings : topic_config{};
}

// An empty topic would be in the way of the one from a backup.
bool admit_archived_topic(const found_topic& found, archive_plan& plan) {
  const auto& [topic, partitions] = found;
  const auto settings = archived_settings(topic);
  const auto note = [&notes = plan.notes, name = topic.name](const auto&... parts) {
    notes.push_back(joined("topic ", name, parts...));
  };
  const auto* reason = settings.compacts() ? "it is compacted" : "it has remote.storage.enable=false";
  if (!settings.uploads() && std::ranges::none_of(partitions, has_archived_records)) {
    plan.left_out.push_back(
        joined("topic ", topic.name, " is left out: ", reason, ", so only 'pessoa backup' saves it"));
    return false;
  }
  if (!settings.uploads())
    note(" has only the records from before its uploads ended, and no later values or deletions: ", reason);
  if (topic.restoring && topic.mirror) note(" was a mirror, and is an ordinary topic now");
  if (topic.restoring && !topic.mirror)
    note(" was still being restored, so it may lack records of its source");
  const auto empty = std::ranges::count_if(
      partitions, [](const auto& one) { return one.origin.object < 0 && one.origin.end == offset{0}; });
  if (empty > 0)
    note(" has no object in the bucket for ", empty, " of its ", counted(partitions.size(), "partition"),
         empty == 1 ? ": it begins" : ": they begin", " empty, at offset 0");
  return true;
}

// A cluster with another number of coordinators leaves older objects behind, so the newest one with a group counts.
std::map<std::string, std::vector<archived_offset>>
newest_offsets(const std::vector<archived_groups>& objects) {
  std::map<std::string, const archived_groups*> newest;
  for (const auto& object : objects)
    for (const auto& one : object.offsets)
      if (auto& known = newest[one.group]; known == nullptr || known->written < object.written)
        known = &object;
  std::map<std::string, std::vector<archived_offset>> out;
  for (const auto& object : objects)
    for (const auto& one : object.offsets)
      if (newest.at(one.group) == &object) out[one.group].push_back(one);
  return out;
}

// The archive says neither which topics a group writes, nor whether its offsets have waited for the uploads.
std::string warning_of_skipped_input(std::vector<std::string> groups) {
  constexpr size_t names_max = 50;
  const auto count = groups.size();
  if (count > names_max) {
    groups.resize(names_max);
    groups.push_back(joined("and ", count - names_max, " more in 'pessoa group list'"));
  }
  return joined(
      counted(count, "group"), " will continue at saved offsets: ", program::join(groups, ", "),
      ". Such a group skips input only if it wrote its results to a topic that is not restored in full, "
      "such as a compacted one or one with gaps that --allow-gaps has accepted, "
      "if it was moved back in the last moments before the loss, or if the cluster still had a node of "
      "release 0.4 or before. "
      "In that case find the input of its last restored results, "
      "and move it back there with 'pessoa group seek GROUP --topic TOPIC --to @TIME'");
}

void plan_archived_groups(const std::vector<archived_groups>& objects, archive_plan& plan) {
  std::map<topic_id, const found_topic*> by_id;
  for (const auto& found : plan.topics)
    by_id.emplace(found.topic.id, &found);
  std::vector<std::string> advanced;
  for (const auto& [group, offsets] : newest_offsets(objects)) {
    if (group.empty()) {
      plan.left_out.emplace_back("the offsets of the group without a name are left out");
      continue;
    }
    uint64_t lowered = 0;
    bool has_read = false;
    for (const auto& one : offsets) {
      const auto found = by_id.find(one.partition.topic);
      const auto index = static_cast<size_t>(one.partition.index.value());
      if (found == by_id.end() || index >= found->second->partitions.size() || one.next < offset{0}) continue;
      const auto end = found->second->partitions[index].origin.end;
      has_read |= std::min(one.next, end) > found->second->partitions[index].origin.start;
      if (one.next > end) ++lowered;
      plan.groups[group].push_back({{found->second->topic.name, one.partition.index.value()},
                                    std::min(one.next, end).value(),
                                    one.metadata});
    }
    if (lowered > 0)
      plan.notes.push_back(joined("group ", pessoa::quoted(group), " was beyond the uploaded records in ",
                                  counted(lowered, "partition"), ": it continues at their end"));
    if (has_read) advanced.push_back(pessoa::quoted(group));
  }
  if (!advanced.empty()) plan.notes.push_back(warning_of_skipped_input(std::move(advanced)));
}

void note_archive_limits(archive_plan& plan) {
  const auto expiring = std::ranges::count_if(plan.topics, [](const found_topic& found) {
    const auto settings = archived_settings(found.topic);
    return settings.removes() && settings.retention_ms >= 0
           && std::ranges::any_of(found.partitions, has_archived_records);
  });
  if (expiring > 0)
    plan.notes.push_back(joined("retention goes on in ", counted(static_cast<uint64_t>(expiring), "topic"),
                                ": records that were written longer ago than retention.ms are removed at "
                                "once, unless you give --no-retention"));
  for (const auto& [topic, partitions] : plan.topics)
    if (archived_settings(topic).is_indexed() && std::ranges::any_of(partitions, has_archived_records))
      plan.notes.push_back(joined("topic ", topic.name,
                                  " has an index, which needs its records on the disks, so its lookups and "
                                  "queues do not work: ",
                                  copy_remedy));
  if (!plan.topics.empty() && plan.topics.front().topic.name == schemas_topic)
    plan.notes.emplace_back("if schemas were registered after the last upload, register them again first, in "
                            "their order: their ids are free now. Then 'pessoa schema trust TOPIC' lets them "
                            "decode restored records");
  if (plan.groups.empty())
    plan.notes.emplace_back("the archive has no group offsets for these topics: consumers begin where their "
                            "auto.offset.reset says, unless 'pessoa group seek' moves them");
  // It holds for every archive, so it comes before what this one lacks.
  plan.left_out.emplace(
      plan.left_out.begin(),
      "queues, transactional ids, users, access rules and quotas are left out: the bucket "
      "does not have them. A new queue delivers the finished jobs again, unless 'pessoa queue seek' moves "
      "it");
}

} // namespace

uint64_t found_topic::bytes() const {
  uint64_t out = 0;
  for (const auto& partition : partitions)
    out += partition.bytes;
  return out;
}

uint64_t restore_source_of(const archive_id& archive) {
  uint64_t out = 0;
  for (const auto byte : archive.raw())
    out = std::rotl(out, 8) ^ byte;
  return out | 1U;
}

archive_plan plan_archive_restore(std::vector<found_topic> topics, const std::vector<archived_groups>& groups,
                                  bool no_retention) {
  archive_plan out;
  std::stable_partition(topics.begin(), topics.end(),
                        [](const found_topic& found) { return found.topic.name == schemas_topic; });
  for (auto& found : topics) {
    if (!admit_archived_topic(found, out)) continue;
    if (no_retention && found.topic.name != schemas_topic) found.topic.config["retention.ms"] = "-1";
    out.topics.push_back(std::move(found));
  }
  plan_archived_groups(groups, out);
  note_archive_limits(out);
  return out;
}

bool began_to_restore(const archive_catalog& own, const archive_catalog& other) {
  const auto is_unfinished = [](const archived_topic& topic) { return topic.restoring && !topic.mirror; };
  return std::ranges::all_of(own.topics, is_unfinished)
         && std::ranges::any_of(other.topics, [&](const archived_topic& topic) {
              return !is_unfinished(topic)
                     && std::ranges::count(own.topics, topic.id, &archived_topic::id) > 0;
            });
}

} // namespace pessoa::backup
