#include "tools/cli/mirror/group_copier.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::cli {

namespace {

std::string group_named(const std::string& name) { return "group " + pessoa::quoted(name, 300); }

} // namespace

client::result<group_pass> group_copier::copy(bool renews) {
  group_pass out;
  PESSOA_TRY(const auto listed, mirror_.source->groups());
  std::vector<std::string> names;
  for (const auto& group : listed) {
    if (group.protocol_type == "share")
      out.notes.push_back(group_named(group.name) + " is a queue (share group), and is not copied");
    else if (group.name.empty())
      out.notes.emplace_back("the group with an empty name is not copied");
    else if (group.name != mirror_group)
      names.push_back(group.name);
  }
  const std::set<std::string> present(names.begin(), names.end());
  std::erase_if(groups_, [&](const auto& each) { return !present.contains(each.first); });
  if (names.empty()) return out;
  const auto committed = mirror_.source->committed(names);
  PESSOA_TRY(const auto ends, verified_ends());
  for (size_t i = 0; i < names.size(); ++i) {
    const auto done =
        committed[i] ? copy_group(names[i], *committed[i], ends, renews, out) : committed[i].error();
    if (!done) out.problems.push_back(group_named(names[i]) + ": " + reason_of(done.error()));
  }
  return out;
}

// Offsets name their topic, so the ids are compared after they were read.
client::result<group_copier::copied_ends> group_copier::verified_ends() {
  PESSOA_TRY(const auto source, mirror_.source->metadata());
  PESSOA_CHECK(mirror_.look_at_destination());
  copied_ends out;
  const std::lock_guard lock{mirror_.mutex};
  for (const auto& [name, partitions] : mirror_.copies) {
    if (!check_same_topic(partitions.front()->topic->info, mirror_.source_id,
                          find_source_topic(source, name)))
      continue;
    for (const auto& copy : partitions)
      if (copy->is_copying()) out[{name, copy->index}] = copy->progress.position().value_or(0);
  }
  return out;
}

client::result<void> group_copier::copy_group(const std::string& name, const source_group_offsets& source,
                                              const copied_ends& ends, bool renews, group_pass& out) {
  const auto is_copied = [&](const auto& each) { return ends.contains({each.first, each.second}); };
  if (std::ranges::any_of(source.unstable, is_copied)) out.unstable.push_back(group_named(name));
  std::vector<source_offset> offsets;
  for (const auto& [topic, index, position, metadata] : source.commits)
    if (const auto end = ends.find({topic, index}); end != ends.end() && position >= 0)
      offsets.push_back({{end->first, position, metadata}, end->second});
  if (offsets.empty()) return {};
  auto found = client::admin{mirror_.destination}.describe_group(name);
  if (!found && found.error().code == ec::not_found) found = client::group_description{};
  PESSOA_CHECK(found);
  auto& group = groups_[name];
  const auto changes = group.plan(offsets, found->offsets, renews);
  if (!found->members.empty()) {
    out.notes.push_back(group_named(name) + " has members in the destination, and is left alone");
  } else {
    if (!changes.written.empty())
      PESSOA_CHECK(client::backup_access{mirror_.destination}.restore_group(name, changes.written));
    if (!changes.ahead.empty())
      out.notes.push_back(group_named(name)
                          + " is further in the destination than at the source, and stays there");
    ++out.copied;
  }
  group.settle();
  return {};
}

} // namespace pessoa::cli
