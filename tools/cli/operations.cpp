#include "tools/cli/operations.hpp"

#include "schema/limits.hpp"
#include "services/common/program/values.hpp"

namespace pessoa::cli {

result<int32_t> parse_node_id(const std::string& text) {
  PESSOA_TRY(auto id, parse_integer(text, 1, INT32_MAX, "a node id"));
  return static_cast<int32_t>(id);
}

result<std::vector<int32_t>> parse_node_ids(const std::string& text) {
  std::vector<int32_t> out;
  for (size_t begin = 0; begin <= text.size();) {
    const auto end = std::min(text.find(',', begin), text.size());
    PESSOA_TRY(out.emplace_back(), parse_node_id(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return out;
}

option add_partition_index(command app, std::optional<int32_t>& target, std::string about) {
  auto parse = [](const std::string& text) -> result<int32_t> {
    PESSOA_TRY(auto index, parse_integer(text, 0, partitions_per_topic_max - 1, "a partition"));
    return static_cast<int32_t>(index);
  };
  return app.add_parsed("-p,--partition", target, parse, std::move(about));
}

int run_operation(console& term, const connection_options& connection, const decide_function& decide,
                  const std::string& done) {
  auto cluster = connect(connection, term);
  if (!cluster) return fail(term, cluster.error());
  announce(term, *cluster);
  auto decided = decide(client::admin{*cluster});
  if (!decided) return fail(term, decided.error());
  for (const auto& obstacle : decided->obstacles)
    term.warn(obstacle);
  for (const auto& note : decided->notes)
    term.say("  " + note);
  term.say(done);
  return exit_ok;
}

} // namespace pessoa::cli
