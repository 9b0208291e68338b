#include "node/metrics/group_lag.hpp"

#include "api/groups.hpp"
#include "schema/mirror_report.hpp"
#include "schema/ownership_offsets.hpp"
#include "schema/records/missed_deletions.hpp"

#include <kj/vector.h>

#include <algorithm>

namespace pessoa::node {

namespace {

using answered = result<protocol::group_answer>;

bool has_missed_deletions(const protocol::fetched_offset& stored, const lag_reader::extents& logs) {
  const auto log = logs.find(stored.partition);
  return log != logs.end()
         && may_have_missed_deletions(stored.next.value(), stored.metadata, log->second.log_start.value(),
                                      log->second.tombstones_end.value());
}

} // namespace

kj::Promise<void> group_lag::look() {
  return reader_.with_groups(
      [this](const auto& groups) {
        return look_at(groups).then([this, groups] { return look_at_assignments(groups); });
      },
      [this] {
        shown_.clear();
        unassigned_.clear();
        missed_deletions_.clear();
      });
}

kj::Promise<void> group_lag::look_at_assignments(const protocol::groups_listed& groups) {
  std::vector<std::string> names;
  kj::Vector<kj::Promise<answered>> asked;
  for (const auto& group : groups.groups) {
    if (group.type != protocol::group_type::classic || group.state != "Stable") continue;
    names.push_back(group.id);
    asked.add(reader_.node().ask_group(group.id, protocol::describe_group{group.id}));
  }
  return kj::joinPromises(asked.releaseAsArray())
      .then([this, names = std::move(names)](kj::Array<answered> answers) {
        counts now;
        for (const auto& [key, series] : shown_)
          now[key] = 0;
        const auto routes = reader_.node().routes();
        for (size_t i = 0; i < answers.size(); ++i) {
          if (!answers[i]) continue;
          for (const auto& [topic, index] :
               api::unassigned_partitions(std::get<protocol::group_description>(*answers[i]), *routes))
            ++now[{names[i], topic}];
        }
        show_counts(unassigned_, now, "pessoa_group_unassigned_partitions",
                    "Partitions of a subscribed topic that no member of a stable group has.");
      });
}

void group_lag::show_counts(std::map<group_topic, computed_gauge>& shown, const counts& now, const char* name,
                            const char* help) {
  std::erase_if(shown, [&now](const auto& each) { return !now.contains(each.first); });
  for (const auto& [key, count] : now)
    shown[key].set(registry_, name, help, {{"group", key.first}, {"topic", key.second}},
                   static_cast<double>(count));
}

kj::Promise<void> group_lag::look_at(const protocol::groups_listed& groups) {
  std::vector<std::string> names;
  kj::Vector<kj::Promise<answered>> asked;
  for (auto& group : groups.groups) {
    if (group.type == protocol::group_type::share || is_mirror_group(group.id)) continue;
    names.push_back(group.id);
    asked.add(reader_.node().ask_group(group.id, protocol::fetch_offsets{group.id, std::nullopt}));
  }
  return kj::joinPromises(asked.releaseAsArray())
      .then([this, names = std::move(names)](kj::Array<answered> answers) -> kj::Promise<void> {
        std::map<std::pair<std::string, topic_id>, positions> committed;
        std::set<topic_id> topics;
        for (size_t i = 0; i < answers.size(); ++i) {
          if (!answers[i]) continue; // its coordinator has just moved
          for (auto& each : std::get<protocol::offsets_fetched>(*answers[i]).offsets) {
            committed[{names[i], each.partition.topic}][each.partition.index] = each;
            topics.insert(each.partition.topic);
          }
        }
        return reader_.find_extents(topics).then(
            [this, committed = std::move(committed)](const lag_reader::extents& logs) {
              auto now = std::make_shared<lags>();
              auto routes = reader_.node().routes();
              counts missed;
              for (auto& [key, offsets] : committed) {
                auto* topic = routes->find(key.second);
                if (topic == nullptr || proves_only_ownership(key.first, topic->name)) continue;
                if (auto behind = lag_in(*topic, offsets, logs))
                  now->emplace(group_topic{key.first, topic->name}, std::move(*behind));
                for (const auto& [index, stored] : offsets)
                  missed[{key.first, topic->name}] += has_missed_deletions(stored, logs) ? 1U : 0U;
              }
              show_counts(missed_deletions_, missed, "pessoa_group_missed_deletions_partitions",
                          "Partitions in which compaction has removed tombstones beyond a group's offset.");
              lag unread;
              for (auto& [key, behind] : *now)
                unread.insert(behind.begin(), behind.end());
              return reader_.find_times(std::move(unread)).then([this, now] { show(*now); });
            });
      });
}

std::optional<group_lag::lag> group_lag::lag_in(const actors::topic_route& topic, const positions& committed,
                                                const lag_reader::extents& logs) {
  lag out;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const partition_key key{topic.id, partition_id{static_cast<int32_t>(i)}};
    auto log = logs.find(key);
    if (log == logs.end()) return std::nullopt;
    auto next = log->second.log_start;
    const auto end = log->second.high_watermark;
    if (auto found = committed.find(key.index); found != committed.end())
      next = std::max(next, found->second.next);
    if (next < end) out.emplace(lag_reader::place{key, next}, end);
  }
  return out;
}

void group_lag::show(const lags& now) {
  std::erase_if(shown_, [&](auto& each) { return !now.contains(each.first); });
  for (auto& [key, lag] : now) {
    auto& series = shown_[key];
    const metric_labels labels{{"group", key.first}, {"topic", key.second}};
    series.records.set(registry_, "pessoa_group_lag_records",
                       "Records of a topic that a consumer group has not read: at most; counted by offsets.",
                       labels, static_cast<double>(reader_.count_records(lag)));
    series.oldest = reader_.oldest_time(lag).value_or(series.oldest);
    series.seconds.set(registry_, "pessoa_group_lag_seconds",
                       "Age of the oldest record of a topic that a consumer group has not read.", labels,
                       reader_.seconds_since(series.oldest));
  }
}

} // namespace pessoa::node
