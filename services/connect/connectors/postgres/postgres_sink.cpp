// Upserts and deletions. Each batch first moves the partition's row of pessoa_offsets, which fences a worker that is late. A batch is
// a transaction, or a part of its owner's step, which has a connection of its own.
#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/row_headers.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/input_descriptions.hpp"
#include "services/connect/connectors/postgres/capture_rules.hpp"
#include "services/connect/connectors/postgres/column_types.hpp"
#include "services/connect/connectors/postgres/described_plan.hpp"
#include "services/connect/connectors/postgres/key_change.hpp"
#include "services/connect/connectors/postgres/offsets_table.hpp"
#include "services/connect/connectors/postgres/pgoutput.hpp"
#include "services/connect/connectors/postgres/step_transaction.hpp"
#include "services/connect/runtime/appending_sink.hpp"
#include "services/connect/runtime/describable_sink.hpp"
#include "services/connect/runtime/judging_sink.hpp"
#include "services/connect/runtime/keyed_sink.hpp"
#include "services/connect/runtime/resuming_sink.hpp"
#include "services/connect/runtime/stepping_sink.hpp"
#include "services/connect/runtime/stored_state.hpp"
#include "services/connect/runtime/topic_naming.hpp"
#include "services/connect/select/select_setting.hpp"
#include "services/formats/json_members.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace pessoa::connect {

namespace {

// A source or a query creates a topic shortly before it describes it.
constexpr std::chrono::seconds description_wait{3};
// Of looking at a table that others change at the same time.
constexpr int rounds_max = 5;

using captured_row::header_of;

bool is_from_snapshot(const client::received& record) { return header_of(record, "op") == "snapshot"; }

// A snapshot does not repeat tombstones, so they have no successor.
std::set<size_t> superseded_records(const sink_batch& batch, const table_description& source) {
  std::set<size_t> out;
  for (size_t i = 0; i < batch.records.size(); ++i)
    if (const auto position = pgoutput::parse_lsn(header_of(batch.records[i], "lsn"));
        batch.records[i].value && position && *position < source.superseded_before)
      out.insert(i);
  return out;
}

bool has_tombstones(const sink_batch& batch) {
  return std::ranges::any_of(batch.records, [](const client::received& record) { return !record.value; });
}

stray_parts find_strays(const sink_batch& batch, const row_layout& layout) {
  stray_parts out;
  for (const auto& record : batch.records)
    if (!record.value) {
      if (const auto key = layout.key_as_columns(record.key.value_or(""))) out.add(*key, layout);
    } else if (const auto object = formats::validate_json_object(*record.value)) {
      out.add(*object, layout);
    }
  return out;
}

error lacks_description(const std::string& topic) {
  return client::with_remedy(ec::not_found,
                             "topic " + topic + " has no description of its columns, which create needs",
                             "start the query or the PostgreSQL source that writes it, and the "
                             "sink goes on by itself; for records with a schema, set decode = true; for "
                             "others, create the table yourself, and leave create out");
}

class postgres_sink final : public appending_sink,
                            public keyed_sink,
                            public judging_sink,
                            public describable_sink,
                            public resuming_sink,
                            public stepping_sink,
                            public topic_naming {
public:
  explicit postgres_sink(settings& given)
      : name_(given.name()), login_(given), topics_(given.texts("topics")),
        source_(given.text("source", "")), rules_{given.flag("create"), given.flag("allow_rounding")},
        stops_(given.text("on_bad_record", "stop") == "stop"),
        selected_(read_select_effects(given)), row_rules_{read_decoded_parts(given),
                                                          source_.empty() && !rules_.allows_rounding,
                                                          given.flag("partial_updates"),
                                                          selected_.changes_values || selected_.changes_keys},
        has_select_(given.has("select")), keeps_keys_(!selected_.changes_keys) {
    if (source_.empty() && !selected_.changes_values) descriptions_.emplace(given);
    if (rules_.creates && source_.empty() && !descriptions_)
      given.refuse("create", "needs the records as their topic describes them, so select can only have * and "
                             "WHERE; reshape the records in a continuous query, or create the "
                             "table yourself");
    if (given.has("source") && !is_connector_name(source_))
      given.refuse("source", "must be the NAME of a [source.NAME]");
    if (given.has("source") && row_rules_.updates_partially)
      given.refuse("partial_updates", "cannot be combined with source, whose records are whole rows");
    if (given.has("source") && selected_.changes_values)
      given.refuse("select",
                   "can only have * and WHERE beside source, which describes the unchanged records; "
                   "create the table yourself, and give table instead of source");
    if (!given.has("table") && !source_.empty()) return;
    pattern_ = given.text("table");
    for (const auto& topic : topics_)
      if (const auto table = table_for_topic(*pattern_, topic); !table)
        given.refuse("table", table.error().message);
  }

  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }
  [[nodiscard]] std::vector<std::string> named_topics() const override {
    if (source_.empty()) return {};
    return {state_topic_of(source_)};
  }
  void use_positions(const position_reader& read) override { read_positions_ = read; }
  void use_cluster(const client::cluster& cluster) override {
    if (descriptions_) descriptions_->use_cluster(cluster);
  }
  void set_resumes(bool resumes) override { resumes_ = resumes; }
  sink_events take_events() override { return std::exchange(events_, {}); }

