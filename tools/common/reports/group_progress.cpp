#include "tools/common/reports/group_progress.hpp"

#include "pessoa/consumer.hpp"
#include "tools/common/reports/state_json.hpp"

#include <set>

namespace pessoa::cli {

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

// Reads one record from each partition that has something left.
void look_up_ages(client::consumer& reader, std::vector<partition_progress>& all) {
  constexpr auto patience = std::chrono::seconds{5};
  std::map<client::topic_partition, partition_progress*> open;
  std::vector<client::topic_partition> behind;
  for (auto& each : all) {
    if (each.lag() == 0) each.lag_seconds = 0;
    if (each.lag().value_or(0) == 0) continue;
    open[each.offset.at] = &each;
    behind.push_back(each.offset.at);
  }
  if (behind.empty() || !reader.assign(behind)) return;
  for (auto& [at, each] : open)
    if (!reader.seek(at, std::max(each->offset.committed, each->log_start))) return; // older records are gone
  auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
                 std::chrono::system_clock::now().time_since_epoch())
                 .count();
  for (auto end = std::chrono::steady_clock::now() + patience;
       !open.empty() && std::chrono::steady_clock::now() < end;) {
    auto got = reader.poll(std::chrono::milliseconds{200});
    if (!got) return; // the ages stay unknown
    for (auto& record : *got) {
      auto found = open.find({std::string{record.topic}, record.partition});
      if (found == open.end()) continue;
      found->second->lag_seconds = std::max<int64_t>(0, (now - record.timestamp_ms) / 1000);
      if (!reader.pause({found->first})) return;
      open.erase(found);
    }
    std::erase_if(open, [&](const auto& entry) {
      const auto reached = reader.position(entry.first);
      entry.second->nothing_readable = reached && *reached >= entry.second->log_end;
      if (entry.second->nothing_readable) entry.second->lag_seconds = 0;
      return entry.second->nothing_readable;
    });
  }
}

json or_null(const std::optional<int64_t>& number) { return number ? json(*number) : json(nullptr); }

} // namespace

client::result<std::vector<partition_progress>> measure_progress(const client::cluster& cluster,
                                                                 const client::group_description& group,
                                                                 const warning_sink& warn) {
  auto reader = client::consumer::create(cluster);
  if (!reader) return reader.error();
  std::vector<partition_progress> offsets;
  std::vector<client::topic_partition> places;
  for (auto& offset : with_all_partitions(warn, cluster, group.offsets)) {
    // A source connector's offsets in its own state topic only prove that it owns a task.
    const bool is_source_connector =
        offset.at.topic == group.group.id && offset.at.topic.starts_with("connect.");
    offsets.push_back({offset, {}, 0, {}, is_source_connector});
    places.push_back(offset.at);
  }
  auto logs = reader->offsets_of(places);
  for (size_t i = 0; i < places.size(); ++i) {
    // A partition that does not answer does not hide the others.
    auto log = logs ? client::result<client::offset_range>{(*logs)[i]} : reader->offsets(places[i]);
    if (log) {
      offsets[i].log_end = log->end;
      offsets[i].log_start = log->start;
    } else {
      warn(client::to_string(places[i]) + ": " + log.error().message);
    }
  }
  std::erase_if(offsets, [](auto& each) { return each.offset.committed < 0 && each.lag() == 0; });
  look_up_ages(*reader, offsets);
  return offsets;
}

json group_as_json(const client::group_description& group, const std::vector<partition_progress>& offsets) {
  json places = json::array();
  for (auto& each : offsets)
    places.push_back({{"topic", each.offset.at.topic},
                      {"partition", each.offset.at.partition},
                      {"committed", each.offset.committed},
                      {"logEnd", or_null(each.log_end)},
                      {"lag", or_null(each.lag())},
                      {"lagSeconds", or_null(each.lag_seconds)}});
  return {{"id", group.group.id},
          {"state", group.group.state},
          {"epoch", group.epoch},
          {"members", members_as_json(group)},
          {"offsets", places}};
}

} // namespace pessoa::cli
