#include "tools/cli/sql/earlier_results.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_ownership.hpp"
#include "services/query/state_names.hpp"
#include "services/query/topic_reader.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/worker/topology_record.hpp"

#include <algorithm>
#include <thread>

namespace pessoa::cli {

namespace {

constexpr size_t earlier_results_fetch_bytes = 1 << 20;
constexpr int deletion_attempts_max = 6;

using result_rows = std::set<std::pair<int32_t, std::string>>; // partitions and keys

// The other applications that have the topic as an output, and that the user may see.
client::result<std::vector<std::string>> find_other_writers(const client::cluster& cluster,
                                                            const std::string& application,
                                                            const std::string& target) {
  const auto suffix = streams::topology_topic({});
  PESSOA_TRY(const auto topics, cluster.topics());
  std::vector<std::string> out;
  for (const auto& topic : topics) {
    const auto name = topic.name.substr(0, topic.name.rfind(suffix));
    if (!topic.name.ends_with(suffix) || name == application) continue;
    const auto record = streams::fetch_record(cluster, name);
    if (!record && query::is_temporary(record.error())) return record.error();
    if (record && std::ranges::any_of(record->stages, [&target](const streams::recorded_stage& each) {
          return std::ranges::contains(each.outputs, target);
        }))
      out.push_back(name);
  }
  return out;
}

client::result<result_rows> read_result_rows(query::topic_reader& reader) {
  result_rows out;
  while (!reader.is_done())
    PESSOA_CHECK(reader.read([&out](const client::received& record) {
      std::pair row{record.partition, std::string{record.key.value_or("")}};
      if (record.value)
        out.insert(std::move(row));
      else
        out.erase(row);
    }));
  return out;
}

// A worker records its topology before it writes a result.
client::result<bool> has_begun(const client::cluster& cluster, const std::string& application) {
  const auto record = streams::fetch_record(cluster, application);
  if (!record && record.error().code != ec::not_found) return record.error();
  return record && !record->stages.empty();
}

// Each worker that has found rows comes here before it begins, and fences the others. Returns whether it has deleted them.
client::result<bool> delete_rows(const client::cluster& cluster, const std::string& application,
                                 const std::string& target, const result_rows& rows) {
  auto settings = cluster.settings();
  PESSOA_CHECK(settings.set("transactional.id", query::first_groups_task(application)));
  PESSOA_TRY(auto writer, client::producer::create(cluster, settings));
  PESSOA_CHECK(writer.begin_transaction());
  PESSOA_TRY(const bool is_late, has_begun(cluster, application));
  if (is_late) return false;
  for (const auto& [partition, key] : rows)
    PESSOA_CHECK(writer.send(target, {.key = key, .partition = partition}, {}));
  PESSOA_CHECK(writer.commit_transaction());
  return true;
}

client::error refuse_foreign_rows(const std::string& target, const std::vector<std::string>& writers) {
  return client::with_remedy(
      ec::invalid_config,
      joined("topic ", target, " has earlier results", writers.empty() ? "" : " of " + writers.front(),
             ", which would stay beside those of this query"),
      joined("insert into another topic; or delete them with: ", command_for("topic delete", target, "--yes"),
             writers.empty() ? "" : "; or, if both are to write it, start " + writers.front() + " first"));
}

} // namespace

client::result<void> delete_earlier_results(const client::cluster& cluster, const std::string& application,
                                            const std::string& target, program::console& term) {
  // The worker reports these failures itself.
  auto topic = cluster.topic(target);
  if (!topic || !is_compacted(*topic) || topic->restoring) return {};
  const auto own_name = joined(query_owner_prefix, application);
  if (!topic->owner.empty() && topic->owner != own_name) return {};
  const bool is_handed_over = topic->owner == own_name;
  PESSOA_TRY(auto reader, query::topic_reader::open(cluster, std::move(*topic), earlier_results_fetch_bytes,
                                                    [&term](const std::string& text) { term.say(text); }));
  PESSOA_CHECK(reader.note_ends());
  if (reader.is_done()) return {};
  const client::admin admin{cluster};
  PESSOA_TRY(const auto writers, find_other_writers(cluster, application, target));
  for (const auto& each : writers)
    if (const auto group = admin.describe_group(each); group && !group->members.empty()) return {};
  PESSOA_TRY(const auto rows, read_result_rows(reader));
  PESSOA_TRY(const bool is_late, has_begun(cluster, application));
  if (rows.empty() || is_late) return {};
  PESSOA_TRY(const auto columns, admin.columns(target));
  if (!is_handed_over && (!writers.empty() || !columns || columns->publisher != own_name))
    return refuse_foreign_rows(target, writers);
  for (int attempt = 1;; ++attempt) {
    const auto deleted = delete_rows(cluster, application, target, rows);
    if (deleted && *deleted) term.say(joined("earlier results deleted from ", target, ": ", rows.size()));
    if (deleted) return {};
    if (deleted.error().code != ec::producer_fenced || attempt == deletion_attempts_max)
      return deleted.error();
    std::this_thread::sleep_for(std::chrono::seconds{attempt * attempt});
  }
}

} // namespace pessoa::cli
