#include "services/backup/bucket_restore.hpp"

#include "client/archive_access.hpp"
#include "client/backup_access.hpp"
#include "pessoa/bucket_admin.hpp"
#include "schema/apply_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/bucket_address.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/archive_check.hpp"
#include "services/backup/archive_plan.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/backup/group_restore.hpp"
#include "services/backup/ownership_restore.hpp"
#include "services/backup/silence_watch.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <filesystem>
#include <thread>

namespace pessoa::backup {

namespace {

bool is_of_one_cluster(const std::string& topic) { return is_internal_topic(topic) || topic == apply_topic; }

struct catalogued_archive {
  archive_id id;
  archive_catalog catalog; // without the internal topics
};

client::error unreadable_archive(client::error why) {
  if (why.code != ec::corrupt_data) return with_bucket_hint(std::move(why));
  why.message += "; nothing was restored";
  return with_hint(std::move(why),
                   "put back a sound copy of the object; or keep a copy elsewhere and remove it "
                   "from the bucket, to restore without its content");
}

client::error unreadable_partition(client::error why) {
  if (why.code != ec::not_found) return unreadable_archive(std::move(why));
  return with_hint({ec::corrupt_data, why.message + "; nothing was restored"},
                   "put the missing objects back; or remove that receipt from the bucket and give "
                   "--allow-gaps, to restore the "
                   "partition without their records");
}

client::error unreadable_catalog(client::error why) {
  if (why.code != ec::corrupt_data) return unreadable_archive(std::move(why));
  why.message += "; nothing was restored";
  return with_hint(std::move(why),
                   "put back a sound copy, and keep the archive's last catalog: without one, none of its "
                   "topics can be restored. If you want another archive, name it with --archive ID");
}

// The restore_source of the topics of a restore that went on without objects which no later check would miss: the newest
// ones of a partition, or those of groups.
uint64_t incomplete_source_of(const archive_id& archive) { return restore_source_of(archive) ^ 2U; }

bool stems_from(const client::topic_info& topic, const archive_id& archive) {
  return topic.restore_source == restore_source_of(archive)
         || topic.restore_source == incomplete_source_of(archive);
}

std::string some_topic_names(const archive_catalog& catalog) {
  constexpr size_t names_max = 4;
  std::vector<std::string> names;
  for (const auto& topic : catalog.topics)
    if (names.size() <= names_max) names.push_back(names.size() < names_max ? topic.name : "...");
  return program::join(names, ", ");
}

class bucket_restore_run {
public:
  bucket_restore_run(program::console& term, const client::cluster& cluster,
                     const bucket_restore_options& options, transfer_report& report)
      : term_(term), cluster_(cluster), archives_(cluster), access_(cluster), options_(options),
        report_(report) {}

  client::result<void> run(const std::string& bucket, const std::optional<archive_id>& named) {
    PESSOA_TRY(listed_, list_archives(bucket));
    PESSOA_TRY(present_, cluster_.topics());
    std::erase_if(present_, [](const client::topic_info& topic) { return is_of_one_cluster(topic.name); });
    const bool is_repeated = has_topics_from(listed_.own) && named.value_or(listed_.own) == listed_.own;
    PESSOA_CHECK(check_kind_of_restore(is_repeated));
    if (is_repeated) return finish_again();
    const auto begun =
        std::ranges::find_if(listed_.archives, [&](const archive_id& id) { return has_topics_from(id); });
    const auto chosen = named || begun == listed_.archives.end() ? named : *begun;
    PESSOA_CHECK(check_no_other_topics(chosen));
    PESSOA_TRY(auto archive, chosen ? read_named(*chosen) : choose_archive());
    return restore_archive(std::move(archive));
  }

private:
  [[nodiscard]] client::result<void> check_kind_of_restore(bool is_repeated) const {
    if (listed_.rehearsal && !(is_repeated && options_.rehearse))
      return with_hint({ec::invalid_argument, joined("this cluster has rehearsed a restore of archive ",
                                                     listed_.own, ", and cannot restore again")},
                       "it lacks the later uploads, and may have test records: start a new cluster with this "
                       "bucket, and restore there");
    if (options_.rehearse && is_repeated && !listed_.rehearsal)
      return with_hint({ec::invalid_argument,
                        joined("this cluster has taken over archive ", listed_.own, ", and writes to it")},
                       "start a new cluster with this bucket for the rehearsal");
    return {};
  }

