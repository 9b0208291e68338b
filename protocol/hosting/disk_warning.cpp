#include "protocol/hosting/disk_warning.hpp"

#include "schema/base/shell_word.hpp"
#include "schema/base/units.hpp"

#include <algorithm>
#include <bit>
#include <functional>

namespace pessoa::protocol {

namespace {

constexpr duration notice_period = std::chrono::days{30};
constexpr size_t named_max = 3;
constexpr double seconds_per_day = 24 * 3600;

// Whether it keeps all its records on the disk, and a retention could change that.
bool is_unlimited(const topic_usage& topic) {
  const auto& settings = topic.settings;
  return settings.removes() && settings.retention_ms < 0 && settings.retention_bytes < 0
         && !settings.is_internal && !settings.holds_schemas && !topic.is_evicted && topic.replicas > 0;
}

struct suspect {
  const topic_usage* topic;
  double bytes; // its size, or its growth in a day
};

std::string about(duration span) {
  using namespace std::chrono;
  if (span >= days{2}) return joined(round<days>(span).count(), " days");
  if (span >= hours{2}) return joined(round<hours>(span).count(), " hours");
  return span >= minutes{2} ? joined(round<minutes>(span).count(), " minutes") : "a minute";
}

std::string size_setting(const char* key, uint64_t bytes) {
  return joined("-c ", key, '=', format_size(static_cast<int64_t>(bytes)));
}

// retention.bytes removes only closed segments, and only while that many bytes follow them.
std::string remedy_for(const topic_usage& topic, const disk_space& space) {
  constexpr uint64_t kept_min = 256 << 10;
  const auto segment = static_cast<uint64_t>(topic.settings.segment_bytes);
  const bool has_many_segments = topic.bytes / topic.replicas >= 4 * segment;
  // Other files may have taken a part of the reserve, and writing resumes only at an eighth above it.
  const auto available = has_many_segments ? space.free_bytes + topic.bytes : room_on(space);
  const auto reserved = has_many_segments ? space.reserve_bytes + space.reserve_bytes / 8 : 0;
  const auto kept = std::bit_floor((available - std::min(available, reserved)) / topic.replicas / 2);
  if (kept < kept_min)
    return joined("enlarge the disk, or delete all records of ", topic.name, ": ",
                  command_for("topic truncate", topic.name, "--yes"));
  auto flags = size_setting("retention.bytes", kept);
  if (kept / 4 < segment) flags += ' ' + size_setting("segment.bytes", kept / 4);
  return joined("enlarge the disk, or let ", topic.name, " delete its oldest records, read or not: ",
                command_for("topic alter", topic.name, flags.c_str()));
}

disk_warning blame(std::string message, const char* heading, std::vector<suspect> suspects, const char* unit,
                   const disk_space& space) {
  if (suspects.empty())
    return {std::move(message), "enlarge the disk, add nodes, or lower a topic's retention"};
  std::ranges::stable_sort(suspects, std::greater{}, &suspect::bytes);
  for (size_t i = 0; i < std::min(suspects.size(), named_max); ++i)
    message += joined(i == 0 ? heading : ", ", suspects[i].topic->name, " (", format_bytes(suspects[i].bytes),
                      unit, ')');
  if (suspects.size() > named_max) message += joined(", and ", suspects.size() - named_max, " more");
  const auto& first = *suspects.front().topic;
  if (first.is_restoring)
    return {std::move(message), joined("enlarge the disk: ", first.name, " has the settings of its source")};
  return {std::move(message), remedy_for(first, space)};
}

// Of all topics. Deleting the records of others would not help against a table that has the most.
std::optional<disk_warning> blame_table(const std::string& message, const std::vector<suspect>& all) {
  const auto most = std::ranges::max_element(all, {}, &suspect::bytes);
  if (most == all.end() || !most->topic->settings.compacts() || is_unlimited(*most->topic)
      || most->topic->settings.is_internal)
    return std::nullopt;
  return disk_warning{joined(message, "; the compacted topic ", most->topic->name, " takes the most"),
                      "enlarge the disk; if a queue holds up its compaction, another warning names it"};
}

} // namespace

std::optional<disk_warning> warn_of_filling_disk(node_id node, const disk_usage& usage,
                                                 const disk_space& space,
                                                 const std::optional<disk_outlook>& outlook) {
  const auto room = room_on(space);
  std::vector<suspect> suspects, all;
  if (outlook && outlook->full_in <= notice_period) {
    double rate = 0;
    for (const auto& [id, share] : outlook->growth) {
      rate += share;
      all.push_back({&usage.at(id), share});
    }
    const auto message =
        joined("the disk of node ", node, " will be full in about ", about(outlook->full_in));
    if (auto warning = blame_table(message, all)) return warning;
    // A retention for a topic with less than a hundredth of the growth would lose records, and gain nothing.
    for (const auto& [id, share] : outlook->growth)
      if (is_unlimited(usage.at(id)) && share >= rate / 100)
        suspects.push_back({&usage.at(id), share * seconds_per_day});
    return blame(message, "; topics that grow without a retention: ", std::move(suspects), " a day", space);
  }
  if (space.total_bytes == 0 || room > space.total_bytes / 10) return std::nullopt;
  uint64_t held = 0;
  for (const auto& [id, topic] : usage) {
    all.push_back({&topic, static_cast<double>(topic.bytes)});
    if (!is_unlimited(topic) || topic.bytes == 0) continue;
    suspects.push_back({&topic, static_cast<double>(topic.bytes)});
    held += topic.bytes;
  }
  const auto least = std::max(room, space.total_bytes / 50); // otherwise other files have filled it
  std::erase_if(all,
                [least, held](const suspect& each) { return each.topic->bytes <= least && held <= least; });
  const auto message =
      joined("the disk of node ", node, " has ",
             room == 0 ? "no room" : "room for only " + format_bytes(static_cast<double>(room)));
  if (auto warning = blame_table(message, all)) return warning;
  if (held <= least) return std::nullopt;
  return blame(message, "; topics without a retention: ", std::move(suspects), "", space);
}

} // namespace pessoa::protocol
