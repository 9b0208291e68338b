#include "services/streams/worker/topic_setup.hpp"

#include "client/rpc/admin_calls.hpp"
#include "client/rpc/group_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/rpc/transaction_calls.hpp"
#include "client/scan.hpp"
#include "client/worker/record_writer.hpp"
#include "client/worker/state_proof.hpp"
#include "schema/base/shell_word.hpp"
#include "services/streams/core/statement_tag.hpp"
#include "services/streams/worker/output_sharing.hpp"
#include "services/streams/worker/table_topics.hpp"
#include "services/streams/worker/topology_record.hpp"

namespace pessoa::streams {

namespace {

using client::engine;

// Whether the last so many restores of both topics were from the same cuts.
bool were_restored_together(const client::topic_info& a, const client::topic_info& b, size_t restores) {
  if (a.origins.size() < restores || b.origins.size() < restores) return false;
  for (size_t i = 0; i < restores; ++i)
    if (a.origins[i].cut != b.origins[i].cut) return false;
  return true;
}

class topic_preparation {
public:
  topic_preparation(cluster_access& cluster, const plan& of, const settings& options)
      : cluster_(cluster), plan_(of), options_(options) {}

  routine<topic_layout> run() {
    PESSOA_AWAIT_TRY(const auto partitions, find_inputs());
    PESSOA_CO_TRY(layout_.task_counts, count_tasks(plan_, partitions));
    const auto record_topic = topology_topic(plan_.application());
    PESSOA_AWAIT_TRY(const auto home,
                     open_topology(cluster_, plan_.application(), options_.replicas, recorded_));
    layout_.topology_topic = home;
    wanted_ = topology_record::of(plan_, layout_.task_counts);
    PESSOA_CO_CHECK(recorded_.check_successor(wanted_, plan_));
    PESSOA_AWAIT_CHECK(check_statement());
    wanted_.allows_provenance = !plan_.marked.empty();
    home_is_restored_ = home.info.restore_source != 0;
    PESSOA_CO_CHECK(check_inputs());
    if (recorded_.stages.empty() && !plan_.names.empty()) PESSOA_AWAIT_CHECK(check_restored_offsets());
    for (const auto& part : plan_.names) {
      if (part.repartitions)
        PESSOA_AWAIT_CHECK(ensure_internal(part, plan_.graph.repartition_topic(part.name), false));
      if (part.has_changelog)
        PESSOA_AWAIT_CHECK(ensure_internal(part, changelog_topic(plan_.application(), part.name), true));
    }
    if (!recorded_.names.empty()) PESSOA_CO_CHECK(check_restored_together(home.info));
    PESSOA_AWAIT_CHECK(ensure_outputs(home.info));
    for (const auto& each : plan_.stages)
      for (const auto& input : each.inputs)
        if (!each.has_rows && reads_table_again(input)) PESSOA_AWAIT_CHECK(check_lost_offsets(input.topic));
    for (const auto& [name, topic] : layout_.topics)
      if (is_table(name)) PESSOA_CO_CHECK(check_no_retention(topic.info));
    PESSOA_AWAIT_CHECK(delete_forgotten());
    client::record_writer writer{cluster_};
    PESSOA_AWAIT_CHECK(writer.write(record_topic, recorded_.changes_to(wanted_)));
    report_new_names();
    co_return layout_;
  }

private:
  [[nodiscard]] bool has_tables() const {
    return std::any_of(plan_.stages.begin(), plan_.stages.end(),
                       [](const stage& each) { return each.has_rows; });
  }
  [[nodiscard]] bool is_table(const std::string& topic) const {
    return std::any_of(plan_.stages.begin(), plan_.stages.end(), [&](const stage& each) {
      return each.has_rows && each.inputs.front().topic == topic;
    });
  }

  [[nodiscard]] client::new_topic internal_topic(std::string name, int32_t partitions, bool compacted) const {
    return {std::move(name), partitions, options_.replicas, internal_settings(compacted)};
  }

