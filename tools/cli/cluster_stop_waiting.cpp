// pessoa cluster stop-waiting [--yes]
#include "schema/base/joined.hpp"
#include "services/program/connection.hpp"
#include "tools/cli/command/command.hpp"

#include <pessoa/admin.hpp>

namespace pessoa::cli {

namespace {

struct stop_waiting_options {
  program::connection_options connection;
  bool yes = false;
};

std::string count_of_partitions(size_t count) {
  return joined(count, count == 1 ? " partition has" : " partitions have");
}

int stop_waiting(program::console& term, const stop_waiting_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto topics = cluster->topics();
  if (!topics) return program::fail(term, topics.error());
  std::vector<client::topic_partition> leaderless;
  for (const auto& topic : *topics)
    for (const auto& partition : topic.partitions)
      if (partition.leader < 0) leaderless.push_back({topic.name, partition.index});
  if (leaderless.empty()) {
    term.say("no partition waits for a leader");
    return program::exit_ok;
  }
  if (!o.yes) {
    term.say(
        count_of_partitions(leaderless.size())
        + " no leader. If a node that is up has returned from an older disk, going on without the others "
          "takes the newest records from the logs");
    term.say("nothing was changed: confirm with --yes");
    return program::exit_usage;
  }
  int status = program::exit_ok;
  size_t led = 0;
  for (const auto& at : leaderless) {
    const auto done = client::admin{*cluster}.stop_waiting(at);
    if (done || done.error().code == ec::election_not_needed) {
      ++led;
      continue;
    }
    status = program::fail(term, done.error());
    if (done.error().code != ec::eligible_leader_not_available) break;
  }
  term.say(count_of_partitions(led) + " a leader again");
  return status;
}

} // namespace

void add_cluster_stop_waiting(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand(
      "stop-waiting", "After a restart of all nodes, go on without waiting for those that are down");
  auto o = std::make_shared<stop_waiting_options>();
  app.add_flag("--yes", o->yes, "Do it; without, the partitions are only counted");
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return stop_waiting(term, *o); }; });
}

} // namespace pessoa::cli
