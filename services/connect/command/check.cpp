// pessoa connect check FILE: every problem that `run` would meet, and the statements that mend them.
#include "client/scan.hpp"
#include "client/worker/topic_access.hpp"
#include "client/worker/topic_claim.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/result.hpp"
#include "schema/schema_guard.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/doubts.hpp"
#include "services/connect/runtime/judging_sink.hpp"
#include "services/connect/runtime/lost_input.hpp"
#include "services/connect/runtime/replaced_input.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/setup.hpp"
#include "services/connect/runtime/table_topics.hpp"
#include "services/connect/runtime/topic_patterns.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

void add_problem(check_report& report, const result<void>& outcome) {
  if (!outcome) report.problems.push_back(outcome.error());
}

void print_report(program::console& term, const check_report& report, const config_file& config) {
  std::set<std::string> printed;
  for (const auto& problem : report.problems) {
    if (!printed.insert(problem.message).second) continue;
    term.data_line("  problem: " + printable_message(problem.message));
    if (!problem.hint.empty()) term.data_line("    " + printable_message(config.with_path(problem.hint)));
  }
  for (const auto& note : report.notes)
    if (printed.insert(note).second) term.line("  note: " + config.with_path(note));
  if (!report.statements.empty()) term.line("  run in the database, as a superuser or the owner:");
  for (const auto& statement : report.statements)
    if (printed.insert(statement).second) term.line("    " + statement + ';');
  if (report.problems.empty()) term.line("  ok");
}

// Offers a sink what `select` makes of a record. Bad records are the preview's business.
result<void> judge_result(client::received record, const client::topic_info& topic,
                          record_conversion* conversion, record_selection& selection, judging_sink& judge) {
  result<key_and_value> decoded = key_and_value{};
  if (conversion != nullptr) {
    decoded = conversion->decode(record);
    if (!decoded) return {};
    record.key = decoded->key;
    record.value = decoded->value;
  }
  const auto selected = selection.apply(record);
  if (!selected || !*selected) return {};
  record.key = (*selected)->key;
  record.value = (*selected)->value;
  return judge.judge_record(topic, record);
}

// Sources are checked first, and tell the sinks of the file what they would write.
class checker {
public:
  // `cluster` is null if it cannot be reached.
  checker(const config_file& config, const client::cluster* cluster,
          const std::set<std::string>& created_topics)
      : config_(config), cluster_(cluster), created_topics_(created_topics) {
    for (const auto& each : config.connectors)
      if (each->on_bad_record == bad_record_policy::dead_letter)
        writers_[each->dead_letter_topic()] = {each->name};
  }

  // False for a problem.
  bool check(program::console& term, definition of) {
    if (cluster_ != nullptr)
      if (auto names = expand_patterns(of.topics, *cluster_)) of.topics = std::move(*names);
    const auto instance =
        make_connector(with_positions(with_descriptions(of, cluster_),
                                      [this](const std::string& name) { return expected_positions(name); }));
    term.line(of.name + " (" + of.type + "): " + instance->guarantee());
    term.flush();
    check_report in_cluster;
    check_context context;
    client::position_verdicts verdicts;
    stored_state committed;
    if (cluster_ != nullptr) {
      const auto known = describe_connector(*cluster_, of.name);
      if (known) add_problem(in_cluster, check_former_runs(of, *known));
      if (known && !of.is_source()) committed = known->state;
      if (!known && known.error().code != ec::not_found) add_problem(in_cluster, known.error());
      add_problem(in_cluster, check_replicas(of));
      if (of.is_source()) add_problem(in_cluster, read_positions(of, committed, context, in_cluster));
      for (const auto& topic : of.topics)
        add_problem(in_cluster, find_partitions(of, topic, known ? known->group : client::group_description{},
                                                context, verdicts, in_cluster));
    }
    const auto found =
        without_exceptions([&]() -> result<check_report> { return instance->check_all(context); });
    auto report = found ? *found : check_report{.problems = {found.error()}};
    if (of.is_source()) check_outputs(of, dynamic_cast<const source&>(*instance), committed, report);
    auto* checked_sink = report.problems.empty() ? dynamic_cast<sink*>(instance.get()) : nullptr;
    for (const auto& partition : context.partitions) {
      if (checked_sink != nullptr && partition.index == 0)
        check_replaced_input(of.name, committed, *checked_sink, partition, report);
      const auto& verdict = verdicts[{partition.topic.name, partition.index}];
      add_problem(in_cluster, without_exceptions([&] {
                    return check_lost_input(of.name, verdict, checked_sink, partition);
                  }));
    }
    if (cluster_ != nullptr) check_schemas(of, *instance, committed, report);
    if (cluster_ != nullptr && of.make_selection)
      check_selection(of, *instance, context, committed.checked_topics(of), report);
    report.problems.insert(report.problems.end(), in_cluster.problems.begin(), in_cluster.problems.end());
    report.notes.insert(report.notes.end(), in_cluster.notes.begin(), in_cluster.notes.end());
    print_report(term, report, config_);
    return report.problems.empty();
  }

private:
  struct writer {
    std::string name;
    bool takes_snapshots = false;
  };

