#include "client/table_completion.hpp"

#include "client/consumer_state.hpp"
#include "client/worker/remedy.hpp"
#include "schema/error_reasons.hpp"

#include <algorithm>

namespace pessoa::client {

table_completion::table_completion(const scan_plan& plan, on_compaction choice) {
  if (choice == on_compaction::ignore) return;
  asked_ = plan.ranges();
  for (const auto& [at, position] : plan.unread())
    passes_[at] = {
        .at = at, .range = {position, asked_.at(at).end}, .has_fixed_end = choice == on_compaction::fail};
}

void table_completion::count(const records& batch) {
  if (passes_.empty()) return;
  auto current = passes_.begin();
  for (const auto& record : batch) {
    if (current == passes_.end() || current->first.partition != record.partition
        || current->first.topic != record.topic)
      current = passes_.find({std::string{record.topic}, record.partition});
    if (current != passes_.end()) ++current->second.records;
  }
}

void table_completion::restart(const scan_plan& plan, const topic_partition& at) {
  if (const auto range = plan.ranges().find(at); range != plan.ranges().end())
    passes_[at] = {.at = at, .range = range->second};
}

bool table_completion::is_complete() const {
  return std::ranges::none_of(passes_, [](const auto& entry) { return entry.second.has_holes(); });
}

result<std::vector<topic_partition>>
table_completion::read_on(const consumer::state& reader, scan_plan& plan,
                          const std::vector<topic_partition>& partitions) {
  std::vector<table_pass> next;
  for (const auto& at : partitions) {
    const auto done = passes_.find(at);
    if (done == passes_.end() || !done->second.has_holes()) continue;
    done->second.may_read_followers = !reader.core->config().rack.empty();
    PESSOA_TRY(auto further, reader.home->wait<std::optional<table_pass>>(
                                 [pass = done->second](engine& core) { return next_pass(core, pass); }));
    if (further) next.push_back(std::move(*further));
  }
  for (const auto& at : partitions)
    passes_.erase(at);
  std::vector<topic_partition> extended;
  for (const auto& pass : next) {
    plan.extend(pass.at, pass.range.end);
    passes_[pass.at] = pass;
    extended.push_back(pass.at);
  }
  return extended;
}

result<std::vector<topic_partition>> table_completion::read_on(const consumer::state& reader,
                                                               scan_plan& plan) {
  std::vector<topic_partition> all;
  all.reserve(passes_.size());
  for (const auto& [at, pass] : passes_)
    all.push_back(at);
  return read_on(reader, plan, all);
}

// A tombstone beyond the ends that were asked for deletes a key that was still there when the caller asked.
result<void> table_completion::check_tombstones(consumer::state& reader) const {
  reader.collect_missed_deletions();
  if (asked_.empty()) reader.missed.clear();
  for (const auto& each : reader.missed)
    if (const auto range = asked_.find(each.at); range != asked_.end() && each.from < range->second.end)
      return with_remedy(ec::offset_out_of_range, to_string(each) + ", so deleted keys could be shown",
                         "start again; if this recurs, raise the topic's delete.retention.ms",
                         error_reason::overtaken_by_compaction);
  return {};
}

} // namespace pessoa::client
