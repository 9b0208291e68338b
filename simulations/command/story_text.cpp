#include "simulations/command/story_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace pessoa::sim {

namespace {

using actors::event_kind;

// Like events within this time share a line.
constexpr world_time merge_window = 500 * millisecond;
// Of a failed seed, without --story.
constexpr size_t last_lines_max = 40, earlier_faults_max = 60;

double seconds(world_time time) { return static_cast<double>(time) / second; }

// "7,234"
std::string grouped(uint64_t number) {
  auto text = std::to_string(number);
  for (auto at = text.size(); at > 3; at -= 3)
    text.insert(at - 3, ",");
  return text;
}

// One line of the text: a line of the story, and the events that were merged into it.
class paragraph {
public:
  explicit paragraph(const story_line& first) : first_(&first) {
    if (!first.event) return;
    if (is_link(first)) hubs_ = nodes_ = {first.event->node, first.recorded_by};
    if (is_list(first)) partitions_.insert(partition_name(*first.event));
  }

  [[nodiscard]] const story_line& first() const { return *first_; }

  // Takes the event if it says the same about another link of one node, or about another partition.
  bool merge(const story_line& line) {
    if (!first_->event || !line.event || line.event->kind != first_->event->kind) return false;
    if (is_list(line) && line.event->node == first_->event->node)
      return partitions_.insert(partition_name(*line.event)).second;
    if (!is_link(line)) return false;
    const std::set ends{line.event->node, line.recorded_by};
    if (std::none_of(hubs_.begin(), hubs_.end(), [&](node_id hub) { return ends.contains(hub); }))
      return false;
    std::erase_if(hubs_, [&](node_id hub) { return !ends.contains(hub); });
    nodes_.insert(ends.begin(), ends.end());
    return true;
  }

  [[nodiscard]] std::string text() const {
    if (!first_->text.empty()) return first_->text;
    auto& event = *first_->event;
    if (is_link(*first_)) return link_text(event);
    if (partitions_.size() < 2) return describe(event, first_->recorded_by);
    if (event.kind == event_kind::leaderless) return partition_list() + " have no leader";
    return fmt::format("node {} is {} for {}", event.node.value(),
                       event.kind == event_kind::in_sync ? "in sync" : "out of sync", partition_list());
  }

private:
  static bool is_link(const story_line& line) {
    return line.event->kind == event_kind::link_up || line.event->kind == event_kind::link_down;
  }
  static bool is_list(const story_line& line) {
    auto kind = line.event->kind;
    return kind == event_kind::in_sync || kind == event_kind::out_of_sync || kind == event_kind::leaderless;
  }

  [[nodiscard]] std::string link_text(const actors::node_event& event) const {
    auto hub = hubs_.contains(event.node) ? event.node : *hubs_.begin();
    std::vector<int32_t> others;
    for (auto node : nodes_)
      if (node != hub) others.push_back(node.value());
    auto plural = others.size() > 1 ? "s" : "";
    return fmt::format("link{} {} between node {} and node{} {}", plural,
                       event.kind == event_kind::link_up ? "up" : "down", hub.value(), plural,
                       fmt::join(others, ", "));
  }

  [[nodiscard]] std::string partition_list() const {
    constexpr size_t listed_max = 6;
    if (partitions_.size() > listed_max) return fmt::format("{} partitions", partitions_.size());
    return fmt::format("{}", fmt::join(partitions_, ", "));
  }

  const story_line* first_;
  std::set<node_id> nodes_, hubs_; // of links: all ends, and those that every link has
  std::set<std::string> partitions_;
};

// Without the set-up, unless the run ended there. Nothing is merged across a fault.
std::vector<paragraph> paragraphs_of(const outcome& of) {
  std::vector<paragraph> all;
  for (auto& line : of.story) {
    if (line.at < of.load_began) continue;
    bool merged = false;
    for (auto open = all.rbegin(); open != all.rend() && !merged; ++open) {
      if (open->first().is_fault || line.at - open->first().at > merge_window) break;
      merged = open->merge(line);
    }
    if (!merged) all.emplace_back(line);
  }
  return all;
}

std::string timeline_text(const outcome& of, bool whole) {
  auto all = paragraphs_of(of);
  const auto tail = whole ? 0 : all.size() - std::min(all.size(), last_lines_max);
  auto faults_left =
      static_cast<size_t>(std::count_if(all.begin(), all.begin() + static_cast<ptrdiff_t>(tail),
                                        [](auto& one) { return one.first().is_fault; }));
  std::string text;
  for (size_t i = 0; i < all.size(); ++i) {
    if (i == tail && tail > 0) text += "       ...  above are only faults; --story shows every event\n";
    if (i < tail && !(all[i].first().is_fault && faults_left-- <= earlier_faults_max)) continue;
    text += fmt::format("{:10.3f}  {}\n", seconds(all[i].first().at - of.load_began), all[i].text());
  }
  return text;
}

std::string failure_text(const outcome& of, const std::string& replay, bool whole) {
  auto text =
      fmt::format("seed {} of scenario {} FAILED: {}\n  {}\n\n", of.seed, of.scenario, of.reason, of.why);
  if (!of.story.empty())
    text += timeline_text(of, whole)
            + fmt::format("{:10.3f}  FAILED: {}\n\n", of.virtual_seconds - seconds(of.load_began), of.reason);
  if (!of.addresses.empty()) text += "  settings:\n";
  for (auto& [name, address] : of.addresses)
    if (name != "node " + address) text += fmt::format("    {} is {}\n", name, address);
  for (auto& [whose, settings] : of.settings)
    text += fmt::format("    {}: {}\n", whose, settings.empty() ? "all at their default" : settings);
  text += "\n  faults that took effect:";
  for (auto& [kind, count] : of.faults)
    text += fmt::format(" {} {}", kind, count);
  return text + fmt::format("\n  again: {}\n", replay);
}

std::string totals_text(const outcome& of) {
  auto text = fmt::format("passed: {} acknowledged", grouped(of.acknowledged));
  if (of.addresses.empty()) return text + "\n"; // data directories and forming have no clients
  if (of.all_read_back)
    text += fmt::format(", 0 lost, {} doubled", grouped(of.doubled));
  else
    text += "; losses are not counted after damage to disks";
  if (of.errors > 0) text += fmt::format(", {} failed", grouped(of.errors));
  if (of.longest_pause.length > 0)
    text += fmt::format("; longest write pause {:.2f} s, of {}", seconds(of.longest_pause.length),
                        of.longest_pause.partition);
  return text + "\n";
}

} // namespace

std::string story(const outcome& of, const std::string& replay, story_options options) {
  std::string text;
  if (of.verdict == verdict::failed)
    text = failure_text(of, replay, options.whole);
  else if (options.whole)
    text =
        fmt::format("seed {} of scenario {}, in seconds from the start of the load:\n{}{}", of.seed,
                    of.scenario, timeline_text(of, true), of.verdict == verdict::ok ? totals_text(of) : "");
  if (of.verdict == verdict::idle)
    text += fmt::format("seed {} is idle, and shows nothing: {}{}\n", of.seed, of.reason, of.why);
  if (!options.probes) return text;
  text += "probes, and how often this seed reached them:\n";
  for (auto& [name, count] : of.probes)
    text += fmt::format("  {:32} {}\n", name, count);
  return text;
}

} // namespace pessoa::sim