  check_report check_all(const check_context& context) override {
    if (const auto connected = connect(); !connected) return {.problems = {connected.error()}};
    check_report all;
    for (const auto& topic : topics_)
      if (const auto checked = check_topic(topic, context, all); !checked)
        all.problems.push_back(checked.error());
    return all;
  }

  result<notes> reset() override {
    PESSOA_CHECK(connect());
    PESSOA_TRY(const auto schemas, find_schemas());
    notes done;
    for (const auto& schema : schemas) {
      offsets_table offsets{*server_, schema, name_};
      PESSOA_CHECK(offsets.forget());
      done.push_back("its offsets in " + offsets.name() + " are gone; the tables keep their rows");
    }
    return done;
  }

  result<std::optional<int64_t>> open(const sink_partition& partition) override {
    return or_disconnect(read_offset(partition));
  }
  result<rejections> write(const sink_batch& batch) override { return or_disconnect(store(batch, nullptr)); }
  result<rejections> write_in_step(const std::string& owner, const sink_batch& batch) override {
    auto& step = steps_[owner];
    targets_[batch.of.topic.name].owner = owner;
    PESSOA_CHECK(step.check());
    auto outcome = or_disconnect(store_in_step(batch, step));
    if (!outcome) step.abandon();
    return outcome;
  }
  result<void> commit_step(const std::string& owner) override {
    PESSOA_CHECK(or_disconnect(steps_[owner].commit()));
    for (auto& [topic, each] : targets_)
      if (each.owner == owner) each.rekeying.reset();
    return {};
  }
  void drop_step(const std::string& owner) override {
    steps_[owner].drop();
    for (auto& [topic, each] : targets_)
      if (each.owner == owner && each.rekeying) each.rekeying->has_emptied_table = false;
  }
  result<bool> appends(const sink_partition& partition) override {
    auto& to = targets_[partition.topic.name];
    PESSOA_CHECK(or_disconnect(prepare(partition, to)));
    return !to.table.has_key();
  }
  result<std::string> how_to_empty(const sink_partition& partition) override {
    PESSOA_TRY(const bool ignores_keys, appends(partition));
    return ignores_keys ? std::string{} : truncation_of(targets_[partition.topic.name], true);
  }
  result<std::optional<kept_rows>> find_kept_rows(const sink_partition& partition,
                                                  const std::string& former_id) override {
    PESSOA_CHECK(connect());
    return or_disconnect(read_kept_rows(partition.topic.name, former_id));
  }
  result<void> judge_record(const client::topic_info& topic, const client::received& record) override {
    auto& to = targets_[topic.name];
    if (!to.table.has_key()) return {};
    to.is_table = selected_.is_table(topic);
    rejections unused;
    PESSOA_CHECK(row_parser(to.table, to, row_rules_).group({record}, std::array<size_t, 1>{}, unused));
    return {};
  }

private:
  using clock = pg_connection::clock;

  struct target : sink_target {
    std::string stored_description;              // of the source
    std::optional<client::topic_info> described; // the topic, when its description was looked for
    stray_parts strays;                          // of a refused batch
    bool is_ready = false;
    // By partition: lower offsets existed when the description was read, and when a refusal had the catalogue read.
    std::map<int32_t, int64_t> described_until, surveyed_until;
    std::optional<clock::time_point> undescribed_since;
    std::string owner; // of its last step
    std::optional<key_change> rekeying;
  };

