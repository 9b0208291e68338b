#include "tools/cli/streams/worker_setup.hpp"

#include "client/scan.hpp"

#include <thread>

namespace pessoa::cli {

client::result<streams::topology_record>
find_earlier_runs(const client::cluster& cluster, const std::string& application, program::console& term) {
  for (bool has_said = false;; std::this_thread::sleep_for(std::chrono::seconds{1})) {
    auto recorded = streams::fetch_record(cluster, application);
    if (recorded) return recorded;
    const auto& why = recorded.error();
    if (why.code == ec::not_found) return streams::topology_record{};
    const bool may_pass = why.code == ec::timed_out || why.code == ec::disconnected || why.retriable();
    if (!may_pass || term.stop_token().stop_requested()) return recorded;
    if (!std::exchange(has_said, true)) term.say("waiting: " + client::to_string(why));
  }
}

client::result<void> prepare_table_target(const client::cluster& cluster, const client::topic_info& input,
                                          const std::string& target, const streams::settings& settings,
                                          program::console& term) {
  const auto partitions = static_cast<int32_t>(input.partitions.size());
  auto found = cluster.topic(target);
  if (!found && found.error().code == ec::unknown_topic) {
    found = client::admin{cluster}.create_topic(
        {target, partitions, settings.replicas, {{"cleanup.policy", "compact"}}, true});
    if (found)
      term.say("created the compacted output topic " + target + " with " + std::to_string(partitions)
               + " partitions");
    // Another worker may have been first.
    if (!found && found.error().code == ec::topic_exists) return {};
  }
  if (!found) return found.error();
  if (!is_compacted(*found))
    term.warn("each result replaces the earlier one with its key, but " + target
              + " is not compacted, so a query sees them all; read it as latest(\"" + target + "\")");
  return {};
}

} // namespace pessoa::cli
