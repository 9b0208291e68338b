// pessoa consume TOPIC...: its options, and which of them go together.
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/records/consume.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

// The options as they were typed.
struct consume_arguments {
  consume_options options;
  std::optional<output_format> format;
  bool output_json = false, embed_json = false, from_beginning = false, has_offset = false;
};

timestamp wall_clock() {
  auto now = std::chrono::system_clock::now().time_since_epoch();
  return timestamp{std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

result<void> choose_format(const consume_arguments& typed, print_options& output) {
  using syntax = output_format::syntax;
  auto refuse = [](std::string why) { return error{ec::invalid_argument, std::move(why)}; };
  auto& format = output.format;
  const bool wants_json = typed.output_json || typed.embed_json;
  format = typed.format.value_or(output_format::parse(wants_json             ? "json"
                                                      : typed.options.latest ? "%k\\t%v\\n"
                                                                             : "%v\\n")
                                     .value());
  if (wants_json && !format.printer.json())
    return refuse(std::string{typed.embed_json ? "--embed-json" : "--output json"}
                  + " prints JSON: leave -f out");
  if (output.null_text && (format.printer.json() || format.is == syntax::jsonl))
    return refuse("-Z cannot be used with JSON, which prints null");
  if ((output.exact_cells || !output.columns.empty()) && format.is != syntax::csv)
    return refuse("--columns and --exact-cells need -f csv");
  if (typed.embed_json) format.printer.embed_json_values();
  return {};
}

int run_consume(program::console& term, const consume_arguments& typed) {
  auto refuse = [&](std::string_view why) { return term.usage(why, "pessoa consume"); };
  auto o = typed.options;
  for (auto& name : std::exchange(o.topics, {})) {
    auto plain = name;
    std::ranges::replace(plain, '*', '_');
    if (plain != name && (o.group || !o.partitions.empty()))
      return refuse("a pattern cannot be used with -g or -p: name the topics");
    if (auto valid = check_topic_name(plain); !valid) return refuse(valid.error().message);
    if (std::find(o.topics.begin(), o.topics.end(), name) == o.topics.end()) o.topics.push_back(name);
  }
  if (typed.from_beginning && typed.has_offset)
    return refuse("--from-beginning is -o start: give one of them");
  if (o.rack && o.rack->empty()) return refuse("--rack names no rack");
  if (o.where && o.group)
    return refuse("--where cannot be used with -g: the group would pass the other records");
  if (o.latest && o.group) return refuse("--latest cannot be used with -g: it has to read all partitions");
  if (auto chosen = choose_format(typed, o.output); !chosen) return refuse(chosen.error().message);
  if (const auto why = o.schemas.find_contradiction()) return refuse(*why);
  o.stop_at_end = o.stop_at_end || o.latest;
  o.has_start = typed.from_beginning || typed.has_offset;
  return o.group ? consume_in_group(term, o) : consume_alone(term, o);
}

} // namespace

void add_partitions(program::command app, std::vector<int64_t>& target) {
  app.add_each_taken(
      "-p,--partition",
      [&target](const std::string& text) -> result<void> {
        PESSOA_TRY(auto index, program::parse_integer(text, 0, INT32_MAX, "a partition"));
        target.push_back(index);
        return {};
      },
      "Only this partition; may be repeated (all)");
}

void add_consume(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand("consume", "Print records of topics");
  app.footer("Formats: %t topic, %p partition, %o offset, %k key, %v value, %h headers, %d timestamp in "
             "milliseconds;\n"
             "\\n \\t \\r \\0 \\\\ and %% stand for themselves. json prints each record as an object.\n"
             "jsonl prints values that are JSON objects, one per line. csv prints their fields as a table.\n"
             + std::string{formats::offset_help}
             + "A:B reads from A up to, not including, B; B is taken as it is at the start.\n"
               "Example: pessoa consume orders -o @-1h -e -f '%o %k %v\\n'");
  auto typed = std::make_shared<consume_arguments>();
  auto& o = typed->options;
  app.add_words("TOPIC,--topic", o.topics, "One or more topics; in a name, * stands for any text").required();
  app.add_parsed(
      "-o,--offset", o.range, [](const std::string& t) { return formats::parse_offset(t, wall_clock()); },
      "Start offset, or range of offsets (start)");
  app.add_flag("--from-beginning", typed->from_beginning, "The same as -o start");
  add_partitions(app, o.partitions);
  app.add_parsed(
      "-n,--count,--max-messages", o.count,
      [](const std::string& t) { return program::parse_integer(t, 1, INT64_MAX, "a number of records"); },
      "Stop after this many records");
  app.add_flag("-e,--end", o.stop_at_end, "Stop at the current end of the topic");
  app.add_flag(
      "--latest", o.latest,
      "Read to the end, then print the newest record of each key that is not deleted ('%k\\t%v\\n')");
  app.add_text("--where", o.where,
               "Print only the records that satisfy this SQL condition, such as \"id = 7\"");
  app.add_flag("--uncommitted", o.uncommitted, "Also print the records of open and aborted transactions");
  app.add_text("-g,--group", o.group, "Join this consumer group, and resume from its committed offsets");
  app.add_text("--rack", o.rack, "Read from replicas in this rack, where there are any");
  app.add_parsed(
      "-f,--format", typed->format, [](const std::string& t) { return output_format::parse(t); },
      "How to print a record, or json, jsonl or csv ('%v\\n')");
  app.add_parsed(
      "--columns", o.output.columns, [](const std::string& t) { return formats::parse_columns(t); },
      "The columns of CSV: fields of the value, and %k, %o and so on, with commas (all fields)");
  app.add_flag("--exact-cells", o.output.exact_cells,
               "Do not put an apostrophe before CSV cells that a spreadsheet would take for formulas");
  app.add_text("-Z,--null", o.output.null_text,
               "Print this text for null keys, values and CSV cells, such as those of tombstones");
  app.add_flag("--embed-json", typed->embed_json,
               "Print JSON, with values that are JSON as they are, not as strings");
  schemas::add_decode_option(app, o.schemas.decode);
  schemas::add_registry_options(app, o.schemas.registry);
  program::add_output(app, typed->output_json);
  program::add_connection(app, o.connection);
  app.callback([&inv, app, typed] {
    typed->has_offset = app.given("--offset");
    inv.run = [&term = inv.term, typed] { return run_consume(term, *typed); };
  });
}

} // namespace pessoa::cli
