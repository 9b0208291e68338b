// pessoa mirror run | status | promote
#include "services/mirror/mirror.hpp"

#include "services/backup/backup_directory.hpp"
#include "services/mirror/mirror_context.hpp"
#include "services/mirror/status_text.hpp"

namespace pessoa::mirror {

namespace {

void add_topic_patterns(program::command app, mirror_options& options) {
  app.add_texts("--topic", options.selection.patterns,
                "Only these topics: a name, or a pattern such as 'orders*'; may be repeated");
  program::add_output(app, options.as_json);
  program::add_connection(app, options.connection);
}

client::result<reports::mirror_status> find_mirror_status(program::console& term, const mirror_options& o) {
  PESSOA_TRY(const auto cluster, program::connect(o.connection, term));
  PESSOA_TRY(auto topics, cluster.topics());
  std::erase_if(topics, [&](const client::topic_info& topic) {
    return !reports::is_unpromoted_mirror(topic) || !backup::is_selected(o.selection.patterns, topic.name);
  });
  if (topics.empty() && o.selection.patterns.empty())
    return backup::with_hint({ec::not_found, "the cluster has no mirror that is still to be promoted"},
                             "'pessoa mirror run' begins one; -b names the destination");
  std::vector<std::string> names;
  for (const auto& topic : topics)
    names.push_back(topic.name);
  PESSOA_CHECK(backup::check_patterns(o.selection.patterns, names, "the unpromoted mirrors"));
  return reports::read_mirror_status(cluster, topics);
}

void add_mirror_status(program::command mirror, program::invocation& inv) {
  auto app = mirror.add_subcommand("status", "Show the state and the lag of each mirrored partition");
  app.footer(
      "It needs only the destination. The exit status is 3 if a partition is stopped or incomplete, if its\n"
      "report is a minute old, or if something is not copied.");
  auto o = std::make_shared<mirror_options>();
  add_topic_patterns(app, *o);
  app.callback([&inv, o] {
    inv.run = [&term = inv.term, o]() -> int {
      const auto status = find_mirror_status(term, *o);
      if (!status) return program::fail(term, status.error());
      print_mirror_status(term, *status, o->as_json);
      return status->is_healthy() ? program::exit_ok : program::exit_unhealthy;
    };
  });
}

} // namespace

program::option add_mirror_options(program::command app, mirror_options& options) {
  const auto from =
      app.add_text("--from", options.from,
                   "The source's Kafka listeners, HOST:PORT[,...]: Kafka 2.5 or later, Redpanda or Pessoa");
  app.add_text("--from-config", options.from_config,
               "A file with Kafka's client properties for the source: TLS, and a PLAIN or SCRAM login");
  app.add_flag("--no-schemas", options.selection.without_schemas,
               "Leave out the schemas of a Pessoa source, which otherwise come also with --topic");
  app.add_flag("--allow-hidden", options.allows_hidden,
               "Go on without the groups, topics and schemas that the source's user may not describe");
  add_topic_patterns(app, options);
  return from;
}

void add_mirror(program::command root, program::invocation& inv) {
  auto mirror = root.add_subcommand(
      "mirror", "Copy topics and group offsets from Kafka or another Pessoa, at the same offsets");
  mirror.require_subcommand();
  add_mirror_run(mirror, inv);
  add_mirror_status(mirror, inv);
  add_mirror_promote(mirror, inv);
}

} // namespace pessoa::mirror
