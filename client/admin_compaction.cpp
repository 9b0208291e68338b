// The call of an admin that compacts a topic now.
#include "client/cluster_state.hpp"
#include "client/group_survey.hpp"
#include "client/rpc/compaction_calls.hpp"
#include "client/surviving_values.hpp"
#include "pessoa/admin.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

using tombstone_ends = std::map<partition_id, offset>;

remaining_copy unchecked_groups(const error& why) {
  return {"group", "it is not known which groups hold tombstones: " + why.message,
          "run it again when the cluster is healthy"};
}

std::vector<remaining_copy> find_holding_groups(const cluster& on, const std::string& topic,
                                                const tombstone_ends& ends) {
  constexpr std::chrono::seconds survey_patience{5};
  const auto survey = survey_group_members(
      on, [](const group_info&) { return true; }, survey_patience);
  if (!survey) return {unchecked_groups(survey.error())};
  if (!survey->unlisted.empty()) return {unchecked_groups(survey->unlisted.front())};
  const auto holds = [&](const group_offset& read) {
    const auto end = ends.find(partition_id{read.at.partition});
    return read.at.topic == topic && end != ends.end() && read.committed >= 0
           && read.committed < end->second.value();
  };
  std::vector<remaining_copy> out;
  for (const auto& each : survey->groups) {
    if (each.failure && each.failure->code != ec::not_found) return {unchecked_groups(*each.failure)};
    if (std::any_of(each.offsets.begin(), each.offsets.end(), holds))
      out.push_back({"group",
                     joined("group ", pessoa::quoted(each.group.id),
                            " has not read all deletions, so their tombstones stay, with the keys"),
                     joined("let it read on, or run ",
                            cited(command_for("group delete", each.group.id, "--topic", topic, "--yes")))});
  }
  return out;
}

result<std::vector<remaining_copy>> await_groups(const cluster& on, const std::string& topic,
                                                 const tombstone_ends& ends, duration patience) {
  const auto& state = *on.internals();
  for (const auto deadline = state.time->now() + patience;;) {
    auto holders = find_holding_groups(on, topic, ends);
    if (holders.empty() || state.time->now() >= deadline) return holders;
    PESSOA_CHECK(state.wait<bool>(pause_for_compaction));
  }
}

// These remedies serve all partitions at once. Other remnants each name a place that the user needs.
bool has_common_remedy(const remnant& of) {
  return of.kind == "queue" || of.kind == "min.compaction.lag.ms" || of.kind == "backup" || of.kind == "group"
         || of.kind == "bucket";
}

std::vector<remaining_copy> merge_remnants(const std::vector<remnant>& remnants) {
  std::vector<remaining_copy> out;
  std::vector<size_t> others;
  for (const auto& each : remnants) {
    const auto same = std::ranges::find_if(out, [&each](const remaining_copy& named) {
      return has_common_remedy(each) && named.kind == each.kind && named.remedy == each.remedy;
    });
    if (same != out.end()) {
      ++others[static_cast<size_t>(same - out.begin())];
      continue;
    }
    out.push_back({each.kind, each.message, each.remedy});
    others.push_back(0);
  }
  for (size_t i = 0; i < out.size(); ++i)
    if (others[i] > 0)
      out[i].message += joined("; likewise ", others[i], others[i] == 1 ? " more replica" : " more replicas");
  return out;
}

} // namespace

result<topic_compaction> admin::compact_topic(std::string_view topic,
                                              std::chrono::milliseconds patience) const {
  constexpr std::chrono::milliseconds patience_max = std::chrono::hours{24 * 365};
  const duration wait = std::clamp(patience, {}, patience_max);
  PESSOA_TRY(const auto known, cluster_.topic(topic));
  PESSOA_TRY(const auto progress,
             cluster_.internals()->wait<compaction_progress>(
                 [known, wait](engine& core) { return compact_on_nodes(core, known, wait); }));
  topic_compaction out;
  if (!progress.tombstones_end.empty()) {
    PESSOA_TRY(out.remaining, await_groups(cluster_, known.name, progress.tombstones_end,
                                           progress.remnants.empty() ? wait : duration{0}));
  }
  std::ranges::move(merge_remnants(progress.remnants), std::back_inserter(out.remaining));
  PESSOA_TRY(const auto all, cluster_.topics());
  // Until then a key's deleted values would count too. The table may have grown meanwhile.
  if (!progress.has(remnant::outlook::waiting)) {
    const auto present = std::ranges::find(all, known.id, &topic_info::id);
    if (auto split = find_split_key(cluster_, present != all.end() ? *present : known, all))
      out.remaining.push_back(std::move(*split));
  }
  std::ranges::move(find_letter_copies(cluster_, known.name, all), std::back_inserter(out.remaining));
  return out;
}

} // namespace pessoa::client