  routine<std::map<std::string, int32_t>> find_inputs() {
    std::map<std::string, int32_t> partitions;
    for (const auto& each : plan_.stages)
      for (const auto& input : each.inputs) {
        PESSOA_AWAIT(const auto found, find_topic(cluster_, input.topic));
        if (found) {
          partitions[input.topic] = static_cast<int32_t>(found->info.partitions.size());
          layout_.topics[input.topic] = *found;
        } else if (found.error().code != ec::unknown_topic) {
          co_return found.error();
        } else if (!input.written_by) {
          co_return with_remedy(ec::unknown_topic, "the input topic " + input.topic + " does not exist",
                                "check its name, or create it: " + command_for("topic create", input.topic));
        }
      }
    co_return partitions;
  }

  [[nodiscard]] std::string start_over() const {
    return "start over with: " + command_for("streams reset", plan_.application(), "--yes");
  }

  [[nodiscard]] client::error misfit(const std::string& topic) const {
    return with_remedy(
        ec::invalid_config,
        "topic " + topic + " was restored from a backup that does not fit the application's other topics",
        "restore them all from a backup that is one moment of the cluster, or " + start_over());
  }

  routine<bool> has_workers() {
    auto asking = cluster_.call<client::group_description>(
        [name = plan_.application()](engine& core) { return client::describe_group(core, name); });
    PESSOA_AWAIT(const auto group, std::move(asking));
    if (!group && group.error().code != ec::not_found) co_return group.error();
    co_return group && !group->members.empty();
  }

  // Workers with different statements would share the partitions, and each result would have only some of them.
  routine<void> check_statement() {
    if (recorded_.statement.empty() || recorded_.statement == wanted_.statement) co_return result<void>{};
    PESSOA_AWAIT_TRY(const bool is_running, has_workers());
    if (is_running)
      co_return with_remedy(ec::invalid_config,
                            "running workers of " + plan_.application()
                                + " have another statement or other flags",
                            "give this one a name of its own (--name in SQL), or stop them first; one that "
                            "was killed counts until "
                            "its session has expired");
    if (has_tables()) co_return result<void>{}; // each task says that it rereads
    // The text behind a semicolon may change under the same statement.
    const auto checksum = [](std::string_view statement) { return statement.substr(0, statement.find(';')); };
    if (checksum(recorded_.statement) == checksum(wanted_.statement)) co_return result<void>{};
    options_.log(plan_.application()
                 + " has run with another statement or other flags before, and goes on from those offsets; "
                   "to read the input from its start, choose a new name (--name in SQL)");
    co_return result<void>{};
  }

  // A restore of an input also takes the group's offsets back. Requires: layout_ has only the inputs.
  result<void> check_inputs() {
    for (const auto& [name, topic] : layout_.topics) {
      if (is_internal_topic_of(plan_.application(), name)) continue;
      const auto& info = topic.info;
      wanted_.input_ids[name] = info.id;
      const auto before = recorded_.input_ids.find(name);
      if (before == recorded_.input_ids.end() || before->second == info.id || info.restore_source == 0)
        continue;
      const auto restores = client::check_topic(before->second, info).restores;
      if (!restores && !recorded_.names.empty() && info.mirror)
        return with_remedy(ec::invalid_config,
                           "topic " + name + " is the mirror of another topic than the application has read",
                           start_over());
      if (!restores && !recorded_.names.empty()) return misfit(name);
      restores_ = std::max(restores_, restores.value_or(0));
    }
    return {};
  }

