#include "services/connect/runtime/cut_gate.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

// No fetch announces a cut while a task holds records, so it is asked for again and again.
constexpr duration ask_pause_min = 2ms, ask_pause_max = 200ms;
constexpr duration report_interval = 3s;

pending<client::table_cuts> ask_cuts(client::cluster_access& cluster,
                                     std::vector<client::topic_info> topics) {
  return cluster.call<client::table_cuts>(
      [topics = std::move(topics)](client::engine& core) { return find_cuts(core, topics); });
}

int64_t end_at(const client::table_cuts& cut, const client::topic_partition& at) {
  return client::end_in(cut.at(at.topic).ends, at.partition);
}

bool is_missing(const client::table_cuts::value_type& table) { return !table.second.exists; }

} // namespace

routine<partitions_by_owner> find_partitions_with_cuts(client::cluster_access& cluster,
                                                       std::vector<std::string> topics) {
  std::vector<pending<client::known_topic>> answers;
  answers.reserve(topics.size());
  for (const auto& name : topics)
    answers.push_back(find_topic(cluster, name));
  std::map<std::string, std::vector<client::topic_info>> owned;
  for (const auto& answer : answers) {
    PESSOA_AWAIT(const auto found, answer);
    if (!found && !client::is_permanent(found.error())) co_return found.error();
    if (found && !found->info.owner.empty()) owned[found->info.owner].push_back(found->info);
  }
  partitions_by_owner out;
  for (const auto& [owner, tables] : owned) {
    PESSOA_AWAIT(const auto cuts, ask_cuts(cluster, tables));
    if (!cuts && !client::is_permanent(cuts.error())) co_return cuts.error();
    for (const auto& table : tables)
      for (const auto& each : table.partitions)
        if (!cuts || cuts->contains(table.name)) // the first step reports the error
          out[owner].insert({table.name, each.index});
  }
  co_return out;
}

bool is_complete_cut(const client::table_cuts& cut) { return std::ranges::none_of(cut, is_missing); }

void cut_gate::join(const client::topic_info& topic, const client::topic_partition& at, int64_t offset) {
  topics_[at.topic] = topic;
  readers_[at] = {.position = offset};
}

std::optional<int64_t> cut_gate::end_of(const client::topic_partition& at) const {
  return cut_ ? std::optional{end_at(*cut_, at)} : std::nullopt;
}

// Offsets without a record, such as those of markers, are passed also beyond the cut, so that an idle sink has no lag.
bool cut_gate::is_short_of(const client::table_cuts& cut) const {
  return std::ranges::any_of(readers_, [&](const auto& entry) {
    const auto& [at, reader] = entry;
    return staged_offset_(at) < std::max(reader.position, end_at(cut, at));
  });
}

bool cut_gate::has_news() const {
  return std::ranges::any_of(readers_, [this](const auto& entry) {
    return entry.second.holds_records || entry.second.position > staged_offset_(entry.first);
  });
}

bool cut_gate::is_at_end() const {
  return !has_news() && std::ranges::all_of(readers_ | std::views::values, &reading::is_at_end);
}

bool cut_gate::may_ask() {
  const auto left = ask_at_ - context_.cluster.now();
  if (left > duration::zero()) context_.cluster.step_within(left);
  return left <= duration::zero();
}

pending<client::table_cuts> cut_gate::ask_for_newest() {
  has_met_compaction_ = false;
  return ask_cuts(context_.cluster, topics_ | std::views::values | std::ranges::to<std::vector>());
}

void cut_gate::pause_asking() { ask_at_ = context_.cluster.now() + ask_pause_max; }

void cut_gate::aim_at(client::table_cuts cut) {
  if (is_short_of(cut) || !has_news()) {
    waiting_since_.reset();
    awaited_.clear();
  }
  cut_ = std::move(cut);
}

void cut_gate::await_later_cut(const client::table_cuts& newest) {
  const auto now = context_.cluster.now();
  const auto missing = std::ranges::find_if(newest, is_missing);
  if (!waiting_since_) {
    waiting_since_ = now;
    report_at_ = missing != newest.end() ? now : now + report_interval;
  }
  ask_at_ = now + std::clamp<duration>((now - *waiting_since_) / 4, ask_pause_min, ask_pause_max);
  if (now < report_at_) return;
  report_at_ = now + report_interval;
  const auto& [name, table] = *std::ranges::max_element(newest, {}, [](const auto& each) {
    return std::pair{is_missing(each), each.second.written_beyond()};
  });
  auto reason = !table.exists
                    ? describe_missing_cut(topics_.at(name), table)
                    : joined(owner_, " has written about ", table.written_beyond(), " rows to table ", name,
                             " for a transaction or a snapshot that it has not finished");
  if (reason != awaited_) context_.options.log("waiting: " + reason);
  awaited_ = std::move(reason);
}

} // namespace pessoa::connect
