#include "tools/cli/backup/schema_restore.hpp"

#include "registry/store/store.hpp"
#include "registry/store/topic_guards.hpp"
#include "schema/base/joined.hpp"
#include "tools/cli/backup/partition_restore.hpp"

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

// Empty if there is none.
std::string first_difference(const registry::store_state& saved, const registry::store_state& present) {
  for (const auto& [id, schema] : saved.schemas()) {
    const auto found = present.schemas().find(id);
    if (found == present.schemas().end()) return joined("lacks the backup's schema ", id);
    if (found->second != schema) return joined("has another schema than the backup under the id ", id);
  }
  return {};
}

} // namespace

client::result<bool> needs_schema_store(const client::cluster& cluster, const backup_directory& directory,
                                        const saved_topic& saved, transfer_report& report) {
  const auto present = cluster.topic(saved.name);
  if (!present && present.error().code == ec::unknown_topic) return true;
  PESSOA_CHECK(present);
  if (present->restoring || present->restore_source == saved.fingerprint()) return true;
  PESSOA_TRY(const auto state, read_saved_store(directory, saved));
  const auto difference =
      registry::store{cluster}.read([&](const registry::store_view& view) -> registry::outcome<std::string> {
        return first_difference(state, view.state);
      });
  if (!difference) return difference.error().to_error();
  if (!difference->empty())
    return with_hint({ec::topic_exists, "the cluster's schema store " + *difference
                                            + ", so restored records could be misread; nothing was restored"},
                     "if no record of this cluster needs its schemas, delete topic " + saved.name
                         + "; if no restored record needs the backup's, give --no-schemas");
  report.note("the cluster has all schemas of the backup under their ids, so its subjects stay as they are");
  return false;
}

client::result<void> update_restored_guards(const client::cluster& cluster,
                                            const std::vector<const saved_topic*>& topics) {
  registry::store store{cluster};
  for (const auto* topic : topics)
    for (const bool keys : {false, true}) {
      const registry::guarded_part part{topic->name, keys};
      if (!topic->config.contains(part.setting())) continue;
      if (const auto updated = store.update_guard(part.subject()); !updated)
        return updated.error().to_error();
    }
  return {};
}

} // namespace pessoa::cli
