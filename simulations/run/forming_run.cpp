#include "simulations/run/forming_run.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"
#include "simulations/run/knobs.hpp"
#include "simulations/world/world.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr world_time forming_max = 60 * second;

class forming_run {
public:
  forming_run(const scenario& what, uint64_t seed) : what_(what), knobs_(what, seed), world_(seed) {}

  outcome go() {
    set_up();
    strike_later();
    world_.run_until(what_.seconds * second);
    calm();
    if (!world_.failed() && has_list()) change_addresses();
    if (!world_.failed()) wipe_founders();
    return summarize();
  }

private:
  [[nodiscard]] bool has_list() const { return what_.founders > 1; }
  random_source& random() { return world_.random().faults; }
  node_place& place(size_t index) {
    return *std::next(world_.nodes().begin(), static_cast<ptrdiff_t>(index));
  }
  node_place& any_place() { return place(random().below(world_.nodes().size())); }

  [[nodiscard]] node::node_settings with_peer_port(node::node_settings settings, uint16_t port) const {
    settings.peer_listen.port = port;
    settings.begin_new = true;
    settings.join.clear();
    for (int32_t i = 1; i <= what_.founders; ++i)
      settings.join.push_back({joined("10.0.0.", i), port});
    return settings;
  }

  void set_up() {
    for (int32_t i = 1; i <= what_.nodes; ++i) {
      auto& machine = world_.add_machine(joined("10.0.0.", i));
      auto settings = knobs_.of_node(machine.address(), i == 1 ? "" : "10.0.0.1");
      if (has_list()) settings = with_peer_port(settings, settings.peer_listen.port);
      auto& node =
          world_.add_node(machine, std::move(settings), sim_disk_options::draw(world_.random().disk));
      node.hold_until(between(random(), 0, 2000) * millisecond);
      supervise(node);
    }
    world_.after_step.emplace_back([this](process&) { check(); });
  }

  void supervise(node_place& node) {
    node.start();
    world_.time().after(between(random(), 5, 600) * millisecond, [this, &node] { supervise(node); });
  }

  // -- checks ---

  void check() {
    for (auto& node : world_.nodes()) {
      const auto* env = node.environment();
      if (env == nullptr) continue;
      const auto cluster = node.life()->service()->cluster;
      if (members_.emplace(cluster, env->self).second) entered(node, cluster, env->self);
      if (!node.ready()) continue;
      if (!served_) began_serving(node, cluster);
      if (cluster != *served_) world_.fail("one_cluster", node.name() + " serves a second cluster");
    }
  }

  void entered(node_place& node, const cluster_id& cluster, node_id id) {
    if (id == node_id{1}) {
      world_.say(joined("node ", node.on().address(), " founds cluster ", to_string(cluster)));
      if (served_)
        world_.fail("one_cluster", joined("node ", node.on().address(), " founds a second cluster"));
    }
    // The steps of forming take milliseconds, which faults at random times would seldom hit.
    if (chance(random(), 35))
      world_.time().after(between(random(), 0, 300) * millisecond, [this] { strike(); });
  }

  void began_serving(const node_place& node, const cluster_id& cluster) {
    served_ = cluster;
    const auto routes = node.environment()->routes->load();
    if (has_list()
        && (routes->nodes.size() < static_cast<size_t>(what_.founders) || routes->voters.size() < 3))
      world_.fail("formed_before_serving", joined(node.name(), " serves with ", routes->nodes.size(),
                                                  " nodes and ", routes->voters.size(), " voters"));
  }

  // All nodes serve, and every voter is one of them.
  [[nodiscard]] bool is_whole() {
    std::set<node_id> present;
    for (auto& node : world_.nodes()) {
      if (!node.ready()) return false;
      present.insert(node.environment()->self);
    }
    return std::ranges::all_of(world_.nodes(), [&](const node_place& node) {
      const auto routes = node.environment()->routes->load();
      return routes->voters.size() >= 3
             && std::ranges::all_of(routes->voters, [&](node_id voter) { return present.contains(voter); });
    });
  }

  // -- faults ---

