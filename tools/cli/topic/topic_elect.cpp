// pessoa topic elect NAME [-p N] [--unclean | --from-bucket [--node N] --yes]
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/index_errors.hpp"
#include "services/backup/archive_check.hpp"
#include "services/backup/backup_directory.hpp"
#include "tools/cli/node_argument.hpp"
#include "tools/cli/operations.hpp"
#include "tools/cli/topic/topic.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct elect_options {
  program::connection_options connection;
  std::string name;
  std::optional<int32_t> partition;
  std::optional<node_argument> node;
  bool unclean = false, from_bucket = false, yes = false;
};

client::error explain_bucket_election(const client::admin& admin, const elect_options& o, client::error why) {
  if (why.code != ec::not_found && why.code != ec::corrupt_data)
    return backup::with_bucket_hint(std::move(why));
  // The node reads the bucket before it looks for a leader.
  if (const auto found = admin.describe_topic(o.name))
    for (const auto& partition : found->topic.partitions)
      if (partition.index == o.partition && partition.leader >= 0)
        return {ec::election_not_needed,
                joined(o.name, "[", partition.index, "] has a leader, node ", partition.leader)};
  return backup::with_hint(
      std::move(why), "put the objects back, or remove a damaged newest one and the receipt that names it; "
                      "--unclean with --node begins the partition again without any");
}

bool has_index(const client::cluster& cluster, const std::string& name) {
  const auto topic = cluster.topic(name);
  return topic && std::ranges::any_of(topic->config, [](const auto& setting) {
           return is_index_setting(setting.first) && setting.second == "true";
         });
}

int run_unclean_election(program::console& term, const elect_options& o) {
  if (!o.partition)
    return term.usage(joined(o.from_bucket ? "--from-bucket" : "--unclean", " needs the partition: -p N"),
                      "pessoa topic elect");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto status = run_operation(
      term, *cluster,
      [&](const client::admin& admin) -> client::result<client::decision> {
        std::optional<int32_t> node;
        if (o.node) {
          PESSOA_TRY(node, resolve_node(*cluster, *o.node));
        }
        auto done = admin.elect_unclean({o.name, *o.partition}, {node, !o.yes, o.from_bucket});
        if (!done && o.from_bucket) done = explain_bucket_election(admin, o, done.error());
        if (done && o.from_bucket && has_index(*cluster, o.name))
          done->notes.push_back(
              joined("the topic's index needs its records on the disks, so lookups and queues of this "
                     "partition do not work afterwards: ",
                     copy_remedy));
        if (done && o.from_bucket && o.yes)
          done->notes.push_back(cited(command_for("cluster verify --bucket", o.name))
                                + " checks that no object is missing");
        return done;
      },
      o.yes ? "the partition has a leader; health reports a loss until 'pessoa cluster acknowledge'"
            : "nothing was changed: confirm with --yes");
  if (status == program::exit_ok)
    term.warn(
        "new records get the offsets of lost ones, so consumers that have read further go back to them, "
        "and stream applications and sinks stop with a remedy; a reader whose offset was stored without a "
        "leader epoch, "
        "as by some Kafka clients, skips them");
  return status == program::exit_ok && !o.yes ? program::exit_usage : status;
}

int run_election(program::console& term, const elect_options& o) {
  if (o.unclean || o.from_bucket) return run_unclean_election(term, o);
  if (o.node)
    return term.usage("--node needs --unclean; 'pessoa topic move' changes the preferred leader",
                      "pessoa topic elect");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const client::admin admin{*cluster};
  auto found = admin.describe_topic(o.name);
  if (!found) return program::fail(term, found.error());
  std::vector<int32_t> wanted;
  for (const auto& partition : found->topic.partitions)
    if (partition.leader != partition.replicas.front()) wanted.push_back(partition.index);
  if (o.partition) wanted = {*o.partition};
  int status = program::exit_ok, elected = 0;
  for (auto index : wanted) {
    auto done = admin.elect_preferred({o.name, index});
    if (done)
      ++elected;
    else if (done.error().code != ec::election_not_needed)
      status = program::fail(term, done.error());
  }
  term.say(joined(elected, elected == 1 ? " partition has" : " partitions have",
                  " returned to the preferred leader"));
  return status;
}

} // namespace

void add_topic_elect(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("elect",
                                  "Elect the preferred leaders, or with --unclean one that may lack records");
  auto o = std::make_shared<elect_options>();
  add_topic_name(app, o->name);
  add_partition_index(app, o->partition, "Only this partition");
  app.add_flag("--from-bucket", o->from_bucket,
               "Continue a partition whose replicas are lost with its uploaded records; later ones are lost");
  app.add_flag("--unclean", o->unclean,
               "Elect the best living log of a partition without a leader; may lose records");
  app.add_parsed("--node", o->node, parse_node_argument, "With one of these: elect this node instead");
  app.add_flag("--yes", o->yes, "With one of these: do it; without, the ends of the logs are only printed");
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_election(term, *o); }; });
}

} // namespace pessoa::cli
