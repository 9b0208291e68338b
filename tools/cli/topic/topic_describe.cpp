// pessoa topic describe NAME
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "schema/setting_units.hpp"
#include "schema/topic_config.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "services/schemas/column_report.hpp"
#include "tools/cli/topic/topic.hpp"
#include "tools/cli/view_check.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct describe_options {
  program::connection_options connection;
  std::string name;
  bool as_json = false;
};

void print_table(program::console& term, const client::topic_description& found) {
  term.line("name      " + found.topic.name);
  term.line("id        " + found.topic.id);
  for (const auto& origin : found.topic.origins)
    term.line("origin    " + origin.id
              + (origin.id == found.topic.id                     ? ", restored from the bucket"
                 : found.topic.mirror || origin.cut == origin.id ? ", mirrored"
                                                                 : ", restored from cut " + origin.cut));
  if (found.topic.mirror)
    term.line(found.topic.restoring
                  ? "mirror    not promoted, so producers are refused; see 'pessoa mirror status'"
                  : "mirror    promoted");
  if (!found.topic.owner.empty()) term.line("owner     " + found.topic.owner + "; other writers are refused");
  term.line(joined("isolation ", isolation_in_words(found.topic.committed_only)));
  term.line("replicas  " + std::to_string(reports::replicas_of(found.topic)) + " of "
            + std::to_string(found.topic.wanted_replicas) + " wanted");
  term.line("");
  auto number = [](int64_t value) { return value < 0 ? std::string{"?"} : std::to_string(value); };
  const bool has_evicted =
      std::ranges::any_of(found.partitions, [](const auto& p) { return p.local_start > p.log_start; });
  auto with_local_start = [has_evicted](std::vector<std::string> cells, const std::string& local_start) {
    if (has_evicted) cells.insert(cells.end() - 2, local_start);
    return cells;
  };
  program::table partitions{with_local_start(
      {">partition", ">leader", ">epoch", "replicas", "isr", ">start", ">high watermark", ">end"},
      ">local start")};
  for (auto& p : found.partitions)
    partitions.row(with_local_start(
        {std::to_string(p.partition.index),
         p.partition.leader < 0 ? "none" : std::to_string(p.partition.leader), number(p.partition.epoch),
         program::join(p.partition.replicas, ",") + (p.partition.pinned ? " pinned" : ""),
         program::join(p.partition.isr, ","), number(p.log_start), number(p.high_watermark),
         number(p.log_end)},
        number(p.local_start)));
  term.write(partitions.text());
  term.line("");
  program::table config{{"setting", "value", ""}};
  auto defaults = topic_config{}.entries();
  for (auto& [key, value] : reports::shown_config(found)) {
    auto usual = defaults.find(key); // a newer node has more settings
    bool changed = usual != defaults.end() && usual->second != value;
    auto remark = changed ? "* changed from " + setting_with_unit(key, usual->second) : "";
    if (changed && key == "compression.type")
      remark = "* acts as producer: batches keep their producer's codec";
    if (key == "min.insync.replicas" && value == "0") remark = "0: a majority of the replicas, or one of two";
    config.row({key, setting_with_unit(key, value), remark});
  }
  term.write(config.text());
}

// The rest of the output needs neither the right to read, nor a schema store that works.
schemas::column_report read_columns_if_allowed(program::console& term, const client::cluster& cluster,
                                               const std::string& topic) {
  const auto is_denial = [](const client::error& why) {
    return program::status_of(why.code) == program::exit_denied;
  };
  const auto store = cluster.topic(schemas_topic);
  const bool has_store = store && !store->partitions.empty();
  const bool has_leader = has_store && store->partitions.front().leader >= 0;
  const auto schemas = has_leader ? registry::make_store_source(cluster) : nullptr;
  auto report = schemas::read_column_report(cluster, topic, schemas.get());
  if (!report) {
    if (!is_denial(report.error())) term.warn("the columns are not shown: " + report.error().message);
    return {};
  }
  if (has_store && !has_leader)
    report->schema_error = client::error{ec::leader_not_available, "the schema store has no leader"};
  if (report->schema_error && !is_denial(*report->schema_error))
    term.warn(schemas::describe_schema_error(*report));
  return std::move(*report);
}

int show_topic(program::console& term, const describe_options& o, const client::cluster& cluster) {
  auto found = client::admin{cluster}.describe_topic(o.name);
  if (!found) return program::fail(term, found.error());
  for (auto& p : found->partitions)
    if (p.error) term.warn("partition " + std::to_string(p.partition.index) + ": " + p.error->message);
  if (reports::replicas_of(found->topic) == 2)
    term.say("two replicas: while one of the two is down, acknowledged means one disk");
  tell_of_late_syncs(term, found->topic);
  const auto columns = read_columns_if_allowed(term, cluster, o.name);
  if (o.as_json) {
    auto out = reports::topic_as_json(*found);
    if (!columns.empty()) out["description"] = schemas::columns_as_json(columns);
    term.data_line(program::print(out));
  } else {
    print_table(term, *found);
    if (!columns.empty()) term.write("\n" + schemas::columns_as_text(columns));
  }
  return program::exit_ok;
}

int describe(program::console& term, const describe_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  return show_checked_view(term, *cluster, [&] { return show_topic(term, o, *cluster); });
}

} // namespace

void add_topic_describe(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand(
      "describe", "One topic: settings, columns, partitions, where its records begin and end");
  auto o = std::make_shared<describe_options>();
  add_topic_name(app, o->name);
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return describe(term, *o); }; });
}

} // namespace pessoa::cli