  // Offsets that no worker with state has committed may be meant, as after `pessoa group seek`.
  routine<void> check_restored_offsets() {
    std::vector<client::topic_partition> restored;
    for (const auto& [name, topic] : layout_.topics)
      for (int32_t i = 0;
           topic.info.restore_source != 0 && !is_table(name) && i < std::ssize(topic.info.partitions); ++i)
        restored.push_back({name, i});
    if (restored.empty()) co_return result<void>{};
    auto reading = cluster_.call<std::vector<client::group_position>>(
        [group = plan_.application(), restored](engine& core) {
          return client::stable_offsets(core, group, restored);
        });
    PESSOA_AWAIT_TRY(const auto offsets, std::move(reading));
    const auto has_state = [](const auto& each) { return client::has_state_writes(each.metadata); };
    if (const auto found = std::ranges::find_if(offsets, has_state); found != offsets.end()) {
      // It would be in the way of the restore.
      PESSOA_AWAIT_CHECK(remove_topic(topology_topic(plan_.application())));
      co_return with_remedy(
          ec::invalid_config,
          joined("the application's offsets in topic ", found->at.topic, " were restored without its state"),
          joined("restore the topics ", plan_.application(), ".* from the same backup, or ", start_over()));
    }
    const auto found = std::ranges::find_if(offsets, [](const auto& each) { return each.offset > 0; });
    if (found != offsets.end())
      options_.log(
          joined("the application has no state, and begins at its group's offsets in the restored topic ",
                 found->at.topic, "; to include the records before them, stop it and ", start_over()));
    co_return result<void>{};
  }

  [[nodiscard]] bool reads_table_again(const stage_input& input) const {
    const auto& source = std::get<detail::source_node>(plan_.graph.nodes[input.node].kind);
    return !input.written_by && source.sees_tombstones && (source.is_table || input.feeds_table)
           && is_recorded(input.topic) && client::is_compacted(layout_.topics.at(input.topic).info);
  }

  routine<bool> has_results() {
    std::vector<client::place_question> questions;
    for (const auto& output : layout_.outputs) {
      PESSOA_AWAIT_TRY(const auto found, find_topic(cluster_, output.name));
      for (const auto& each : found.info.partitions)
        questions.push_back({{output.name, each.index}, client::at_end{}});
    }
    auto asking = cluster_.call<std::vector<client::place_found>>(
        [questions](engine& core) { return client::find_places(core, questions); });
    PESSOA_AWAIT_TRY(const auto ends, std::move(asking));
    co_return std::ranges::any_of(ends, [](const auto& each) { return each.offset.value_or(0) > 0; });
  }

  // Only the offsets tell which tombstones the application has read. While the table has them all, reading it again is right.
  routine<void> check_lost_offsets(std::string table) {
    std::vector<client::topic_partition> partitions;
    for (const auto& each : layout_.topics.at(table).info.partitions)
      partitions.push_back({table, each.index});
    auto reading = cluster_.call<std::vector<client::group_position>>(
        [group = plan_.application(), partitions](engine& core) {
          return client::stable_offsets(core, group, partitions);
        });
    PESSOA_AWAIT_TRY(const auto offsets, std::move(reading));
    if (std::ranges::any_of(offsets, [](const auto& each) { return each.offset >= 0; }))
      co_return result<void>{};
    PESSOA_AWAIT_TRY(const bool is_running, has_workers());
    if (is_running) co_return result<void>{};
    PESSOA_AWAIT_TRY(const bool has_written, has_results());
    if (!has_written) co_return result<void>{};
    auto describing = cluster_.call<client::topic_description>(
        [table](engine& core) { return client::describe_topic(core, table); });
    PESSOA_AWAIT_TRY(const auto described, std::move(describing));
    for (const auto& log : described.partitions) {
      if (log.error) co_return error{ec::timed_out, log.error->message};
      if (log.tombstones_end > 0 || log.log_start > 0) co_return lost_offsets(table);
    }
    co_return result<void>{};
  }

  [[nodiscard]] client::error lost_offsets(const std::string& table) const {
    return with_remedy(
        ec::invalid_config,
        joined("the application has run before, but its offsets in the table ", table,
               " are gone, and the table no longer has all its tombstones, so the results would keep deleted "
               "keys"),
        joined("delete the output topics, and ", start_over(), "; to go on with those keys instead: ",
               command_for("group seek", plan_.application(), "--topic", table, "--to start")));
  }