  template <class T>
  result<T> or_disconnect(result<T> outcome) {
    if (!outcome) server_.reset();
    return outcome;
  }

  // A paused worker must not keep its successor waiting for its locks.
  result<void> connect() {
    if (server_) return {};
    PESSOA_TRY(auto server, pg_connection::open(login_, false));
    PESSOA_CHECK(
        server.query(joined("SET idle_in_transaction_session_timeout = ", sink_stall_time_max,
                            "; SET default_transaction_isolation = 'read committed'; SET jit = off")));
    server_ = std::make_unique<pg_connection>(std::move(server));
    return {};
  }

  offsets_table offsets_of(const target& to) { return {*server_, to.table.place.schema, name_}; }

  // A reset makes the sink read all its topics again.
  [[nodiscard]] std::string truncation_of(const target& to, bool precedes_reset) const {
    return joined("empty its table with 'TRUNCATE ", to.table.name, "'",
                  precedes_reset && topics_.size() > 1 ? " and its other tables likewise" : "");
  }

  [[nodiscard]] bool shares_table(const std::string& topic) const {
    return pattern_ && std::ranges::any_of(topics_, [&](const std::string& other) {
             const auto theirs = table_for_topic(*pattern_, other), own = table_for_topic(*pattern_, topic);
             return other != topic && theirs->schema == own->schema && theirs->name == own->name;
           });
  }

  result<std::optional<kept_rows>> read_kept_rows(const std::string& topic, const std::string& former_id) {
    const std::optional<kept_rows> none;
    const auto& to = targets_[topic];
    // The new topic may not be described yet.
    const auto is_for_results = [](const auto& key) { return key.has_one_null || key.columns.empty(); };
    if (!to.table.has_key() && std::ranges::none_of(to.table.unique_keys, is_for_results)) return none;
    auto offsets = offsets_of(to);
    PESSOA_TRY(const bool has_offsets, offsets.exists());
    PESSOA_TRY(const bool has_written, has_offsets ? offsets.has_written({topic, former_id}) : false);
    if (!has_written) return none;
    PESSOA_TRY(const auto rows, server_->query("SELECT FROM " + to.table.name + " LIMIT 1"));
    if (rows.size() == 0) return none;
    return std::optional{
        kept_rows{to.table.name, truncation_of(to, false), truncation_of(to, true), shares_table(topic)}};
  }

  // -- the table of a topic ---

  // Error: not_found, if the source has stored none.
  result<std::string> read_description(const std::string& topic) {
    PESSOA_TRY(auto stored, read_positions_(source_));
    const auto found = stored.find(table_description::position_key(topic));
    if (found != stored.end()) return std::move(found->second);
    return client::with_remedy(
        ec::not_found, "connector " + source_ + " has not described the table of topic " + topic,
        "source must name the PostgreSQL source that writes the topic, and that "
        "source must be able to run, and must not change values or keys with select or an expression");
  }

  result<bool> is_description_current(const std::string& topic, const target& to) {
    if (source_.empty()) return to.described ? descriptions_->is_current(*to.described) : true;
    const auto stored = read_description(topic);
    if (!stored && stored.error().code != ec::not_found) return stored.error();
    return stored && *stored == to.stored_description;
  }

  // Error with `create`: not_found, if the topic has no description.
  result<void> find_layout(const std::string& topic, target& to) {
    PESSOA_TRY(auto found, descriptions_->find(topic, rules_.creates));
    to.described = std::move(found.topic);
    to.layout.reset();
    to.table.follows_described_key = false;
    to.is_owned = false;
    if (!found.records) return rules_.creates ? lacks_description(topic) : result<void>{};
    if (!keeps_keys_) found.records->key.reset();
    auto layout = row_layout::make(*found.records);
    if (!layout) return rules_.creates ? layout.error() : result<void>{};
    to.layout = std::move(*layout);
    to.is_owned = !to.described->owner.empty() && !to.layout->is_open && !found.is_from_registry;
    return {};
  }

