// pessoa backup DIR [--topic PATTERN]
#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"
#include "tools/cli/backup/partition_backup.hpp"
#include "tools/cli/backup/report.hpp"

#include <chrono>

namespace pessoa::cli {

namespace {

// A node of an earlier release tells only the values in force.
std::map<std::string, std::string> explicit_settings(const client::topic_description& described) {
  if (described.chosen_config) return *described.chosen_config;
  auto out = described.topic.config;
  for (const auto& [key, value] : topic_config{}.entries())
    if (auto found = out.find(key); found != out.end() && found->second == value) out.erase(found);
  return out;
}

// Half of the time for which tombstones stay, to leave room for the run itself.
bool has_seen_all_tombstones(const saved_topic& earlier, const saved_topic& now) {
  for (const auto* entry : {&earlier, &now}) {
    const auto settings = topic_config::from(entry->config);
    if (!settings) return false;
    const auto age = now.saved_at_ms - earlier.saved_at_ms;
    if (settings->compacts() && (age < 0 || age >= settings->delete_retention_ms / 2)) return false;
  }
  return true;
}

class backup_run {
public:
  backup_run(const client::cluster& cluster, const backup_directory& directory, transfer_report& report)
      : admin_(cluster), access_(cluster), directory_(directory), report_(report),
        next_(directory.finished().value_or(manifest{cluster.id(), {}})) {}

  // Settings, then group offsets, then the ends of the logs: so no group is ahead of its records.
  client::result<void> run(const std::vector<std::string>& patterns) {
    PESSOA_CHECK(read_settings(patterns));
    PESSOA_CHECK(read_groups());
    for (auto& [name, one] : chosen_)
      PESSOA_CHECK(copy_topic(one.topic, one.entry));
    for (const auto& [name, kept] : next_.topics)
      if (!chosen_.contains(name) && is_selected(patterns, name))
        report_.note("topic " + name + " was not read from the cluster: its earlier backup stays");
    for (auto& [name, one] : chosen_)
      next_.topics.insert_or_assign(name, std::move(one.entry));
    PESSOA_CHECK(directory_.commit(next_));
    return {};
  }

private:
  struct chosen_topic {
    client::topic_info topic;
    saved_topic entry;
  };

  client::result<void> read_settings(const std::vector<std::string>& patterns) {
    PESSOA_TRY(const auto all, admin_.list_topics());
    std::vector<std::string> names;
    for (const auto& topic : all)
      if (!is_internal_topic(topic.name) && is_selected(patterns, topic.name)) names.push_back(topic.name);
    PESSOA_CHECK(check_patterns(patterns, names, "the cluster"));
    const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
    for (const auto& name : names) {
      const auto described = admin_.describe_topic(name);
      if (!described && described.error().code == ec::unknown_topic) continue;
      PESSOA_CHECK(described);
      const auto& topic = described->topic;
      if (topic.restoring)
        report_.note("topic " + name + " is being restored, and is left out");
      else
        chosen_[name] = {topic,
                         {name, topic.id, now, topic.wanted_replicas, explicit_settings(*described), {}, {}}};
    }
    return {};
  }

  client::result<void> read_groups() {
    PESSOA_TRY(const auto groups, admin_.list_groups());
    for (const auto& group : groups) {
      const auto described = admin_.describe_group(group.id);
      if (!described && described.error().code == ec::not_found) continue;
      PESSOA_CHECK(described);
      for (const auto& [at, committed, metadata] : described->offsets) {
        const auto found = chosen_.find(at.topic);
        if (found == chosen_.end() || committed < 0
            || static_cast<size_t>(at.partition) >= found->second.topic.partitions.size())
          continue;
        if (!group.id.empty())
          found->second.entry.groups[group.id].push_back({at.partition, committed, metadata});
      }
      if (group.id.empty()) report_.note("the consumer group with an empty name is left out");
    }
    return {};
  }

  client::result<void> copy_topic(const client::topic_info& topic, saved_topic& entry) {
    const auto found = next_.topics.find(topic.name);
    const auto* earlier =
        found != next_.topics.end() && found->second.id == topic.id ? &found->second : nullptr;
    if (found != next_.topics.end() && earlier == nullptr)
      report_.note("topic " + topic.name
                   + " was deleted and created again: the new one replaces it in the backup");
    PESSOA_TRY(const auto settings, topic_config::from(entry.config));
    PESSOA_TRY(const auto ranges, access_.ranges(topic));
    for (size_t i = 0; i < ranges.size(); ++i) {
      const partition_job job{topic,
                              entry,
                              static_cast<int32_t>(i),
                              ranges[i],
                              earlier != nullptr && i < earlier->partitions.size() ? &earlier->partitions[i]
                                                                                   : nullptr,
                              settings.compacts(),
                              earlier != nullptr && has_seen_all_tombstones(*earlier, entry),
                              [&](uint64_t bytes) { report_.copied(topic.name, bytes); }};
      PESSOA_TRY(const auto saved, back_up_partition(access_, directory_, job));
      entry.partitions.push_back(saved);
    }
    report_.finished(entry);
    return {};
  }

  const client::admin admin_;
  const client::backup_access access_;
  const backup_directory& directory_;
  transfer_report& report_;
  manifest next_;
  std::map<std::string, chosen_topic> chosen_;
};

client::result<void> back_up(console& term, const backup_options& o, transfer_report& report) {
  PESSOA_TRY(const auto cluster, connect(o.connection, term));
  PESSOA_TRY(const auto directory, backup_directory::open(o.directory, backup_directory::access::write));
  // After a disaster, a scheduled backup of the new and empty cluster must not replace the one that is needed.
  if (const auto& earlier = directory.finished(); earlier && earlier->cluster != cluster.id())
    return with_hint({ec::wrong_cluster, o.directory + " holds a backup of cluster "
                                             + pessoa::quoted(earlier->cluster) + ", and this is cluster "
                                             + cluster.id()},
                     "name another directory");
  auto done = backup_run{cluster, directory, report}.run(o.patterns);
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

void add_backup(command root, invocation& inv) {
  auto app = root.add_subcommand(
      "backup", "Copy topics, their settings and group offsets into a directory, while the cluster serves");
  app.footer(
      "Run it again with the same directory to add what is new, or to continue after an interruption.");
  auto o = std::make_shared<backup_options>();
  add_backup_options(app, *o);
  app.callback([&inv, o] {
    inv.run = [&term = inv.term, o] {
      transfer_report report{term};
      return report.end(back_up(term, *o, report), "backed up", o->as_json);
    };
  });
}

} // namespace pessoa::cli
