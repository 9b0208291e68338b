// pessoa group seek GROUP --to PLACE: lets a group without members go on somewhere else.
#include "client/accepted_deletions.hpp"
#include "services/program/table.hpp"
#include "tools/cli/group/group.hpp"

#include <algorithm>
#include <map>

namespace pessoa::cli {

namespace {

// Leaves only the offsets of workers in the plan, each at its present place. Returns an exit status.
int plan_acceptance(program::console& term, const group_options& o, const client::group_description& group,
                    reports::seek_plan& plan) {
  const auto name = "consumer group " + o.id;
  const auto* see_offsets = "'pessoa group describe' shows the partitions that it reads";
  std::erase_if(plan, [](const auto& each) { return !each.second.before; });
  for (const auto& topic : o.topics)
    if (std::none_of(group.offsets.begin(), group.offsets.end(),
                     [&topic](const auto& each) { return each.at.topic == topic; }))
      return term.refuse(program::exit_failed, name + " has no committed offsets in topic " + topic,
                         see_offsets);
  if (plan.empty())
    return term.refuse(program::exit_failed,
                       name + " has no committed offsets"
                           + (group.offsets.empty() ? "" : " in those partitions"),
                       see_offsets);
  std::vector<client::topic_partition> unmarked;
  for (const auto& each : group.offsets)
    if (!client::has_worker_mark(each.metadata) && plan.erase(each.at) > 0) unmarked.push_back(each.at);
  if (plan.empty())
    return term.refuse(program::exit_failed,
                       name
                           + " has no offsets of a sink or stream application: a Kafka client has committed "
                             "them, and its metadata would be lost",
                       "other consumers do not stop for missed deletions; if a Kafka tool has replaced a "
                       "worker's offsets, set them with --to first");
  for (const auto& at : unmarked)
    term.warn("left out " + client::to_string(at) + ", whose offset a Kafka client has committed");
  for (auto& [at, change] : plan)
    change.after = change.before.value_or(0);
  return program::exit_ok;
}

} // namespace

void show_seek_plan(program::console& term, const reports::seek_plan& all, bool as_json) {
  program::table text{{"topic", ">partition", ">old", ">new", ">difference"}};
  for (auto& [at, moved] : all) {
    text.row({at.topic, std::to_string(at.partition), moved.before ? std::to_string(*moved.before) : "-",
              std::to_string(moved.after), moved.before ? std::to_string(moved.after - *moved.before) : "-"});
  }
  as_json ? static_cast<void>(term.data_line(program::print(reports::seek_plan_as_json(all))))
          : static_cast<void>(term.write(text.text()));
}

std::map<client::topic_partition, int64_t> new_offsets(const reports::seek_plan& plan) {
  std::map<client::topic_partition, int64_t> offsets;
  for (const auto& [at, moved] : plan)
    offsets[at] = moved.after;
  return offsets;
}

int seek_group(program::console& term, const group_options& o) {
  if (o.to && o.shift) return term.usage("--to cannot be used with --shift-by", "pessoa group seek");
  const auto to = o.to ? o.to : o.shift;
  if (to.has_value() == o.accepts_missed_deletions)
    return term.usage(to ? std::string{o.to ? "--to" : "--shift-by"}
                               + " cannot be used with --accept-missed-deletions, which keeps the offsets"
                         : "--to is required, or --shift-by",
                      "pessoa group seek");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  client::admin admin{*cluster};
  auto group = admin.describe_group(o.id);
  // A group may be given its place before it begins.
  bool is_new = !group && group.error().code == ec::not_found && o.to && !o.topics.empty();
  if (is_new) group = client::group_description{};
  if (!group) {
    auto why = group.error();
    if (why.code == ec::not_found && o.to)
      why.hint = "name its topics with --topic, to say where a new group begins";
    return program::fail(term, why);
  }
  if (group->group.protocol_type == "share")
    return term.refuse(program::exit_failed, o.id + " is a queue (a share group), not a consumer group",
                       "reset it with pessoa queue seek");
  if (!group->members.empty()) {
    std::string names;
    for (auto& member : group->members)
      names += (names.empty() ? "" : ", ") + member.id + " (" + member.host + ")";
    return term.refuse(program::exit_failed, "consumer group " + o.id + " has members: " + names,
                       "stop them first, or their commits would overwrite the new offsets");
  }
  auto planned = reports::plan_seek(
      *cluster, *group, {to.value_or(formats::place{}), o.topics, o.partitions, o.shift.has_value()},
      [&term](const std::string& text) { term.warn(text); }, [] { return false; });
  if (!planned) return program::fail(term, planned.error());
  std::vector<client::topic_partition> kept;
  if (!to) {
    if (const auto status = plan_acceptance(term, o, *group, *planned); status != program::exit_ok)
      return status;
    for (const auto& [at, change] : *planned)
      kept.push_back(at);
  }
  if (planned->empty())
    return term.refuse(program::exit_failed,
                       "consumer group " + o.id + " has no committed offsets" + (o.shift ? " there" : ""),
                       o.shift ? "give it some with --to and --topic" : "name one with --topic");
  if (!o.dry_run) {
    program::announce(term, *cluster);
    const auto done = to ? admin.seek_group(o.id, new_offsets(*planned))
                         : client::accept_missed_deletions(*cluster, o.id, kept);
    if (!done) return refuse_change(term, o, done.error());
  }
  show_seek_plan(term, *planned, o.as_json);
  return program::exit_ok;
}

} // namespace pessoa::cli
