// pessoa group list | describe GROUP | members GROUP | seek GROUP --to PLACE | delete GROUP [--topic T] --yes
#include "tools/cli/group/group.hpp"
#include "schema/base/shell_word.hpp"
#include "services/program/table.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/records/consume.hpp"

#include <set>

namespace pessoa::cli {

namespace {

void add_group_id(program::command app, std::string& target) {
  app.add_text("GROUP,--group", target, "The consumer group").required();
}

// -- members ---

int members(program::console& term, const group_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto group = client::admin{*cluster}.describe_group(o.id);
  if (!group) return program::fail(term, group.error());
  if (o.as_json) {
    term.data_line(program::print(reports::members_as_json(*group)));
    return program::exit_ok;
  }
  if (group->members.empty()) term.say("consumer group " + o.id + " has no members now");
  program::table text{{"member", "client", "host", "partitions"}};
  for (auto& member : group->members) {
    std::string parts;
    for (auto& part : member.assignment)
      parts += (parts.empty() ? "" : " ") + client::to_string(part);
    text.row({member.id, member.client_id, member.host, parts});
  }
  if (!group->members.empty()) term.write(text.text());
  return program::exit_ok;
}

// -- delete ---

int remove_offsets(program::console& term, const client::admin& admin, const group_options& o) {
  if (const auto group = admin.describe_group(o.id); group && group->group.protocol_type == "share")
    return term.refuse(program::exit_failed, o.id + " is a queue (a share group), not a consumer group",
                       "delete its progress in a topic with pessoa queue delete --topic");
  for (auto& topic : std::set<std::string>{o.topics.begin(), o.topics.end()}) {
    if (auto deleted = admin.delete_group_offsets(o.id, topic); !deleted)
      return refuse_change(term, o, deleted.error());
    term.say("the offsets of consumer group " + o.id + " in topic " + topic + " are deleted");
  }
  return program::exit_ok;
}

int remove(program::console& term, const group_options& o) {
  auto effect = o.topics.empty() ? "deleting " + o.id
                                       + " deletes its committed offsets, or a queue's progress and settings"
                                 : "this deletes the committed offsets of " + o.id + " in each --topic";
  if (!o.yes) return term.usage(effect + ": confirm with --yes", "pessoa group delete");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (!o.topics.empty()) return remove_offsets(term, client::admin{*cluster}, o);
  if (auto deleted = client::admin{*cluster}.delete_group(o.id); !deleted)
    return refuse_change(term, o, deleted.error());
  term.say("consumer group " + o.id + " is deleted");
  return program::exit_ok;
}

} // namespace

int refuse_change(program::console& term, const group_options& o, const client::error& why) {
  if (why.code != ec::invalid_argument) return program::fail(term, why);
  return term.refuse(program::exit_failed, why.message,
                     "list them with: " + command_for("group members", o.id));
}

void add_group(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("group", "Consumer groups: members, committed offsets and lag");
  app.require_subcommand();
  auto o = std::make_shared<group_options>();
  auto add = [&](const char* name, const char* about, int (*what)(program::console&, const group_options&)) {
    auto sub = app.add_subcommand(name, about);
    sub.callback([&inv, o, what] { inv.run = [&term = inv.term, o, what] { return what(term, *o); }; });
    return sub;
  };
  auto listing = add("list", "All consumer groups, with their members and lag", list_consumer_groups);
  program::add_output(listing, o->as_json);
  program::add_connection(listing, o->connection);
  auto one = add("describe", "One group: its members, their partitions, and its lag", describe_group);
  add_group_id(one, o->id);
  one.add_flag("-w,--watch", o->watch, "Keep running, and print every change");
  program::add_output(one, o->as_json);
  program::add_connection(one, o->connection);
  auto who = add("members", "A group's members and their assigned partitions", members);
  add_group_id(who, o->id);
  program::add_output(who, o->as_json);
  program::add_connection(who, o->connection);
  auto seek = add("seek", "Reset the offsets of a group without members", seek_group);
  seek.footer(std::string{formats::offset_help} + "Example: pessoa group seek billing --to @-1h --dry-run");
  add_group_id(seek, o->id);
  seek.add_parsed("--to", o->to, reports::parse_place_now, "The new offset, for every selected partition");
  seek.add_parsed("--shift-by", o->shift, reports::parse_shift,
                  "Instead of --to: skip N records in every selected partition, or go back with -N");
  seek.add_flag("--accept-missed-deletions", o->accepts_missed_deletions,
                "Instead of --to: keep the offsets, and let a sink or stream application go on with keys "
                "whose deletion it has missed");
  seek.add_texts("--topic", o->topics, "Only this topic; may be repeated (all that the group has read)");
  add_partitions(seek, o->partitions);
  seek.add_flag("--dry-run", o->dry_run, "Only show what would change");
  program::add_output(seek, o->as_json);
  program::add_connection(seek, o->connection);
  auto deletion = add("delete", "Delete a group without members, and its offsets", remove);
  add_group_id(deletion, o->id);
  deletion.add_texts("--topic", o->topics,
                     "Only its offsets in this topic, to which no member may subscribe; may be repeated");
  deletion.add_flag("--yes", o->yes, "Do not ask");
  program::add_connection(deletion, o->connection);
}

} // namespace pessoa::cli