  client::result<void> restore_archive(catalogued_archive archive) {
    if (!options_.rehearse) {
      PESSOA_TRY(watch_, silence_watch::begin(archives_, archive.id));
    }
    for (auto& topic : archive.catalog.topics)
      PESSOA_CHECK(add_later_partitions(archive.id, topic));
    PESSOA_TRY(auto topics, read_topics(archive, false));
    std::vector<std::string> missing_groups;
    PESSOA_TRY(const auto groups, read_groups(archive.id, missing_groups));
    PESSOA_TRY(auto found, check_objects(archive.id, topics));
    found.problems.insert(found.problems.end(), missing_groups.begin(), missing_groups.end());
    is_incomplete_ |= !missing_groups.empty();
    report_.note(found.problems);
    if (!found.problems.empty() && !options_.allow_gaps)
      return with_hint(incomplete(found, "nothing was restored"),
                       "put the objects back, or finish the copy of the bucket. If they are gone for good, "
                       "--allow-gaps restores all other records");
    const auto plan = plan_archive_restore(std::move(topics), groups, options_.no_retention);
    report_.note(plan.notes);
    if (plan.topics.empty()) {
      report_.note(plan.left_out);
      return with_hint({ec::not_found, joined("archive ", archive.id, " has no topic that can be restored")},
                       "restore the directory that 'pessoa backup' wrote");
    }
    if (watch_) PESSOA_CHECK(watch_->wait(report_));
    PESSOA_CHECK(carry_out(archive.id, plan));
    return conclude(found, archive.catalog.topics, plan.left_out);
  }

  // A running cluster may delete objects meanwhile, so `topics` take over the starts. A partition that has lost all its
  // objects begins behind them, so that its offsets are not used again.
  client::result<archive_findings> check_objects(const archive_id& archive,
                                                 std::vector<found_topic>& topics) {
    std::vector<checked_partition> partitions;
    for (const auto& [topic, found] : topics)
      for (int32_t i = 0; i < topic.partitions; ++i)
        partitions.push_back(
            {{topic.name, i}, {topic.id, partition_id{i}}, found[static_cast<size_t>(i)].origin});
    const auto checked = check_archived_partitions(archives_, archive, partitions, [&](uint64_t done) {
      report_.show_progress("checking objects", done, partitions.size(), 0);
    });
    if (!checked) return unreadable_partition(checked.error());
    for (auto& partition : partitions) {
      if (partition.gaps.empty()) continue;
      is_incomplete_ |= partition.origin.object < 0 || partition.gaps.back().last > partition.origin.object;
      if (partition.origin.object < 0)
        partition.origin.start = partition.origin.end = partition.gaps.back().end;
    }
    auto next = partitions.begin();
    for (auto& found : topics)
      for (auto& partition : found.partitions)
        partition.origin = (next++)->origin;
    return findings_of(partitions);
  }

  static client::error incomplete(const archive_findings& found, const std::string& outcome) {
    return {ec::corrupt_data,
            joined("the archive has ", counted(found.problems.size(), "gap"), "; ", outcome)};
  }

  client::result<void> conclude(const archive_findings& found, const std::vector<archived_topic>& catalogued,
                                const std::vector<std::string>& left_out) {
    if (options_.rehearse)
      report_.note("this is a rehearsal: the cluster never writes or deletes in the archive, and new records "
                   "stay on its disks. Discard it afterwards");
    auto complete = check_no_folder_is_left(catalogued);
    report_.note(left_out);
    if (found.problems.empty()) return complete;
    if (!complete) report_.note(complete.error().message);
    const auto why = incomplete(found, "all other records are restored");
    if (options_.rehearse)
      return with_hint(why, "run 'pessoa cluster verify --bucket' on the archive's own cluster");
    return with_hint(why, found.give_ups.empty()
                              ? "'pessoa cluster verify --bucket' says whether anything is left to mend"
                              : remedy_for(found));
  }