  routine<void> ensure_internal(const named_part& part, std::string name, bool compacted) {
    const auto partitions = layout_.task_counts[part.stage];
    PESSOA_AWAIT_TRY(auto found, ensure_topic(cluster_, internal_topic(name, partitions, compacted)));
    const auto& owner = plan_.stages[part.stage];
    if (owner.has_rows && std::ssize(found.topic.info.partitions) < partitions) {
      PESSOA_AWAIT_TRY(found.topic, grow_changelog(cluster_, owner, partitions, options_));
    }
    const auto& info = found.topic.info;
    // Its changes are of rows that the new state does not know.
    if (part.stems_from_rows && part.repartitions && info.restore_source != 0
        && !recorded_.names.contains(part.name))
      co_return with_remedy(ec::invalid_config,
                            "topic " + name + " was restored without the application's state", start_over());
    auto& ids = wanted_.names[part.name].topic_ids;
    if (const auto before = recorded_.names.find(part.name); before != recorded_.names.end())
      ids.insert(before->second.topic_ids.begin(), before->second.topic_ids.end());
    if (auto& id = ids.try_emplace(name, info.id).first->second; id != info.id) {
      const auto restores = client::check_topic(id, info).restores;
      if (!restores && info.restore_source != 0) co_return misfit(name);
      if (found.created && home_is_restored_) {
        // It would be in the way of the restore.
        PESSOA_AWAIT_CHECK(remove_topic(name));
        co_return with_remedy(ec::invalid_config,
                              "topic " + name + " is missing, with the data that the application kept there",
                              "restore it from the same backup as the others, or " + start_over());
      }
      if (!restores)
        co_return with_remedy(ec::invalid_config,
                              "topic " + name + " was deleted, with the data that the application kept there",
                              start_over());
      restores_ = std::max(restores_, *restores);
      id = info.id;
    }
    if (info.partitions.size() != static_cast<size_t>(partitions))
      co_return with_remedy(
          ec::invalid_config,
          joined("topic ", name, " has ", info.partitions.size(), " partitions instead of ", partitions),
          start_over());
    const auto policy = info.config.find("cleanup.policy");
    if (policy != info.config.end() && policy->second != (compacted ? "compact" : "delete"))
      co_return with_remedy(
          ec::invalid_config,
          "topic " + name + " has cleanup.policy=" + policy->second + ", and would lose data",
          command_for("topic alter", name,
                      compacted ? "-c cleanup.policy=compact" : "-c cleanup.policy=delete"));
    layout_.topics[name] = found.topic;
    co_return result<void>{};
  }

  // The offsets were restored with the inputs, and the state with the internal topics.
  [[nodiscard]] result<void> check_restored_together(const client::topic_info& home) const {
    for (const auto& [name, topic] : layout_.topics) {
      if (!is_recorded(name) || were_restored_together(home, topic.info, restores_)) continue;
      if (home.mirror || topic.info.mirror)
        return with_remedy(
            ec::invalid_config,
            "topics " + home.name + " and " + name
                + " were not promoted by one 'pessoa mirror promote' with the application's group "
                  "and without --force, so the state may not fit the offsets",
            start_over());
      return with_remedy(
          ec::invalid_config,
          "topics " + home.name + " and " + name
              + " were not restored from the same backup, so the state does not fit the offsets",
          "delete the application's topics and its inputs, and restore them from one backup; or "
              + start_over());
    }
    return {};
  }

  // Whether the application has used the topic before; a new version may add others.
  [[nodiscard]] bool is_recorded(const std::string& topic) const {
    return std::ranges::any_of(recorded_.stages,
                               [&](const auto& each) { return std::ranges::count(each.inputs, topic) > 0; })
           || std::ranges::any_of(recorded_.names,
                                  [&](const auto& each) { return each.second.topic_ids.contains(topic); });
  }