  result<void> describe(const std::string& topic, target& to) {
    if (source_.empty()) return descriptions_ ? find_layout(topic, to) : result<void>{};
    PESSOA_TRY(auto stored, read_description(topic));
    const auto described = table_description::decode(stored);
    if (!described)
      return blocked("connector " + source_ + " has stored a description of topic " + topic
                         + " that this release cannot read",
                     "run the source and the sink with the same release");
    PESSOA_TRY(to.source, with_local_types(*server_, *described));
    to.stored_description = std::move(stored);
    return {};
  }

  result<void> locate(const std::string& topic, target& to) {
    PESSOA_TRY(const auto place,
               pattern_ ? table_for_topic(*pattern_, topic) : table_name{to.source->schema, to.source->name});
    PESSOA_TRY(to.table, target_table::find(*server_, place));
    return {};
  }

  // Empty if the sink has written nothing.
  result<std::string> advice_to_refill(const target& to) {
    auto offsets = offsets_of(to);
    table_plan unused;
    PESSOA_TRY(const bool has_offsets, offsets.check(to.table, rules_, unused));
    PESSOA_TRY(const bool has_written, has_offsets ? offsets.has_written(*to.described) : false);
    if (!has_written) return std::string{};
    return joined("stop the sink first, and then copy again what the topic still has",
                  topics_.size() > 1 ? ", after emptying the sink's other tables too" : "", ": ",
                  reset_command(name_));
  }

  result<table_plan> plan_for(const std::string& name, target& to) {
    if (to.source) return plan_described_table(to.table, {name, row_layout::of_copy(*to.source)}, rules_);
    if (!to.layout) return plan_table(to.table, rules_);
    described_topic topic{.name = name,
                          .layout = *to.layout,
                          .is_table = selected_.is_table(*to.described),
                          .shares_table = shares_table(name),
                          .strays = to.strays};
    PESSOA_TRY(topic.refill, advice_to_refill(to));
    if (rules_.creates) {
      PESSOA_TRY(topic.enums, find_own_enums(*server_, to.table));
      const auto is_own_json = [](const auto& column) {
        return column.is_own && column.type.starts_with("json");
      };
      if (to.table.may_use_schema && to.table.may_change
          && std::ranges::any_of(to.table.columns, is_own_json)) {
        PESSOA_TRY(const auto rows, server_->query("SELECT FROM " + to.table.name + " LIMIT 1"));
        topic.has_empty_table = rows.size() == 0;
      }
    }
    follow_described_key(to.table, topic);
    return plan_described_table(to.table, topic, rules_);
  }

  // Changes nothing. `partitions` are some of the topic's.
  result<table_plan> survey(const std::string& topic, target& to,
                            const std::vector<sink_partition>& partitions) {
    PESSOA_CHECK(describe(topic, to));
    PESSOA_CHECK(locate(topic, to));
    for (const auto& [other, each] : targets_)
      if ((to.source || (rules_.creates && to.layout->key)) && other != topic
          && each.table.name == to.table.name)
        return blocked(joined("the keys of topics ", std::min(topic, other), " and ", std::max(topic, other),
                              " would meet in ", to.table.name),
                       to.source ? "put {topic} into table, or leave table out" : "put {topic} into table");
    PESSOA_TRY(auto plan, plan_for(topic, to));
    if (!partitions.empty()) to.is_table = selected_.is_table(partitions.front().topic);
    if (to.is_table && !to.layout && !to.source && to.table.is_table && !to.table.has_key())
      plan.report.problems.push_back(collects_versions(to.table, topic));
    auto offsets = offsets_of(to);
    PESSOA_TRY(const bool has_offsets, offsets.check(to.table, rules_, plan));
    for (const auto& partition : partitions)
      if (const auto fits = has_offsets ? offsets.check_restore(partition) : result<void>{}; !fits)
        plan.report.problems.push_back(fits.error());
    if ((to.source || rules_.creates) && !to.table.exists() && !partitions.empty())
      PESSOA_CHECK(check_never_written(to, partitions.front().topic, has_offsets));
    return plan;
  }

