#include "services/streams/worker/table_topics.hpp"

#include "client/rpc/admin_calls.hpp"
#include "schema/base/shell_word.hpp"

#include <chrono>
#include <cstdint>
#include <iterator>

namespace pessoa::streams {

result<void> check_no_retention(const client::topic_info& table) {
  if (!client::has_retention(table)) return {};
  return client::with_remedy(
      ec::invalid_config,
      joined("retention deletes old rows of topic ", table.name,
             " without a tombstone, so the results would keep rows that it no longer has"),
      "to keep the rows: " + command_for("topic alter", table.name, "-c cleanup.policy=compact"));
}

routine<client::known_topic> grow_changelog(cluster_access& cluster, const stage& of, int32_t partitions,
                                            const settings& options) {
  const client::topic_change change{of.stores.front().changelog, partitions, {}};
  for (;;) {
    PESSOA_AWAIT_TRY(auto found, find_topic(cluster, change.name));
    if (std::ssize(found.info.partitions) >= partitions) co_return found;
    auto growing = cluster.call<client::topic_info>(
        [change](client::engine& core) { return client::alter_topic(core, change); });
    PESSOA_AWAIT(const auto grown, std::move(growing));
    // Another worker may have been first.
    if (!grown && grown.error().code != ec::invalid_partitions) co_return grown.error();
    if (grown) {
      options.log(joined("topic ", of.inputs.front().topic, " has gained partitions, so ", change.name,
                         " now has ", partitions, " too"));
      continue;
    }
    PESSOA_AWAIT_TRY(auto again, find_topic(cluster, change.name));
    if (std::ssize(again.info.partitions) >= partitions) co_return again;
    // The caller tries again later, when its node may know more.
    co_return error{ec::timed_out, "topic " + change.name + " cannot grow: " + grown.error().message};
  }
}

const stage* rows_behind(const plan& of, const std::string& output) {
  for (size_t i = 0; i < of.stages.size(); ++i)
    if (of.stages[i].has_rows && leads_to(of, i, output)) return &of.stages[i];
  return nullptr;
}

client::error deleted_table_output(const std::string& name) {
  return with_remedy(ec::unknown_topic_id,
                     "the output topic " + name + " was deleted while the application ran",
                     "start the worker again; it creates the topic if that is missing, and writes all "
                     "results of the table again");
}

result<void> check_output_partitions(const client::topic_info& output, int32_t before) {
  if (std::ssize(output.partitions) == before) return {};
  const auto problem =
      joined("the output topic ", output.name, " has ", output.partitions.size(), " partitions instead of ",
             before, ", so outdated results would stay in the former partitions of their keys");
  const auto remedy =
      joined("stop all workers, delete the output topic and start again, which writes all results; to keep ",
             output.partitions.size(), " partitions, create the topic with them before the start");
  return with_remedy(ec::invalid_config, problem, remedy);
}

routine<void> watch_table_outputs(cluster_access& cluster,
                                  std::map<std::string, client::topic_info> outputs) {
  for (;;) {
    PESSOA_AWAIT_CHECK(cluster.sleep(std::chrono::seconds{1}));
    for (const auto& entry : outputs) {
      const auto& known = entry.second;
      PESSOA_AWAIT(const auto found, find_topic(cluster, known.name));
      if (found ? found->info.id != known.id : found.error().code == ec::unknown_topic)
        co_return deleted_table_output(known.name);
      if (!found) continue;
      const auto before = static_cast<int32_t>(known.partitions.size());
      PESSOA_CO_CHECK(check_output_partitions(found->info, before));
    }
  }
}

} // namespace pessoa::streams
