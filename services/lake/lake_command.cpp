#include "services/lake/lake_command.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/local_path.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/runtime/stored_state.hpp"
#include "services/lake/lake_reports.hpp"
#include "services/lake/results.hpp"
#include "services/program/log_flag.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <filesystem>
#include <fmt/format.h>
#include <unistd.h>

namespace pessoa::lake {

namespace {

using setting_entries = std::map<std::string, connect::settings::entry>;

struct lake_options {
  connect::command_options common;
  std::vector<std::string> topics;
  std::optional<std::string> file;
  std::optional<uint64_t> memory_bytes;
  setting_entries given;
};

struct setting_flag {
  const char *setting, *flag, *about;
};

constexpr std::array setting_flags{
    setting_flag{"to", "--to", "The folder of the tables, or s3://BUCKET/PREFIX"},
    setting_flag{"catalog", "--catalog", "The URL of a REST catalog to commit to (none)"},
    setting_flag{"interval", "--interval", "The time between commits (60s)"},
    setting_flag{"partition_by", "--partition-by", "day(COLUMN) or hour(COLUMN) (not partitioned)"},
    setting_flag{"keep_snapshots", "--keep-snapshots",
                 "How long readers can use a snapshot that was replaced (the table's property, or 1h)"}};

// As TOML would read it, but without quotation marks. Secrets stay out of the list of processes.
pessoa::result<void> add_setting(const std::string& text, setting_entries& into) {
  PESSOA_TRY(const auto pair, program::parse_pair(text, "a setting"));
  const auto& [key, value] = pair;
  auto& entry = into[key].value;
  if (value == "true" || value == "false")
    entry = value == "true";
  else if (value.starts_with("env:") || value.starts_with("file:"))
    entry = connect::secret{value.starts_with("env:") ? connect::secret::place::variable
                                                      : connect::secret::place::file,
                            value.substr(value.find(':') + 1)};
  else if (const auto number = program::parse_integer(value, 0, INT64_MAX, key); number && key == "replicas")
    entry = *number;
  else
    entry = value;
  return {};
}

std::string text_of(const setting_entries& given, const std::string& key) {
  const auto found = given.find(key);
  const auto* text = found == given.end() ? nullptr : std::get_if<std::string>(&found->second.value);
  return text != nullptr ? *text : "";
}

// A command is expected to find what AWS's own tools find.
void add_aws_defaults(const program::console& term, setting_entries& given) {
  const auto use = [&](const char* key, std::initializer_list<const char*> variables) {
    for (const auto* name : variables)
      if (const auto value = term.variable(name); !value.empty())
        given.try_emplace(key, connect::settings::entry{value});
  };
  use("url", {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  use("region", {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (!given.contains("access_key") && !given.contains("profile"))
    given.try_emplace("credentials_from", connect::settings::entry{std::string{"aws"}});
}

// The same for the same place, so that a second process stands by.
std::string connector_name(const setting_entries& given) {
  const auto place = text_of(given, "to");
  const auto last = place.empty() ? text_of(given, "namespace") : place.substr(place.rfind('/') + 1);
  std::string name;
  std::ranges::copy_if(last.substr(0, 24), std::back_inserter(name),
                       [](char c) { return connect::is_connector_name(std::string(1, c)); });
  const auto all = joined(place, '\n', text_of(given, "catalog"), '\n', text_of(given, "warehouse"), '\n',
                          text_of(given, "namespace"));
  return fmt::format("lake-{}{:08x}", name.empty() || name == "lake" ? "" : name + '-',
                     crc32c(as_bytes(all)));
}

result<connect::config_file> read_sinks(const lake_options& o, const connect::registry& types,
                                        const connect::extension_reader& read_extensions) {
  if (!o.topics.empty() || !o.given.empty())
    return connect::blocked("--file has the topics and the settings", "leave out the others");
  PESSOA_TRY(auto config, connect::load_config(*o.file, types, read_extensions));
  std::erase_if(config.connectors, [&o](const auto& each) {
    return !each->is_staged || (!o.common.name.empty() && each->name != o.common.name);
  });
  if (config.connectors.empty())
    return connect::blocked(*o.file + " has no such sink of the type iceberg", "check --file and --name");
  return config;
}

result<connect::config_file> make_sink(const program::console& term, lake_options& o,
                                       const connect::registry& types,
                                       const connect::extension_reader& read_extensions) {
  auto given = o.given;
  auto to = text_of(given, "to");
  if (o.topics.empty())
    return connect::blocked("no topic is given",
                            "name some, such as: pessoa lake run orders 'shop.*' --to ./lake");
  if (to.empty() && !given.contains("catalog"))
    return connect::blocked("--to is missing", "give a folder, or s3://BUCKET/PREFIX");
  if (std::error_code unknown; !to.empty() && !why_no_local_path(to))
    to = std::filesystem::weakly_canonical(std::filesystem::absolute(to, unknown), unknown).string();
  while (to.size() > 1 && to.ends_with('/'))
    to.pop_back();
  if (!to.empty()) given["to"].value = to;
  if (to.starts_with("s3://") || given.contains("catalog")) add_aws_defaults(term, given);
  if (o.common.name.empty()) o.common.name = connector_name(given);
  if (!connect::is_connector_name(o.common.name))
    return connect::blocked(
        "--name cannot be a connector's name",
        joined("use up to ", connect::connector_name_bytes_max, " letters, digits, '_' and '-'"));
  given["type"].value = std::string{"iceberg"};
  given["topics"].value = o.topics;

  connect::config_file config;
  std::string topics, flags;
  for (const auto& word : o.topics)
    topics += ' ' + shell_word(word);
  for (const auto* key : {"to", "catalog"})
    if (given.contains(key)) flags += joined(" --", key, ' ', shell_word(text_of(given, key)));
  const auto own = [&](const char* verb, const char* last_flag) {
    return command_for("lake", verb, "--name", o.common.name)
           + (topics.find(" -") == topics.npos ? topics + flags + last_flag
                                               : flags + last_flag + " --" + topics);
  };
  config.commands[command_for("connect reset FILE", o.common.name, "--yes")] = own("reset", " --yes");
  config.commands[command_for("connect acknowledge FILE", o.common.name)] = own("acknowledge", "");
  config.commands["with skip_gaps = true"] = "with -c skip_gaps=true";
  config.commands["with keep_misfits = true"] = "with -c keep_misfits=true";
  config.commands["with rewrite_limit = "] = "with -c rewrite_limit=";
  config.commands["use their settings, or"] = "use their settings, give this sink another --name, or";
  auto added = connect::add_connector({"", "sink", o.common.name, std::move(given)}, "sink", types,
                                      read_extensions, config);
  if (added) return config;
  auto why = added.error();
  why.hint = "docs/reference/connectors/iceberg-sink.md lists the settings";
  return why;
}

void add_lake_verbs(program::command root, program::invocation& inv, const connect::registry& types,
                    const connect::extension_reader& read_extensions) {
  root.require_subcommand();
  const auto o = std::make_shared<lake_options>();
  const auto add_verb = [&](const char* name, const char* about,
                            int (*action)(program::console&, const connect::command_options&,
                                          const connect::config_file&)) {
    auto verb = root.add_subcommand(name, about);
    verb.add_words("TOPIC", o->topics,
                   "Topics; * stands for any text, also in topics that are created later");
    for (const auto& each : setting_flags)
      verb.add_taken(
          each.flag,
          [o, key = each.setting](const std::string& text) {
            o->given[key].value = text;
            return pessoa::result<void>{};
          },
          each.about);
    verb.add_each_taken(
        "-c,--config", [o](const std::string& text) { return add_setting(text, o->given); },
        "KEY=VALUE: any setting of the Iceberg sink; a secret is env:NAME or file:PATH");
    verb.add_text("--name", o->common.name, "The connector's name (one that follows from the tables' place)");
    verb.add_text("--file", o->file, "Take the Iceberg sinks of this file of connectors instead");
    verb.add_parsed(
        "--memory", o->memory_bytes,
        [](const std::string& text) { return program::parse_amount(text, "a size"); }, "For buffers (64MiB)");
    program::add_connection(verb, o->common.connection);
    verb.callback([&inv, &types, &read_extensions, o, action] {
      inv.run = [&term = inv.term, &types, &read_extensions, o, action] {
        auto config =
            o->file ? read_sinks(*o, types, read_extensions) : make_sink(term, *o, types, read_extensions);
        if (!config) {
          term.report_error(config.error().message + "\n  try: " + config.error().hint);
          return static_cast<int>(program::exit_usage);
        }
        config->memory_bytes = std::max<size_t>(o->memory_bytes.value_or(config->memory_bytes), 1 << 20);
        if (o->common.name.empty()) o->common.name = config->connectors.front()->name;
        o->common.introduce = [&](const client::cluster& cluster, const std::string& url) {
          print_reader_lines(term, *config, cluster, url);
        };
        return action(term, o->common, *config);
      };
    });
    return verb;
  };

  const auto run =
      add_verb("run", "Keep each topic as an Iceberg table, until Ctrl-C", connect::run_connectors);
  program::add_log_format(run, inv.term);
  run.add_flag("-e,--exit-at-end", o->common.ends,
               "End when the tables have caught up; fail when one is blocked");
  connect::add_http_listener(run, o->common, "HOST:PORT for a read-only REST catalog, and for Prometheus");
  program::add_output(
      add_verb("verify", "Compare the tables with the records that their topics still have", verify_tables),
      o->common.as_json);
  add_verb("acknowledge", "Go on with the rows of a topic that was replaced", connect::acknowledge_loss);
  add_verb("reset", "Forget what the cluster knows of the sink; the tables stay", connect::reset_connector)
      .add_flag("--yes", o->common.yes, "Do not ask");
}

} // namespace

int run_lake_command(int argc, const char* const* argv, const connect::registry& types,
                     const connect::extension_reader& read_extensions) {
  std::signal(SIGPIPE, SIG_IGN);
  program::console term{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, program::process_environment()};
  return program::run_program(
      "pessoa lake", "Keep topics as Iceberg tables",
      [&](program::command root, program::invocation& inv) {
        add_lake_verbs(root, inv, types, read_extensions);
      },
      {argv + 1, argv + argc}, term);
}

} // namespace pessoa::lake
