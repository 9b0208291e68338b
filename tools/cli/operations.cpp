#include "tools/cli/operations.hpp"

#include "schema/limits.hpp"
#include "services/program/values.hpp"

namespace pessoa::cli {

program::option add_partition_index(program::command app, std::optional<int32_t>& target, std::string about) {
  auto parse = [](const std::string& text) -> result<int32_t> {
    PESSOA_TRY(auto index, program::parse_integer(text, 0, partitions_per_topic_max - 1, "a partition"));
    return static_cast<int32_t>(index);
  };
  return app.add_parsed("-p,--partition", target, parse, std::move(about));
}

int run_operation(program::console& term, const program::connection_options& connection,
                  const decide_function& decide, const std::string& done) {
  auto cluster = program::connect(connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  return run_operation(term, *cluster, decide, done);
}

int run_operation(program::console& term, const client::cluster& cluster, const decide_function& decide,
                  const std::string& done) {
  program::announce(term, cluster);
  auto decided = decide(client::admin{cluster});
  if (!decided) return program::fail(term, decided.error());
  for (const auto& obstacle : decided->obstacles)
    term.warn(obstacle);
  for (const auto& note : decided->notes)
    term.say("  " + note);
  term.say(done);
  return program::exit_ok;
}

} // namespace pessoa::cli
