#include "node/metrics/group_lag.hpp"

#include "actors/log_status.hpp"
#include "api/replica_statuses.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

constexpr duration patience = std::chrono::seconds{2};

using answered = result<protocol::group_answer>;

// A source connector commits offsets in its own state topic to prove that it owns a task. It does not consume that topic.
bool is_source_connector(const std::string& group, const std::string& topic) {
  return group == topic && group.starts_with("connect.");
}

} // namespace

kj::Promise<void> group_lag::look() {
  // Another node may coordinate the groups by now, and the partitions may have grown elsewhere.
  if (api::live_controller(to_->view()) == node_id{-1}) {
    shown_.clear();
    return kj::READY_NOW;
  }
  return to_->list_groups()
      .then([this](result<protocol::groups_listed> listed) -> kj::Promise<void> {
        if (listed) return look_at(*listed);
        shown_.clear(); // a coordinator still loads its groups
        return kj::READY_NOW;
      })
      .exclusiveJoin(to_->after(patience).then([this] { shown_.clear(); }));
}

kj::Promise<void> group_lag::look_at(const protocol::groups_listed& groups) {
  std::vector<std::string> names;
  auto asked = kj::heapArrayBuilder<kj::Promise<answered>>(groups.groups.size());
  for (auto& group : groups.groups) {
    names.push_back(group.id);
    asked.add(to_->ask_group(group.id, protocol::fetch_offsets{group.id, std::nullopt}));
  }
  return kj::joinPromises(asked.finish())
      .then([this, names = std::move(names)](kj::Array<answered> answers) -> kj::Promise<void> {
        std::map<std::pair<std::string, topic_id>, positions> committed;
        std::set<topic_id> topics;
        for (size_t i = 0; i < answers.size(); ++i) {
          if (!answers[i]) continue; // its coordinator has just moved
          for (auto& each : std::get<protocol::offsets_fetched>(*answers[i]).offsets) {
            committed[{names[i], each.partition.topic}][each.partition.index] = each.next;
            topics.insert(each.partition.topic);
          }
        }
        return find_extents(topics).then([this, committed = std::move(committed)](const extents& logs) {
          auto now = std::make_shared<lags>();
          auto routes = to_->routes();
          for (auto& [key, offsets] : committed)
            if (auto* topic = routes->find(key.second); topic && !is_source_connector(key.first, topic->name))
              if (auto behind = lag_in(*topic, offsets, logs))
                now->emplace(group_topic{key.first, topic->name}, std::move(*behind));
          return find_times(*now).then([this, now] { show(*now); });
        });
      });
}

std::optional<group_lag::lag> group_lag::lag_in(const actors::topic_route& topic, const positions& committed,
                                                const extents& logs) {
  lag out;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const partition_key key{topic.id, partition_id{static_cast<int32_t>(i)}};
    auto log = logs.find(key);
    if (log == logs.end()) return std::nullopt;
    auto [next, end] = log->second;
    if (auto found = committed.find(key.index); found != committed.end())
      next = std::max(next, found->second);
    if (next < end) out.emplace(place{key, next}, end);
  }
  return out;
}

kj::Promise<group_lag::extents> group_lag::find_extents(const std::set<topic_id>& topics) {
  auto routes = to_->routes();
  api::replica_queries queries;
  for (auto& id : topics)
    if (auto* topic = routes->find(id))
      for (size_t i = 0; i < topic->partitions.size(); ++i)
        queries.try_emplace({id, partition_id{static_cast<int32_t>(i)}});
  return api::gather_replica_statuses(*to_, *others_, queries)
      .then([](const std::vector<actors::partition_status>& statuses) {
        extents out;
        for (auto& status : statuses)
          if (status.high_watermark != no_offset)
            out.insert({status.key, {status.log_start, status.high_watermark}});
        return out;
      });
}

kj::Promise<void> group_lag::find_times(const lags& now) {
  lag unread;
  for (auto& [key, lag] : now)
    unread.insert(lag.begin(), lag.end());
  std::erase_if(times_, [&](auto& known) {
    const auto found = unread.find(known.first);
    return found == unread.end()
           || (known.second.time == actors::no_record_follows && known.second.end != found->second);
  });
  // A log that has grown may have aborted the record that was found.
  std::erase_if(unread, [&](auto& each) {
    const auto known = times_.find(each.first);
    return known != times_.end() && known->second.end == each.second;
  });

  api::replica_queries wanted;
  auto next = last_read_ ? unread.upper_bound(*last_read_) : unread.begin();
  for (size_t i = 0; i < std::min(unread.size(), api::queried_offsets_max); ++i, ++next) {
    if (next == unread.end()) next = unread.begin();
    const auto& [partition, position] = next->first;
    wanted[partition].push_back(position);
    last_read_ = next->first;
  }
  return api::gather_replica_statuses(*to_, *others_, wanted)
      .then([this, wanted](const std::vector<actors::partition_status>& statuses) {
        for (auto& status : statuses) {
          auto offsets = wanted.find(status.key);
          if (offsets == wanted.end() || status.times.size() != offsets->second.size()) continue;
          for (size_t i = 0; i < status.times.size(); ++i)
            times_[{status.key, offsets->second[i]}] = {status.times[i], status.high_watermark};
        }
      });
}

void group_lag::set(gauge& which, const char* name, const char* help, const group_topic& of, double value) {
  if (!which.value) {
    which.value = std::make_shared<std::atomic<double>>();
    which.shown = registry_.gauge(name, help, {{"group", of.first}, {"topic", of.second}},
                                  [value = which.value] { return value->load(); });
  }
  *which.value = value;
}

void group_lag::show(const lags& now) {
  constexpr double ms = 1e-3;
  std::erase_if(shown_, [&](auto& each) { return !now.contains(each.first); });
  for (auto& [key, lag] : now) {
    auto& series = shown_[key];
    int64_t records = 0;
    auto oldest = no_timestamp;
    bool all_known = true;
    for (auto& [from, end] : lag) {
      auto found = times_.find(from);
      all_known = all_known && found != times_.end();
      const auto time = found == times_.end() ? no_timestamp : found->second.time;
      if (time != actors::no_record_follows || found->second.end < end) records += end - from.second;
      if (time == no_timestamp) continue;
      oldest = oldest == no_timestamp ? time : std::min(oldest, time);
    }
    set(series.records, "pessoa_group_lag_records",
        "Records of a topic that a consumer group has not read: at most; counted by offsets.", key,
        static_cast<double>(records));
    if (all_known) series.oldest = oldest;
    if (!lag.empty() && series.oldest == no_timestamp) {
      series.seconds = {}; // not known yet, or the records have no time
      continue;
    }
    auto age = lag.empty() ? 0 : to_->time().wall().value() - series.oldest.value();
    set(series.seconds, "pessoa_group_lag_seconds",
        "Age of the oldest record of a topic that a consumer group has not read.", key,
        static_cast<double>(std::max<int64_t>(0, age)) * ms);
  }
}

} // namespace pessoa::node
