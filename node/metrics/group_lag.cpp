#include "node/metrics/group_lag.hpp"

#include <kj/vector.h>

#include <algorithm>

namespace pessoa::node {

namespace {

constexpr duration patience = std::chrono::seconds{2};
constexpr size_t reads_max = 1000; // of a scrape

using answered = result<protocol::group_answer>;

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
        std::map<std::string, protocol::offsets_fetched> committed;
        std::set<partition_key> partitions;
        for (size_t i = 0; i < answers.size(); ++i) {
          if (!answers[i]) continue; // its coordinator has just moved
          auto& offsets = committed[names[i]] = std::get<protocol::offsets_fetched>(std::move(*answers[i]));
          for (auto& each : offsets.offsets)
            partitions.insert(each.partition);
        }
        return find_extents(partitions)
            .then([this, committed = std::move(committed)](std::map<partition_key, extent> logs) {
              auto now = std::make_shared<lags>();
              std::set<group_topic> partly_known;
              auto routes = to_->routes();
              for (auto& [group, offsets] : committed)
                for (auto& each : offsets.offsets) {
                  auto* topic = routes->find(each.partition.topic);
                  if (topic == nullptr) continue;
                  group_topic key{group, topic->name};
                  auto log = logs.find(each.partition);
                  if (log == logs.end()) {
                    partly_known.insert(std::move(key));
                    continue;
                  }
                  auto& lag = (*now)[std::move(key)];
                  auto [start, end] = log->second;
                  if (end <= each.next) continue;
                  lag.records += end.value() - each.next.value();
                  lag.unread.emplace_back(each.partition, std::max(start, each.next)); // older ones are gone
                }
              for (auto& key : partly_known)
                now->erase(key);
              return find_times(*now).then([this, now] { show(*now); });
            });
      });
}

kj::Promise<std::map<partition_key, group_lag::extent>>
group_lag::find_extents(const std::set<partition_key>& partitions) {
  auto routes = to_->routes();
  kj::Vector<kj::Promise<result<actors::partition_status>>> asked;
  for (auto& key : partitions) {
    auto* route = routes->find_partition(key);
    if (route == nullptr) continue;
    if (route->local != nullptr)
      asked.add(to_->status(*route, /*confirmed=*/false));
    else if (route->hosted != nullptr && protocol::contains(route->isr, to_->self()))
      asked.add(to_->copy_status(*route, {}));
  }
  return kj::joinPromises(asked.releaseAsArray())
      .then([](kj::Array<result<actors::partition_status>> answers) {
        std::map<partition_key, extent> out;
        for (auto& answer : answers)
          if (answer && answer->high_watermark != no_offset)
            out.insert({answer->key, {answer->log_start, answer->high_watermark}});
        return out;
      });
}

kj::Promise<void> group_lag::find_times(const lags& now) {
  std::set<place> unread;
  for (auto& [key, lag] : now)
    unread.insert(lag.unread.begin(), lag.unread.end());
  std::erase_if(times_, [&](auto& known) { return !unread.contains(known.first); });
  std::erase_if(unread, [&](auto& each) { return times_.contains(each); });

  std::map<partition_key, std::vector<offset>> wanted;
  auto next = last_read_ ? unread.upper_bound(*last_read_) : unread.begin();
  for (size_t i = 0; i < std::min(unread.size(), reads_max); ++i, ++next) {
    if (next == unread.end()) next = unread.begin();
    wanted[next->first].push_back(next->second);
    last_read_ = *next;
  }
  auto routes = to_->routes();
  kj::Vector<kj::Promise<void>> asked;
  for (auto& [key, offsets] : wanted) {
    auto* route = routes->find_partition(key);
    if (route == nullptr || route->hosted == nullptr) continue;
    asked.add(to_->copy_status(*route, offsets)
                  .then([this, key = key, offsets = offsets](result<actors::partition_status> answer) {
                    if (!answer || answer->times.size() != offsets.size()) return;
                    for (size_t i = 0; i < offsets.size(); ++i)
                      times_[{key, offsets[i]}] = answer->times[i];
                  }));
  }
  return kj::joinPromises(asked.releaseAsArray());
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
    set(series.records, "pessoa_group_lag_records", "Records of a topic that a consumer group has not read.",
        key, static_cast<double>(lag.records));
    auto oldest = no_timestamp;
    bool all_known = true;
    for (auto& each : lag.unread) {
      auto found = times_.find(each);
      all_known = all_known && found != times_.end();
      if (found == times_.end() || found->second == no_timestamp) continue;
      oldest = oldest == no_timestamp ? found->second : std::min(oldest, found->second);
    }
    if (all_known) series.oldest = oldest;
    if (!lag.unread.empty() && series.oldest == no_timestamp) {
      series.seconds = {}; // not known yet, or the records have no time
      continue;
    }
    auto age = lag.unread.empty() ? 0 : to_->time().wall().value() - series.oldest.value();
    set(series.seconds, "pessoa_group_lag_seconds",
        "Age of the oldest record of a topic that a consumer group has not read.", key,
        static_cast<double>(std::max<int64_t>(0, age)) * ms);
  }
}

} // namespace pessoa::node
