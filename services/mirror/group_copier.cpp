#include "services/mirror/group_copier.hpp"

#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"
#include "services/mirror/partition_check.hpp"
#include "services/reports/mirror_status.hpp"

namespace pessoa::mirror {

namespace {

std::map<source_moment::group_partition, client::group_offset>
offsets_of_groups(const std::vector<std::string>& names,
                  const std::vector<client::result<source_group_offsets>>& committed) {
  std::map<source_moment::group_partition, client::group_offset> out;
  for (size_t i = 0; i < names.size(); ++i) {
    if (!committed[i]) continue;
    for (const auto& [topic, index, position, metadata] : committed[i]->commits)
      out[{names[i], {topic, index}}] = {{topic, index}, position, metadata};
  }
  return out;
}

// The node's advice is for a user who resets a group.
client::error without_queue_advice(const client::error& why) {
  if (why.reason != error_reason::group_is_queue) return why;
  return {why.code, "the destination has a queue of this name", why.reason};
}

} // namespace

std::string group_named(const std::string& name) { return "group " + pessoa::quoted(name, 300); }

client::result<group_pass> group_copier::copy(bool is_last) {
  constexpr std::chrono::days memory{7};
  group_pass out;
  PESSOA_TRY(const auto listed, mirror_.source->groups());
  std::vector<std::string> names;
  for (const auto& group : listed) {
    if (group.protocol_type == "share") {
      out.notes.push_back(joined(group_named(group.name),
                                 " is a queue (share group), and is not copied: ", new_queue_advice));
    } else if (group.name.empty()) {
      out.notes.emplace_back("the group with an empty name is not copied");
    } else if (!is_mirror_group(group.name)) {
      names.push_back(group.name);
      out.groups.push_back({.name = group.name, .runs_at_source = group.has_members});
    }
  }
  const auto forgotten = std::chrono::steady_clock::now() - memory;
  std::erase_if(groups_, [&](const auto& each) { return each.second.copied_at < forgotten; });
  if (names.empty()) return out;
  const auto committed = mirror_.source->committed(names, is_last);
  PESSOA_TRY(const auto source, mirror_.source->metadata());
  PESSOA_TRY(const auto present, mirror_.look_at_destination());
  if (!is_last) advance_gate({offsets_of_groups(names, committed), awaited_ends(source, present)}, out);
  const auto ranges = verified_ranges(source);
  for (size_t i = 0; i < names.size(); ++i) {
    auto& group = out.groups[i];
    if (committed[i]) take_offsets(*committed[i], ranges, is_last, group);
    const auto done = committed[i] ? write_group(group, is_last) : committed[i].error();
    if (!done)
      group.problem = client::error{done.error().code, group_named(group.name) + ": "
                                                           + reason_of(without_queue_advice(done.error()))};
    else if (group.runs_here)
      out.notes.push_back(group_named(group.name) + " has members in the destination, and is left alone");
    else if (group.is_ahead)
      out.notes.push_back(group_named(group.name)
                          + " is further in the destination than at the source, and stays there");
  }
  std::erase_if(out.groups,
                [](const auto& one) { return one.offsets.empty() && !one.problem && !one.is_unstable; });
  return out;
}

// Offsets name their topic, so the ids are compared after they were read.
group_copier::copied_ranges group_copier::verified_ranges(const source_metadata& source) {
  copied_ranges out;
  const std::lock_guard lock{mirror_.mutex};
  for (const auto& [name, partitions] : mirror_.copies) {
    if (!check_same_topic(partitions.front()->topic->info, mirror_.source_id,
                          find_source_topic(source, name)))
      continue;
    for (const auto& copy : partitions)
      if (copy->is_copying())
        out[{name, copy->index}] = {copy->source_start, copy->progress.position().value_or(0)};
  }
  return out;
}

// Any partition may have a group's results, also one whose copy is yet to be created. Those that will never be copied are
// left out: the status names them. The last stable offset would not do, because results may lie behind an open transaction.
offsets_by_partition group_copier::awaited_ends(const source_metadata& source,
                                                const present_topics& present) {
  offsets_by_partition out;
  std::vector<source_place> places;
  std::unique_lock lock{mirror_.mutex};
  for (const auto& topic : source.topics) {
    if (!mirror_.options.selection.has(topic)) continue;
    if (const auto there = present.find(topic.name); there != present.end()) {
      const auto same = check_same_topic(there->second, mirror_.source_id, &topic);
      if (!reports::is_unpromoted_mirror(there->second) || (!same && same.error().code == ec::unknown_topic))
        continue;
    }
    const auto copies = mirror_.copies.find(topic.name);
    const auto copied = copies == mirror_.copies.end() ? 0 : copies->second.size();
    for (size_t i = 0; i < std::max(copied, topic.partitions.size()); ++i) {
      if (i < copied ? !copies->second[i]->is_active() : mirror_.refused_topics.contains(topic.name))
        continue;
      out[{topic.name, static_cast<int32_t>(i)}] = INT64_MAX;
      if (i < topic.partitions.size()) places.push_back(place_in(topic, static_cast<int32_t>(i)));
    }
  }
  lock.unlock();
  if (places.empty()) return out;
  const auto found = mirror_.source->offsets(places, source_bound::end);
  for (size_t i = 0; i < places.size(); ++i)
    if (found[i]) out[{places[i].topic, places[i].index}] = *found[i];
  return out;
}

void group_copier::advance_gate(source_moment now, group_pass& out) {
  constexpr int64_t stall_ms = 60'000; // longer than a new topic waits for its copy
  const bool has_offsets =
      std::ranges::any_of(now.offsets, [&](const auto& each) { return now.ends.contains(each.second.at); });
  offsets_by_partition positions;
  std::unique_lock lock{mirror_.mutex};
  for (const auto& copy : mirror_.all_partitions())
    positions[{copy->topic->info.name, copy->index}] = copy->progress.position().value_or(0);
  lock.unlock();
  const auto now_ms = mirror_time_ms();
  gate_.advance(std::move(now), positions, now_ms);
  const auto& blocker = gate_.blocked_by();
  if (!blocker || !has_offsets) return;
  const auto name = to_string(blocker->at);
  if (now_ms - blocker->since_ms < stall_ms)
    out.notes.push_back("newer group offsets wait for the copy of " + name
                        + ", which may have their results");
  else
    out.stall = joined("newer group offsets, because the copy of ", name, " stands still at offset ",
                       blocker->position,
                       ": end its open transaction or its obstacle, or leave the topic out with --topic");
}

void group_copier::take_offsets(const source_group_offsets& source, const copied_ranges& ranges, bool is_last,
                                group_outcome& group) const {
  const auto is_copied = [&](const auto& each) { return ranges.contains({each.first, each.second}); };
  group.is_unstable = std::ranges::any_of(source.unstable, is_copied);
  for (const auto& [topic, index, position, metadata] : source.commits) {
    const auto found = ranges.find({topic, index});
    if (found == ranges.end() || position < 0) continue;
    const auto& [at, range] = *found;
    source_offset one{{at, position, metadata}, range.end};
    if (const auto* passed = gate_.passed({group.name, at})) {
      one.offset.metadata = passed->metadata;
      one.copied = std::min(range.end, passed->committed);
    } else if (gate_.blocked_by()) {
      one.copied = std::min(range.end, range.start); // without an offset, the group might begin at the end
    } else if (!is_last) {
      continue;
    }
    group.offsets.push_back(std::move(one));
  }
}

client::result<void> group_copier::write_group(group_outcome& group, bool renews) {
  if (group.offsets.empty()) return {};
  auto found = client::admin{mirror_.destination}.describe_group(group.name);
  if (!found && found.error().code == ec::not_found) found = client::group_description{};
  PESSOA_CHECK(found);
  auto& known = groups_[group.name];
  known.copied_at = std::chrono::steady_clock::now();
  const auto changes = known.offsets.plan(group.offsets, found->offsets, renews);
  group.runs_here = !found->members.empty();
  group.is_ahead = !changes.ahead.empty();
  if (!group.runs_here && !changes.written.empty())
    PESSOA_CHECK(client::backup_access{mirror_.destination}.restore_group(group.name, changes.written));
  known.offsets.settle();
  return {};
}

} // namespace pessoa::mirror