  // A cluster that has just been started chooses its own archive first.
  client::result<archive_list> list_archives(const std::string& bucket) const {
    constexpr int attempts_max = 150;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      auto listed = archives_.archives();
      const auto hint = "start all nodes with --bucket " + shell_word(bucket);
      if (!listed)
        return listed.error().code == ec::not_found ? with_hint(listed.error(), hint)
                                                    : with_bucket_hint(listed.error());
      std::error_code ignored;
      if (listed->bucket != bucket && !std::filesystem::equivalent(listed->bucket, bucket, ignored))
        return with_hint(
            {ec::invalid_argument, "the cluster's bucket is " + listed->bucket + ", not " + bucket}, hint);
      if (!listed->own.is_nil()) return listed;
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
    return with_hint({ec::timed_out, "the cluster has not begun to use " + bucket},
                     "'pessoa bucket' says why");
  }

  [[nodiscard]] bool has_topics_from(const archive_id& archive) const {
    return std::ranges::any_of(present_,
                               [&](const client::topic_info& topic) { return stems_from(topic, archive); });
  }

  [[nodiscard]] client::result<void> check_no_other_topics(const std::optional<archive_id>& archive) const {
    for (const auto& topic : present_)
      if (!archive || !stems_from(topic, *archive))
        return with_hint(
            {ec::topic_exists, "topic " + topic.name
                                   + " exists, and a restore from a bucket needs a "
                                     "cluster without topics; nothing was restored"},
            "start a new cluster with this bucket, and keep clients away until the restore has finished");
    return {};
  }

  [[nodiscard]] client::result<catalogued_archive> read_archive(const archive_id& id) const {
    auto catalog = archives_.catalog(id);
    if (!catalog) return unreadable_catalog(catalog.error());
    std::erase_if(catalog->topics, [](const archived_topic& topic) { return is_of_one_cluster(topic.name); });
    return catalogued_archive{id, std::move(*catalog)};
  }

  [[nodiscard]] client::result<catalogued_archive> read_named(const archive_id& id) const {
    const std::string hint = "leave --archive out to see the archives";
    if (id == listed_.own)
      return with_hint({ec::invalid_argument, joined("archive ", id, " is this cluster's own")}, hint);
    if (std::ranges::count(listed_.archives, id) == 0)
      return with_hint({ec::not_found, joined(listed_.bucket, " has no archive ", id)}, hint);
    return read_archive(id);
  }

  client::result<catalogued_archive> choose_archive() {
    std::vector<catalogued_archive> candidates;
    bool lacks_catalog = false;
    for (const auto& id : listed_.archives) {
      if (id == listed_.own) continue;
      auto archive = read_archive(id);
      if (!archive && archive.error().code != ec::not_found) return archive;
      if (!archive) report_.note(archive.error().message + ", and is left out");
      lacks_catalog |= !archive;
      if (archive && !archive->catalog.topics.empty()) candidates.push_back(std::move(*archive));
    }
    std::erase_if(candidates, [all = candidates](const catalogued_archive& one) {
      return std::ranges::any_of(
          all, [&](const auto& other) { return began_to_restore(one.catalog, other.catalog); });
    });
    if (candidates.size() == 1) return std::move(candidates.front());
    if (candidates.empty())
      return with_hint({ec::not_found, listed_.bucket + " has no archive of another cluster with topics"},
                       lacks_catalog ? "put the catalog back; 'pessoa set-aside FILE' prints the records of "
                                       "a downloaded object without one"
                                     : "check the address, also its part behind the bucket's name");
    show(candidates);
    return with_hint({ec::invalid_argument,
                      joined(listed_.bucket, " has ", candidates.size(), " archives; nothing was restored")},
                     "name one with --archive ID");
  }

