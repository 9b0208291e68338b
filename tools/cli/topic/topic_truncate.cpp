// pessoa topic truncate NAME --yes
#include "tools/cli/topic/topic.hpp"

#include "schema/apply_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/program/state_topics.hpp"
#include "services/streams/status/count_series.hpp"
#include "services/streams/worker/topology_record.hpp"
#include "tools/cli/command/confirmation.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct truncate_options {
  program::connection_options connection;
  std::string name;
  bool yes = false;
};

// Its owner would go on from its offsets, without the state that belongs to them. Nodes protect their own topics and the schemas.
client::result<void> check_holds_no_state(const client::cluster& cluster, const std::string& topic) {
  if (topic == apply_topic)
    return client::error{ec::invalid_argument,
                         joined("topic ", pessoa::quoted(topic), " records what ", cited("pessoa apply"),
                                " has created, and is not truncated")};
  PESSOA_TRY(const auto all, cluster.topics());
  const auto owner = program::state_topics{all}.owner_of(topic);
  if (!owner) return {};
  client::error why{ec::invalid_argument,
                    joined("topic ", pessoa::quoted(topic), " holds the state of ",
                           owner->is_connector ? "connector " : "application ", pessoa::quoted(owner->name))};
  why.hint = "to start over, stop it and run "
             + cited(owner->is_connector ? command_for("connect reset", "FILE", owner->name, "--yes")
                                         : command_for("streams reset", owner->name, "--yes"));
  return why;
}

// No tombstones are written, so a group that keeps a copy of a table would read on, and keep every row.
client::result<void> check_unread_table(const client::admin& admin, const client::topic_info& topic) {
  const auto policy = topic.config.find("cleanup.policy");
  if (policy == topic.config.end() || policy->second.find("compact") == std::string::npos) return {};
  PESSOA_TRY(const auto groups, admin.list_groups());
  for (const auto& group : groups) {
    if (group.protocol_type == "share") continue; // a queue counts its lost jobs
    const auto described = admin.describe_group(group.id);
    if (!described && described.error().code == ec::not_found) continue;
    PESSOA_CHECK(described);
    const auto keeps_copy = [&topic](const auto& each) {
      const auto series = streams::count_series::from_metadata(each.metadata);
      return each.at.topic == topic.name
             && (!series || series->id != streams::view_name); // a view begins anew
    };
    if (std::ranges::none_of(described->offsets, keeps_copy)) continue;
    client::error why{ec::invalid_argument,
                      joined("group ", pessoa::quoted(group.id), " reads the compacted topic ",
                             pessoa::quoted(topic.name), ", and would not learn that its keys are deleted")};
    why.hint = joined("delete the keys with tombstones, or empty the group's copy and run ",
                      cited(command_for("group delete", group.id, "--topic", topic.name, "--yes")));
    return why;
  }
  return {};
}

// Up to the high watermark, so that an open transaction is an error, and does not leave records behind.
client::result<void> delete_all_records(const client::cluster& cluster, const std::string& topic) {
  const client::admin admin{cluster};
  PESSOA_TRY(const auto described, admin.describe_topic(topic));
  PESSOA_CHECK(check_holds_no_state(cluster, topic));
  for (const auto& each : described.partitions)
    if (each.error) return *each.error;
  PESSOA_CHECK(check_unread_table(admin, described.topic));
  for (const auto& each : described.partitions)
    PESSOA_CHECK(admin.delete_records({topic, each.partition.index}, each.high_watermark));
  return {};
}

int truncate_topic(program::console& term, const truncate_options& o) {
  if (!o.yes && !term.input_is_terminal())
    return term.usage("truncating " + o.name + " deletes its records: confirm with --yes",
                      "pessoa topic truncate");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto question =
      "this deletes all records of topic " + o.name + " for ever. Type its name to confirm:";
  if (!o.yes && !confirmed_by_name(term, question, o.name)) {
    term.say("nothing was deleted");
    return program::exit_failed;
  }
  if (const auto deleted = delete_all_records(*cluster, o.name); !deleted)
    return program::fail(term, deleted.error());
  term.say("the records of topic " + o.name + " are deleted");
  return program::exit_ok;
}

} // namespace

void add_topic_truncate(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("truncate", "Delete a topic's records, and keep the topic");
  auto o = std::make_shared<truncate_options>();
  add_topic_name(app, o->name);
  app.add_flag("--yes", o->yes, "Do not ask");
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return truncate_topic(term, *o); }; });
}

} // namespace pessoa::cli
