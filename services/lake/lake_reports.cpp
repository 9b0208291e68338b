#include "services/lake/lake_reports.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/connect/runtime/setup.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/lake/iceberg_sink.hpp"
#include "services/lake/table_comparison.hpp"
#include "services/program/values.hpp"

#include <utility>

namespace pessoa::lake {

namespace {

constexpr size_t verify_memory_bytes_min = 256 << 20;

std::string sql_string(std::string_view text) {
  std::string out = "'";
  for (const char c : text)
    out.append(c == '\'' ? 2 : 1, c);
  return out + '\'';
}

// Python reads JSON's strings.
std::string python_literal(const json& value) {
  return json_io::print(value, {.replaces_invalid_utf8 = true});
}

std::string lines_for(const lake& place, const std::string& name, const std::string& http_url) {
  const auto full_name = place.space() + '.' + name;
  if (place.has_catalog()) return "  " + full_name + " in the catalog\n";
  auto location = place.location_of(name);
  if (location.starts_with("file://")) location.erase(0, std::string_view{"file://"}.size());
  const auto& properties = place.reader_properties();
  auto out =
      joined("  DuckDB:  SELECT * FROM iceberg_scan(", sql_string(location), ");\n",
             "  Python:  pyiceberg.table.StaticTable.from_metadata(", python_literal(location),
             properties.empty() ? "" : ", " + python_literal(properties), ").scan().to_pandas()\n",
             "  Spark:   spark.read.format(\"iceberg\").load(",
             python_literal(location.starts_with("s3:") ? "s3a" + location.substr(2) : location), ")\n");
  if (http_url.empty()) return out;
  return joined(out, "  pandas:  pandas.read_iceberg(", python_literal(full_name),
                ", catalog_properties={\"uri\": \"", http_url, "\"})\n", "  Trino:   ", full_name,
                ", with iceberg.catalog.type=rest and iceberg.rest-catalog.uri=", http_url, '\n');
}

json tally_as_json(const row_tally& of) { return {{"count", of.count}, {"examples", of.examples}}; }

json comparison_as_json(const std::string& topic, const std::string& location, const comparison& found) {
  return {{"topic", topic},
          {"table", location},
          {"differs", found.differs()},
          {"equal", found.equal},
          {"missing", tally_as_json(found.missing)},
          {"doubled", tally_as_json(found.doubled)},
          {"changed", tally_as_json(found.changed)},
          {"extra", tally_as_json(found.extra)},
          {"misfits", tally_as_json(found.misfits)},
          {"lostOffsets", found.lost_offsets},
          {"notCompared",
           {{"rowsWithoutRecords", found.without_records},
            {"badRecords", found.bad_records},
            {"newerOffsets", found.newer_offsets},
            {"columns", found.converted_columns}}}};
}

std::string comparison_as_text(const std::string& topic, const comparison& found) {
  const auto rows = [](uint64_t count) {
    return program::format_count(count) + (count == 1 ? " row" : " rows");
  };
  auto out = joined(topic, ": ", found.differs() ? "DIFFERS" : "ok", ", ", rows(found.equal), " equal\n");
  for (const auto& [word, tally] : {std::pair{"missing", &found.missing},
                                    {"doubled", &found.doubled},
                                    {"changed", &found.changed},
                                    {"extra", &found.extra},
                                    {"with a value in _rest", &found.misfits}})
    if (tally->count > 0)
      out += joined("  ", word, ": ", rows(tally->count),
                    tally->count > tally->examples.size() ? ", such as " : ", at ",
                    printable(program::join(tally->examples, "; ")), '\n');
  if (found.misfits.count > 0)
    out += "  try: delete the table to have it filled again; or, if _rest is meant, give the setting "
           "keep_misfits\n";
  if (found.lost_offsets > 0)
    out += joined("  lost: offsets that the topic has removed before the table got them: ",
                  program::format_count(found.lost_offsets), '\n');
  if (found.without_records > 0)
    out += joined("  not compared: ", rows(found.without_records), " without a record in the topic\n");
  if (found.bad_records > 0)
    out += joined("  not compared: bad records, which the table lacks: ",
                  program::format_count(found.bad_records), '\n');
  if (found.newer_offsets > 0)
    out += joined("  not compared: offsets beyond the table's: ", program::format_count(found.newer_offsets),
                  '\n');
  if (!found.converted_columns.empty())
    out += joined("  not compared: columns whose older values were converted: ",
                  printable(program::join(found.converted_columns, ", ")), '\n');
  return out;
}

// Appends to `reports`, or prints if that is null. True: the table differs.
result<bool> verify_table(program::console& term, const client::cluster& cluster,
                          const connect::definition& of, const std::string& name, size_t memory_bytes,
                          json* reports) {
  if (connect::is_topic_pattern(name)) return connect::missing_input(name);
  PESSOA_TRY(auto topic, cluster.topic(name));
  if (of.conversion) {
    PESSOA_TRY(const auto form, of.conversion->open_input(topic));
    form.apply_to(topic);
  }
  const auto destination = of.make_sink();
  PESSOA_TRY(const auto found, lake_of(*destination).table_of(table_name_of(name)));
  PESSOA_TRY(const bool exists, found->open(name));
  if (!exists)
    return client::with_remedy(ec::not_found, "topic " + name + " has no table there",
                               "check --to, or run the sink first");
  PESSOA_TRY(const auto rules, find_row_rules(*destination, *found, topic));
  PESSOA_TRY(const auto outcome, compare_table(cluster, of, topic, *found, rules, memory_bytes));
  if (reports != nullptr) reports->push_back(comparison_as_json(name, found->store().location(), outcome));
  if (reports == nullptr) term.write(comparison_as_text(name, outcome));
  term.flush();
  return outcome.differs();
}

} // namespace

void print_reader_lines(program::console& term, const connect::config_file& config,
                        const client::cluster& cluster, const std::string& http_url) {
  for (const auto& each : config.connectors) {
    const auto topics = connect::expand_patterns(each->topics, cluster);
    const auto destination = each->make_sink();
    for (const auto& topic : topics ? *topics : each->topics)
      if (!connect::is_topic_pattern(topic) && cluster.topic(topic))
        term.write(topic + ":\n" + lines_for(lake_of(*destination), table_name_of(topic), http_url));
  }
  term.flush();
}

int verify_tables(program::console& term, const connect::command_options& o,
                  const connect::config_file& config) {
  const auto cluster = connect::connect_as_configured(config, o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto memory_bytes = config.memory_bytes == connect::config_file{}.memory_bytes
                                ? verify_memory_bytes_min
                                : config.memory_bytes;
  auto reports = json::array();
  int status = program::exit_ok;
  for (const auto& each : config.connectors) {
    const auto of = connect::with_cluster(*each, *cluster);
    const auto topics = connect::expand_patterns(of.topics, *cluster);
    if (!topics) return program::fail_at_runtime(term, topics.error());
    for (const auto& topic : *topics) {
      const auto differs = connect::without_exceptions([&] {
        return verify_table(term, *cluster, of, topic, memory_bytes, o.as_json ? &reports : nullptr);
      });
      if (!differs) status = program::fail_at_runtime(term, config.with_path(differs.error()));
      if (differs && *differs && status == program::exit_ok) status = program::exit_failed;
    }
  }
  if (o.as_json)
    term.data_line(json_io::print(json{{"tables", reports}}, {.indent = 2, .replaces_invalid_utf8 = true}));
  return status;
}

} // namespace pessoa::lake