  void show(const std::vector<catalogued_archive>& candidates) {
    program::table text{
        {"archive", "cluster", "catalog written", ">topics", ">partitions", ">size", "names"}};
    for (const auto& archive : candidates) {
      const auto topics = read_topics(archive, false);
      uint64_t partitions = 0, bytes = 0;
      for (size_t i = 0; i < archive.catalog.topics.size(); ++i) {
        partitions += static_cast<uint64_t>(archive.catalog.topics[i].partitions);
        if (topics) bytes += (*topics)[i].bytes();
      }
      text.row({to_string(archive.id), to_string(archive.catalog.cluster),
                program::format_time(archive.catalog.written), joined(archive.catalog.topics.size()),
                joined(partitions), topics ? format_bytes(static_cast<double>(bytes)) : "unknown",
                some_topic_names(archive.catalog)});
    }
    auto lines = text.text();
    lines.pop_back();
    for (const auto& line : split_at(lines, '\n'))
      term_.say(line);
  }

  // Only the controller writes the catalog, so other leaders may have uploaded partitions that it lacks.
  client::result<void> add_later_partitions(const archive_id& archive, archived_topic& topic) {
    constexpr int32_t empty_in_a_row_max = 16;
    const auto catalogued = topic.partitions;
    for (int32_t first = 0; first != topic.partitions;) {
      first = topic.partitions;
      std::vector<partition_key> keys;
      keys.reserve(empty_in_a_row_max);
      for (int32_t i = 0; i < empty_in_a_row_max; ++i)
        keys.push_back({topic.id, partition_id{first + i}});
      const auto found = archives_.partitions(archive, keys, true);
      if (!found) return unreadable_archive(found.error());
      for (size_t i = 0; i < found->size(); ++i)
        if ((*found)[i].origin.object >= 0) topic.partitions = first + static_cast<int32_t>(i) + 1;
    }
    if (topic.partitions > catalogued)
      report_.note(joined("topic ", topic.name, " has objects for ", topic.partitions,
                          " partitions, and the catalog knows only ", catalogued,
                          ": it gets them all, but check its settings, and whether it had more partitions"));
    return {};
  }

  client::result<std::vector<found_topic>> read_topics(const catalogued_archive& archive, bool numbers_only) {
    constexpr size_t keys_per_call = archived_partitions_max / 2;
    std::vector<partition_key> keys;
    for (const auto& topic : archive.catalog.topics)
      for (int32_t i = 0; i < topic.partitions; ++i)
        keys.push_back({topic.id, partition_id{i}});
    std::vector<archived_partition> all;
    while (all.size() < keys.size()) {
      report_.show_progress(numbers_only ? "checking" : "reading", all.size(), keys.size(), 0);
      const auto part =
          std::span{keys}.subspan(all.size(), std::min(keys_per_call, keys.size() - all.size()));
      const auto found = archives_.partitions(archive.id, {part.begin(), part.end()}, numbers_only);
      if (!found) return unreadable_partition(found.error());
      all.insert(all.end(), found->begin(), found->end());
    }
    std::vector<found_topic> out;
    auto next = all.begin();
    for (const auto& topic : archive.catalog.topics) {
      out.push_back({topic, {next, next + topic.partitions}});
      next += topic.partitions;
    }
    return out;
  }

  [[nodiscard]] client::result<std::vector<archived_groups>>
  read_groups(const archive_id& archive, std::vector<std::string>& missing) const {
    std::vector<archived_groups> out;
    do {
      auto object = archives_.groups(archive, out.empty() ? "" : out.back().next);
      if (!object && object.error().code == ec::not_found) {
        missing.push_back(object.error().message);
        break;
      }
      if (!object) return unreadable_archive(object.error());
      out.push_back(std::move(*object));
    } while (!out.back().next.empty());
    return out;
  }

