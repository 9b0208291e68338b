#include "services/reports/seek_plan.hpp"

#include "services/reports/open_transactions.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/reports/place_offsets.hpp"

#include <set>

namespace pessoa::reports {

namespace {

bool depends_on_end(const formats::place& to, const std::vector<int64_t>& offsets,
                    const std::vector<client::offset_range>& logs) {
  for (size_t i = 0; i < logs.size() && to.of != formats::place::kind::start; ++i)
    if (offsets[i] >= logs[i].end) return true;
  return to.of == formats::place::kind::from_end;
}

} // namespace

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
  std::set<std::string> topics{target.topics.begin(), target.topics.end()};
  if (target.topics.empty())
    for (auto& offset : group.offsets)
      topics.insert(offset.at.topic);
  for (auto& name : topics) {
    auto topic = cluster.topic(name);
    if (!topic) return topic.error();
    PESSOA_TRY(auto all, select_partitions({*topic}, target.partitions));
    PESSOA_TRY(const auto logs, find_readable_logs(cluster, all));
    PESSOA_TRY(const auto offsets, offsets_of_place(cluster, target.to, all, logs.ranges, is_cancelled));
    if (!logs.blocked.empty() && depends_on_end(target.to, offsets, logs.ranges))
      warn("the end of " + name + " is taken to be before "
           + describe_blocked(client::admin{cluster}, logs.blocked));
    for (size_t i = 0; i < all.size(); ++i) {
      const auto& log = logs.ranges[i];
      const auto to = offsets[i];
      if (to < log.start || to > log.end)
        return client::error{ec::offset_out_of_range,
                             client::to_string(all[i]) + " holds " + std::to_string(log.start) + " to "
                                 + std::to_string(log.end) + ", not " + std::to_string(to)};
      out[all[i]].after = to;
    }
  }
  for (auto& offset : group.offsets)
    if (auto found = out.find(offset.at); found != out.end()) found->second.before = offset.committed;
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
