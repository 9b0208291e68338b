#include "protocol/metadata/candidates.hpp"

#include "schema/base/assert.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::protocol {

// The replicas of one partition, by what is known of them.
struct candidates::tally {
  struct entry {
    node_id node;
    const report* log;
  };
  std::vector<entry> reported, witnesses; // in the order of the replicas
  bool eligible_is_starting = false;      // linked, and has not reported yet
  bool eligible_is_absent = false;
  bool other_is_starting = false;
  bool all_reported = true;
  bool refuted = false; // the best witness lacks committed records

  // Of equal logs, one that begins earlier would bring deleted records back.
  static entry best_of(const std::vector<entry>& entries) {
    return *std::max_element(entries.begin(), entries.end(), [](auto& a, auto& b) {
      return std::tie(a.log->tip, a.log->log_start) < std::tie(b.log->tip, b.log->log_start);
    });
  }

  // A log that ends in a later epoch than an eligible one may be an older copy, from an epoch that was abandoned.
  [[nodiscard]] std::optional<open_question> doubt_about(const entry& elected) const {
    const auto& tip = elected.log->tip;
    open_question out{tip, eligible_is_absent ? tip.last_epoch : no_epoch};
    for (const auto& each : witnesses)
      if (each.log->tip.last_epoch < tip.last_epoch)
        out.all_up_to = std::max(out.all_up_to, each.log->tip.last_epoch);
    if (all_reported && out.all_up_to == no_epoch && tip == best_of(reported).log->tip) return std::nullopt;
    return out;
  }
};

void candidates::hear(const change_in_sync_request& said) {
  PESSOA_ASSERT(said.candidate, to_string(said.key));
  auto& open = open_[said.key];
  // The time of an earlier election must not count.
  if (!open.reports.empty() && open.reports.begin()->second.epoch != said.epoch) open = {};
  open.reports[said.leader.node] = {said.epoch,     said.leader.life, *said.candidate,
                                    said.log_start, said.folder_lost, said.high_watermark};
}

// A report stays true when its node goes down. A log that ends in an earlier epoch than the witness's proves nothing: an unclean
// election may have given its records up.
bool candidates::is_refuted(const report& witness, const election& open) {
  return std::ranges::any_of(open.reports, [&](const auto& entry) {
    const auto& other = entry.second;
    return other.tip > witness.tip && other.high_watermark > witness.tip.end;
  });
}

bool candidates::must_wait(const tally& counted, duration waited, patience for_absent) {
  if (counted.witnesses.empty()) return !counted.all_reported;
  if (counted.eligible_is_starting || (counted.refuted && counted.eligible_is_absent)) return true;
  if (counted.other_is_starting && waited < starting_wait) return true;
  return counted.eligible_is_absent && for_absent == patience::usual && waited < absent_wait;
}

std::optional<candidates::choice> candidates::best(const partition_key& key, const partition_state& partition,
                                                   const metadata_image& image,
                                                   const std::set<node_id>& linked,
                                                   patience for_absent) const {
  auto found = open_.find(key);
  if (found == open_.end() || partition.leader != node_id{-1} || !partition.isr.empty()) return std::nullopt;
  auto& [reports, since] = found->second;
  tally counted;
  for (auto node : partition.replicas) {
    auto& known = *image.find_node(node);
    auto said = reports.find(node);
    const bool eligible = contains(partition.eligible, node), up = linked.contains(node) && !known.fenced;
    if (!up || said == reports.end() || said->second.epoch != partition.epoch
        || said->second.life != known.life) {
      counted.all_reported = false;
      if (eligible) (up ? counted.eligible_is_starting : counted.eligible_is_absent) = true;
      if (!eligible && (up || connected_.contains(node))) counted.other_is_starting = true;
      continue;
    }
    counted.reported.push_back({node, &said->second});
    if (!eligible || contains(partition.stale, node) || said->second.folder_lost) continue;
    counted.witnesses.push_back(counted.reported.back());
  }
  counted.refuted =
      !counted.witnesses.empty() && is_refuted(*tally::best_of(counted.witnesses).log, found->second);
  if (counted.refuted) PESSOA_PROBE("witness_refuted");
  if (must_wait(counted, now_ - since.value_or(now_), for_absent)) return std::nullopt;

  auto longest = tally::best_of(counted.reported);
  if (counted.witnesses.empty() || counted.refuted) {
    choice out{longest.node, longest.log->tip.last_epoch, std::nullopt, counted.doubt_about(longest)};
    // Empty logs everywhere are what a crash just after the creation of a topic leaves. A stale replica may have had records.
    if (counted.refuted || !partition.stale.empty() || longest.log->tip.end > offset{0})
      out.loss = records_lost{key, longest.log->tip.end};
    return out;
  }
  auto best = tally::best_of(counted.witnesses);
  for (auto& other : counted.reported) {
    // A log that begins earlier would bring deleted records back.
    const bool continues =
        other.log->tip.last_epoch == best.log->tip.last_epoch && other.log->log_start >= best.log->log_start;
    if (continues && other.log->tip.end > best.log->tip.end) best = other;
  }
  return choice{best.node, longest.log->tip.last_epoch, std::nullopt, counted.doubt_about(best)};
}

std::map<node_id, log_tip> candidates::reported(const partition_key& key, const metadata_image& image,
                                                const std::set<node_id>& linked) const {
  std::map<node_id, log_tip> out;
  auto found = open_.find(key);
  if (found == open_.end()) return out;
  for (const auto& [node, said] : found->second.reports) {
    const auto* known = image.find_node(node);
    if (known != nullptr && linked.contains(node) && !known->fenced && said.life == known->life
        && said.epoch == image.find(key)->epoch)
      out[node] = said.tip;
  }
  return out;
}

void candidates::look(const metadata_image& image, instant now, std::set<node_id> connected) {
  now_ = now;
  connected_ = std::move(connected);
  std::erase_if(open_, [&](auto& entry) {
    auto* partition = image.find(entry.first);
    return partition == nullptr || partition->leader != node_id{-1};
  });
  for (auto& [key, open] : open_)
    if (!open.since) open.since = now;
}

} // namespace pessoa::protocol