  // Until adopt(), the cluster changes nothing in the archive.
  client::result<void> carry_out(const archive_id& archive, const archive_plan& plan) {
    PESSOA_CHECK(check_unchanged(archive, plan, "stop that cluster, and run the command again"));
    std::vector<client::topic_info> created;
    for (const auto& found : plan.topics) {
      report_.show_progress("restoring", created.size(), plan.topics.size(), 0);
      PESSOA_TRY(auto topic, create(archive, found));
      if (const auto& saved = found.topic.columns.get(); topic.restoring && !saved.json.empty())
        PESSOA_CHECK(client::admin{cluster_}.publish_columns(
            topic.name, {saved.publisher, saved.json, saved.owner}, true));
      if (topic.restoring)
        PESSOA_CHECK(restore_ownership(client::admin{cluster_}, topic, found.topic.ownership));
      created.push_back(std::move(topic));
    }
    PESSOA_CHECK(end_retention(created));
    for (const auto& [group, offsets] : plan.groups) {
      PESSOA_CHECK(restore_group(access_, group, offsets));
      report_.finished_group(group);
    }
    PESSOA_CHECK(check_unchanged(
        archive, plan, "stop that cluster, delete the topics of this one, and run the command again"));
    const auto adopted = archives_.adopt(archive, static_cast<uint32_t>(created.size()), options_.rehearse);
    if (!adopted && adopted.error().code == ec::topic_exists)
      return with_hint(adopted.error(),
                       "stop the client that has created it, delete it, and run the command again");
    PESSOA_CHECK(adopted);
    for (const auto& found : plan.topics)
      report_.finished_topic(found.partitions.size(), found.bytes());
    return finish(created);
  }

  client::result<void> check_unchanged(const archive_id& archive, const archive_plan& plan,
                                       const std::string& hint) {
    if (!watch_) return {};
    PESSOA_CHECK(watch_->check());
    catalogued_archive planned{archive, {}};
    for (const auto& found : plan.topics)
      planned.catalog.topics.push_back(found.topic);
    PESSOA_TRY(const auto now, read_topics(planned, true));
    const auto number = [](const archived_partition& partition) { return partition.origin.object; };
    for (size_t i = 0; i < now.size(); ++i)
      if (!std::ranges::equal(now[i].partitions, plan.topics[i].partitions, {}, number, number))
        return with_hint({ec::directory_in_use, joined("another cluster still uploads topic ",
                                                       now[i].topic.name, " to archive ", archive)},
                         hint);
    return {};
  }

  [[nodiscard]] client::result<client::topic_info> create(const archive_id& archive,
                                                          const found_topic& found) const {
    archive_origin origin{archive};
    for (const auto& partition : found.partitions)
      origin.partitions.push_back(partition.origin);
    const auto source = is_incomplete_ ? incomplete_source_of(archive) : restore_source_of(archive);
    auto created = archives_.begin_restore(found.topic, source, origin);
    if (created || created.error().code != ec::topic_exists) return created;
    return with_hint(created.error(), "delete the topic in this cluster, and run the command again");
  }

  // An earlier run may have created them without --no-retention.
  [[nodiscard]] client::result<void> end_retention(const std::vector<client::topic_info>& topics) const {
    if (!options_.no_retention) return {};
    const client::admin admin{cluster_};
    for (const auto& topic : topics) {
      const auto kept = topic.config.find("retention.ms");
      if (topic.name == schemas_topic || (kept != topic.config.end() && kept->second == "-1")) continue;
      client::topic_change change;
      change.name = topic.name;
      change.config["retention.ms"] = "-1";
      PESSOA_CHECK(admin.alter_topic(change));
    }
    return {};
  }

  // The nodes list the folders of their own archive only, so this follows adopt().
  [[nodiscard]] client::result<void>
  check_no_folder_is_left(const std::vector<archived_topic>& catalogued) const {
    constexpr int attempts_max = 40;
    const client::bucket_admin bucket{cluster_};
    auto status = bucket.status_after_survey();
    for (int attempt = 1; attempt < attempts_max && status && status->survey_error; ++attempt) {
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      status = bucket.status_after_survey();
    }
    if (!status || status->survey_error)
      return with_hint(
          status ? *status->survey_error : status.error(),
          "the catalog's topics are restored; run the command again to see whether the archive has others");
    auto folders = status->folders;
    for (const auto& topic : catalogued)
      std::erase(folders, to_string(topic.id));
    if (folders.empty()) return {};
    return with_hint({ec::corrupt_data, "the catalog's topics are restored, but the archive has objects of "
                                            + counted(folders.size(), "other topic") + ", in "
                                            + status->archive + "/topics/: " + program::join(folders, ", ")},
                     "such a topic is newer than the catalog, or was deleted. Download its objects, and "
                     "print their records with 'pessoa set-aside FILE'");
  }

