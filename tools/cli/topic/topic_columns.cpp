// pessoa topic columns NAME [--set FILE | --envelope debezium | --remove]
#include "tools/cli/topic/topic.hpp"

#include "client/scan.hpp"
#include "schema/records/stored_columns.hpp"
#include "services/schemas/column_report.hpp"
#include "services/schemas/schema_options.hpp"
#include "services/types/envelope.hpp"
#include "tools/cli/command/input_file.hpp"
#include "tools/cli/topic/description_file.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

// A file may be indented, and the limit is that of the compact form.
constexpr size_t description_file_bytes_max = 16 * columns_bytes_max;
// No principal has this name, so a writer cannot replace the description by calling itself "command".
constexpr const char* operator_owner = "an operator";

struct columns_options {
  program::connection_options connection;
  schemas::registry_options registry;
  std::string name;
  std::optional<std::string> file, publisher, envelope;
  bool removes = false, as_json = false;
};

client::result<schemas::column_report> read_report(program::console& term, const columns_options& o,
                                                   const client::cluster& cluster) {
  PESSOA_TRY(const auto schemas, schemas::open_schemas(o.registry, cluster, term));
  return schemas::read_column_report(cluster, o.name, schemas.get());
}

int show_columns(program::console& term, const columns_options& o, const client::cluster& cluster) {
  const auto report = read_report(term, o, cluster);
  if (!report) return program::fail(term, report.error());
  if (const auto& why = report->schema_error) {
    if (registry::is_outage(*why)) return program::fail(term, *why);
    term.warn(schemas::describe_schema_error(*report));
  }
  if (o.as_json)
    term.data_line(program::print(schemas::columns_as_json(*report)));
  else if (report->empty())
    term.say("topic " + o.name + " has no description of its columns");
  else
    term.write(schemas::columns_as_text(*report));
  return program::exit_ok;
}

// By its newest event, with a key if there is one. Tombstones and the markers of transactions may follow that.
client::result<types::record_description> describe_events(const client::cluster& cluster,
                                                          const std::string& topic) {
  constexpr int64_t last_offsets = 100;
  PESSOA_TRY(const auto logs, client::admin{cluster}.describe_topic(topic));
  client::partition_ranges ranges;
  for (const auto& log : logs.partitions) {
    if (log.error) return *log.error;
    ranges[{topic, log.partition.index}] = {std::max(log.log_start, log.high_watermark - last_offsets),
                                            log.high_watermark};
  }
  PESSOA_TRY(auto scan, client::scan::open(cluster, {.deleted = client::on_deleted::skip}));
  PESSOA_CHECK(scan.add(ranges));
  std::optional<client::record> newest;
  PESSOA_CHECK(scan.for_each([&newest](const client::received& record) -> client::result<void> {
    if (record.value
        && (!newest
            || std::pair{record.key.has_value(), record.timestamp_ms}
                   >= std::pair{newest->key.has_value(), newest->timestamp_ms.value_or(0)}))
      newest = record.to_record();
    return {};
  }));
  const auto event = newest.value_or(client::record{});
  return types::describe_change_event(event.key.value_or(""), event.value.value_or(""));
}

int set_envelope(program::console& term, const columns_options& o, const client::cluster& cluster) {
  program::announce(term, cluster);
  const auto described = describe_events(cluster, o.name);
  if (!described) return program::fail_at_runtime(term, described.error());
  const client::published_columns columns{"command", types::encode_description(*described), operator_owner};
  if (auto done = client::admin{cluster}.publish_columns(o.name, columns, true); !done)
    return program::fail_at_runtime(term, done.error());
  term.say("queries and sinks now read topic " + o.name
           + " as a table; reset those that have read its events");
  term.say(
      described->columns.empty()
          ? "it has no event with a schema, so its columns have no types; if such events come, repeat this "
            "command"
          : "its columns are those of its newest event; repeat this command when the table's columns change");
  return program::exit_ok;
}

result<client::published_columns> read_wanted_columns(program::console& term, const columns_options& o) {
  if (o.removes) return client::published_columns{};
  PESSOA_TRY(const auto text, read_file_or_input(term, *o.file, description_file_bytes_max));
  PESSOA_TRY(auto json, parse_description_file(text));
  const stored_columns wanted{o.publisher.value_or("command"), o.publisher ? "" : operator_owner,
                              std::move(json)};
  PESSOA_CHECK(check_stored_columns(wanted));
  return client::published_columns{wanted.publisher, wanted.json, wanted.owner};
}

int change_columns(program::console& term, const columns_options& o) {
  const auto wanted = read_wanted_columns(term, o);
  if (!wanted && wanted.error().code == ec::invalid_argument) return term.fail(wanted.error());
  if (!wanted)
    return term.refuse(program::status_of(wanted.error().code), wanted.error().message, "check the file");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (auto done = client::admin{*cluster}.publish_columns(o.name, *wanted, true); !done)
    return program::fail_at_runtime(term, done.error());
  term.say(o.removes ? "topic " + o.name + " has no published description now"
                     : "the columns of topic " + o.name + " are described");
  // The right to alter a topic does not include that to read it.
  if (const auto report = read_report(term, o, *cluster); report && report->registered)
    term.say(report->registered->publisher + " takes precedence for readers that decode");
  return program::exit_ok;
}

int run_columns(program::console& term, const columns_options& o) {
  const auto usage = [&term](const char* text) { return term.usage(text, "pessoa topic columns"); };
  if (o.file && o.removes) return usage("give either --set or --remove");
  if (o.publisher && !o.file) return usage("--publisher needs --set");
  if (o.envelope && (o.file || o.removes))
    return usage(R"(give --envelope alone, or put "envelope": "debezium" into the file of --set)");
  if (o.envelope && o.envelope != types::debezium_envelope) return usage("the only --envelope is debezium");
  if (o.file || o.removes) return change_columns(term, o);
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  if (o.envelope) return set_envelope(term, o, *cluster);
  return show_checked_view(term, *cluster, [&] { return show_columns(term, o, *cluster); });
}

} // namespace

void add_topic_columns(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("columns", "Show, replace or remove the description of a topic's columns");
  auto o = std::make_shared<columns_options>();
  add_topic_name(app, o->name);
  app.add_text("--set", o->file,
               "Publish the JSON in this file (-: stdin), in place of any other description");
  app.add_text(
      "--publisher", o->publisher,
      "The publisher for --set (command); a writer of that name, such as 'query totals', may replace it");
  app.add_text(
      "--envelope", o->envelope,
      "debezium: publish that its records are change events, so that queries and sinks read it as a table");
  app.add_flag("--remove", o->removes, "Remove the published description");
  program::add_output(app, o->as_json);
  schemas::add_registry_options(app, o->registry);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_columns(term, *o); }; });
}

} // namespace pessoa::cli