  // Whether a restored output has exactly the results of the stored rows.
  [[nodiscard]] bool fits_rows(const stage& rows, const client::topic_info& output,
                               const std::string& former_id) const {
    if (output.mirror) return true;
    const auto& changelog = layout_.topics.at(rows.stores.front().changelog).info;
    // A backup without a cut leaves no origins.
    if (output.origins.empty()) return output.restore_source == changelog.restore_source;
    const auto restores = client::check_topic(former_id, output).restores;
    return restores && were_restored_together(changelog, output, *restores);
  }

  // A reread fills a new topic, but cannot remove the results that an older copy has brought back.
  result<void> check_table_output(const stage& rows, const client::topic_info& output) {
    layout_.table_outputs[output.name] = output;
    auto& wanted = wanted_.table_outputs[output.name];
    wanted = {output.id, static_cast<int32_t>(output.partitions.size())};
    if (recorded_.table_outputs.empty()) return {};
    const auto found = recorded_.table_outputs.find(output.name);
    const auto before = found == recorded_.table_outputs.end() ? recorded_output{} : found->second;
    if (before.id != output.id && output.restore_source == 0) return {};
    if (before.id != output.id && !fits_rows(rows, output, before.id))
      return with_remedy(ec::invalid_config,
                         "the output topic " + output.name + " was not restored together with "
                             + rows.stores.front().changelog + ", so it may have outdated results",
                         "delete the output topic and start again, which writes all results: "
                             + command_for("topic delete", output.name, "--yes"));
    if (before.partitions > 0) wanted.partitions = before.partitions;
    return check_output_partitions(output, wanted.partitions);
  }

  routine<void> ensure_outputs(const client::topic_info& home) {
    for (size_t i = 0; i < plan_.stages.size(); ++i)
      for (const auto& name : plan_.stages[i].outputs) {
        if (!plan_.outputs.contains(name)) continue;
        client::new_topic output{name, layout_.task_counts[i], options_.replicas, {}};
        PESSOA_AWAIT_TRY(const auto found, ensure_topic(cluster_, output));
        if (found.topic.info.mirror && found.topic.info.restoring)
          co_return with_remedy(ec::invalid_config,
                                "the output topic " + name + " is a mirror, and takes no records",
                                "choose another output, or make it writable with 'pessoa mirror promote'");
        PESSOA_AWAIT_TRY(const bool is_shared, share_output(cluster_, found.topic.info, plan_.application()));
        if (!is_shared) layout_.outputs_before_upgrade.push_back(name);
        if (const auto* rows = rows_behind(plan_, name);
            rows != nullptr && !layout_.table_outputs.contains(name))
          PESSOA_CO_CHECK(check_table_output(*rows, found.topic.info));
        if (client::is_compacted(found.topic.info)) layout_.compacted_outputs.insert(name);
        layout_.outputs.push_back({name, found.topic.info.id, found.topic.info.restore_source != 0});
        if (found.created)
          options_.log(
              joined("created the output topic ", name, " with ", layout_.task_counts[i], " partitions"));
        if (!were_restored_together(home, found.topic.info, restores_))
          options_.log("the output topic " + name
                       + " was not restored with the application, so it may lack or repeat results");
      }
    if (options_.on_bad_record == bad_record_policy::dead_letter || plan_.may_drop_records())
      PESSOA_AWAIT_CHECK(ensure_topic(cluster_, internal_topic(plan_.dead_letter_topic, 1, false)));
    co_return result<void>{};
  }

  routine<void> remove_topic(std::string name) {
    PESSOA_AWAIT(const auto gone,
                 cluster_.call<int64_t>([name](engine& core) { return client::delete_topic(core, name); }));
    if (!gone && gone.error().code != ec::unknown_topic) co_return gone.error();
    co_return result<void>{};
  }

