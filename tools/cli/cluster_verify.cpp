// pessoa cluster verify [TOPIC] [--bucket]
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/backup/archive_check.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "tools/cli/command/command.hpp"

#include <pessoa/admin.hpp>

namespace pessoa::cli {

namespace {

struct verify_options {
  program::connection_options connection;
  std::optional<std::string> topic;
  bool as_json = false, bucket = false;
};

struct totals {
  uint64_t partitions = 0, replicas = 0, bytes = 0;
  std::vector<std::string> problems;
  std::optional<backup::archive_findings> bucket; // its problems are among those
};

client::result<std::vector<client::topic_info>> topics_to_verify(const client::admin& admin,
                                                                 const verify_options& o) {
  if (!o.topic) return admin.list_topics();
  auto one = admin.describe_topic(*o.topic);
  if (!one) return one.error();
  return std::vector{one->topic};
}

void print_totals(program::console& term, const totals& sum, bool as_json) {
  if (as_json)
    return term.data_line(
        program::print({{"ok", sum.problems.empty()},
                        {"partitions", sum.partitions},
                        {"replicas", sum.replicas},
                        {"bytes", sum.bytes},
                        {"objects", sum.bucket ? program::json(sum.bucket->objects) : program::json{}},
                        {"problems", sum.problems}}));
  term.line(joined(
      "read ", sum.bytes, " bytes in ", sum.replicas, " replicas of ", sum.partitions, " partitions",
      sum.bucket ? joined(", and the headers and lengths of ", sum.bucket->objects, " sound objects") : "",
      ": ", sum.problems.empty() ? "all are intact and equal" : joined("problems: ", sum.problems.size())));
}

int verify(program::console& term, const verify_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  client::admin admin{*cluster};
  auto topics = topics_to_verify(admin, o);
  if (!topics) return program::fail(term, topics.error());
  totals sum;
  if (o.bucket) {
    const auto found = backup::check_own_archive(*cluster, *topics);
    if (!found) return program::fail(term, found.error());
    sum.bucket = *found;
    sum.problems = found->problems;
    for (const auto& problem : sum.problems)
      if (!o.as_json) term.line(problem);
  }
  const auto in_bucket = sum.problems.size();
  for (auto& topic : *topics) {
    for (auto& partition : topic.partitions) {
      auto report = admin.verify({topic.name, partition.index});
      if (!report) return program::fail(term, report.error());
      ++sum.partitions;
      sum.replicas += report->replicas;
      sum.bytes += report->bytes;
      for (auto& problem : report->problems) {
        sum.problems.push_back(joined(topic.name, "[", partition.index, "]: ", problem));
        if (!o.as_json) term.line(sum.problems.back());
      }
      term.flush();
    }
  }
  print_totals(term, sum, o.as_json);
  term.flush();
  if (sum.bucket && sum.bucket->objects > 0)
    term.say("the records inside the objects were not checked; "
             + cited(command_for("consume", o.topic.value_or("TOPIC"), "-o start -e") + " > /dev/null")
             + " reads and checks those that only the bucket has");
  if (sum.problems.empty()) return program::exit_ok;
  if (in_bucket > 0) term.say(backup::remedy_for(*sum.bucket));
  if (sum.problems.size() > in_bucket)
    term.say(
        "a damaged replica is copied again by itself while another one is in sync; verify again when the "
        "cluster is healthy. If a partition has no other replica, 'pessoa topic accept-loss' continues it "
        "without the damaged records; "
        "'pessoa set-aside --data DIR FOLDER' prints the intact ones of a stopped node");
  return program::exit_unhealthy;
}

} // namespace

void add_cluster_verify(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand(
      "verify", "Read all replicas now and compare them; exit 3 on damage or a difference");
  auto o = std::make_shared<verify_options>();
  app.add_text("topic", o->topic, "Only this topic");
  app.add_flag("--bucket", o->bucket, "Also check that no object in the bucket is missing or cut short");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return verify(term, *o); }; });
}

} // namespace pessoa::cli
