#include "tools/cli/sql/earlier_results.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_ownership.hpp"
#include "services/query/state_names.hpp"
#include "services/query/topic_reader.hpp"
#include "services/streams/worker/topology_record.hpp"

#include <thread>

namespace pessoa::cli {

namespace {

constexpr size_t earlier_results_fetch_bytes = 1 << 20;
constexpr int deletion_attempts_max = 6;

using result_rows = std::set<std::pair<int32_t, std::string>>; // partitions and keys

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
  return record && record->names.contains(query::totals_name);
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

} // namespace

pessoa::result<earlier_results> parse_earlier_results(std::string_view text) {
  if (text == "keep") return earlier_results::keep;
  if (text == "delete") return earlier_results::remove;
  return pessoa::error{ec::invalid_argument, pessoa::quoted(text) + " is neither delete nor keep"};
}

client::result<void> settle_earlier_results(const client::cluster& cluster, const std::string& application,
                                            const std::string& target, earlier_results choice,
                                            program::console& term) {
  // The worker reports a topic that it cannot write.
  auto topic = cluster.topic(target);
  if (!topic && query::is_temporary(topic.error())) return topic.error();
  if (choice == earlier_results::keep || !topic || !is_compacted(*topic) || topic->restoring
      || (!topic->owner.empty() && topic->owner != joined(query_owner_prefix, application)))
    return {};
  PESSOA_TRY(auto reader, query::topic_reader::open(cluster, std::move(*topic), earlier_results_fetch_bytes,
                                                    [&term](const std::string& text) { term.say(text); }));
  PESSOA_CHECK(reader.note_ends());
  PESSOA_TRY(const auto rows, read_result_rows(reader));
  if (rows.empty()) return {};
  PESSOA_TRY(const bool is_late, has_begun(cluster, application));
  if (is_late) return {};
  if (choice == earlier_results::refuse)
    return client::with_remedy(
        ec::invalid_config,
        joined("topic ", target,
               " has earlier results, which would stay unless this query writes their keys again"),
        "give --earlier-results delete; or --earlier-results keep, as for another query's results");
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
