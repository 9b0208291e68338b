#include "simulations/check/load_check.hpp"

#include "actors/controller/controller_state.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "simulations/check/expectations.hpp"
#include "simulations/world/quick_cast.hpp"

#include <caf/stateful_actor.hpp>

#include <algorithm>

namespace pessoa::sim {

load_check::load_check(world& of, const scenario& what, const history& past)
    : world_(of), what_(what), past_(past),
      began_(of.now()), settings_{of.nodes().front().settings().balance_wait} {
  using controller_actor = caf::stateful_actor<actors::controller_state, actors::controller_actor::base>;
  of.after_step.emplace_back([this](process& ran) {
    if (const auto* controller = quick_cast<const controller_actor>(ran.ran_actor()))
      look(controller->state.image(), controller->state.loads());
  });
  if (!what.expect.busiest_percent_max) return;
  of.time().at(began_ + what.seconds * second * 3 / 4, [this] { begin_last_quarter(); });
  of.time().at(began_ + what.seconds * second, [this] { judge_last_quarter(); });
}

void load_check::look(const protocol::metadata_image& image, const protocol::load_watch& loads) {
  if (image.last() <= seen_) return;
  seen_ = image.last();
  const auto known = moves_.size();
  for (const auto& move : loads.moves()) {
    if (std::ranges::any_of(moves_, [&move](const auto& each) { return each.first == move; })) continue;
    check_move(move);
    moves_.emplace_back(move, world_.now());
  }
  if (moves_.size() == known) return;
  if (!what_.wants_faults() && what_.operators + what_.joining + what_.leaving == 0
      && what_.sites.racks.empty())
    check_counts(image);
  if (const auto most = what_.expect.load_moves_max; most && moves_.size() > *most)
    world_.fail(expectations_check, joined(moves_.size(), " moves for load; load_moves_max is ", *most));
}

// Clocks drift by up to a twentieth.
void load_check::check_move(const moved_for_load& move) {
  if (world_.now() - began_ < settings_.wait.count() * 9 / 10)
    world_.fail(name, joined(to_string(move.key), " moves after ", format_span(world_.now() - began_),
                             " of load: ", move.why));
  for (const auto& [earlier, time] : moves_)
    if (earlier.key == move.key && earlier.to == move.from
        && world_.now() - time < settings_.hold().count() * 9 / 10)
      world_.fail(name, joined(to_string(move.key), " leaves node ", move.from, " after ",
                               format_span(world_.now() - time)));
}

void load_check::check_counts(const protocol::metadata_image& image) {
  std::map<node_id, size_t> replicas;
  std::map<node_id, size_t> firsts;
  for (const auto& [id, topic] : image.topics())
    for (const auto& partition : topic.partitions) {
      for (const auto node : protocol::final_replicas(partition))
        ++replicas[node];
      ++firsts[protocol::final_replicas(partition).front()];
    }
  for (const auto& [id, node] : image.nodes())
    for (const auto& [other, other_node] : image.nodes())
      if (replicas[id] > replicas[other] + 1 || firsts[id] > firsts[other] + 1)
        return world_.fail(name, joined("after a move for load, node ", id, " has ", replicas[id],
                                        " replicas and ", firsts[id], " leaders, and node ", other, " has ",
                                        replicas[other], " and ", firsts[other]));
}

void load_check::begin_last_quarter() {
  moves_before_last_quarter_ = moves_.size();
  for (const auto& at : past_.places())
    ends_before_last_quarter_[at] = past_.acknowledged_end(at);
}

// Requires: the writers' records have one mean size, and nobody reads.
void load_check::judge_last_quarter() {
  if (moves_.size() > moves_before_last_quarter_)
    return world_.fail(expectations_check, "a steady load still causes a move: " + moves_.back().first.why);
  const auto up = std::ranges::find_if(world_.nodes(), [](const node_place& node) { return node.ready(); });
  if (up == world_.nodes().end()) return;
  const auto routes = up->environment()->routes->load();
  std::map<node_id, int64_t> traffic;
  int64_t all = 0;
  for (const auto& at : past_.places()) {
    const auto* topic = routes->find(at.topic);
    if (topic == nullptr || at.partition < 0 || at.partition >= std::ssize(topic->partitions)) continue;
    const auto& partition = topic->partitions[static_cast<size_t>(at.partition)];
    const auto records = past_.acknowledged_end(at) - ends_before_last_quarter_[at];
    for (const auto node : partition.replicas) {
      const auto own = node == partition.leader ? records * std::ssize(partition.replicas) : records;
      traffic[node] += own;
      all += own;
    }
  }
  const auto most = what_.expect.busiest_percent_max.value_or(0);
  for (const auto& [node, own] : traffic)
    if (const auto percent = 100 * own * std::ssize(routes->nodes) / std::max<int64_t>(all, 1);
        std::cmp_greater(percent, most))
      return world_.fail(expectations_check, joined("node ", node, " has ", percent,
                                                    " % of the mean traffic; busiest_percent_max is ", most));
}

} // namespace pessoa::sim
