#include "tools/common/reports/compaction_catch_up.hpp"

#include "schema/batch/stored_batches.hpp"
#include "schema/limits.hpp"

#include <algorithm>

namespace pessoa::cli {

bool is_compacted(const client::topic_info& topic) {
  const auto policy = topic.config.find("cleanup.policy");
  return policy != topic.config.end() && policy->second.find("compact") != std::string::npos;
}

// Compaction stays below the last stable offset, so the successor of a removed record is below it too. The keys are complete
// after a range from which nothing was removed.
client::result<compaction_catch_up::ranges> compaction_catch_up::next_ranges(const ranges& read) {
  constexpr std::chrono::seconds timeout{90};
  const auto now = std::chrono::steady_clock::now();
  const bool is_first = !first_pass_ended_; // reading on is cheaper than checking the whole log
  const bool is_overdue = now - first_pass_ended_.value_or(now) > timeout;
  if (is_first) first_pass_ended_ = now;
  ranges out;
  for (const auto& [at, range] : read) {
    const auto& topic = *std::ranges::find(topics_, at.topic, &client::topic_info::name);
    if (!is_compacted(topic)) continue;
    const client::partition_ref partition{&topic, at.partition};
    PESSOA_TRY(const bool may_lack_keys,
               is_first ? client::result<bool>{true} : was_compacted(partition, range));
    if (!may_lack_keys) continue;
    PESSOA_TRY(const auto stable, access_.offsets({partition}, client::log_bound::last_stable));
    if (stable.at(0) <= range.end) continue;
    if (is_overdue && stable.at(0) - range.end >= range.end - range.start) {
      client::error why{ec::timed_out,
                        client::to_string(at)
                            + " is written and compacted faster than it is read, so keys would be missing"};
      why.hint = "raise the topic's min.compaction.lag.ms, or pause its producers";
      return why;
    }
    out[at] = {range.end, stable.at(0)};
  }
  return out;
}

// A consumer cannot tell removed records from markers and aborted ones.
client::result<bool> compaction_catch_up::was_compacted(const client::partition_ref& at,
                                                        client::offset_range range) const {
  while (range.start < range.end) {
    PESSOA_TRY(const auto got, access_.read(*at.topic, at.index, range.start, fetch_bytes_max));
    if (got.compacted) return true;
    PESSOA_TRY(const auto batches, split_stored_batches(got.data));
    PESSOA_ASSERT(!batches.empty(), range.start);
    range.start = batches.back().header.next_offset().value();
  }
  return false;
}

} // namespace pessoa::cli
