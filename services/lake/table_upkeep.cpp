#include "services/lake/table_upkeep.hpp"

#include "schema/base/result.hpp"
#include "services/lake/file_rewriter.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::lake {

namespace {

// A paused worker may have stored files after its successor had looked for leftovers.
constexpr uint64_t commits_per_sweep = 60;
constexpr int64_t files_per_upkeep_commit = 8;
constexpr std::chrono::milliseconds usual_snapshot_age = std::chrono::hours{1};

} // namespace

std::chrono::milliseconds table_upkeep::snapshot_age() const {
  if (options_.keep_snapshots) return *options_.keep_snapshots;
  const auto wanted_ms = table_.metadata().snapshot_age_ms();
  return wanted_ms ? std::chrono::milliseconds{*wanted_ms} : std::min(usual_snapshot_age, erasure_bound_ / 4);
}

// Half of the time that the snapshots leave is a reserve. Dead rows of an unknown age are due at once.
bool table_upkeep::is_erasure_due() const {
  const auto since_ms = table_.metadata().number_property(dead_since_property);
  const auto age = snapshot_age();
  const auto delay = (age < erasure_bound_ ? erasure_bound_ - age : erasure_bound_) / 2;
  return !since_ms || table_.now_ms() - *since_ms >= delay.count();
}

std::string table_upkeep::next_dead_since(bool adds_dead_rows) const {
  if (std::ranges::all_of(content_.files(), [](const auto& entry) { return entry.second.dead_count == 0; }))
    return no_dead_rows;
  const auto& metadata = table_.metadata();
  if (metadata.property(dead_since_property) == no_dead_rows && adds_dead_rows)
    return std::to_string(table_.now_ms());
  return std::to_string(metadata.number_property(dead_since_property).value_or(0));
}

result<void> table_upkeep::claim() {
  if (table_.is_claimed()) return {};
  PESSOA_CHECK(table_.refresh());
  // First, because the store may be full.
  if (options_.does_upkeep) PESSOA_CHECK(table_.expire(snapshot_age()));
  PESSOA_CHECK(table_.claim());
  if (options_.does_upkeep) PESSOA_CHECK(table_.remove_leftovers());
  return content_.follow_table();
}

result<void> table_upkeep::commit(table_change change) {
  if (options_.rewrites_deletes && !change.files.keeps_rows)
    PESSOA_CHECK(rewrite_planned({0, false, false}, INT64_MAX));
  std::vector<std::string> empty;
  for (const auto& [path, each] : content_.files())
    if (each.dead_count == each.file->rows) empty.push_back(path);
  for (const auto& path : empty)
    PESSOA_CHECK(content_.remove(path));
  change.properties[dead_since_property] = next_dead_since(!change.files.keeps_rows);
  return content_.commit(std::move(change));
}

// False if there was nothing to rewrite. It stops after the group that reaches `bytes_max`.
result<bool> table_upkeep::rewrite_planned(const merge_rules& rules, int64_t bytes_max) {
  std::vector<merge_candidate> candidates;
  for (const auto& [path, each] : content_.files())
    candidates.push_back({each.file, each.dead_count});
  const auto groups = plan_merges(candidates, rules);
  for (auto group = groups.begin(); group != groups.end() && bytes_max > 0; ++group) {
    for (const auto& path : *group)
      bytes_max -= content_.files().at(path).file->bytes;
    PESSOA_CHECK(rewrite_files(table_, content_, *group, layout_, layout_, options_));
    events_.counts["rewritten_files"] += std::ssize(*group);
  }
  return !groups.empty();
}

result<void> table_upkeep::tidy() {
  const auto file_bytes = static_cast<int64_t>(options_.file_bytes_max);
  const merge_rules rules{file_bytes, !options_.rewrites_deletes && !is_erasure_due()};
  for (;;) {
    // With no bytes allowed it only plans.
    PESSOA_TRY(const bool has_work, rewrite_planned(rules, 0));
    if (!has_work) break;
    PESSOA_CHECK(claim());
    PESSOA_CHECK(rewrite_planned(rules, files_per_upkeep_commit * file_bytes));
    PESSOA_CHECK(commit({.files = {.keeps_rows = true}}));
  }
  PESSOA_CHECK(table_.expire(snapshot_age()));
  return table_.is_claimed() && ++tidy_count_ % commits_per_sweep == 0 ? table_.remove_leftovers()
                                                                       : result<void>{};
}

} // namespace pessoa::lake
