// pessoa backup DIR [--topic PATTERN] [--timeout DURATION] [--no-cut]
#include "schema/apply_topic.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/access_backup.hpp"
#include "services/backup/applications.hpp"
#include "services/backup/commands.hpp"
#include "services/backup/open_transactions.hpp"
#include "services/backup/partition_backup.hpp"
#include "services/backup/queue_backup.hpp"
#include "services/backup/report.hpp"
#include "services/backup/saved_schemas.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <chrono>

namespace pessoa::backup {

namespace {

struct save_options : backup_options {
  // Longer than the default timeout of a transaction, after which that of a crashed producer is aborted.
  std::chrono::milliseconds timeout = std::chrono::seconds{90};
  bool without_cut = false;
};

// A restored log has no marks, so the offsets of workers that have missed deletions carry it there.
void pass_on_mark(saved_topic& entry, int32_t partition, int64_t tombstones_end) {
  if (tombstones_end == 0) return;
  for (auto& group : entry.groups)
    for (auto& saved : group.second)
      if (saved.partition == partition)
        saved.metadata =
            client::deletion_watch::metadata_for_copy(saved.metadata, saved.committed, tombstones_end);
}

class backup_run {
public:
  backup_run(const client::cluster& cluster, const backup_directory& directory, const save_options& options,
             program::console& term, transfer_report& report)
      : cluster_(cluster), admin_(cluster), access_(cluster), directory_(directory), options_(options),
        term_(term), report_(report), queues_(report),
        next_(directory.finished().value_or(manifest{cluster.id(), {}})) {}

  client::result<void> run() {
    PESSOA_TRY(const auto topics, list_selected(admin_, options_.patterns));
    std::vector<std::string> names;
    std::ranges::transform(topics, std::back_inserter(names), &client::topic_info::name);
    if (std::ranges::count(options_.patterns, schemas_topic) > 0 && cluster_.topic(schemas_topic))
      names.emplace_back(schemas_topic);
    PESSOA_CHECK(check_patterns(options_.patterns, names, "the cluster"));
    PESSOA_CHECK(save(topics));
    PESSOA_CHECK(save_schemas());
    for (const auto& [name, kept] : next_.topics)
      if (!saved_.contains(name) && is_selected(options_.patterns, name))
        report_.note("topic " + name + " was not read from the cluster: its earlier backup stays");
    std::set<std::string> saved_names;
    for (auto& [name, entry] : saved_) {
      saved_names.insert(name);
      next_.topics.insert_or_assign(name, std::move(entry));
    }
    queues_.add_settings(next_, saved_names, options_.patterns.empty());
    PESSOA_CHECK(directory_.commit(next_));
    if (options_.patterns.empty()) return back_up_access(cluster_, directory_, report_);
    report_.note("users, access rules and quotas are left out because of --topic");
    return {};
  }

private:
  enum class stage : uint8_t { positions, records };
  static constexpr const char* unnamed_group_note = "the consumer group with an empty name is left out";

  [[nodiscard]] std::string restoring_note(const std::string& topic) const {
    const auto found = cluster_.topic(topic);
    return "topic " + topic
           + (found && found->mirror ? " is a mirror that is not promoted" : " is being restored")
           + ", and is left out";
  }

  static client::error hold_lost() {
    return with_hint(
        {ec::timed_out, "the backup's hold has expired, so compaction or DeleteRecords may have removed "
                        "records that it needs"},
        "the command was stopped, or could not reach the cluster, for several seconds: run it again; an "
        "earlier backup in the directory is unchanged");
  }

  client::result<void> save(const std::vector<client::topic_info>& topics) {
    std::string reason = "--no-cut";
    if (!options_.without_cut) {
      const auto held = client::held_cluster::begin(cluster_);
      if (held) return save_cut(**held);
      if (held.error().code != ec::denied) return held.error();
      reason = held.error().message;
    }
    PESSOA_CHECK(save_without_cut(topics));
    report_.note("the backup is not one moment of the cluster: it can have part of a transaction that was "
                 "committed while it ran ("
                 + reason + ")");
    return {};
  }

  // Like the cut, this waits for the coordinators as long as --timeout says, and that takes a connection of its own.
  client::result<void> read_queues_for_cut() {
    const auto patience = std::clamp<std::chrono::milliseconds>(options_.timeout, std::chrono::seconds{5},
                                                                std::chrono::hours{24});
    auto settings = cluster_.settings();
    PESSOA_CHECK(settings.set("default.api.timeout.ms", std::to_string(patience.count())));
    PESSOA_CHECK(settings.set("cluster.id", cluster_.id()));
    PESSOA_TRY(const auto patient, client::cluster::connect(settings));
    auto done = queues_.read(patient);
    if (done || done.error().code != ec::timed_out) return done;
    return with_hint(done.error(), "run the command again when 'pessoa cluster health' finds a leader for "
                                   "every partition; an earlier backup in the directory is unchanged");
  }

