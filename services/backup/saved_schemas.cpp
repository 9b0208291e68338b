#include "services/backup/saved_schemas.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/partition_restore.hpp"
#include "services/registry/store/provenance_notes.hpp"
#include "services/registry/store/topic_guards.hpp"

#include <algorithm>

namespace pessoa::backup {

namespace {

// The store takes no transactions, so its backup has no tail.
result<registry::store_state> read_saved_store(const backup_directory& directory, const saved_topic& saved) {
  registry::store_state state;
  if (saved.partitions.empty()) return state;
  const auto& file = saved.partitions.front().stable;
  int64_t offset = 0;
  PESSOA_CHECK(
      read_partition_values({directory.path_of(saved.file_name(0, file.generation, file_kind::stable)), file},
                            [&](std::string_view record) -> result<void> {
                              PESSOA_TRY(auto change, registry::decode_change(record));
                              ++offset;
                              if (!change) return {};
                              change->offset = offset - 1;
                              state.apply(*change);
                              return {};
                            }));
  return state;
}

struct store_comparison {
  std::string difference;      // empty: the cluster has all saved schemas under their ids
  bool has_only_saved = true;  // the backup has all of the cluster's
  std::optional<int32_t> gone; // a saved version has this id, and none of the cluster has
};

store_comparison compare_states(const registry::store_state& saved, const registry::store_state& present) {
  store_comparison out;
  size_t shared = 0;
  for (const auto& [id, schema] : saved.schemas()) {
    const auto found = present.schemas().find(id);
    const bool is_missing = found == present.schemas().end();
    if (!is_missing && found->second == schema)
      ++shared;
    else if (out.difference.empty())
      out.difference = joined(
          is_missing ? "lacks the backup's schema " : "has another schema than the backup under the id ", id);
    if (!out.gone && saved.is_in_use(id) && !present.is_in_use(id)) out.gone = id;
  }
  out.has_only_saved = shared == present.schemas().size();
  return out;
}

client::result<store_comparison> compare_stores(const client::cluster& cluster,
                                                const backup_directory& directory, const saved_topic& saved) {
  PESSOA_TRY(const auto state, read_saved_store(directory, saved));
  const auto compared = registry::store{cluster}.read(
      [&](const registry::store_view& view) -> registry::outcome<store_comparison> {
        return compare_states(state, view.state);
      });
  if (!compared) return compared.error().to_error();
  return *compared;
}

// Of the records that a mirror or a restore had brought; empty if they are not known.
std::vector<int64_t> copied_ends(const saved_topic& saved) {
  return saved.origins.empty() ? std::vector<int64_t>{} : saved.origins.front().ends;
}

// The saved cluster's knowledge of the topic, in terms that hold for its copy.
registry::topic_provenance saved_provenance(const registry::store_state& state, const saved_topic& store,
                                            const saved_topic& saved, const std::vector<int64_t>& ends) {
  auto known = state.provenance_of(saved.id);
  const auto& by_name = state.provenance_of(saved.name).foreign_ids;
  known.foreign_ids.insert(by_name.begin(), by_name.end());
  if (const auto is_trusted = std::exchange(known.is_trusted, std::nullopt)) {
    known.ranges.assign(*is_trusted ? 0 : 1, {.ends = ends, .is_compared = true});
    return known;
  }
  const auto copied = copied_ends(saved), copied_changes = copied_ends(store);
  if (known.ranges.empty() && !copied.empty() && !copied_changes.empty()) {
    registry::foreign_range range{copied};
    for (const auto& each : state.schemas())
      if (state.about(each.first).offset < copied_changes.front()) range.last_shared_id = each.first;
    known.ranges.push_back(std::move(range));
  }
  for (auto& range : known.ranges)
    if (range.ends.empty()) range.ends = copied.empty() ? ends : copied;
  return known;
}

} // namespace

client::result<void> check_store_replaceable(const client::cluster& cluster,
                                             const backup_directory& directory, const saved_topic& saved,
                                             const std::string& kept) {
  const auto compared = compare_stores(cluster, directory, saved);
  // A damaged copy is of no use to the topic that stays, and this run replaces it.
  if (!compared && (compared.error().code == ec::corrupt_data || compared.error().code == ec::not_found))
    return {};
  PESSOA_CHECK(compared);
  if (compared->difference.empty()) return {};
  return with_hint({ec::topic_exists, "the cluster's schema store " + compared->difference + ", which topic "
                                          + kept + " of an earlier run may need; that backup is unchanged"},
                   "name another directory");
}

client::result<bool> needs_schema_store(const client::cluster& cluster, const backup_directory& directory,
                                        const saved_topic& saved, transfer_report& report) {
  const auto present = cluster.topic(saved.name);
  if (!present && present.error().code == ec::unknown_topic) {
    PESSOA_TRY(const auto topics, cluster.topics());
    if (std::ranges::any_of(topics, [](const auto& topic) {
          return !is_hidden_topic(topic.name) && topic.restore_source == 0;
        }))
      report.note(
          "if the cluster's other topics have records with schemas that were registered after the backup, "
          "register those again first, in their order: their ids are free now. Then 'pessoa schema trust "
          "TOPIC' lets them decode those records");
    return true;
  }
  PESSOA_CHECK(present);
  if ((present->restoring && !present->mirror) || present->restore_source == saved.fingerprint()) return true;
  PESSOA_TRY(const auto compared, compare_stores(cluster, directory, saved));
  if (!compared.difference.empty())
    return with_hint(
        {ec::topic_exists, "the cluster's schema store " + compared.difference
                               + ", so restored records could be misread; nothing was restored"},
        compared.has_only_saved
            ? "the backup has all schemas of the cluster under their ids: delete topic " + saved.name
                  + ", and run the command again"
            : "if no record of this cluster needs its schemas, delete topic " + saved.name
                  + "; or give --no-schemas, and decode the restored records with --registry URL");
  report.note("the cluster has all schemas of the backup under their ids, so its subjects stay as they are");
  if (compared.gone)
    report.note(
        joined("schema ", *compared.gone,
               " of the backup is permanently deleted in the cluster, and others may be: "
               "the registry serves such a schema only when it is registered again, under the same id"));
  return false;
}

client::result<void> update_restored_guards(const client::cluster& cluster,
                                            const std::vector<const saved_topic*>& topics,
                                            bool has_saved_schemas, transfer_report& report) {
  registry::store store{cluster};
  for (const auto* topic : topics)
    for (const bool keys : {false, true}) {
      const registry::guarded_part part{topic->name, keys};
      if (!topic->config.contains(part.setting()) || topic->config.at(part.setting()).empty()) continue;
      PESSOA_TRY(const auto guard, registry::topic_guards{cluster}.read(part));
      if (!guard) continue; // it was turned off after an earlier run
      const auto updated = has_saved_schemas ? store.require(topic->name, keys) : std::vector<int32_t>{};
      if (!updated && updated.error().code != registry::refusal_code::subject_not_found)
        return updated.error().to_error();
      if (!updated || !has_saved_schemas)
        report.note(joined("topic ", topic->name, " keeps its saved ", part.setting(),
                           ", although the cluster lacks the saved subject ", part.subject(),
                           ": register that, or run ",
                           cited(command_for("schema require", topic->name, keys ? "--keys" : "", "--off"))));
    }
  return {};
}

client::result<std::vector<registry::set_provenance>>
find_records_before_store(const client::cluster& cluster, const backup_directory& directory) {
  const auto& backup = *directory.finished();
  PESSOA_TRY(const auto topics, cluster.topics());
  if (cluster.topic(schemas_topic)) return std::vector<registry::set_provenance>{};
  registry::store store{cluster};
  const auto found = registry::find_earlier_records(store);
  if (!found) return found.error().to_error();
  if (found->empty()) return *found;
  PESSOA_TRY(const auto state, read_saved_store(directory, backup.topics.at(std::string{schemas_topic})));
  std::set<std::string> from_backup;
  for (const auto& topic : topics)
    if (backup.topics.contains(topic.name)
        && backup.topics.at(topic.name).fingerprint() == topic.restore_source)
      from_backup.insert(topic.id);
  auto notes = *found;
  for (auto& [topic, known] : notes) {
    known.ranges.front().is_compared = true;
    if (backup.cluster == cluster.id() || from_backup.contains(topic))
      known.ranges.front().last_shared_id = state.highest_id();
  }
  return notes;
}

client::result<void> note_restored_ids(const client::cluster& cluster, const backup_directory& directory,
                                       const std::vector<const saved_topic*>& topics,
                                       std::vector<registry::set_provenance> notes, transfer_report& report) {
  const auto present = cluster.topic(schemas_topic);
  if (!present && (present.error().code == ec::unknown_topic || present.error().code == ec::topic_denied))
    return {};
  PESSOA_CHECK(present);
  const auto& all = directory.finished()->topics;
  const auto saved_store = all.find(present->name);
  const bool is_saved_store =
      saved_store != all.end() && saved_store->second.fingerprint() == present->restore_source;
  // --no-schemas must work with a damaged copy of the store.
  registry::store_state saved;
  if (saved_store != all.end())
    if (auto read = read_saved_store(directory, saved_store->second)) saved = std::move(*read);
  registry::store store{cluster};
  const auto compared = store.read([&](const registry::store_view& view) {
    return registry::outcome{registry::compare_ids(view.state, saved)};
  });
  auto range = compared ? *compared : registry::foreign_range{};
  if (!range.differing_ids.empty())
    report.note(joined("restored records with schema ", *range.differing_ids.begin(),
                       ", or another id that differs here, can be decoded only with --registry URL"));
  auto noted = registry::add_provenance(store, std::exchange(notes, {}));
  for (const auto* topic : topics) {
    if (is_hidden_topic(topic->name)) continue;
    range.ends.clear();
    for (const auto& partition : topic->partitions)
      range.ends.push_back(partition.end());
    auto known = saved_store == all.end() ? registry::topic_provenance{}
                                          : saved_provenance(saved, saved_store->second, *topic, range.ends);
    if (!is_saved_store) known.ranges.push_back(range);
    if (known == registry::topic_provenance{}) continue;
    PESSOA_TRY(const auto copy, cluster.topic(topic->name));
    notes.push_back({copy.id, std::move(known)});
  }
  if (noted) noted = registry::add_provenance(store, notes);
  if (!noted)
    report.note("the schema store has not noted where the records are from, so run this again before you "
                "decode them: "
                + noted.error().message);
  return {};
}

} // namespace pessoa::backup
