#include "services/reports/group_progress.hpp"

#include "services/reports/open_transactions.hpp"
#include "services/reports/record_counts.hpp"
#include "services/reports/state_json.hpp"

#include <set>

namespace pessoa::reports {

namespace {

// The group's offsets, and -1 for the other partitions of their topics.
std::vector<client::group_offset> with_all_partitions(const warning_sink& warn,
                                                      const client::cluster& cluster,
                                                      const std::vector<client::group_offset>& committed) {
  std::map<client::topic_partition, client::group_offset> all;
  std::set<std::string> topics;
  for (auto& offset : committed) {
    all[offset.at] = offset;
    topics.insert(offset.at.topic);
  }
  for (auto& name : topics) {
    auto topic = cluster.topic(name);
    if (!topic) warn(name + ": " + topic.error().message);
    for (size_t i = 0; topic && i < topic->partitions.size(); ++i) {
      const client::topic_partition at{name, static_cast<int32_t>(i)};
      all[at].at = at;
    }
  }
  std::vector<client::group_offset> out;
  for (auto& [at, offset] : all)
    out.push_back(std::move(offset));
  return out;
}

// Reads the first unread record of each partition for its age, and counts records for as long as that is cheap.
void read_backlogs(const client::cluster& cluster, std::vector<partition_progress>& all) {
  constexpr std::chrono::seconds patience{5};
  client::partition_ranges unread;
  for (const auto& each : all)
    if (each.log_end) unread[each.offset.at] = {each.position() + each.gaps, *each.log_end};
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
                       std::chrono::system_clock::now().time_since_epoch())
                       .count();
  const auto counts = count_readable_records(cluster, unread, patience);
  for (auto& each : all) {
    if (!each.log_end) continue;
    const auto& count = counts.at(each.offset.at);
    each.gaps += each.lag().value_or(0) - count.records;
    each.is_counted = count.is_exact;
    if (count.first_timestamp_ms)
      each.lag_seconds = std::max<int64_t>(0, (now - *count.first_timestamp_ms) / 1000);
    else if (count.is_exact)
      each.lag_seconds = 0;
  }
}

void add_held_back(const std::vector<blocked_partition>& blocked, std::vector<partition_progress>& all) {
  for (const auto& [at, missing, cause] : blocked) {
    const auto found = std::ranges::find(all, at, [](const auto& each) { return each.offset.at; });
    if (found == all.end() || found->position() >= missing.end) continue;
    found->log_end = missing.end;
    found->is_counted = false;
    if (found->lag_seconds == 0) found->lag_seconds.reset();
  }
}

// Stream applications always have a transaction open, so only one that lasts is worth a warning.
void warn_of_lasting_transactions(const client::cluster& cluster, std::vector<blocked_partition> blocked,
                                  const warning_sink& warn) {
  constexpr std::chrono::seconds age_min{2};
  if (blocked.empty()) return;
  const client::admin admin{cluster};
  const auto started_by = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch() - age_min);
  std::set<client::topic_partition> lasting;
  for (const auto& transaction : unfinished_transactions(admin))
    if (transaction.started_ms.value_or(INT64_MAX) <= started_by.count())
      lasting.insert(transaction.partitions.begin(), transaction.partitions.end());
  std::erase_if(blocked, [&](const auto& each) { return !lasting.contains(each.at); });
  if (!blocked.empty()) warn("the lag includes " + describe_blocked(admin, blocked));
}

program::json or_null(const std::optional<int64_t>& number) {
  return number ? program::json(*number) : program::json(nullptr);
}

} // namespace

client::result<std::vector<partition_progress>> measure_progress(const client::cluster& cluster,
                                                                 const client::group_description& group,
                                                                 const warning_sink& warn) {
  auto reader = client::consumer::create(cluster);
  if (!reader) return reader.error();
  std::vector<partition_progress> offsets;
  std::vector<client::topic_partition> places;
  std::set<client::topic_partition> ownership_only;
  for (auto& offset : with_all_partitions(warn, cluster, group.offsets)) {
    offsets.push_back({offset});
    if (proves_only_ownership(group.group.id, offset.at.topic)) ownership_only.insert(offset.at);
    places.push_back(offset.at);
  }
  auto logs = find_readable_logs(cluster, places);
  for (size_t i = 0; i < places.size(); ++i) {
    // A partition that does not answer does not hide the others.
    auto log = logs ? client::result<client::offset_range>{logs->ranges[i]} : reader->offsets(places[i]);
    if (log) {
      offsets[i].log_end = log->end;
      offsets[i].log_start = log->start;
      if (ownership_only.contains(places[i]))
        offsets[i].gaps = std::max<int64_t>(0, log->end - offsets[i].position());
    } else {
      warn(client::to_string(places[i]) + ": " + log.error().message);
    }
  }
  read_backlogs(cluster, offsets);
  if (logs) {
    std::erase_if(logs->blocked, [&](const auto& each) { return ownership_only.contains(each.at); });
    add_held_back(logs->blocked, offsets);
    warn_of_lasting_transactions(cluster, logs->blocked, warn);
  }
  std::erase_if(offsets, [](auto& each) { return each.offset.committed < 0 && each.lag() == 0; });
  return offsets;
}

program::json group_as_json(const client::group_description& group,
                            const std::vector<partition_progress>& offsets) {
  program::json places = program::json::array();
  for (auto& each : offsets)
    places.push_back({{"topic", each.offset.at.topic},
                      {"partition", each.offset.at.partition},
                      {"committed", each.offset.committed},
                      {"logEnd", or_null(each.log_end)},
                      {"lag", or_null(each.lag())},
                      {"lagExact", each.is_counted},
                      {"lagSeconds", or_null(each.lag_seconds)}});
  program::json unassigned = program::json::array();
  for (const auto& at : group.unassigned)
    unassigned.push_back({{"topic", at.topic}, {"partition", at.partition}});
  return {{"id", group.group.id}, {"state", group.group.state},
          {"epoch", group.epoch}, {"members", members_as_json(group)},
          {"offsets", places},    {"unassigned", unassigned}};
}

} // namespace pessoa::reports