  routine<void> delete_forgotten() {
    for (const auto& entry : recorded_.names) {
      if (wanted_.names.contains(entry.first)) continue;
      for (const auto& topic : entry.second.topic_ids) {
        if (!is_internal_topic_of(plan_.application(), topic.first)) continue;
        PESSOA_AWAIT_CHECK(remove_topic(topic.first));
        options_.log("deleted topic " + topic.first + ", whose name is forgotten");
      }
    }
    co_return result<void>{};
  }

  void report_new_names() const {
    if (recorded_.stages.empty()) return;
    for (const auto& [name, wanted] : wanted_.names)
      if (!recorded_.names.contains(name) && !plan_.find(name)->stems_from_rows)
        options_.log(name + " is new and starts empty: it does not see input that was processed before");
  }

  cluster_access& cluster_;
  const plan& plan_;
  const settings& options_;
  topic_layout layout_;
  topology_record recorded_, wanted_;
  size_t restores_ = 0; // of the inputs and the internal topics, since their ids were recorded
  bool home_is_restored_ = false;
};

} // namespace

std::map<std::string, std::string> internal_settings(bool compacted) {
  const auto unlimited = std::to_string(INT64_MAX);
  return {{"cleanup.policy", compacted ? "compact" : "delete"},
          {"retention.ms", "-1"},
          {"retention.bytes", "-1"},
          {"segment.bytes", std::to_string(64 << 20)},
          {"max.message.bytes", std::to_string(16 << 20)},
          {"message.timestamp.type", "CreateTime"},
          {"message.timestamp.before.max.ms", unlimited},
          {"message.timestamp.after.max.ms", unlimited}};
}

routine<client::known_topic> open_topology(cluster_access& cluster, std::string application,
                                           std::optional<int32_t> replicas, topology_record& recorded) {
  const client::new_topic wanted{topology_topic(application), 1, replicas, internal_settings(true)};
  PESSOA_AWAIT_TRY(const auto home, ensure_topic(cluster, wanted));
  if (home.topic.info.mirror && home.topic.info.restoring)
    co_return with_remedy(ec::invalid_config,
                          "topic " + wanted.name + " is a mirror that is not promoted yet",
                          "run the application on the source until 'pessoa mirror promote'");
  const client::record_visitor apply = [&recorded](const auto& record) { return recorded.apply(record); };
  PESSOA_AWAIT_CHECK(read_up_to(cluster, home.topic, 0, std::nullopt, apply));
  co_return home.topic;
}

routine<topic_layout> set_up_topics(cluster_access& cluster, const plan& of, const settings& options) {
  topic_preparation preparation{cluster, of, options};
  PESSOA_AWAIT(auto layout, preparation.run());
  co_return layout;
}

routine<void> check_recorded_statement(cluster_access& cluster, const plan& of, const topic_layout& layout) {
  const auto own = of.graph.tags.find(statement_tag);
  if (own == of.graph.tags.end()) co_return result<void>{};
  topology_record recorded;
  const client::record_visitor apply = [&recorded](const auto& record) { return recorded.apply(record); };
  PESSOA_AWAIT_CHECK(read_up_to(cluster, layout.topology_topic, 0, std::nullopt, apply));
  if (recorded.statement.empty() || recorded.statement == own->second) co_return result<void>{};
  co_return with_remedy(
      ec::invalid_config,
      "a worker of " + of.application()
          + " has started with another statement or other flags, so the results may be mixed",
      "give each a name of its own (--name in SQL)");
}

// A node that is behind does not know a new topic either. The client's metadata never goes back.
routine<bool> was_deleted(cluster_access& cluster, const topic_layout& layout, std::string topic) {
  PESSOA_AWAIT(const auto found, find_topic(cluster, topic));
  if (!found) co_return found.error().code == ec::unknown_topic;
  if (const auto output = layout.table_outputs.find(topic); output != layout.table_outputs.end())
    co_return found->info.id != output->second.id;
  const auto before = layout.topics.find(topic);
  co_return before != layout.topics.end() && found->id != before->second.id;
}

} // namespace pessoa::streams