  // A new table would lack the rows that the sink has written before, also if the source's table had another schema then.
  result<void> check_never_written(const target& to, const client::topic_info& topic, bool has_offsets) {
    std::set<std::string> schemas;
    if (!pattern_) {
      PESSOA_TRY(schemas, schemas_with_offsets(*server_));
    }
    if (has_offsets) schemas.insert(to.table.place.schema);
    bool has_written = false;
    for (auto schema = schemas.begin(); schema != schemas.end() && !has_written; ++schema) {
      PESSOA_TRY(has_written, offsets_table(*server_, *schema, name_).has_written(topic));
    }
    if (!has_written) return {};
    PESSOA_TRY(const auto now, target_table::find(*server_, to.table.place));
    if (now.exists()) return unavailable("another worker has just created " + to.table.name);
    return blocked("there is no table " + to.table.name + ", although the sink has written records of topic "
                       + topic.name,
                   "restore, rename or move the table, or copy all records again: " + reset_command(name_));
  }

  result<void> check_topic(const std::string& topic, const check_context& context, check_report& all) {
    std::vector<sink_partition> partitions;
    for (const auto& each : context.partitions)
      if (each.topic.name == topic) partitions.push_back(each);
    auto& to = targets_[topic];
    auto surveyed = survey(topic, to, partitions);
    if (!surveyed && surveyed.error().code == ec::not_found && descriptions_ && !to.described) {
      // The check of the cluster reports the missing topic.
      PESSOA_CHECK(locate(topic, to));
      surveyed = plan_table(to.table, rules_);
    }
    PESSOA_TRY(const auto plan, std::move(surveyed));
    if (plan.report.problems.empty() && !to.table.exists()
        && std::ranges::any_of(partitions, [](const auto& each) { return each.group_offset > 0; }))
      return lacks_passed_records(topic, to, plan);
    const auto append = [](auto& list, const auto& more) {
      list.insert(list.end(), more.begin(), more.end());
    };
    append(all.problems, plan.report.problems);
    append(all.notes, plan.report.notes);
    append(all.notes, plan.warnings);
    append(all.notes, take_events().warnings);
    append(all.statements, plan.report.statements);
    for (const auto& change : plan.changes)
      all.notes.push_back("the sink will run " + change.statement + advice_after(change.statement));
    return {};
  }

  // The sink cannot tell whether a snapshot will follow.
  [[nodiscard]] std::string advice_after(const std::string& statements) const {
    if (statements.find(" ADD COLUMN ") == std::string::npos) return {};
    if (source_.empty())
      return "; a new column is NULL in a copied row until the topic has a new record for it";
    return "; a new column is NULL in the rows that are already copied, so if the source has values there "
           "and "
           "takes no snapshot by itself, fill it with: "
           + command_for("connect snapshot FILE", source_, "--all-rows");
  }

  // Without the setting table, the source's tables may have had any schema that has offsets.
  result<std::set<std::string>> find_schemas() {
    std::set<std::string> schemas;
    if (!pattern_) {
      PESSOA_TRY(schemas, schemas_with_offsets(*server_));
    }
    for (const auto& topic : topics_) {
      target to;
      if (!pattern_) {
        const auto described = describe(topic, to);
        if (!described && described.error().code == ec::not_found) continue;
        PESSOA_CHECK(described);
      }
      PESSOA_CHECK(locate(topic, to));
      schemas.insert(to.table.place.schema);
    }
    return schemas;
  }

  static error while_undescribed(target& to, const error& why) {
    if (!to.undescribed_since) to.undescribed_since = clock::now();
    return clock::now() < *to.undescribed_since + description_wait ? unavailable(why.message)
                                                                   : blocked(why.message, why.hint);
  }

  result<void> take_over(const sink_partition& partition, const target& to) {
    PESSOA_TRY(const bool has_terminated, offsets_of(to).take_over(partition));
    if (has_terminated)
      events_.warnings.push_back(joined("a worker stalled while it wrote partition ", partition.index,
                                        " of topic ", partition.topic.name,
                                        ", so the sink has terminated its session"));
    return {};
  }