  [[nodiscard]] result<void> check_former_runs(const definition& of, const description& known) const {
    PESSOA_TRY(const auto state_topic, cluster_->topic(state_topic_of(of.name)));
    PESSOA_CHECK(check_state_topic(state_topic, known.state, of));
    return known.group.members.empty() ? result<void>{} : check_same_settings(known.state, of);
  }

  [[nodiscard]] result<void> check_replicas(const definition& of) const {
    if (!of.replicas || cluster_->topic(state_topic_of(of.name))) return {};
    PESSOA_TRY(const auto info, cluster_->info());
    if (static_cast<size_t>(*of.replicas) <= info.nodes.size()) return {};
    return blocked(joined("replicas is ", *of.replicas, ", and the number of nodes is ", info.nodes.size()),
                   "lower replicas, or add nodes");
  }

  // -- sources ---

  result<void> read_positions(const definition& of, stored_state& committed, check_context& context,
                              check_report& report) const {
    PESSOA_TRY(committed, read_committed_state(*cluster_, of.name));
    context.committed = committed.positions;
    for (const auto& [key, stored] : take_doubts(committed.positions))
      report.problems.push_back(decode_doubt(of.name, stored));
    return {};
  }

  void check_outputs(const definition& of, const source& instance, const stored_state& committed,
                     check_report& report) {
    expected_[of.name] = report.positions;
    if (report.problems.empty()) complete_sources_.insert(of.name);
    knows_all_topics_ = knows_all_topics_ && !report.topics.empty();
    for (const auto& topic : report.topics) {
      const auto [other, is_first] = writers_.try_emplace(topic, writer{of.name, instance.takes_snapshots()});
      if (!is_first && other->second.name != of.name
          && (instance.takes_snapshots() || other->second.takes_snapshots))
        report.problems.push_back(
            blocked(joined("connector ", other->second.name, " writes topic ", topic,
                           " too, and a snapshot's tombstones would delete the other's keys"),
                    "give each source topics of its own"));
      if (cluster_ != nullptr)
        add_problem(report, check_output_topic(of, topic, committed, instance.takes_snapshots()));
    }
  }

  result<void> check_output_topic(const definition& of, const std::string& name,
                                  const stored_state& committed, bool has_tables) const {
    const auto topic = cluster_->topic(name);
    if (!topic) return topic.error().code == ec::unknown_topic ? result<void>{} : topic.error();
    if (!topic->owner.empty() && topic->owner != of.as_owner())
      return client::owned_by_another(*topic, of.as_owner());
    const auto written = committed.written_ids.find(name);
    const auto written_id = written == committed.written_ids.end() ? "" : written->second;
    const auto found = cluster_->topic(state_topic_of(of.name));
    const auto state_topic = found ? *found : client::topic_info{};
    if (written_id == topic->id && !has_restored_ids(committed, state_topic)) return {};
    PESSOA_TRY(const auto doubt,
               check_written_topic(of.name, {state_topic, written_id, !committed.positions.empty()}, *topic));
    if (!doubt || (has_tables && written_id != topic->id)) return {};
    return blocked(doubt->message, doubt->hint + "; or run the source, which tells how to accept that");
  }

  // -- select ---

  void check_selection(const definition& of, connector& instance, const check_context& context,
                       const std::set<std::string>& checked_topics, check_report& report) const {
    const auto conversion = of.make_conversion ? of.make_conversion(*cluster_) : nullptr;
    const auto selection = of.make_selection(*cluster_, conversion);
    auto* judge = dynamic_cast<judging_sink*>(&instance);
    for (const auto& partition : context.partitions) {
      if (partition.index != 0) continue;
      if (const auto form = conversion ? conversion->open_input(partition.topic) : input_form{}; !form)
        return report.problems.push_back(form.error());
      if (auto* to = dynamic_cast<sink*>(&instance); to != nullptr && report.problems.empty())
        if (const auto emptying = to->how_to_empty(partition))
          add_problem(report, selection->open_input(partition.topic, !emptying->empty()));
      add_problem(report,
                  selection->preview_input(partition.topic, checked_topics.contains(partition.topic_id_at(0)),
                                           report.notes));
      if (judge != nullptr && report.problems.empty())
        add_problem(report, judge_first_results(partition.topic, conversion.get(), *selection, *judge));
    }
    if (const auto* from = dynamic_cast<const source*>(&instance))
      for (const auto& topic : report.topics)
        add_problem(report, selection->check_output(topic, from->takes_snapshots()));
  }

  result<void> judge_first_results(const client::topic_info& topic, record_conversion* conversion,
                                   record_selection& selection, judging_sink& judge) const {
    constexpr size_t records_max = 1000;
    PESSOA_TRY(auto scan, client::scan::open(*cluster_, {.deleted = client::on_deleted::skip}));
    std::vector<client::topic_partition> all(topic.partitions.size(), {topic.name, 0});
    for (size_t i = 0; i < all.size(); ++i)
      all[i].partition = topic.partitions[i].index;
    PESSOA_CHECK(scan.add_to_end(all, client::on_open_transaction::stop));
    for (size_t count = 0; count < records_max && !scan.is_done();) {
      PESSOA_TRY(const auto records, scan.next());
      for (const auto& record : records)
        if (++count <= records_max) PESSOA_CHECK(judge_result(record, topic, conversion, selection, judge));
    }
    return {};
  }

