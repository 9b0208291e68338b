#include "services/backup/queue_backup.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::backup {

namespace {

void cut_progress(queue_progress& progress, offset end) {
  progress.end = end;
  if (progress.timing) progress.timing->floor = std::min(progress.timing->floor, end);
  std::erase_if(progress.open, [end](const open_run& run) { return run.first >= end; });
  for (auto& run : progress.open)
    run.count = static_cast<int32_t>(std::min<int64_t>(run.count, end - run.first));
}

} // namespace

client::result<void> queue_backup::read(const client::cluster& cluster) {
  // Without this right, a list lacks the hidden groups, and does not say so.
  if (const auto health = cluster.health(); !health && health.error().code == ec::denied)
    report_.note("any queues and groups that your user may not describe are left out");
  PESSOA_TRY(const auto names, client::queue_admin{cluster}.list());
  for (const auto& name : names) {
    auto queue = client::read_stored_queue(cluster, name);
    if (queue) {
      queues_.emplace(name, std::move(*queue));
      continue;
    }
    auto why = queue.error();
    // It was deleted since, and its name may be a consumer group's by now.
    if (why.code == ec::not_found || why.code == ec::invalid_argument) continue;
    why.message = "queue " + pessoa::quoted(name) + " cannot be saved: " + why.message;
    return why;
  }
  if (queues_.empty()) return {};
  PESSOA_TRY(const auto topics, cluster.topics());
  for (const auto& topic : topics)
    topic_names_.emplace(topic.id, topic.name);
  return {};
}

void queue_backup::add_progress(saved_topic& topic) const {
  const auto count = static_cast<int32_t>(topic.partitions.size());
  for (const auto& [name, queue] : queues_) {
    const auto stored = queue.topics.find(topic.name);
    if (stored == queue.topics.end() || to_string(stored->second.id) != topic.id) continue;
    auto& saved = topic.queues[name];
    saved.first_partitions = std::min(stored->second.first_partitions, count);
    for (const auto& [index, now] : stored->second.progress) {
      if (index >= count || now.end == no_offset) continue;
      auto& progress = saved.progress[index] = now.for_restore();
      for (const auto& mark : progress.retries.marks)
        if (const auto found = topic_names_.find(to_string(mark.topic)); found != topic_names_.end())
          saved.letter_topics.emplace(mark.topic, found->second);
      const offset end{topic.partitions[static_cast<size_t>(index)].end()};
      if (progress.end <= end) continue;
      report_.note(joined("queue ", pessoa::quoted(name), " was at offset ", progress.end, " of ", topic.name,
                          "[", index, "], beyond the saved records: it continues at their end, ", end));
      cut_progress(progress, end);
    }
  }
}

void queue_backup::add_settings(manifest& backup, const std::set<std::string>& saved,
                                bool of_all_topics) const {
  uint64_t left_out = 0;
  for (const auto& [name, queue] : queues_) {
    const auto& settings = queue.described.chosen_config;
    const auto letter_topic = dead_letter_topic_in(settings);
    const auto is_saved = [&](const auto& topic) { return saved.contains(topic.first); };
    if (!of_all_topics && !saved.contains(letter_topic) && std::ranges::none_of(queue.topics, is_saved)) {
      if (!backup.queues.contains(name)) ++left_out;
      continue;
    }
    backup.queues.insert_or_assign(name, settings);
    // An earlier run may have seen it read this topic, and a cluster would refuse that now.
    if (const auto letters = backup.topics.find(letter_topic); letters != backup.topics.end())
      letters->second.queues.erase(name);
    note_missing_topics(name, queue, backup, saved, of_all_topics);
    report_.finished_queue();
  }
  if (left_out > 0)
    report_.note("left out because of --topic: " + counted(left_out, "queue") + " with none of these topics");
  drop_deleted(backup);
  settle_shared_names(backup, saved);
}

void queue_backup::note_missing_topics(const std::string& name, const client::stored_queue& queue,
                                       const manifest& backup, const std::set<std::string>& saved,
                                       bool of_all_topics) const {
  const auto subject = "queue " + pessoa::quoted(name);
  bool has_new_progress = false;
  for (const auto& [topic, stored] : queue.topics) {
    const auto entry = backup.topics.find(topic);
    if (saved.contains(topic))
      has_new_progress = true;
    else if (entry == backup.topics.end() || !entry->second.queues.contains(name))
      report_.note(joined(subject, " reads topic ", topic,
                          ", which this run has not saved: its progress there is left out"));
  }
  if (const auto hidden = queue.described.hidden_topics; hidden > 0)
    report_.note(joined(subject, " reads ", counted(static_cast<uint64_t>(hidden), "topic"),
                        " that your user may not describe: its progress there is left out"));
  const auto letter_topic = dead_letter_topic_in(queue.described.chosen_config);
  // The topic may be created only with the first letter.
  const auto counts = queue.described.counts();
  const bool may_have_letters =
      !of_all_topics || queue.described.hidden_topics > 0 || counts.dead + counts.dying > 0;
  if (has_new_progress && may_have_letters && !letter_topic.empty() && !saved.contains(letter_topic))
    report_.note(joined(subject, " has the dead-letter topic ", letter_topic,
                        ", which this run has not saved: after a restore, dead records can lack the letters "
                        "that a retry needs"));
}

void queue_backup::drop_deleted(manifest& backup) const {
  std::set<std::string> with_progress;
  for (const auto& [name, topic] : backup.topics)
    for (const auto& [queue, progress] : topic.queues)
      with_progress.insert(queue);
  std::erase_if(backup.queues, [&](const auto& entry) {
    const auto& name = entry.first;
    if (queues_.contains(name)) return false;
    const bool stays = with_progress.contains(name);
    report_.note(
        "queue " + pessoa::quoted(name) + " was not found in the cluster: "
        + (stays ? "the backup keeps its settings, and its progress in the topics that this run has not read"
                 : "it is removed from the backup"));
    return !stays;
  });
}

// No cluster could take both a queue and a consumer group of one name, so the one that was seen last stays.
void queue_backup::settle_shared_names(manifest& backup, const std::set<std::string>& saved) const {
  std::map<std::string, bool> is_group_newer;
  for (const auto& [name, topic] : backup.topics)
    for (const auto& [group, offsets] : topic.groups)
      if (backup.queues.contains(group)) is_group_newer[group] |= saved.contains(name);
  for (const auto& [name, is_group] : is_group_newer) {
    if (is_group) backup.queues.erase(name);
    for (auto& [topic_name, topic] : backup.topics)
      if (is_group)
        topic.queues.erase(name);
      else
        topic.groups.erase(name);
    report_.note(pessoa::quoted(name)
                 + (is_group ? " is a consumer group now, which replaces the queue in the backup"
                             : " is a queue now, which replaces the consumer group in the backup"));
  }
}

} // namespace pessoa::backup
