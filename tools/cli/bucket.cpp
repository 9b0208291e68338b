// pessoa bucket [--topic NAME] | claim | purge ID | give-up TOPIC -p N
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/archive_check.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/bucket_json.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/operations.hpp"
#include "tools/cli/topic/topic.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct bucket_options {
  program::connection_options connection;
  std::string topic, folder;
  std::optional<int32_t> partition;
  std::optional<int64_t> before;
  bool as_json = false, yes = false;
};

using bucket_step = int (*)(program::console&, const bucket_options&, const client::cluster&,
                            client::bucket_status);

std::string bucket_size(uint64_t bytes) { return format_bytes(static_cast<double>(bytes)); }

std::string waiting_text(uint64_t bytes, std::optional<std::chrono::milliseconds> wait) {
  if (bytes == 0 || !wait) return bucket_size(bytes);
  return joined(bucket_size(bytes), " for ", wait->count() / 1000, " s");
}

// The reasons of the graver states are long, and stand among the problems.
std::string state_text(const std::string& state, const std::string& reason) {
  const bool is_problem = state == "stuck" || state == "failing" || state == "unknown";
  return is_problem || reason.empty() ? state : state + ": " + reason;
}

std::string bucket_nodes_text(const client::bucket_status& status) {
  program::table rows{{">node", "state", "may upload", "may evict", "may delete", ">memory"}};
  for (const auto& node : status.nodes) {
    const auto known = [&node](const std::string& text) { return node.error ? std::string{"?"} : text; };
    rows.row({std::to_string(node.id), node.state, known(node.may_upload ? "yes" : "no"),
              known(node.may_evict ? "yes" : "no"),
              known(node.has_permit ? "yes" : (node.state == "ready" ? "not yet" : "no")),
              known(bucket_size(node.memory_bytes))});
  }
  return rows.text();
}

std::string bucket_topics_text(const client::bucket_status& status) {
  program::table rows{
      {"topic", ">partitions", ">objects", ">uploaded", ">evicted records", ">waiting", "state"}};
  for (const auto& topic : reports::bucket_topics(status)) {
    const auto known = [&topic](const std::string& text) {
      return topic.unknown > 0 ? std::string{"?"} : text;
    };
    rows.row({topic.name, std::to_string(topic.partitions), known(program::format_count(topic.objects)),
              known(bucket_size(topic.bucket_bytes)),
              known(program::format_count(static_cast<uint64_t>(topic.evicted_records))),
              known(waiting_text(topic.waiting_bytes, topic.waiting_for)),
              state_text(topic.state, topic.reason)});
  }
  return rows.text();
}

std::string bucket_partitions_text(const client::bucket_status& status) {
  program::table rows{{">partition", ">leader", ">start", ">local start", ">uploaded end", ">objects",
                       ">uploaded", ">waiting", "state"}};
  for (const auto& each : status.partitions) {
    const auto known = [&each](const std::string& text) {
      return each.state == "unknown" ? std::string{"?"} : text;
    };
    const auto place = [&known](int64_t at) { return known(at < 0 ? "-" : std::to_string(at)); };
    rows.row({std::to_string(each.at.partition), each.leader < 0 ? "none" : std::to_string(each.leader),
              place(each.log_start), place(each.local_start), place(each.uploaded_end),
              known(program::format_count(each.objects)), known(bucket_size(each.bucket_bytes)),
              known(waiting_text(each.waiting_bytes, each.waiting_for)),
              state_text(each.state, each.reason)});
  }
  return rows.text();
}

std::vector<std::string> bucket_notes(const client::bucket_status& status) {
  std::vector<std::string> out;
  if (status.rehearsal)
    out.emplace_back("this cluster rehearses a restore: it only reads the archive, and what is written to it "
                     "stays on its disks");
  for (const auto& topic : reports::bucket_topics(status))
    if (topic.abandoned_objects > 0)
      out.push_back(joined(topic.name, " has ", topic.abandoned_objects,
                           topic.abandoned_objects == 1 ? " abandoned object" : " abandoned objects",
                           " with records that its log has lost: 'pessoa set-aside FILE' prints a "
                           "downloaded one"));
  for (const auto& id : status.folders)
    out.push_back(joined("folder ", id,
                         " belongs to no topic of this cluster, but may have the only copy of a former one: "
                         "'pessoa set-aside FILE' prints a downloaded object, and ",
                         cited(command_for("bucket purge", id)), " deletes all"));
  for (const auto& id : status.other_archives)
    out.push_back(joined("archive ", id, " is not this cluster's, and another cluster may use it"));
  if (status.survey_error)
    out.push_back("the list of other folders may be outdated: " + status.survey_error->message);
  return out;
}

std::string lack_text(const client::bucket_lack& lack) {
  auto subject = lack.kind;
  std::ranges::replace(subject, '_', ' ');
  if (!lack.name.empty()) subject += " " + lack.name;
  if (lack.node >= 0) subject += joined(" at node ", lack.node);
  if (lack.waiting_for) subject += joined(", for ", lack.waiting_for->count() / 1000, " s");
  return subject + ": " + lack.reason;
}

