#include "tools/cli/records/consume_plan.hpp"

#include "services/reports/open_transactions.hpp"
#include "services/reports/place_offsets.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::cli {

namespace {

client::error outside_of_log(const client::cluster& cluster, const client::topic_partition& at,
                             int64_t offset, const client::offset_range& log,
                             const std::vector<reports::blocked_partition>& blocked) {
  client::error why{ec::offset_out_of_range,
                    fmt::format("offset {} is not in partition {} of {}, which holds {} to {}", offset,
                                at.partition, at.topic, log.start, log.end)};
  if (const auto held = std::ranges::find(blocked, at, &reports::blocked_partition::at);
      held != blocked.end() && offset > log.end) {
    why.message += ", and " + reports::describe_blocked(client::admin{cluster}, {*held});
    why.hint = "wait for the transaction, or read past it with --uncommitted";
  }
  return why;
}

// The blocked offsets that would have been read, or counted from the end, if their transactions had ended.
std::vector<reports::blocked_partition> missed_offsets(const std::vector<reports::blocked_partition>& blocked,
                                                       const client::partition_ranges& ranges,
                                                       const formats::reading_range& wanted) {
  const auto& to = wanted.to;
  if (to && (to->of == formats::place::kind::from_end || wanted.from.of == formats::place::kind::from_end))
    return blocked;
  std::vector<reports::blocked_partition> out;
  for (auto each : blocked) {
    if (to && to->of == formats::place::kind::exact)
      each.missing.end = std::min(each.missing.end, to->number);
    if (ranges.at(each.at).end == each.missing.start && each.missing.start < each.missing.end)
      out.push_back(std::move(each));
  }
  return out;
}

client::result<consume_plan> place_ranges(const client::cluster& cluster, const consume_options& o,
                                          const std::vector<client::topic_partition>& partitions,
                                          const client::readable_logs& logs,
                                          const client::cancel_check& is_cancelled) {
  consume_plan out;
  PESSOA_TRY(const auto begins,
             reports::offsets_of_place(cluster, o.range.from, partitions, logs.ranges, is_cancelled));
  std::vector<int64_t> ends(partitions.size(), client::scan::no_end);
  if (o.range.to) {
    PESSOA_TRY(ends, reports::offsets_of_place(cluster, *o.range.to, partitions, logs.ranges, is_cancelled));
  }
  for (size_t i = 0; i < partitions.size(); ++i) {
    const auto& log = logs.ranges[i];
    if (begins[i] < log.start || begins[i] > log.end)
      return outside_of_log(cluster, partitions[i], begins[i], log, logs.blocked);
    const auto end = o.stop_at_end ? std::min(ends[i], log.end) : ends[i];
    out.ranges[partitions[i]] = {begins[i], end};
    out.waits = out.waits || end > log.end;
  }
  return out;
}

} // namespace

client::result<consume_plan> plan_consume(const client::cluster& cluster, const consume_options& o,
                                          const std::vector<client::topic_partition>& partitions,
                                          const client::transaction_wait& wait) {
  const bool has_end = o.range.to || o.stop_at_end;
  // The end is not asked for: a leader that has lost its followers cannot report it, and still serves records.
  if (o.range.from == formats::place{} && !has_end) {
    consume_plan out{.ranges = {}, .waits = true};
    for (const auto& at : partitions)
      out.ranges[at] = {0, client::scan::no_end};
    return out;
  }
  PESSOA_TRY(auto logs, find_readable_logs(cluster, partitions));
  if (has_end) PESSOA_CHECK(check_right_to_read(cluster, partitions));
  auto plan = place_ranges(cluster, o, partitions, logs, wait.is_cancelled);
  if (!has_end || (!plan && plan.error().code != ec::offset_out_of_range)) return plan;
  // A start that is not in the log may lie among the blocked offsets.
  auto needed = plan ? missed_offsets(logs.blocked, plan->ranges, o.range) : logs.blocked;
  if (needed.empty()) return plan;
  // The records before the transactions may be enough, so it waits only when it gets there.
  if (plan && o.count && !o.latest && !o.range.to && o.range.from.of != formats::place::kind::from_end) {
    for (const auto& each : needed)
      plan->ranges.at(each.at).end = each.missing.end;
    plan->waits = true;
    return plan;
  }
  PESSOA_TRY(const auto reader, create_lone_consumer(cluster));
  PESSOA_CHECK(await_transactions(reader, std::move(needed), wait));
  PESSOA_TRY(logs, find_readable_logs(cluster, partitions));
  return place_ranges(cluster, o, partitions, logs, wait.is_cancelled);
}

} // namespace pessoa::cli
