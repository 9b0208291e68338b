// pessoa group seek GROUP --to PLACE: lets a group without members go on somewhere else.
#include "tools/cli/group/group.hpp"
#include "tools/common/program/table.hpp"

#include <map>

namespace pessoa::cli {

void show_seek_plan(console& term, const seek_plan& all, bool as_json) {
  table text{{"topic", ">partition", ">old", ">new", ">difference"}};
  for (auto& [at, moved] : all) {
    text.row({at.topic, std::to_string(at.partition), moved.before ? std::to_string(*moved.before) : "-",
              std::to_string(moved.after), moved.before ? std::to_string(moved.after - *moved.before) : "-"});
  }
  as_json ? static_cast<void>(term.line(print(seek_plan_as_json(all))))
          : static_cast<void>(term.write(text.text()));
}

std::map<client::topic_partition, int64_t> new_offsets(const seek_plan& plan) {
  std::map<client::topic_partition, int64_t> offsets;
  for (const auto& [at, moved] : plan)
    offsets[at] = moved.after;
  return offsets;
}

int seek_group(console& term, const group_options& o) {
  auto cluster = connect(o.connection, term);
  if (!cluster) return fail(term, cluster.error());
  client::admin admin{*cluster};
  auto group = admin.describe_group(o.id);
  // A group may be given its place before it begins.
  bool is_new = !group && group.error().code == ec::not_found && !o.topics.empty();
  if (is_new) group = client::group_description{};
  if (!group) {
    auto why = group.error();
    if (why.code == ec::not_found) why.hint = "name its topics with --topic, to say where a new group begins";
    return fail(term, why);
  }
  if (group->group.protocol_type == "share")
    return term.refuse(exit_failed, o.id + " is a queue (a share group), not a consumer group",
                       "reset it with pessoa queue seek");
  if (!group->members.empty()) {
    std::string names;
    for (auto& member : group->members)
      names += (names.empty() ? "" : ", ") + member.id + " (" + member.host + ")";
    return term.refuse(exit_failed, "consumer group " + o.id + " has members: " + names,
                       "stop them first, or their commits would overwrite the new offsets");
  }
  auto planned = plan_seek(
      *cluster, *group, {o.to, o.topics, o.partitions}, [&term](const std::string& text) { term.warn(text); },
      [] { return false; });
  if (!planned) return fail(term, planned.error());
  if (planned->empty())
    return term.refuse(exit_failed, "consumer group " + o.id + " has no committed offsets",
                       "name one with --topic");
  if (!o.dry_run) {
    announce(term, *cluster);
    if (auto done = admin.seek_group(o.id, new_offsets(*planned)); !done)
      return refuse_change(term, o, done.error());
  }
  show_seek_plan(term, *planned, o.as_json);
  return exit_ok;
}

} // namespace pessoa::cli