  // Reads the description and the catalogue, and with create makes the table fit.
  result<void> prepare(const sink_partition& partition, target& to, bool is_opening = false) {
    const auto& topic = partition.topic.name;
    to.is_ready = false;
    PESSOA_CHECK(connect());
    std::vector<table_change> applied;
    for (int round = 0; round < rounds_max; ++round) {
      const auto plan = survey(topic, to, {partition});
      if (!plan)
        return plan.error().code == ec::not_found ? while_undescribed(to, plan.error()) : plan.error();
      to.undescribed_since.reset();
      if (!plan->report.problems.empty()) return as_one_error(plan->report);
      if (is_opening && resumes_ && !to.table.exists()) return lacks_passed_records(topic, to, *plan);
      // A stalled worker's locks would block the changes too.
      if (is_opening) PESSOA_CHECK(take_over(partition, to));
      to.is_ready = plan->changes.empty();
      if (to.is_ready) {
        PESSOA_CHECK(to.columns.load(offsets_of(to), to.table));
        events_.warnings.insert(events_.warnings.end(), plan->warnings.begin(), plan->warnings.end());
        return {};
      }
      if (plan->changes == applied)
        return blocked(applied.front().statement + " has had no effect",
                       "change the table yourself, and leave create out");
      // Another worker may have followed a newer description before the catalogue was read.
      PESSOA_TRY(const bool is_current, is_description_current(topic, to));
      if (!is_current) continue;
      for (auto& [owner, step] : steps_)
        step.make_way_for(to.table);
      PESSOA_TRY(const auto done, apply_changes(*server_, to.table, plan->changes));
      if (done.empty()) continue;
      applied = plan->changes;
      report_changes(to, done);
    }
    return unavailable(to.table.name + " keeps changing");
  }

  [[nodiscard]] error lacks_passed_records(const std::string& topic, const target& to,
                                           const table_plan& plan) const {
    const auto statements =
        plan.changes | std::views::transform(&table_change::statement) | std::ranges::to<std::vector>();
    return blocked(joined("there is no table ", to.table.name,
                          ", and a new one would lack the records of topic ", topic,
                          " that the sink has passed"),
                   joined("to copy all, stop the workers and run: ", reset_command(name_),
                          "; to go on without the earlier ones, run: ", program::join(statements, "; ")));
  }

  void report_changes(const target& to, const std::vector<std::string>& done) {
    events_.counts["table_changes"] += static_cast<int64_t>(done.size());
    if (const auto statements = program::join(done, "; "); to.table.exists())
      events_.warnings.push_back(joined("the columns of ", to.table.name, " differed from the ",
                                        to.source ? "source's" : "topic's",
                                        ", so the sink has run: ", statements, advice_after(statements)));
  }

  result<std::optional<int64_t>> read_offset(const sink_partition& partition) {
    auto& to = targets_[partition.topic.name];
    to.described_until.erase(partition.index);
    to.surveyed_until.erase(partition.index);
    PESSOA_CHECK(prepare(partition, to, /*is_opening=*/true));
    PESSOA_TRY(const auto stored, offsets_of(to).open(partition));
    if (to.rekeying && to.rekeying->is_past(partition, stored)) to.rekeying.reset();
    return std::optional{stored};
  }

  // -- writing ---

  // A writer stores a description no later than the first record that needs it.
  result<void> follow_description(target& to, const sink_batch& batch) {
    auto& until = to.described_until[batch.of.index];
    if (to.is_ready && !batch.records.empty() && batch.next > until) {
      PESSOA_TRY(to.is_ready, is_description_current(batch.of.topic.name, to));
    }
    const bool had_key = to.table.has_key();
    if (!to.is_ready) PESSOA_CHECK(prepare(batch.of, to));
    // The next opening tells `select` whether it may delete.
    if (has_select_ && had_key != to.table.has_key())
      return unavailable("the key of " + to.table.name + " has changed");
    if (!batch.records.empty()) until = std::max(until, batch.next);
    return {};
  }

  // Only a table that the sink has created is known to have no rows of others.
  result<void> check_may_be_emptied(const target& to, const client::topic_info& topic) {
    if (rules_.creates && !shares_table(topic.name)) return {};
    PESSOA_CHECK(connect());
    PESSOA_TRY(const auto rows, server_->query("SELECT FROM " + to.table.name + " LIMIT 1"));
    PESSOA_TRY(const bool has_written, shares_table(topic.name) ? offsets_of(to).has_written(topic) : true);
    if (rows.size() == 0 || !has_written) return {};
    return blocked(
        joined("the view that writes topic ", topic.name, " has given its rows other keys, and ",
               to.table.name, " has rows under the former ones"),
        shares_table(topic.name)
            ? joined("stop the sink, ", truncation_of(to, true), ", and run: ", reset_command(name_))
            : truncation_of(to, false) + ", and the sink fills it again by itself");
  }