  client::result<void> finish_again() {
    report_.note(
        joined("archive ", listed_.own, " was restored before",
               options_.no_retention
                   ? ": its topics get retention.ms=-1, but records that have been removed since stay so"
                   : ", and its topics stay as they are"));
    std::erase_if(present_, [&](const client::topic_info& topic) { return !stems_from(topic, listed_.own); });
    for (const auto& topic : present_)
      report_.finished_topic(topic.partitions.size(), 0);
    PESSOA_CHECK(end_retention(present_));
    PESSOA_CHECK(finish(present_));
    PESSOA_TRY(const auto found, check_own_archive(cluster_, present_));
    report_.note(found.problems);
    PESSOA_CHECK(conclude(found, {}, {}));
    if (present_.front().restore_source != incomplete_source_of(listed_.own)) return {};
    return with_hint({ec::corrupt_data, "the archive had gaps when it was restored, so some records or group "
                                        "offsets are missing; all other records are restored"},
                     "the run with --allow-gaps has named them, and nothing is left to do for this command");
  }

  // Only a partition whose leader has opened it counts as restored.
  client::result<void> finish(const std::vector<client::topic_info>& topics) {
    const std::string hint =
        "'pessoa bucket' and 'pessoa cluster health' say why; then run the command again";
    if (!options_.rehearse) {
      if (const auto ended = archives_.end_restore(); !ended) return with_hint(ended.error(), hint);
      report_.note("the cluster deletes nothing in the bucket yet: when the former cluster has stopped for "
                   "good, run 'pessoa bucket claim --yes'");
    }
    std::vector<client::partition_ref> partitions;
    uint64_t short_of_nodes = 0;
    for (const auto& topic : topics) {
      for (const auto& partition : topic.partitions)
        partitions.push_back({&topic, partition.index});
      if (std::ssize(topic.partitions.front().replicas) < topic.wanted_replicas) ++short_of_nodes;
    }
    if (const auto ends = access_.offsets(partitions, client::log_bound::high_watermark); !ends)
      return with_hint(ends.error(), hint);
    if (short_of_nodes > 0)
      report_.note("the cluster has fewer nodes than the replicas of " + counted(short_of_nodes, "topic")
                   + ": the others follow when nodes join");
    return {};
  }

  program::console& term_;
  const client::cluster cluster_;
  const client::archive_access archives_;
  const client::backup_access access_;
  const bucket_restore_options& options_;
  transfer_report& report_;
  std::optional<silence_watch> watch_; // none in a rehearsal
  archive_list listed_;
  bool is_incomplete_ = false; // see incomplete_source_of()
  std::vector<client::topic_info> present_;
};

} // namespace

bool names_a_bucket(const std::string& source) {
  namespace fs = std::filesystem;
  if (is_s3_address(source)) return true;
  std::error_code failed;
  if (fs::exists(fs::path{source} / "manifest.json", failed)) return false;
  for (fs::directory_iterator at{source, failed}, end; !failed && at != end; at.increment(failed))
    if (std::error_code ignored; parse_uuid(at->path().filename().string()) && at->is_directory(ignored))
      return true;
  return false;
}

client::result<void> restore_bucket(program::console& term, const backup_options& source,
                                    const bucket_restore_options& options, transfer_report& report) {
  PESSOA_TRY(const auto address, parse_bucket_address(source.directory));
  std::optional<archive_id> named;
  if (options.archive) {
    const auto id = parse_uuid(*options.archive);
    if (!id)
      return with_hint({ec::invalid_argument, pessoa::quoted(*options.archive) + " is no id of an archive"},
                       "leave --archive out to see the archives");
    named = archive_id{*id};
  }
  PESSOA_TRY(const auto cluster, program::connect(source.connection, term));
  program::announce(term, cluster);
  return bucket_restore_run{term, cluster, options, report}.run(address.name(), named);
}

} // namespace pessoa::backup