  // -- schemas ---

  void check_schemas(const definition& of, const connector& instance, const stored_state& committed,
                     check_report& report) const {
    const auto conversion = of.make_conversion ? of.make_conversion(*cluster_) : nullptr;
    for (const auto& topic : of.topics) {
      const auto found = conversion ? conversion->check_input(topic) : notes{};
      if (!found) return report.problems.push_back(found.error());
      report.notes.insert(report.notes.end(), found->begin(), found->end());
    }
    if (!of.is_source()) return;
    const bool has_tables = dynamic_cast<const source&>(instance).takes_snapshots();
    for (const auto& topic : report.topics)
      add_problem(report, check_output_schemas(conversion.get(), topic, has_tables, committed, report.notes));
  }

  result<void> check_output_schemas(record_conversion* conversion, const std::string& name, bool has_tables,
                                    const stored_state& committed, notes& warnings) const {
    PESSOA_TRY(const auto key_id,
               conversion != nullptr ? conversion->prepare_output(name) : result<int32_t>{0});
    const auto topic = cluster_->topic(name);
    if (!topic) return {}; // check_restore() reports why
    for (const auto& [setting, value] : topic->config)
      if (conversion == nullptr && !value.empty()
          && (setting == key_guard_setting || setting == value_guard_setting))
        warnings.push_back(joined("topic ", name, " refuses records without a schema id (", setting,
                                  "), and the connector does not encode"));
    const auto written = committed.written_ids.find(name);
    if (!has_tables || written == committed.written_ids.end()) return {};
    position_changes unused;
    return table_topics{committed.positions}.note_key_schema(
        name, key_id, written->second == topic->id || topic->restore_source != 0, unused);
  }

  // -- sinks ---

  [[nodiscard]] result<positions> expected_positions(const std::string& name) const {
    const auto found = expected_.find(name);
    auto out = found == expected_.end() ? positions{} : found->second;
    if (cluster_ == nullptr || complete_sources_.contains(name)) return out;
    PESSOA_TRY(auto committed, read_committed_state(*cluster_, name));
    out.merge(committed.positions);
    return out;
  }

  result<void> find_partitions(const definition& of, const std::string& name,
                               const client::group_description& group, check_context& context,
                               client::position_verdicts& verdicts, check_report& report) const {
    const auto topic = is_topic_pattern(name) ? missing_input(name) : cluster_->topic(name);
    if (!topic && topic.error().code == ec::unknown_topic) {
      const auto is_written = [&name](const auto& entry) { return matches_topic(name, entry.first); };
      if (knows_all_topics_ && std::ranges::none_of(writers_, is_written)
          && std::ranges::none_of(created_topics_, std::bind_front(matches_topic, name)))
        return missing_input(name);
      report.notes.push_back("topic " + name
                             + " does not exist yet; the sink waits until a source has created it");
      return {};
    }
    PESSOA_CHECK(topic);
    PESSOA_TRY(const auto logs, client::admin{*cluster_}.describe_topic(name));
    auto input = as_sinks_know(*topic);
    if (of.make_conversion) {
      PESSOA_TRY(const auto form, of.make_conversion(*cluster_)->open_input(input));
      form.apply_to(input);
    }
    for (const auto& log : logs.partitions) {
      const client::topic_partition at{name, log.partition.index};
      const auto stored = std::ranges::find(group.offsets, at, &client::group_offset::at);
      const auto next =
          stored == group.offsets.end() || stored->committed < 0 ? log.log_start : stored->committed;
      context.partitions.push_back({input, at.partition, next > log.log_start ? next : 0});
    }
    if (group.offsets.empty()) return {};
    PESSOA_TRY(auto found, client::check_group_positions(*cluster_, state_topic_of(of.name), logs));
    verdicts.merge(found);
    return {};
  }

  const config_file& config_;
  const client::cluster* cluster_;
  const std::set<std::string>& created_topics_;
  std::map<std::string, writer> writers_;     // by topic
  std::map<std::string, positions> expected_; // by source
  std::set<std::string> complete_sources_;    // whose expected positions replace the stored ones
  bool knows_all_topics_ = true;
};

} // namespace

int check_connectors(program::console& term, const command_options& o, const config_file& config) {
  const auto cluster = connect_as_configured(config, o.connection, term);
  checker all{config, cluster ? &*cluster : nullptr, o.created_topics};
  bool all_ok = true;
  for (const auto& each : config.connectors)
    all_ok = all.check(term, *each) && all_ok;
  if (!cluster) return program::fail(term, cluster.error());
  return all_ok ? program::exit_ok : program::exit_failed;
}

} // namespace pessoa::connect