  result<rejections> store_in_step(const sink_batch& batch, step_transaction& step) {
    auto& to = targets_[batch.of.topic.name];
    if (auto later = to.table.has_key() ? key_change::find(batch, to.rekeying) : std::nullopt) {
      to.rekeying = std::move(later);
      return starts_again("topic " + batch.of.topic.name + " has other keys");
    }
    if (!to.rekeying) return store(batch, &step);
    if (!to.rekeying->has_emptied_table) PESSOA_CHECK(check_may_be_emptied(to, batch.of.topic));
    sink_batch current{batch.of, batch.from, batch.next, {}};
    std::vector<size_t> indexes;
    for (size_t i = 0; i < batch.records.size(); ++i)
      if (!to.rekeying->supersedes(batch.records[i])) {
        current.records.push_back(batch.records[i]);
        indexes.push_back(i);
      }
    PESSOA_TRY(auto refused, store(current, &step));
    for (auto& each : refused)
      if (each.index && *each.index < indexes.size()) each.index = indexes[*each.index];
    to.rekeying->has_emptied_table = to.rekeying->has_emptied_table || refused.empty();
    events_.counts["records_filtered"] += std::ssize(batch.records) - std::ssize(indexes);
    return refused;
  }

  // Without a step, the batch is a transaction.
  result<rejections> store(const sink_batch& batch, step_transaction* step) {
    auto& to = targets_[batch.of.topic.name];
    PESSOA_CHECK(follow_description(to, batch));
    auto outcome = transact(to, batch, step, {});
    // A new right, policy or trigger does not change the table's version.
    if (const bool has_failed =
            outcome ? !outcome->records.empty()
                    : outcome.error().code != ec::disconnected && !is_new_start(outcome.error());
        has_failed && batch.next > to.surveyed_until[batch.of.index]) {
      to.surveyed_until[batch.of.index] = batch.next;
      if (!outcome && step != nullptr) step->abandon();
      if (!outcome && step == nullptr) PESSOA_CHECK(server_->query("ROLLBACK"));
      if (rules_.creates && to.layout) to.strays = find_strays(batch, *to.layout);
      if (to.is_owned) to.strays.fields.clear();
      const auto prepared = prepare(batch.of, to);
      to.strays = {};
      PESSOA_CHECK(prepared);
      if (outcome || step == nullptr) outcome = transact(to, batch, step, {});
    }
    if (outcome && !outcome->records.empty() && to.source)
      outcome = transact_without_outdated(to, batch, step, *outcome);
    PESSOA_CHECK(outcome);
    return outcome->records.empty() ? rejections{} : answer(to, batch, *outcome);
  }

  // Returns the connection that has the batch.
  result<pg_connection*> begin_batch(const target& to, const sink_batch& batch, step_transaction* step) {
    if (step == nullptr) {
      PESSOA_CHECK(connect());
      PESSOA_CHECK(server_->query("BEGIN"));
      return server_.get();
    }
    PESSOA_CHECK(step->check());
    if (!step->is_connected()) {
      PESSOA_CHECK(connect());
      step->use(std::move(server_));
    }
    PESSOA_CHECK(step->begin_batch(name_, to.table, batch));
    return &step->server();
  }

  result<row_writer> begin(target& to, const sink_batch& batch, step_transaction* step) {
    for (int round = 0;; ++round) {
      PESSOA_TRY(auto* const server, begin_batch(to, batch, step));
      const auto ending = step != nullptr ? step->ending() : batch_ending{};
      PESSOA_TRY(const bool is_unchanged, batch.records.empty() ? true : to.table.lock(*server));
      if (is_unchanged) {
        if (step == nullptr) PESSOA_CHECK(offsets_of(to).advance(batch));
        if (step != nullptr && to.rekeying && !to.rekeying->has_emptied_table && rules_.creates
            && !shares_table(batch.of.topic.name))
          PESSOA_CHECK(server->query("DELETE FROM " + to.table.name));
        return row_writer{*server, name_, to, row_rules_, ending};
      }
      if (round == rounds_max) return unavailable(to.table.name + " keeps changing");
      PESSOA_CHECK(server->query(ending.undo));
      PESSOA_CHECK(prepare(batch.of, to));
    }
  }

