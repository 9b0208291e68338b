#include "protocol/load/load_watch.hpp"

#include "protocol/load/load_averages.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

bool shares_load(const node_state& node) {
  return !node.marks.drained && !node.marks.leaving && !node.marks.lost;
}

// Clocks of two controllers may differ, also in the wrong direction.
bool is_held(const moved_for_load& move, timestamp wall, const load_settings& settings) {
  return std::chrono::milliseconds{std::abs(wall - move.time)} < settings.hold();
}

} // namespace

void load_watch::note_move(const moved_for_load& move) {
  constexpr size_t shown_moves = 100;
  moves_.push_back(move);
  while (moves_.size() > shown_moves && !is_held(moves_.front(), move.time, settings_))
    moves_.pop_front();
}

void load_watch::forget_reports() {
  reports_.clear();
  overloads_.clear();
}

const load_report* load_watch::find_recent(node_id node, instant now) const {
  const auto found = reports_.find(node);
  const auto age_max = 3 * settings_.report_interval() + std::chrono::seconds{1};
  return found != reports_.end() && now - found->second.at <= age_max ? &found->second.report : nullptr;
}

load_watch::report_map load_watch::complete_reports(const metadata_image& image,
                                                    const std::set<node_id>& linked, instant now) const {
  report_map out;
  for (const auto& [id, node] : image.nodes()) {
    if (node.marks.lost) continue;
    const auto* report = find_recent(id, now);
    if (node.fenced || !linked.contains(id) || report == nullptr) return {};
    if (shares_load(node)) out[id] = report;
  }
  return out;
}

// The recent traffic decides, because a load that swings has an average that is steady.
void load_watch::note_report(load_report report, const metadata_image& image, const std::set<node_id>& linked,
                             instant now) {
  if (report.nodes.size() != 1) return;
  const auto from = report.nodes.front().node;
  reports_[from] = {std::move(report), now};
  std::erase_if(reports_, [&image](const auto& each) { return image.find_node(each.first) == nullptr; });
  const auto reports = complete_reports(image, linked, now);
  const auto gap_max = settings_.dip_max() + settings_.report_interval() / 2;
  std::erase_if(overloads_, [&](const auto& each) {
    return !reports.contains(each.first.second) || now - each.second.last_seen > gap_max;
  });
  looked_at_ = now;
  for (const auto kind : load_kinds) {
    load_levels levels{kind, settings_};
    for (const auto& [node, each] : reports)
      levels.add_node(each->nodes.front(), each->nodes.front().load.recent);
    for (const auto& [node, each] : reports)
      if (levels.is_overloaded(node))
        overloads_.try_emplace({kind, node}, overload{now, now}).first->second.last_seen = now;
  }
}

bool load_watch::has_lasted(load_kind kind, node_id node) const {
  const auto found = overloads_.find({kind, node});
  return found != overloads_.end() && found->second.last_seen - found->second.since >= settings_.wait;
}

metadata_records load_watch::balance(const metadata_image& image, const std::set<node_id>& linked,
                                     const std::set<node_id>& unreliable, instant now, timestamp wall) {
  if (overloads_.empty() || now < next_plan_) return {};
  next_plan_ = now + settings_.report_interval();
  load_view view{complete_reports(image, linked, now), unreliable, {}, settings_, wall};
  for (const auto& move : moves_)
    if (is_held(move, wall, settings_)) view.held.emplace(move.key, move.to);
  auto out = relieve_worst(image, view);
  if (!out.empty()) return out;
  view.may_overload = true;
  return relieve_worst(image, view);
}

metadata_records load_watch::relieve_worst(const metadata_image& image, const load_view& view) const {
  for (const auto kind : load_kinds) {
    load_levels levels{kind, settings_};
    std::vector<node_id> overloaded;
    for (const auto& [node, report] : view.reports) {
      levels.add_node(report->nodes.front(), report->nodes.front().load.average);
      if (has_lasted(kind, node) && overloads_.at({kind, node}).last_seen == looked_at_)
        overloaded.push_back(node);
    }
    std::ranges::stable_sort(overloaded, std::greater{},
                             [&levels](node_id node) { return levels.level(node); });
    for (const auto node : overloaded)
      if (auto out = relieve_node(image, view, kind, node); !out.empty()) return out;
  }
  return {};
}

load_report load_watch::describe(const metadata_image& image, instant now) const {
  load_report out;
  std::map<topic_id, load_figures> topics;
  std::map<partition_key, load_figures> partitions;
  for (const auto& [id, node] : image.nodes()) {
    const auto* report = node.fenced ? nullptr : find_recent(id, now);
    if (report == nullptr) continue;
    out.nodes.push_back(report->nodes.front());
    for (const auto& each : report->topics)
      if (image.find(each.topic) != nullptr) topics[each.topic] += each.load;
    for (const auto& each : report->partitions) {
      if (image.find(each.key) == nullptr) continue;
      auto& sum = partitions[each.key];
      const auto largest_copy = std::max(sum.stored_bytes, each.load.stored_bytes);
      sum += each.load;
      sum.stored_bytes = largest_copy;
    }
  }
  for (const auto& [id, load] : topics)
    out.topics.push_back({id, load});
  for (const auto& [key, load] : partitions)
    out.partitions.push_back({key, load});
  keep_heaviest(out.topics, load_report::busiest_topics_max);
  keep_heaviest(out.partitions, load_report::busiest_partitions_max);
  mark_too_heavy(image, out);
  return out;
}

void load_watch::mark_too_heavy(const metadata_image& image, load_report& all) const {
  load_levels levels{load_kind::traffic, settings_};
  std::set<node_id> overloaded;
  for (const auto& each : all.nodes) {
    if (!shares_load(*image.find_node(each.node))) continue;
    levels.add_node(each, each.load.average);
    if (has_lasted(load_kind::traffic, each.node)) overloaded.insert(each.node);
  }
  for (auto& each : all.partitions)
    if (const auto& now = *image.find(each.key); overloaded.contains(now.leader))
      each.is_too_heavy =
          levels.is_too_much(now.leader, leader_traffic(each.load.average, now.replicas.size()));
}

} // namespace pessoa::protocol