  client::result<void> save_cut(const client::held_cluster& held) {
    PESSOA_CHECK(read_queues_for_cut());
    auto cut = held.take_cut(
        [patterns = options_.patterns](const std::string& name) {
          return name != schemas_topic && name != apply_topic && is_selected(patterns, name);
        },
        options_.timeout);
    if (!cut && cut.error().code == ec::timed_out)
      return with_hint(
          cut.error(),
          "run the command again when 'pessoa cluster health' finds a leader for every partition, or save "
          "the topics that have one with --no-cut; an earlier backup in the directory is unchanged");
    PESSOA_CHECK(cut);
    cut_ = cut->id;
    for (const auto& name : cut->restoring)
      report_.note(restoring_note(name));
    size_t unnamed = 0;
    for (auto& topic : cut->topics)
      unnamed += topic.groups.erase("");
    if (unnamed > 0) report_.note(unnamed_group_note);
    PESSOA_TRY(const auto plan, plan_cut(admin_, std::move(*cut)));
    PESSOA_CHECK(copy(plan, &held));
    const auto lasted = held.confirm();
    return held.is_lost() ? hold_lost() : lasted;
  }

  // The positions of groups, queues and connectors are saved before the ends of the records are read. So after a restore, they
  // repeat records and skip none.
  client::result<void> save_without_cut(const std::vector<client::topic_info>& topics) {
    PESSOA_CHECK(queues_.read(cluster_));
    PESSOA_TRY(auto groups, admin_.list_groups());
    if (std::ranges::count(groups, std::string{}, &client::group_info::id) > 0)
      report_.note(unnamed_group_note);
    PESSOA_TRY(group_offsets_, read_group_offsets(admin_, groups, topics));
    PESSOA_CHECK(save_topics(stage::positions));
    PESSOA_CHECK(save_topics(stage::records));
    PESSOA_TRY(const auto groups_after, admin_.list_groups());
    groups.insert(groups.end(), groups_after.begin(), groups_after.end());
    report_.note(application_notes(saved_, groups));
    return {};
  }

  // Each stage lists the topics anew: the saved positions may cover records in a topic that a connector has just created.
  client::result<void> save_topics(stage which) {
    PESSOA_TRY(const auto topics, list_selected(admin_, options_.patterns));
    backup_plan plan;
    for (const auto& topic : topics) {
      if (is_position_topic(topic.name) != (which == stage::positions)) continue;
      PESSOA_TRY(auto planned, plan_topic(admin_, topic.name));
      if (!planned) continue;
      planned->entry.groups = std::move(group_offsets_[planned->entry.id]);
      if (planned->described.topic.restoring)
        report_.note(restoring_note(topic.name));
      else
        plan.push_back(std::move(*planned));
    }
    PESSOA_CHECK(plan_ranges(access_, plan));
    PESSOA_CHECK(await_open_transactions(cluster_, plan, options_.timeout, term_));
    return copy(plan, nullptr);
  }

  // Last, so that every saved record has its schema.
  client::result<void> save_schemas() {
    const std::string name{schemas_topic};
    auto planned = plan_topic(admin_, name);
    if (!planned && planned.error().code == ec::topic_denied) {
      report_.note("schemas, if the cluster has any, are left out: they need the right to read topic "
                   + name);
      return {};
    }
    PESSOA_CHECK(planned);
    if (!*planned) return {};
    backup_plan plan{std::move(**planned)};
    if (plan.front().described.topic.restoring) {
      report_.note(restoring_note(name));
      return {};
    }
    const auto earlier = next_.topics.find(name);
    const auto kept = std::ranges::find_if(
        next_.topics, [&](const auto& each) { return each.first != name && !saved_.contains(each.first); });
    if (earlier != next_.topics.end() && kept != next_.topics.end())
      PESSOA_CHECK(check_store_replaceable(cluster_, directory_, earlier->second, kept->first));
    plan.front().entry.cut = cut_;
    if (!cut_.empty()) plan.front().entry.origins = plan.front().described.topic.origins;
    PESSOA_CHECK(plan_ranges(access_, plan));
    return copy(plan, nullptr);
  }

  // Null unless the directory has an earlier backup of this very topic.
  const saved_topic* find_earlier(const saved_topic& entry) {
    const auto found = next_.topics.find(entry.name);
    if (found == next_.topics.end()) return nullptr;
    if (found->second.id == entry.id) return &found->second;
    report_.note("topic " + entry.name
                 + " was deleted and created again: the new one replaces it in the backup");
    return nullptr;
  }