  void strike_later() {
    world_.time().after(between(random(), 100, 2500) * millisecond, [this] {
      strike();
      if (!calm_) strike_later();
    });
  }

  void strike() {
    if (calm_) return;
    auto& node = any_place();
    const auto kind = random().below(4);
    if (kind == 0) return cut(node, any_place());
    if (kind == 1 || !may_wipe(node)) return kill(node, chance(random(), 30));
    if (!served_) early_losses_ += node.id() == node_id{1} || &node == &place(0) ? 2 : 1;
    wipe(node);
  }

  // A cluster that serves survives the loss of one disk at a time. Without a list, the first node cannot join again.
  [[nodiscard]] bool may_wipe(const node_place& node) {
    if (!has_list() && &node == &place(0)) return false;
    if (!served_) return true;
    if (!is_whole() || world_.now() < next_wipe_) return false;
    next_wipe_ = world_.now() + 3 * second; // is_whole() does not see the end of a change of voters
    return true;
  }

  void wipe(node_place& node) {
    count("wipe", node.name() + " loses its data directory");
    node.wipe();
  }

  void kill(node_place& node, bool power) {
    count(power ? "power" : "kill", node.name() + (power ? " loses power" : " is killed"));
    node.kill(power);
    node.power_on();
  }

  void cut(node_place& one, node_place& other) {
    if (&one == &other) return;
    count("cut_link", "the link between " + one.name() + " and " + other.name() + " is cut");
    const auto until = world_.now() + between(random(), 100, 4000) * millisecond;
    world_.net().block(one.on().address(), other.on().address(), until);
    world_.net().block(other.on().address(), one.on().address(), until);
  }

  void count(const std::string& kind, std::string line) {
    ++faults_[kind];
    world_.say_fault(std::move(line));
  }

  // -- after the faults ---

  [[nodiscard]] bool becomes_whole() {
    return world_.run_while_not([this] { return is_whole(); }, world_.now() + forming_max);
  }

  void expect_whole(const std::string& when) {
    if (!becomes_whole())
      world_.fail("forming_ends",
                  joined(forming_max / second, " seconds ", when, " the cluster is not whole"));
  }

  void calm() {
    calm_ = true;
    world_.say_fault("calm: all faults are over");
    world_.net().unblock_all();
    // The founder, or most voters, were lost before a client was served: the manual says to empty all nodes.
    if (early_losses_ >= 2 && !becomes_whole() && !world_.failed()) {
      served_.reset();
      for (auto& node : world_.nodes())
        wipe(node);
    }
    expect_whole("after the last fault");
  }

  void change_addresses() {
    count("new_addresses", "all nodes are killed, and come back at other peer addresses");
    for (auto& node : world_.nodes()) {
      node.kill(false);
      node.configure(with_peer_port(node.settings(), 28881));
    }
    expect_whole("after all addresses changed");
  }

  // With a list, all founders but one are wiped, and that one stays down. Without, the first node is wiped while the
  // others run. Nothing serves then; check() sees to it that nothing is founded.
  void wipe_founders() {
    const auto founders = static_cast<size_t>(what_.founders);
    const auto survivor = has_list() ? 1 + random().below(founders - 1) : founders;
    const auto end = world_.now() + 6 * second;
    for (size_t i = 0; i < world_.nodes().size(); ++i) {
      if (i < founders && i != survivor) {
        wipe(place(i));
      } else if (has_list()) {
        kill(place(i), false);
        place(i).hold_until(end);
      }
    }
    world_.run_until(end);
  }

  outcome summarize() {
    auto out = outcome_of(world_, what_.name);
    out.faults = faults_;
    out.settings = knobs_.drawn();
    return out;
  }

  const scenario& what_;
  knobs knobs_;
  world world_;
  std::set<std::pair<cluster_id, node_id>> members_; // all that were ever seen
  std::optional<cluster_id> served_;
  int early_losses_ = 0; // disks wiped before it served; the founder's counts twice
  world_time next_wipe_ = 0;
  bool calm_ = false;
  std::map<std::string, uint64_t> faults_;
};

} // namespace

outcome run_forming(const scenario& what, uint64_t seed) { return forming_run{what, seed}.go(); }

} // namespace pessoa::sim
