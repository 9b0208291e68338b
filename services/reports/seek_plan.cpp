#include "services/reports/seek_plan.hpp"

#include "schema/base/joined.hpp"
#include "services/program/values.hpp"
#include "services/reports/open_transactions.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/reports/place_offsets.hpp"

#include <algorithm>
#include <set>

namespace pessoa::reports {

namespace {

bool depends_on_end(const formats::place& to, const std::vector<int64_t>& offsets,
                    const std::vector<client::offset_range>& logs) {
  for (size_t i = 0; i < logs.size() && to.of != formats::place::kind::start; ++i)
    if (offsets[i] >= logs[i].end) return true;
  return to.of == formats::place::kind::from_end;
}

using partition_offsets = std::map<client::topic_partition, int64_t>;

// The part of each log in which a shift counts.
std::vector<client::offset_range> beside_offsets(const formats::place& shift,
                                                 const std::vector<client::topic_partition>& partitions,
                                                 std::vector<client::offset_range> logs,
                                                 const partition_offsets& committed) {
  for (size_t i = 0; i < logs.size(); ++i)
    (shift.of == formats::place::kind::from_start ? logs[i].start : logs[i].end) =
        std::clamp(committed.at(partitions[i]), logs[i].start, logs[i].end);
  return logs;
}

} // namespace

result<formats::place> parse_shift(const std::string& text) {
  PESSOA_TRY(const auto count, program::parse_integer(text.starts_with('+') ? text.substr(1) : text,
                                                      -INT64_MAX, INT64_MAX, "a number of records"));
  return formats::place{count < 0 ? formats::place::kind::from_end : formats::place::kind::from_start,
                        std::abs(count)};
}

result<formats::place> parse_place_now(const std::string& text) {
  auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  PESSOA_TRY(auto range, formats::parse_offset(text, timestamp{now.count()}));
  if (range.to)
    return error{ec::invalid_argument, "'" + text + "' is a range; a group needs a single offset"};
  return range.from;
}

client::result<seek_plan> plan_seek(const client::cluster& cluster, const client::group_description& group,
                                    const seek_target& target, const warning_sink& warn,
                                    const client::cancel_check& is_cancelled) {
  seek_plan out;
  partition_offsets committed;
  for (const auto& offset : group.offsets)
    committed[offset.at] = offset.committed;
  const auto has_offset = [&committed](const auto& at) { return committed.contains(at); };
  std::set<std::string> topics{target.topics.begin(), target.topics.end()};
  if (target.topics.empty())
    for (auto& offset : group.offsets)
      topics.insert(offset.at.topic);
  for (auto& name : topics) {
    auto topic = cluster.topic(name);
    if (!topic) return topic.error();
    PESSOA_TRY(auto all, select_partitions({*topic}, target.partitions));
    if (target.is_shift)
      std::erase_if(all, std::not_fn(has_offset));
    else if (target.to.of == formats::place::kind::from_start && std::ranges::any_of(all, has_offset))
      return client::error{ec::invalid_argument,
                           joined("+", target.to.number, " would count from the start of ", name,
                                  ", not from the present offsets: shift them with --shift-by ",
                                  target.to.number, ", or seek to start first and then shift them")};
    if (all.empty()) continue;
    PESSOA_TRY(const auto logs, find_readable_logs(cluster, all));
    const auto ranges =
        target.is_shift ? beside_offsets(target.to, all, logs.ranges, committed) : logs.ranges;
    PESSOA_TRY(const auto offsets, offsets_of_place(cluster, target.to, all, ranges, is_cancelled));
    if (!logs.blocked.empty()
        && depends_on_end(target.is_shift ? formats::place{formats::place::kind::exact} : target.to, offsets,
                          logs.ranges))
      warn("the end of " + name + " is taken to be before "
           + describe_blocked(client::admin{cluster}, logs.blocked));
    for (size_t i = 0; i < all.size(); ++i) {
      const auto& log = logs.ranges[i];
      // A shift cannot count the records that have been deleted in front of the group.
      const auto to = target.is_shift && committed.at(all[i]) < log.start ? committed.at(all[i]) : offsets[i];
      if (to < log.start || to > log.end)
        return client::error{ec::offset_out_of_range,
                             client::to_string(all[i]) + " holds " + std::to_string(log.start) + " to "
                                 + std::to_string(log.end) + ", not " + std::to_string(to)};
      auto& change = out[all[i]] = {std::nullopt, to};
      if (has_offset(all[i])) change.before = committed.at(all[i]);
      // A group that reads uncommitted records may be beyond the end.
      if (target.is_shift && target.to.of == formats::place::kind::from_start)
        change.after = std::max(to, committed.at(all[i]));
    }
  }
  return out;
}

program::json seek_plan_as_json(const seek_plan& plan) {
  program::json rows = program::json::array();
  for (const auto& [at, moved] : plan) {
    auto before = moved.before ? program::json(*moved.before) : program::json(nullptr);
    auto difference = moved.before ? program::json(moved.after - *moved.before) : program::json(nullptr);
    rows.push_back({{"topic", at.topic},
                    {"partition", at.partition},
                    {"old", before},
                    {"new", moved.after},
                    {"difference", difference}});
  }
  return rows;
}

} // namespace pessoa::reports