void print_bucket(program::console& term, const client::bucket_status& status, bool by_partition) {
  term.line("bucket   " + status.bucket);
  term.line("archive  " + (status.archive.empty() ? "none yet" : status.archive));
  for (const auto& problem : reports::bucket_problems(status))
    term.line("problem  " + problem);
  for (const auto& lack : status.waiting)
    term.line("waiting  " + lack_text(lack));
  for (const auto& lack : status.left_out)
    term.line("left out " + lack_text(lack));
  for (const auto& note : bucket_notes(status))
    term.line("note     " + note);
  term.line("");
  term.write(bucket_nodes_text(status));
  if (status.partitions.empty()) return;
  term.line("");
  term.write(by_partition ? bucket_partitions_text(status) : bucket_topics_text(status));
}

int show_bucket(program::console& term, const bucket_options& o, const client::cluster& cluster,
                client::bucket_status status) {
  if (!o.topic.empty()) {
    if (const auto found = cluster.topic(o.topic); !found) return program::fail(term, found.error());
    reports::keep_bucket_topic(status, o.topic);
  }
  if (o.as_json)
    term.data_line(program::print(reports::bucket_as_json(status)));
  else
    print_bucket(term, status, !o.topic.empty());
  return reports::bucket_problems(status).empty() ? program::exit_ok : program::exit_unhealthy;
}

int ask_for_yes(program::console& term, const std::string& effect) {
  term.say(effect);
  term.say("nothing was changed: confirm with --yes");
  return program::exit_usage;
}

int report_decision(program::console& term, const client::result<client::decision>& decided,
                    const std::string& done) {
  if (!decided) return program::fail_at_runtime(term, decided.error());
  for (const auto& note : decided->notes)
    term.say("  " + note);
  term.say(done);
  return program::exit_ok;
}

std::string effect_of_claim(const client::bucket_status& status) {
  if (status.rehearsal) return "this cluster rehearses a restore, so it cannot claim the archive";
  for (const auto& node : status.nodes)
    if (!node.foreign_catalogs.empty())
      return "this would remove the catalogs that a copy of this cluster has written ("
             + program::join(node.foreign_catalogs, ", ")
             + "). This cluster then deletes objects again, also those that the copy needs: stop the copy "
               "for good first";
  if (std::ranges::count(status.nodes, "no_catalog", &client::bucket_node::state) > 0)
    return "this would accept " + status.bucket
           + " although it has no catalog of this cluster. Evicted records that it lacks stay lost: check "
             "the address first, and that a directory's file system is mounted";
  return "no node sees a catalog of another cluster in " + status.bucket
         + " now. If this cluster is restored, or runs on copied disks, it would begin to delete objects "
           "there: stop the cluster that wrote them for good first";
}

int claim_bucket(program::console& term, const bucket_options& o, const client::cluster& cluster,
                 client::bucket_status status) {
  program::announce(term, cluster);
  if (!o.yes) return ask_for_yes(term, effect_of_claim(status));
  return report_decision(term, client::bucket_admin{cluster}.claim(), "the bucket is claimed");
}

int purge_folder(program::console& term, const bucket_options& o, const client::cluster& cluster,
                 client::bucket_status status) {
  program::announce(term, cluster);
  if (o.yes) {
    const auto purged = client::bucket_admin{cluster}.purge(o.folder);
    if (!purged && purged.error().code == ec::timed_out)
      term.say("a purge that has begun goes on: run this command again to wait for it");
    return report_decision(term, purged, "folder " + o.folder + " is deleted");
  }
  if (std::ranges::count(status.other_archives, o.folder) > 0)
    return ask_for_yes(term, "this would delete archive " + o.folder + " from " + status.bucket
                                 + " for ever, with all its topics. Another cluster may use it");
  if (std::ranges::count(status.folders, o.folder) > 0)
    return ask_for_yes(term,
                       "this would delete folder " + o.folder + " from " + status.bucket
                           + " for ever. It has the records of a topic that this cluster does not know");
  if (status.survey_error) return program::fail_at_runtime(term, *status.survey_error);
  return term.refuse(program::exit_not_found,
                     "the bucket has no folder " + o.folder + " that could be purged",
                     "'pessoa bucket' lists those that belong to no topic");
}

