// pessoa topic alter NAME
#include "schema/records/queue_progress.hpp"
#include "services/program/values.hpp"
#include "services/reports/queue_report.hpp"
#include "tools/cli/topic/ignored_codec.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

struct alter_options {
  program::connection_options connection;
  std::string name;
  std::optional<int64_t> partitions, replicas;
  std::map<std::string, std::string> config;
};

// The queue whose dead letters the change would have compacted.
std::optional<std::string> find_harmed_queue(const client::cluster& cluster, const alter_options& o) {
  const auto policy = o.config.find("cleanup.policy");
  if (policy == o.config.end() || policy->second.find("compact") == std::string::npos) return std::nullopt;
  for (const auto& queue : reports::describe_reachable_queues(cluster))
    if (const auto letters = queue.config.find(dead_letter_topic_setting);
        letters != queue.config.end() && letters->second == o.name)
      return queue.name;
  return std::nullopt;
}

int alter(program::console& term, const alter_options& o) {
  if (!o.partitions && !o.replicas && o.config.empty())
    return term.usage(
        "nothing to alter: name a setting with -c KEY=VALUE or a number with --partitions or --replicas",
        "pessoa topic alter");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (const auto queue = find_harmed_queue(*cluster, o))
    return term.refuse(program::exit_failed,
                       "topic " + o.name + " has the dead letters of queue " + pessoa::quoted(*queue)
                           + ", and compaction would lose some",
                       "limit them with retention.ms, or give the queue another dead-letter topic first");
  client::topic_change change{o.name, {}, o.config};
  if (o.partitions) change.partitions = static_cast<int32_t>(*o.partitions);
  if (o.replicas) change.replicas = static_cast<int32_t>(*o.replicas);
  auto altered = client::admin{*cluster}.alter_topic(change);
  if (!altered) return program::fail(term, altered.error());
  for (auto& entry : o.config) {
    auto now = altered->config.find(entry.first);
    if (now != altered->config.end()) term.say("  " + entry.first + " is " + now->second);
  }
  warn_of_ignored_codec(term, o.config);
  warn_of_missing_bucket(term, o.config, *altered);
  if (o.partitions)
    term.say("  " + std::to_string(altered->partitions.size())
             + " partitions: from now on some keys go to other partitions than before");
  if (o.partitions && altered->mirror && altered->restoring)
    term.warn("this topic is a mirror: unless its source has as many partitions, the copy has to be deleted");
  if (o.replicas)
    term.say(
        "  " + std::to_string(*o.replicas)
        + " replicas are wanted, and no partition is pinned: 'pessoa cluster moves -w' shows the progress");
  return program::exit_ok;
}

} // namespace

void add_topic_alter(program::command topic, program::invocation& inv) {
  auto app =
      topic.add_subcommand("alter", "Change a topic's settings or replication factor, or add partitions");
  auto o = std::make_shared<alter_options>();
  app.footer(settings_footer());
  add_topic_name(app, o->name);
  app.add_parsed(
      "-p,--partitions", o->partitions,
      [](const std::string& text) {
        return program::parse_integer(text, 1, 10'000, "a number of partitions");
      },
      "The new number of partitions");
  app.add_parsed(
      "-r,--replicas", o->replicas,
      [](const std::string& text) { return program::parse_integer(text, 1, 64, "a number of replicas"); },
      "The new replication factor");
  add_topic_config(app, o->config, true);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return alter(term, *o); }; });
}

} // namespace pessoa::cli