  result<refusal> transact(target& to, const sink_batch& batch, step_transaction* step,
                           const std::set<size_t>& left_out) {
    PESSOA_TRY(auto writer, begin(to, batch, step));
    return writer.store(batch.records, left_out);
  }

  result<refusal> transact_without_outdated(target& to, const sink_batch& batch, step_transaction* step,
                                            const refusal& before) {
    const auto superseded = superseded_records(batch, *to.source);
    if (superseded.empty() && !has_tombstones(batch)) return before;
    PESSOA_TRY(auto writer, begin(to, batch, step));
    PESSOA_TRY(const auto left_out, writer.find_dispensable(batch.records, superseded));
    if (left_out.empty()) return before;
    PESSOA_TRY(auto outcome, transact(to, batch, step, left_out));
    const auto outdated =
        std::ranges::count_if(left_out, [&](size_t index) { return superseded.contains(index); });
    if (!outcome.records.empty() || outdated == 0) return outcome;
    for (const auto* name : {"outdated_records", "records_filtered"})
      events_.counts[name] += outdated;
    events_.warnings.push_back(joined("records of topic ", batch.of.topic.name, " that ", to.table.name,
                                      " refuses are left out where a later snapshot replaces them"));
    return outcome;
  }

  // For a refusal that is the table's fault; otherwise empty.
  static std::string remedy_in_table(const target& to, const sink_batch& batch, const refusal& why) {
    if (why.is == refusal::cause::missing_partition)
      return "create a partition of " + to.table.name + " for the row";
    if (why.is == refusal::cause::other_rows && (to.source || is_from_snapshot(batch.records.front())))
      return "drop that constraint or index, unless another topic or partition is about to satisfy it: a "
             "copy does not get its rows in "
             "the order of the source's changes";
    if (why.is != refusal::cause::missing_value) return {};
    for (const auto& column : to.table.columns)
      if (column.is_required && !to.columns.was_given(column.name)
          && (why.column.empty() ? column.type != column.base_type : why.column == column.name))
        return "no record has had the field " + quote_identifier(column.name)
               + (to.source ? ": let that column be NULL"
                            : ": give that column a default, or let it be NULL");
    return {};
  }

  // An error is retried, and a bad record is not. So the sink reports an error where a change of the table can help, once the
  // records before it are stored.
  result<rejections> answer(const target& to, const sink_batch& batch, const refusal& why) const {
    if (batch.records.empty()) return why.records;
    const auto remedy = remedy_in_table(to, batch, why);
    if (remedy.empty() && !stops_) return why.records;
    const auto& [index, reason] = why.records.front();
    if (batch.records.size() > 1 && index != 0) return rejections{{std::nullopt, reason}};
    const auto origin = joined("topic ", batch.of.topic.name, ", partition ", batch.of.index, ", offset ",
                               batch.records.front().offset);
    if (!remedy.empty()) return blocked(joined(to.table.name, " cannot take ", origin, ": ", reason), remedy);
    return client::with_remedy(
        ec::invalid_record, joined("bad record at ", origin, ": ", reason),
        R"(change the table so that it takes the record, or set on_bad_record to "dead-letter" or "skip")");
  }

  std::string name_;
  pg_login login_;
  std::vector<std::string> topics_;
  std::string source_;
  table_rules rules_;
  bool stops_;
  select_effects selected_;
  row_rules row_rules_; // with `source`, the plan compares the types in place of the values
  bool has_select_, keeps_keys_;
  std::optional<input_descriptions>
      descriptions_;                   // none: `source` describes the records, or the sink reshapes them
  std::optional<std::string> pattern_; // none: the source's schema and name
  position_reader read_positions_;

  std::unique_ptr<pg_connection> server_;
  std::map<std::string, step_transaction> steps_; // by owner
  std::map<std::string, target> targets_;         // by topic
  sink_events events_;
  bool resumes_ = false; // the topic that is being opened
};

} // namespace

std::unique_ptr<sink> make_postgres_sink(settings& given) { return std::make_unique<postgres_sink>(given); }

} // namespace pessoa::connect
