// pessoa topic compact NAME [--wait 30s]
#include "tools/cli/topic/topic.hpp"

#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "tools/cli/topic/worker_copies.hpp"

namespace pessoa::cli {

namespace {

struct compact_options {
  program::connection_options connection;
  std::string name;
  std::optional<std::chrono::milliseconds> wait;
  bool as_json = false;
};

client::result<std::vector<client::remaining_copy>> compact_and_find_copies(const client::cluster& cluster,
                                                                            const compact_options& o) {
  const client::admin admin{cluster};
  PESSOA_TRY(auto done, o.wait ? admin.compact_topic(o.name, *o.wait) : admin.compact_topic(o.name));
  PESSOA_TRY(const auto outside, find_worker_copies(cluster, o.name));
  done.remaining.insert(done.remaining.end(), outside.begin(), outside.end());
  return std::move(done.remaining);
}

void print_remaining_copies(program::console& term, const compact_options& o,
                            const std::vector<client::remaining_copy>& remaining) {
  auto list = program::json::array();
  for (const auto& [kind, message, remedy] : remaining) {
    list.push_back({{"kind", kind}, {"message", message}, {"remedy", remedy}});
    if (o.as_json) continue;
    term.line(message);
    term.line("  try: " + remedy);
  }
  if (o.as_json)
    term.data_line(program::print({{"topic", o.name}, {"ok", remaining.empty()}, {"remaining", list}}));
  term.flush();
}

int compact_topic(program::console& term, const compact_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  term.progress("compacting topic " + o.name + "; the nodes go on if this command ends");
  const auto remaining = compact_and_find_copies(*cluster, o);
  term.end_progress();
  if (!remaining && remaining.error().code == ec::invalid_config)
    return term.refuse(program::exit_failed, remaining.error().message,
                       "see 'Erase a value' in docs/operating.md");
  if (!remaining) return program::fail_at_runtime(term, remaining.error());
  print_remaining_copies(term, o, *remaining);
  if (!remaining->empty())
    return term.refuse(program::exit_failed,
                       "replaced or deleted data of topic " + o.name + " may be left in the places named",
                       "see to each of them, and run the command again");
  term.say("topic " + o.name
           + " is compacted: no file of a node has a value that was replaced or deleted before");
  return program::exit_ok;
}

} // namespace

void add_topic_compact(program::command topic, program::invocation& inv) {
  auto app =
      topic.add_subcommand("compact", "Erase a table's replaced and deleted values from all nodes now");
  auto o = std::make_shared<compact_options>();
  add_topic_name(app, o->name);
  app.add_parsed("--wait", o->wait, program::parse_duration,
                 "How long to wait for what is in the way, such as a node that is down (30s)");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.footer("It fails if it knows of a place that may keep such a value, and names each.\n"
             "A deleted key stays in its tombstone for delete.retention.ms. Backups and mirrors keep their "
             "own copies.");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return compact_topic(term, *o); }; });
}

} // namespace pessoa::cli
