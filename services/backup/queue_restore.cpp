#include "services/backup/queue_restore.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/backup_directory.hpp"

#include <algorithm>

namespace pessoa::backup {

namespace {

using topics_by_name = std::map<std::string, client::topic_info>;
// For the former id of each restored topic: its present id, and where its restored letters end.
using letter_topic_moves = std::map<topic_id, retry_mark>;

constexpr const char* stop_workers_hint = "stop the queue's workers, and run the command again";

topic_id topic_id_of(const std::string& text) {
  return topic_id{parse_uuid(text).value_or(topic_id::bytes_type{})};
}

client::result<topics_by_name> list_by_name(const client::cluster& cluster) {
  PESSOA_TRY(const auto topics, cluster.topics());
  topics_by_name out;
  for (const auto& topic : topics)
    out.emplace(topic.name, topic);
  return out;
}

bool is_restored_from(const client::topic_info& topic, const manifest& backup) {
  const auto saved = backup.topics.find(topic.name);
  return topic.restore_source != 0 && saved != backup.topics.end()
         && topic.restore_source == saved->second.fingerprint();
}

letter_topic_moves find_letter_topic_moves(const topics_by_name& present, const manifest& backup) {
  letter_topic_moves out;
  for (const auto& [name, topic] : present) {
    const auto id = topic_id_of(topic.id);
    for (const auto& origin : topic.origins)
      if (!origin.ends.empty()) out[topic_id_of(origin.id)] = {id, offset{origin.ends.front()}};
    if (!is_restored_from(topic, backup)) continue;
    const auto& saved = backup.topics.at(name);
    out[topic_id_of(saved.id)] = {id, offset{saved.partitions.front().end()}};
  }
  return out;
}

// Other marks stay: their topic may still exist, or be restored later. Returns whether one has moved.
bool move_marks(client::stored_queue_topic& topic, const letter_topic_moves& moves) {
  bool moved = false;
  for (auto& [index, progress] : topic.progress)
    for (auto& mark : std::exchange(progress.retries.marks, {})) {
      if (const auto to = moves.find(mark.topic); to != moves.end()) {
        moved = true;
        mark.topic = to->second.topic;
        // New letters will take the offsets beyond the restored ones.
        mark.truncate(to->second.next);
      }
      progress.retries.set_mark(std::move(mark));
    }
  return moved;
}

client::error queue_refused(const std::string& queue, client::error why) {
  why.message =
      "queue " + pessoa::quoted(queue) + " cannot be restored: " + why.message + "; nothing was restored";
  return why;
}

} // namespace

client::result<void> queue_restore::plan(const std::vector<const saved_topic*>& topics, bool of_all_topics) {
  PESSOA_TRY(const auto present, list_by_name(cluster_));
  for (const auto* topic : topics)
    if (const auto found = present.find(topic->name); found == present.end() || found->second.restoring)
      unfinished_.emplace(topic->name, topic);
  select(topics, of_all_topics);
  PESSOA_CHECK(check_names());
  for (const auto& queue : queues_)
    PESSOA_CHECK(queue.exists ? check_existing(queue) : check_new(queue));
  return {};
}

void queue_restore::select(const std::vector<const saved_topic*>& topics, bool of_all_topics) {
  std::map<std::string, std::vector<const saved_topic*>> read_by;
  for (const auto& [name, topic] : backup_.topics)
    for (const auto& [queue, progress] : topic.queues)
      read_by[queue].push_back(&topic);
  std::set<std::string> selected;
  for (const auto* topic : topics)
    selected.insert(topic->name);
  const auto is_selected_topic = [&](const saved_topic* topic) { return selected.contains(topic->name); };
  const auto is_unfinished = [&](const saved_topic* topic) { return unfinished_.contains(topic->name); };
  for (const auto& [name, settings] : backup_.queues) {
    const auto& read = read_by[name];
    if (of_all_topics || selected.contains(dead_letter_topic_in(settings))
        || std::ranges::any_of(read, is_selected_topic))
      queues_.push_back({name, settings, read, read.empty() || std::ranges::any_of(read, is_unfinished)});
  }
}

client::result<void> queue_restore::check_names() {
  std::set<std::string> saved_groups;
  for (const auto& [name, topic] : unfinished_)
    for (const auto& [group, offsets] : topic->groups)
      saved_groups.insert(group);
  if (queues_.empty() && saved_groups.empty()) return {};
  PESSOA_TRY(const auto groups, client::admin{cluster_}.list_groups());
  for (const auto& group : groups) {
    const bool is_queue = group.protocol_type == "share";
    const auto queue = std::ranges::find(queues_, group.id, &planned_queue::name);
    if (queue != queues_.end()) queue->exists = is_queue;
    if (is_queue ? !saved_groups.contains(group.id) : queue == queues_.end() || !queue->is_needed) continue;
    return with_hint({ec::topic_exists, joined(pessoa::quoted(group.id),
                                               is_queue ? " is a queue in the cluster, and a consumer group"
                                                        : " is a consumer group in the cluster, and a queue",
                                               " in the backup; nothing was restored")},
                     joined("delete it with 'pessoa ", is_queue ? "queue" : "group",
                            " delete', or choose topics that it does not read with --topic"));
  }
  return {};
}

client::result<void> queue_restore::check_new(const planned_queue& queue) const {
  if (!queue.is_needed) return {};
  const auto possible = client::check_queue_creation(cluster_, queue.name, queue.settings);
  if (possible) return {};
  auto why = queue_refused(queue.name, possible.error());
  if (why.code == ec::invalid_config || why.code == ec::invalid_argument)
    return with_hint(
        {ec::corrupt_data, why.message},
        "use a cluster with the release that made the backup, delete a topic that is in the way, or "
        "choose topics that the queue does not read with --topic");
  return why;
}

client::result<void> queue_restore::check_existing(const planned_queue& queue) const {
  auto now = client::read_stored_queue(cluster_, queue.name);
  if (!now) return queue_refused(queue.name, now.error());
  bool changes = queue.is_needed && !queue.topics.empty();
  letter_topic_moves moves;
  for (const auto& [name, topic] : unfinished_)
    moves[topic_id_of(topic->id)] = {};
  for (auto& [name, topic] : now->topics)
    changes |= move_marks(topic, moves);
  if (changes && now->described.workers > 0)
    return queue_refused(queue.name, with_hint({ec::topic_exists, "it has workers"}, stop_workers_hint));
  if (!queue.is_needed
      || settings_to_restore(now->described.chosen_config, queue.name)
             == settings_to_restore(queue.settings, queue.name))
    return {};
  std::string saved;
  for (const auto& [key, value] : queue.settings)
    saved += " " + pessoa::quoted(joined(key, "=", value), 400);
  report_.note(joined("queue ", pessoa::quoted(queue.name),
                      " exists, and keeps its settings, which 'pessoa queue alter' changes; the backup has",
                      saved.empty() ? " the defaults" : saved));
  return {};
}

client::result<void> queue_restore::create() const {
  for (const auto& queue : queues_)
    if (queue.is_needed && !queue.exists)
      PESSOA_CHECK(client::restore_queue(cluster_, queue.name, queue.settings, {}));
  return {};
}

client::result<void> queue_restore::set_progress() const {
  if (queues_.empty()) return {};
  PESSOA_TRY(const auto present, list_by_name(cluster_));
  const auto moves = find_letter_topic_moves(present, backup_);
  letter_topic_moves new_moves;
  for (const auto& [name, topic] : unfinished_)
    if (const auto found = moves.find(topic_id_of(topic->id)); found != moves.end()) new_moves.insert(*found);
  for (const auto& queue : queues_) {
    if (!queue.is_needed && !queue.exists) continue;
    std::map<std::string, client::stored_queue_topic> changed;
    // In its other topics, the queue may have marks for a dead-letter topic that comes back only now.
    if (queue.exists && !new_moves.empty()) {
      PESSOA_TRY(auto now, client::read_stored_queue(cluster_, queue.name));
      for (auto& [name, topic] : now.topics)
        if (move_marks(topic, new_moves)) changed.emplace(name, std::move(topic));
    }
    for (const auto* topic : queue.topics) {
      if (!unfinished_.contains(topic->name)) continue;
      const auto created = present.find(topic->name);
      if (created == present.end())
        return error{ec::unknown_topic, "topic " + topic->name + " was deleted during the restore"};
      if (!created->second.restoring) continue; // another run has finished it meanwhile
      const auto& saved = topic->queues.at(queue.name);
      auto& restored =
          changed[topic->name] = {topic_id_of(created->second.id), saved.first_partitions, saved.progress};
      move_marks(restored, moves);
    }
    if (!changed.empty()) {
      const auto done = client::restore_queue(cluster_, queue.name, queue.settings, changed);
      if (!done && done.error().code == ec::invalid_argument)
        return with_hint({ec::topic_restoring, done.error().message}, stop_workers_hint);
      PESSOA_CHECK(done);
    }
    note_missing_topics(queue, present);
    report_.finished_queue();
  }
  return {};
}

void queue_restore::note_missing_topics(const planned_queue& queue, const topics_by_name& present) const {
  if (!queue.is_needed) return;
  const auto subject = "queue " + pessoa::quoted(queue.name);
  for (const auto* topic : queue.topics)
    if (!present.contains(topic->name))
      report_.note(joined(subject, " also reads topic ", topic->name, ": restore it with --topic ",
                          topic->name, " before the queue's workers start"));
  const auto name = dead_letter_topic_in(queue.settings);
  if (name.empty()) return;
  const auto letters = present.find(name);
  if (letters == present.end())
    report_.note(joined(subject, " lacks its dead-letter topic ", name, ", so failed records stay dying: ",
                        backup_.topics.contains(name)
                            ? "restore it with --topic " + name
                            : "create it with "
                                  + cited(command_for("topic create", name, "-p 1 -c retention.ms=-1"))));
  else if (!queue.topics.empty() && !is_restored_from(letters->second, backup_))
    report_.note(
        joined(subject, " has the dead-letter topic ", name,
               ", which is not from this backup: a retry can miss dead records, or repeat finished ones"));
}

} // namespace pessoa::backup
