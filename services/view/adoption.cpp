#include "services/view/adoption.hpp"

#include "client/rpc/admin_calls.hpp"
#include "client/worker/remedy.hpp"
#include "client/worker/topic_claim.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_ownership.hpp"
#include "services/query/state_names.hpp"
#include "services/query/statement_record.hpp"
#include "services/streams/core/changelog_entry.hpp"
#include "services/streams/worker/reports_topic.hpp"

#include <algorithm>
#include <unordered_set>

namespace pessoa::view {

namespace {

using client::result;
using client::routine;

// docs/internals/formats/streams.md has these entries of the changelogs.
constexpr char row_space = 'r', group_space = 'v', result_key_space = 'k';

size_t hash_of_key(std::string_view key) { return std::hash<std::string_view>{}(key); }

// One that does not exist has no records.
routine<void> read_topic(client::cluster_access& cluster, std::string name,
                         std::function<void(const client::received&)> visit) {
  PESSOA_AWAIT(const auto topic, find_topic(cluster, name));
  if (!topic) co_return topic.error().code == ec::unknown_topic ? result<void>{} : topic.error();
  const client::record_visitor visit_keyed = [&visit](const client::received& record) {
    if (record.key) visit(record);
    return result<void>{};
  };
  for (const auto& each : topic->info.partitions)
    PESSOA_AWAIT_CHECK(read_up_to(cluster, *topic, each.index, std::nullopt, visit_keyed));
  co_return result<void>{};
}

// The rows of the output for which the query has neither a stored group or row, nor a record in its first input.
routine<std::unordered_set<size_t>> find_foreign_keys(client::cluster_access& cluster,
                                                      const stored_view& view,
                                                      const streams::topology_record& earlier) {
  std::unordered_set<size_t> keys;
  const auto note_result = [&keys](const client::received& record) {
    if (record.value)
      keys.insert(hash_of_key(*record.key));
    else
      keys.erase(hash_of_key(*record.key));
  };
  const auto note_input = [&keys](const client::received& record) { keys.erase(hash_of_key(*record.key)); };
  const auto note_entry = [&keys](const client::received& record) {
    if (record.key->starts_with(row_space) || record.key->starts_with(group_space))
      keys.erase(hash_of_key(record.key->substr(1)));
    if (record.key->starts_with(result_key_space) && record.value)
      keys.erase(hash_of_key(streams::changelog_entry::decode(*record.value).value.value_or("")));
  };
  const bool has_groups = earlier.names.contains(query::totals_name);
  const auto state = streams::changelog_topic(view.name, has_groups ? query::totals_name : query::rows_name);
  PESSOA_AWAIT_CHECK(read_topic(cluster, view.output.name, note_result));
  if (!keys.empty()) PESSOA_AWAIT_CHECK(read_topic(cluster, state, note_entry));
  if (!keys.empty() && !has_groups)
    PESSOA_AWAIT_CHECK(read_topic(cluster, earlier.stages.front().inputs.front(), note_input));
  co_return keys;
}

routine<void> take_output(connect::context& worker, const stored_view& view,
                          const streams::topology_record& earlier) {
  const auto& name = view.output.name;
  const client::claimant writer{worker.of().as_owner(), worker.of().state_topic() + ".0"};
  PESSOA_AWAIT(const auto output, find_topic(worker.cluster, name));
  if (!output) co_return output.error().code == ec::unknown_topic ? result<void>{} : output.error();
  if (output->info.owner == writer.owner) co_return result<void>{};
  PESSOA_AWAIT(const auto foreign, find_foreign_keys(worker.cluster, view, earlier));
  if (!foreign && foreign.error().code == ec::topic_denied)
    co_return client::with_remedy(ec::topic_denied, foreign.error().message,
                                  "a view compares its output with its results, so let this user read topic "
                                      + name + "; 'pessoa sql --rights' prints all its rights");
  if (!foreign) co_return foreign.error();
  const client::record_test is_own = [&foreign](const client::received& record) {
    return !record.key || !foreign->contains(hash_of_key(*record.key));
  };
  PESSOA_AWAIT(const auto claimed, claim_topic(worker.cluster, *output, writer, is_own));
  if (claimed && !*claimed) co_return client::error{ec::timed_out, "a view needs release 0.7 on all nodes"};
  if (claimed) co_return result<void>{};
  auto why = claimed.error();
  if (why.reason == error_reason::foreign_records)
    why.hint =
        "a view has its output for itself: join the statements that write it with UNION ALL, or insert into "
        "another topic; then, to delete the rows that it does not compute, run: "
        + hand_over_command(name, writer.owner);
  co_return why;
}

routine<void> delete_state(client::cluster_access& cluster, const std::string& application) {
  for (const auto& topic : {streams::changelog_topic(application, query::rows_name),
                            streams::changelog_topic(application, query::totals_name),
                            joined(application, '.', query::groups_name, ".repartition")}) {
    auto deleting =
        cluster.call<int64_t>([topic](client::engine& core) { return delete_topic(core, topic); });
    PESSOA_AWAIT(const auto gone, std::move(deleting));
    if (!gone && gone.error().code != ec::unknown_topic) co_return gone.error();
  }
  co_return result<void>{};
}

} // namespace

bool can_adopt(const streams::topology_record& earlier) {
  return !earlier.statement.empty() && (earlier.names.empty() || earlier.names.contains(query::rows_name));
}

bool has_written(const streams::topology_record& earlier, const std::string& topic) {
  return std::ranges::any_of(
      earlier.stages, [&topic](const auto& each) { return std::ranges::contains(each.outputs, topic); });
}

routine<void> adopt_query(connect::context& worker, const stored_view& view,
                          const streams::topology_record& earlier) {
  if (!can_adopt(earlier))
    co_return connect::blocked(
        view.name + " has the state of a query over a stream, which a view would delete",
        "choose another --name, or start over with: " + command_for("streams reset", view.name, "--yes"));
  PESSOA_AWAIT_TRY(const auto group, streams::look_at_group(worker.cluster, view.name));
  if (!group.members.empty()
      && query::recorded_checksum(earlier.statement) == query::recorded_checksum(view.recorded_statement))
    co_return client::error{
        ec::timed_out,
        "other workers run this query row by row; it becomes a view when you have stopped them"};
  if (!group.members.empty())
    co_return connect::blocked(
        "running workers of " + view.name + " have another statement or other flags",
        "give this one a --name of its own, or stop them first; one that was killed counts "
        "until its session has expired");
  if (has_written(earlier, view.output.name)) PESSOA_AWAIT_CHECK(take_output(worker, view, earlier));
  PESSOA_AWAIT_CHECK(delete_state(worker.cluster, view.name));
  worker.options.log("the query goes on as a view, and corrects the results that differ");
  co_return result<void>{};
}

} // namespace pessoa::view
