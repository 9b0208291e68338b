#include "tools/run/query_part.hpp"

#include "schema/base/joined.hpp"
#include "schema/files/small_file.hpp"
#include "tools/cli/sql/command.hpp"

#include <algorithm>
#include <array>

namespace pessoa::run {

namespace {

enum class form : uint8_t { text, number, path, flag, flag_or_text };

constexpr auto query_settings = std::to_array<std::pair<const char*, form>>({
    {"accept_changed_types", form::flag},
    {"close_when_idle", form::text},
    {"commit_interval", form::text},
    {"decode", form::flag_or_text},
    {"drop_unmatched", form::flag},
    {"earlier_results", form::text},
    {"emit", form::text},
    {"encode", form::flag_or_text},
    {"encode_keys", form::flag_or_text},
    {"grace", form::text},
    {"literal_times", form::flag},
    {"memory", form::text},
    {"message", form::text},
    {"name", form::text},
    {"on_bad_record", form::text},
    {"registry", form::text},
    {"registry_ca", form::path},
    {"replicas", form::number},
    {"time_zone", form::text},
    {"wait_after_idle", form::text},
});

// None: it is not given, or false.
std::optional<std::string> as_flag(connect::settings& given, const std::string& key, form takes) {
  if (!given.has(key)) return std::nullopt;
  auto flag = "--" + key;
  std::ranges::replace(flag, '_', '-');
  if (takes == form::flag
      || (takes == form::flag_or_text && std::holds_alternative<bool>(given.entries().at(key).value)))
    return given.flag(key) ? std::optional{flag} : std::nullopt;
  if (takes == form::number) return joined(flag, '=', given.number(key, 1, 1, 100));
  return joined(flag, '=', takes == form::path ? given.path(key) : given.text(key));
}

std::string read_sql(connect::settings& given) {
  if (!given.has("file")) return given.text("sql");
  if (given.has("sql")) given.refuse("file", "cannot stand beside sql");
  const auto text = read_text_file(given.path("file"));
  if (!text) given.refuse("file", "cannot be read: " + text.error().message);
  return text ? *text : "";
}

} // namespace

client::result<query_part> read_query(connect::settings& given,
                                      const std::shared_ptr<const surroundings>& around) {
  std::vector<std::string> arguments;
  for (const auto& [key, takes] : query_settings)
    if (const auto flag = as_flag(given, key, takes)) {
      if (const auto valid = cli::check_query_flag(*flag); !valid)
        given.refuse(key, "is wrong: " + valid.error().message);
      arguments.push_back(*flag);
    }
  if (around->state_dir) arguments.push_back("--state-dir=" + *around->state_dir);
  const auto statement = read_sql(given);
  arguments.insert(arguments.end(), {"--", statement});
  PESSOA_CHECK(given.verdict());
  auto outline = cli::outline_query(arguments);
  if (!outline) {
    given.refuse(given.has("file") ? "file" : "sql", "is refused: " + outline.error().message);
    auto why = given.verdict().error();
    if (const auto& cause = outline.error(); cause.hint != describe(cause.code).hint) why.hint = cause.hint;
    return why;
  }
  const cli::query_host host{around->connection, around->config.client_settings};
  part out{"query." + given.name(), outline->inputs, {outline->target}};
  out.run = [arguments, host](program::console& term, const program::metrics_output& report) {
    auto reporting = host;
    reporting.report = report;
    return cli::run_query(arguments, reporting, term);
  };
  out.check = [arguments, host](program::console& term, const client::cluster& /*cluster*/, bool has_inputs) {
    if (!has_inputs) term.line("  note: its names and types are checked once its topics exist");
    auto trial = host;
    trial.is_trial = true;
    term.flush();
    return !has_inputs || cli::run_query(arguments, trial, term) == program::exit_ok;
  };
  out.rights = std::move(outline->rights);
  out.settings = statement;
  return query_part{std::move(out), outline->application};
}

} // namespace pessoa::run
