#include "services/connect/runtime/setup.hpp"

#include "client/rpc/group_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/row_headers.hpp"
#include "services/connect/runtime/key_digest.hpp"
#include "services/connect/runtime/table_topics.hpp"
#include "services/connect/runtime/topic_patterns.hpp"

namespace pessoa::connect {

namespace {

// A worker's clock may differ from a node's, and a dead letter keeps its timestamp.
client::new_topic own_topic(std::string name, int32_t partitions, const definition& of,
                            std::map<std::string, std::string> config) {
  for (const auto* limit : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
    config[limit] = std::to_string(INT64_MAX);
  return {std::move(name), partitions, of.replicas, std::move(config)};
}

client::new_topic state_topic_for(const definition& of) {
  return own_topic(of.state_topic(), of.tasks, of,
                   {{"cleanup.policy", "compact"}, {"segment.bytes", std::to_string(4 << 20)}});
}

client::new_topic dead_letter_topic_for(const definition& of) {
  return own_topic(of.dead_letter_topic(), 1, of,
                   {{"retention.ms", "-1"}, {"max.message.bytes", std::to_string(record_bytes_max)}});
}

// Settings and statuses are written outside transactions, and must not wait for the open one of a dead worker.
routine<stored_state> read_state_in(context& shared, client::known_topic topic) {
  auto config = shared.cluster.config();
  config.read_committed = false;
  client::cluster_access uncommitted{shared.cluster.core(), config};
  stored_state stored;
  const client::record_visitor apply = [&stored](const auto& record) { return stored.apply(record); };
  auto reading = read_up_to(uncommitted, topic, 0, std::nullopt, apply);
  while (!reading.poll())
    PESSOA_AWAIT_CHECK(shared.cluster.yield(client::buffer_pause));
  PESSOA_CO_CHECK(reading.take());
  if (shared.of().is_source()) stored.positions.clear(); // they may be uncommitted
  co_return stored;
}

routine<stored_state> read_state_of(context& shared, const std::string& connector) {
  const auto name = state_topic_of(connector);
  PESSOA_AWAIT_TRY(const auto topic, find_topic(shared.cluster, name));
  PESSOA_AWAIT(auto stored, read_state_in(shared, topic));
  co_return stored;
}

using state_reads = std::map<std::string, routine<stored_state>>;

bool poll_all(state_reads& reads) {
  bool are_done = true;
  for (auto& entry : reads)
    are_done = entry.second.poll() && are_done;
  return are_done;
}

result<void> check_other_source(const definition& of, const std::string& other,
                                const result<stored_state>& stored, bool is_writer, const std::string& topic,
                                const std::string& topic_id) {
  if (!stored && stored.error().code == ec::topic_denied && is_writer)
    return blocked(
        joined("connector ", other, " has written topic ", topic,
               " too, and a snapshot of either would delete the other's keys"),
        joined("give each source a topic of its own; if the other was reset, let this user read topic ",
               state_topic_of(other), " to see that"));
  if (!stored && !client::is_permanent(stored.error())) return stored.error();
  if (!stored || stored->type != of.type) return {};
  const auto written = stored->written_ids.find(topic);
  if (written == stored->written_ids.end() || written->second != topic_id) return {};
  return blocked(joined("connector ", other, " writes topic ", topic,
                        " too, and a snapshot of either would delete the other's keys"),
                 "give each source a topic of its own; if the other is no longer in use: "
                     + reset_command(other));
}

using setting_digest = std::map<std::string, uint32_t>;

uint32_t checksum_in(const setting_digest& digest, const std::string& entry) {
  const auto found = digest.find(entry);
  return found == digest.end() ? 0 : found->second;
}

// None: `select` has statements only for other topics, so the source does not write this one.
std::optional<uint32_t> selected_key(const setting_digest& digest, const std::string& topic) {
  if (const auto own = digest.find(topic_key_entry + topic); own != digest.end()) return own->second;
  const auto other = digest.lower_bound(topic_key_entry);
  if (other != digest.end() && other->first.starts_with(topic_key_entry)) return std::nullopt;
  return checksum_in(digest, common_key_entry);
}

struct key_change {
  error why;
  bool blocks = false;
};

// A snapshot sends each row under its new key, and then deletes the former key. A sink may take both for the same row.
std::optional<key_change> find_key_change(const stored_state& stored, const definition& of) {
  const auto former_setting = checksum_in(stored.digest, "key");
  for (const auto& [topic, id] : stored.written_ids) {
    const auto former = selected_key(stored.digest, topic), present = selected_key(of.digest, topic);
    if (!former || !present || (former == present && former_setting == 0)) continue;
    if (!of.is_source() || !of.make_source()->takes_snapshots()) break;
    // Release 0.6's setting `key` and its translation to `select` may well give the same keys, so their form decides.
    const bool blocks = former_setting == 0 || (*present == 0 && of.make_selection);
    return key_change{
        blocked(
            joined("connector ", of.name, " has written topic ", topic,
                   " with another expression for the key; if the keys differ, the next snapshot deletes the "
                   "former ones, and a sink can lose all its rows"),
            remedy_for_other_keys(of.name, topic)),
        blocks};
  }
  return std::nullopt;
}

routine<void> store_key_forms(context& shared, const stored_state& stored) {
  std::vector<client::record> forms;
  for (const auto& written : stored.written_ids) {
    PESSOA_AWAIT(const auto topic, find_topic(shared.cluster, written.first));
    if (!topic && topic.error().code == ec::unknown_topic) continue;
    if (!topic) co_return topic.error();
    captured_rows rows;
    PESSOA_AWAIT_CHECK(survey_rows(shared, *topic, rows));
    if (!rows.key_form.empty())
      forms.push_back(position_record(0, key_form_position(written.first), rows.key_form));
  }
  PESSOA_AWAIT_CHECK(shared.writer.write(shared.state_topic.info.name, std::move(forms)));
  co_return result<void>{};
}

} // namespace

result<void> check_state_topic(const client::topic_info& topic, const stored_state& stored,
                               const definition& of) {
  if (topic.mirror && topic.restoring)
    return blocked("topic " + topic.name + " is a mirror that is not promoted yet",
                   "run the connector on the source until 'pessoa mirror promote'");
  const auto start_over = of.is_view() ? "choose another --name"
                                       : "choose another name, or start over with: " + reset_command(of.name);
  if (!stored.type.empty() && stored.type != of.type)
    return blocked("connector " + of.name + " was a " + stored.type + ", and is now a " + of.type,
                   start_over);
  if (topic.partitions.size() != static_cast<size_t>(of.tasks))
    return blocked(joined("the number of tasks of connector ", of.name, " was ", topic.partitions.size(),
                          ", and is now ", of.tasks),
                   start_over);
  if (const auto policy = topic.config.find("cleanup.policy");
      policy != topic.config.end() && policy->second != "compact")
    return blocked("topic " + topic.name + " has cleanup.policy=" + policy->second
                       + ", and would lose positions",
                   command_for("topic alter", topic.name, "-c cleanup.policy=compact"));
  if (const auto change = find_key_change(stored, of); change && change->blocks) return change->why;
  return {};
}

error missing_input(const std::string& topic) {
  if (is_topic_pattern(topic))
    return client::with_remedy(ec::unknown_topic, "no topic matches " + topic,
                               "pessoa topic list shows the topics");
  return client::with_remedy(ec::unknown_topic, "topic " + topic + " does not exist",
                             "check its name, or create it: " + command_for("topic create", topic));
}

routine<stored_state> read_state(context& shared) { return read_state_in(shared, shared.state_topic); }

routine<void> survey_rows(context& shared, const client::known_topic& topic, captured_rows& into) {
  std::optional<std::string> last_key;
  const client::record_visitor note = [&](const client::received& record) {
    if (captured_row::header_of(record, "lsn").empty()) return result<void>{};
    into.writers.insert(std::string{captured_row::header_of(record, captured_row::source_header)});
    if (record.key && record.value) last_key = *record.key;
    return result<void>{};
  };
  for (const auto& partition : topic.info.partitions)
    PESSOA_AWAIT_CHECK(read_up_to(shared.cluster, topic, partition.index, std::nullopt, note));
  if (last_key) into.key_form = form_of_key(*last_key);
  co_return result<void>{};
}

routine<void> check_sole_source(context& shared, std::string topic, std::string topic_id,
                                const std::set<std::string>& writers) {
  auto listing = shared.cluster.call<std::vector<client::known_topic>>(
      [](client::engine& core) { return core.all_topics(); });
  PESSOA_AWAIT_TRY(const auto all, std::move(listing));
  const auto prefix = state_topic_of("");
  auto others = writers;
  for (const auto& each : all)
    if (const auto policy = each.info.config.find("cleanup.policy");
        each.info.name.starts_with(prefix) && policy != each.info.config.end() && policy->second == "compact")
      others.insert(each.info.name.substr(prefix.size()));
  others.erase("");
  others.erase(shared.of().name);
  // Together, because the client fetches the metadata of all its topics again for each new one.
  constexpr size_t reads_max = 64;
  for (auto next = others.begin(); next != others.end();) {
    state_reads reads;
    for (; next != others.end() && reads.size() < reads_max; ++next)
      reads.emplace(*next, read_state_of(shared, *next));
    while (!poll_all(reads))
      PESSOA_AWAIT_CHECK(shared.cluster.yield(client::buffer_pause));
    for (auto& [other, read] : reads)
      PESSOA_CO_CHECK(
          check_other_source(shared.of(), other, read.take(), writers.contains(other), topic, topic_id));
  }
  co_return result<void>{};
}

result<void> check_same_settings(const stored_state& stored, const definition& of) {
  const auto differences = stored.differences(of);
  if (stored.type.empty() || differences.empty()) return {};
  return blocked(
      "running workers of connector " + of.name + " have other settings: " + differences,
      "use their settings, or stop them first; one that was killed counts until its session has expired");
}

routine<stored_state> register_connector(context& shared) {
  auto& cluster = shared.cluster;
  const auto& of = shared.of();
  PESSOA_AWAIT_TRY(const auto home, ensure_topic(cluster, state_topic_for(of)));
  shared.state_topic = home.topic;
  const auto name = home.topic.info.name;
  PESSOA_AWAIT_TRY(auto stored, read_state(shared));
  PESSOA_CO_CHECK(check_state_topic(home.topic.info, stored, of));
  if (of.selection && !stored.type.empty() && stored.rules < rules_for_whole_quotients)
    of.selection->keep_former_results();
  const auto same = check_same_settings(stored, of);
  if (!same && of.is_view()) shared.options.log("this statement replaces the former one");
  if (!same && !of.is_view()) {
    PESSOA_AWAIT(const auto group, cluster.call<client::group_description>(
                                       [name](client::engine& core) { return describe_group(core, name); }));
    if (!group && group.error().code != ec::not_found) co_return group.error();
    if (group && !group->members.empty()) co_return same.error();
    shared.options.log("settings have changed since the last run: " + stored.differences(of));
    if (find_key_change(stored, of)) PESSOA_AWAIT_CHECK(store_key_forms(shared, stored));
  }
  if (!same || stored.type.empty()) {
    const std::vector<client::record> settings(
        1, settings_record(of, stored.type.empty() ? current_rules : stored.rules));
    PESSOA_AWAIT_CHECK(shared.writer.write(name, settings));
  }
  if (of.on_bad_record == bad_record_policy::dead_letter)
    PESSOA_AWAIT_CHECK(ensure_topic(cluster, dead_letter_topic_for(of)));
  co_return stored;
}

routine<std::vector<std::string>> find_input_names(context& shared) {
  const auto& names = shared.of().topics;
  if (std::ranges::none_of(names, is_topic_pattern)) co_return names;
  auto listing = shared.cluster.call<std::vector<client::known_topic>>(
      [](client::engine& core) { return core.all_topics(); });
  PESSOA_AWAIT_TRY(const auto all, std::move(listing));
  std::vector<std::string> existing;
  for (const auto& each : all)
    existing.push_back(each.info.name);
  co_return expand_patterns(names, existing);
}

routine<std::map<client::topic_partition, int64_t>> find_input_ends(context& shared) {
  std::vector<client::place_question> questions;
  PESSOA_AWAIT_TRY(const auto names, find_input_names(shared));
  for (const auto& name : names) {
    if (is_topic_pattern(name)) co_return missing_input(name);
    PESSOA_AWAIT(const auto found, find_topic(shared.cluster, name));
    if (!found && found.error().code == ec::unknown_topic) co_return missing_input(name);
    if (!found) co_return found.error();
    for (const auto& partition : found->info.partitions)
      questions.push_back({{name, partition.index}, client::at_end{}});
  }
  std::map<client::topic_partition, int64_t> ends;
  if (!shared.options.ends_when_caught_up) co_return ends;
  PESSOA_AWAIT_TRY(const auto places,
                   shared.cluster.call<std::vector<client::place_found>>(
                       [questions](client::engine& core) { return find_places(core, questions); }));
  for (size_t i = 0; i < places.size(); ++i)
    ends[questions[i].at] = places[i].offset.value_or(0);
  co_return ends;
}

} // namespace pessoa::connect