  // `held` is null without a cut.
  client::result<void> copy(const backup_plan& plan, const client::held_cluster* held) {
    std::vector<partition_job> jobs;
    for (const auto& planned : plan)
      PESSOA_CHECK(add_jobs(planned, jobs));
    std::vector<copied_partition> copies(jobs.size());
    std::map<const client::topic_info*, std::atomic<size_t>> partitions_left;
    for (const auto& job : jobs)
      ++partitions_left[&job.topic];
    std::vector<transfer> transfers;
    for (size_t i = 0; i < jobs.size(); ++i)
      transfers.push_back({jobs[i].log_bytes.value_or(0), jobs[i].settings.max_message_bytes,
                           [&, i](transfer_progress& progress) -> client::result<void> {
                             if (held != nullptr && held->is_lost()) return hold_lost();
                             PESSOA_TRY(copies[i], back_up_partition(access_, directory_, jobs[i], progress));
                             if (held != nullptr && --partitions_left.at(&jobs[i].topic) == 0)
                               held->release(jobs[i].topic);
                             return {};
                           }});
    PESSOA_CHECK(run_transfers(transfers, "backing up", report_));
    auto next = copies.begin();
    for (const auto& planned : plan) {
      auto entry = planned.entry;
      for (; entry.partitions.size() < planned.ranges.size(); ++next) {
        pass_on_mark(entry, static_cast<int32_t>(entry.partitions.size()), next->tombstones_end);
        entry.partitions.push_back(next->saved);
        report_.note(next->notes);
      }
      finish_topic(std::move(entry));
    }
    return {};
  }

  result<void> add_jobs(const planned_topic& planned, std::vector<partition_job>& jobs) {
    const auto& [described, entry, ranges, cuts] = planned;
    const auto* earlier = find_earlier(entry);
    PESSOA_TRY(const auto settings, topic_config::from(entry.config));
    for (size_t i = 0; i < ranges.size(); ++i) {
      const bool was_saved = earlier != nullptr && i < earlier->partitions.size();
      const bool has_size = i < described.partitions.size() && !described.partitions[i].error;
      jobs.push_back({described.topic, entry, static_cast<int32_t>(i), ranges[i],
                      was_saved ? &earlier->partitions[i] : nullptr, settings, options_.timeout,
                      has_size ? std::optional{described.partitions[i].bytes} : std::nullopt,
                      cuts.empty() ? nullptr : &cuts[i]});
    }
    return {};
  }

  void finish_topic(saved_topic entry) {
    report_.note(limit_group_offsets(entry));
    queues_.add_progress(entry);
    report_.finished(entry);
    const auto name = entry.name;
    saved_.emplace(name, std::move(entry));
  }

  const client::cluster& cluster_;
  const client::admin admin_;
  const client::backup_access access_;
  const backup_directory& directory_;
  const save_options& options_;
  program::console& term_;
  transfer_report& report_;
  queue_backup queues_;
  manifest next_;
  std::string cut_;                                   // empty: the run has none
  std::map<std::string, saved_groups> group_offsets_; // by topic id
  std::map<std::string, saved_topic> saved_;          // in this run, by name
};

client::result<void> back_up(program::console& term, const save_options& o, transfer_report& report) {
  PESSOA_TRY(const auto cluster, program::connect(o.connection, term));
  PESSOA_TRY(const auto directory, backup_directory::open(o.directory, backup_directory::access::write));
  // After a disaster, a scheduled backup of the new and empty cluster must not replace the one that is needed.
  if (const auto& earlier = directory.finished(); earlier && earlier->cluster != cluster.id())
    return with_hint({ec::wrong_cluster, o.directory + " holds a backup of cluster "
                                             + pessoa::quoted(earlier->cluster) + ", and this is cluster "
                                             + cluster.id()},
                     "name another directory");
  auto done = backup_run{cluster, directory, o, term, report}.run();
  if (!done && done.error().code == ec::disk_full)
    return with_hint(
        done.error(),
        "free space there, and run the command again; an earlier backup in the directory is unchanged");
  if (!done && (done.error().code == ec::unknown_topic || done.error().code == ec::unknown_topic_id))
    return with_hint(done.error(),
                     "the topic was deleted during the backup: run the command again, which continues");
  return done;
}

} // namespace

void add_backup(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("backup", "Copy topics, group offsets, queues, schemas, users and quotas "
                                           "into a directory, while the cluster serves");
  app.footer(
      "Run it again with the same directory to add what is new, or to continue after an interruption.");
  auto o = std::make_shared<save_options>();
  add_backup_options(app, *o);
  app.add_parsed(
      "--timeout", o->timeout, program::parse_duration,
      "How long to try for a cut; without one, to wait for open transactions and compaction (90s)");
  app.add_flag("--no-cut", o->without_cut,
               "Neither pause commits nor hold compaction; the backup is then not one moment of the cluster");
  app.callback([&inv, o] {
    inv.run = [&term = inv.term, o] {
      transfer_report report{term};
      return report.end(back_up(term, *o, report), "backed up", o->as_json);
    };
  });
}

} // namespace pessoa::backup