int give_up_records(program::console& term, const bucket_options& o, const client::cluster& cluster,
                    client::bucket_status status) {
  program::announce(term, cluster);
  const client::topic_partition at{o.topic, *o.partition};
  const auto name = joined(at.topic, "[", at.partition, "]");
  const auto found = std::ranges::find(status.partitions, at, &client::bucket_partition::at);
  if (found == status.partitions.end())
    return term.refuse(program::exit_not_found, "there is no partition " + name,
                       "'pessoa bucket' lists the topics");
  if (found->state == "unknown")
    return term.refuse(program::exit_unhealthy, name + ": " + found->reason,
                       "try again when it has a leader");
  // In a wrong bucket every object seems to be missing.
  const auto leader = std::ranges::find(status.nodes, found->leader, &client::bucket_node::id);
  if (leader != status.nodes.end() && !leader->problem.empty() && leader->state != "shared")
    return term.refuse(program::exit_unhealthy,
                       joined("the leader of ", name, " cannot use the bucket: ", leader->problem),
                       "mend that first, because the objects may still exist");
  const bool is_stuck = found->state == "stuck";
  if (found->state == "failing" && found->damage.empty())
    return term.refuse(program::exit_unhealthy, name + ": " + found->reason,
                       "mend that first, because the objects may still exist");
  // The leader knows only of damage that it has met.
  if (!is_stuck && found->damage.empty() && o.before) found->damage = backup::archive_problem_of(cluster, at);
  if (!is_stuck && found->damage.empty())
    return term.refuse(program::exit_failed,
                       name + " is not stuck, and has no damaged object: its state is " + found->state,
                       "'pessoa bucket' names the partitions that lack objects");
  if (!is_stuck && !o.before) return term.usage(name + ": " + found->damage, "pessoa bucket give-up");
  const auto end = o.before.value_or(found->local_start);
  const auto end_max = std::max(found->local_start, found->uploaded_end);
  if (end <= found->log_start || end > end_max)
    return term.usage(joined("--before must be above ", found->log_start, " and at most ", end_max,
                             ", because only uploaded records can be given up"),
                      "pessoa bucket give-up");
  const auto records = joined("the records of ", name, " at offsets ", found->log_start, " to ", end - 1);
  if (!o.yes)
    return ask_for_yes(term, "this would delete " + records
                                 + " for ever, also those that can still be read: copy them first");
  if (const auto done = client::admin{cluster}.delete_records(at, end); !done)
    return program::fail_at_runtime(term, done.error());
  term.say(records + " are deleted");
  return program::exit_ok;
}

int run_with_bucket(program::console& term, const bucket_options& o, bucket_step step) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto status = client::bucket_admin{*cluster}.status(/*survey=*/!o.yes && o.topic.empty());
  if (!status) return program::fail(term, status.error());
  if (!status->bucket.empty()) return step(term, o, *cluster, std::move(*status));
  if (o.as_json) term.data_line(program::print(reports::bucket_as_json(*status)));
  return term.refuse(
      program::exit_not_found, "this cluster has no bucket, so all records stay on its disks",
      "start each node with --bucket s3://NAME/PREFIX, or with a directory that all of them share");
}

result<std::string> parse_bucket_folder(const std::string& text) {
  if (const auto id = parse_uuid(text)) return uuid_text(*id);
  return error{ec::invalid_argument,
               pessoa::quoted(text) + " is not the id of a folder: 'pessoa bucket' lists them"};
}

} // namespace

void add_bucket(program::command root, program::invocation& inv) {
  const auto o = std::make_shared<bucket_options>();
  const auto finish = [&inv, o](program::command app, bucket_step step) {
    program::add_connection(app, o->connection);
    // The callback of `bucket` also runs after that of a subcommand.
    app.callback([&inv, o, step] {
      if (!inv.run) inv.run = [&term = inv.term, o, step] { return run_with_bucket(term, *o, step); };
    });
  };
  const auto app = root.add_subcommand("bucket", "What is uploaded to the bucket, what waits, and why");
  app.footer("Exit 0 when all nodes and leaders have answered and nothing is wrong, 3 when not, 4 without a "
             "bucket.");
  app.add_text("--topic", o->topic, "Show the partitions of this topic");
  program::add_output(app, o->as_json);
  app.add_flag("--json", o->as_json, "The same as --output json");
  finish(app, show_bucket);

  const auto claim =
      app.add_subcommand("claim", "Take the bucket from a copy of this cluster that has stopped for good");
  claim.add_flag("--yes", o->yes, "Do it; without, the effect is only printed");
  finish(claim, claim_bucket);

  const auto purge =
      app.add_subcommand("purge", "Delete a folder that belongs to no topic, or another archive");
  purge.add_parsed("ID", o->folder, parse_bucket_folder, "As 'pessoa bucket' lists it").required();
  purge.add_flag("--yes", o->yes, "Do it; without, the effect is only printed");
  finish(purge, purge_folder);

  const auto give_up =
      app.add_subcommand("give-up", "Delete a partition's evicted records, because the bucket lacks some");
  add_topic_name(give_up, o->topic);
  add_partition_index(give_up, o->partition, "The partition").required();
  give_up.add_parsed(
      "--before", o->before,
      [](const std::string& text) { return program::parse_integer(text, 0, INT64_MAX, "an offset"); },
      "Only the records below this offset; needed for a damaged object");
  give_up.add_flag("--yes", o->yes, "Do it; without, the offsets are only printed");
  finish(give_up, give_up_records);
}

} // namespace pessoa::cli
