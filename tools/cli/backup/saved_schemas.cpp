#include "tools/cli/backup/saved_schemas.hpp"

#include "registry/store/store.hpp"
#include "registry/store/topic_guards.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "tools/cli/backup/partition_restore.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

// The store takes no transactions, so its backup has no tail.
result<registry::store_state> read_saved_store(const backup_directory& directory, const saved_topic& saved) {
  registry::store_state state;
  if (saved.partitions.empty()) return state;
  const auto& file = saved.partitions.front().stable;
  PESSOA_CHECK(
      read_partition_values({directory.path_of(saved.file_name(0, file.generation, file_kind::stable)), file},
                            [&](std::string_view record) -> result<void> {
                              PESSOA_TRY(const auto change, registry::decode_change(record));
                              if (change) state.apply(*change);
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
          "register those again first, in their order: their ids are free now");
    return true;
  }
  PESSOA_CHECK(present);
  if ((present->restoring && !present->mirror) || present->restore_source == saved.fingerprint()) return true;
  PESSOA_TRY(const auto compared, compare_stores(cluster, directory, saved));
  if (!compared.difference.empty())
    return with_hint({ec::topic_exists, "the cluster's schema store " + compared.difference
                                            + ", so restored records could be misread; nothing was restored"},
                     compared.has_only_saved
                         ? "the backup has all schemas of the cluster under their ids: delete topic "
                               + saved.name + ", and run the command again"
                         : "if no record of this cluster needs its schemas, delete topic " + saved.name
                               + "; if no restored record needs the backup's, give --no-schemas");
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
                           ": register that, or run 'pessoa schema require ", topic->name,
                           keys ? " --keys" : "", " --off'"));
    }
  return {};
}

} // namespace pessoa::cli
