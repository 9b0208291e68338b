#include "tools/dev/guardian/injector.hpp"

#include "tools/dev/dev_bucket.hpp"

#include <csignal>

namespace pessoa::dev {

namespace {

// Empty for `all`, which so covers nodes that are added later.
std::set<int> places_of(const fault_target& who, const std::vector<dev_node>& nodes) {
  std::set<int> out;
  if (who.is != fault_target::role::all)
    for (auto& node : nodes)
      out.insert(node.place());
  return out;
}

// False if the node is down.
bool signal_for(fault_kind kind, const dev_node& node) {
  if (kind != fault_kind::stop) return send_signal(node.runs, kind == fault_kind::kill ? SIGKILL : SIGSTOP);
  const bool runs = state_of(node.runs) != process_state::gone;
  ask_to_stop({node});
  return runs;
}

fault_target as_struck(const fault_target& who, const std::vector<dev_node>& nodes) {
  if (who.is == fault_target::role::all || who.is == fault_target::role::site) return who;
  return {fault_target::role::node, nodes.front().id};
}

} // namespace

result<size_t> injector::strike(const resolved_fault& what) {
  if (what.what.kind == fault_kind::bucket_down) PESSOA_CHECK(take_bucket_down(bucket_));
  auto& made = faults_.emplace_back(record{what, clock::now()});
  active_.insert(faults_.size());
  const auto kind = made.what.kind;
  if (kind == fault_kind::drop_ack) {
    made.acks = std::make_shared<ack_rule>();
    made.acks->nodes = places_of(made.what.who, made.nodes);
    made.acks->topic = {made.what.topic, made.topic_id};
    made.acks->count = made.what.count;
  }
  made.hits = -counted_for(made);
  for (auto& node : made.nodes) {
    if (is_link_fault(kind) || kind == fault_kind::bucket_down || (is_signal(kind) && signal_for(kind, node)))
      ++made.hits;
    if (state_of(node.runs) != process_state::gone) made.running.insert(node.id);
    if (ends_process(kind)) due_starts_.erase(node.id);
    if (auto* disk = nodes_.controls_of(node.place()); disk != nullptr && kind == fault_kind::full_disk)
      disk->free_bytes = static_cast<int64_t>(made.what.free_bytes);
  }
  update_traffic();
  update_disks(made);
  return faults_.size();
}

void injector::end(size_t id) {
  if (active_.erase(id) == 0) return;
  auto& over = faults_[id - 1];
  update_traffic();
  update_disks(over);
  if (nodes_under({fault_kind::bucket_down}).empty()) bring_bucket_up(bucket_);
  over.hits += counted_for(over);
  over.ended = clock::now();
  const auto held_down = nodes_under({fault_kind::kill, fault_kind::stop}),
             paused = nodes_under({fault_kind::pause});
  for (auto& node : over.nodes) {
    // A node exits when it cannot store metadata.
    const bool died_of_it = over.what.kind == fault_kind::full_disk && over.running.contains(node.id)
                            && state_of(node.runs) == process_state::gone;
    if ((ends_process(over.what.kind) || died_of_it) && !held_down.contains(node.id))
      due_starts_[node.id] = node.runs;
    if (over.what.kind == fault_kind::pause && !paused.contains(node.id)) send_signal(node.runs, SIGCONT);
  }
}

void injector::expire() {
  for (const size_t id : std::set{active_}) {
    const auto& each = faults_[id - 1];
    if ((each.what.length && clock::now() >= each.began + *each.what.length)
        || (each.acks && each.acks->is_spent()))
      end(id);
  }
}

int64_t injector::counted_for(const record& of) const {
  if (of.acks) return of.acks->dropped;
  uint64_t sum = 0;
  for (auto& node : of.nodes) {
    const auto* disk = nodes_.controls_of(node.place());
    if (disk == nullptr) continue;
    if (of.what.kind == fault_kind::slow_disk) sum += disk->delayed;
    if (of.what.kind == fault_kind::hung_disk) sum += disk->hung;
    if (of.what.kind == fault_kind::full_disk) sum += disk->limited;
  }
  return static_cast<int64_t>(sum);
}

void injector::update_traffic() {
  traffic_rules rules;
  for (const size_t id : active_) {
    const auto& each = faults_[id - 1];
    if (each.acks) rules.acks.push_back(each.acks);
    if (!is_link_fault(each.what.kind)) continue;
    const auto from = places_of(each.what.who, each.nodes), to = places_of(each.what.to, each.other_ends);
    const auto delay =
        each.what.kind == fault_kind::slow_link ? std::optional{each.what.delay} : std::nullopt;
    // Between a site and all others, its own nodes still reach each other.
    const auto spared = to.empty() ? from : from.empty() ? to : std::set<int>{};
    rules.links.push_back({from, to, delay, spared});
    if (!each.what.one_way) rules.links.push_back({to, from, delay, spared});
  }
  nodes_.set_rules(std::move(rules));
}

void injector::update_disks(const record& changed) {
  for (auto& node : changed.nodes) {
    auto* disk = nodes_.controls_of(node.place());
    if (disk == nullptr) continue;
    std::chrono::milliseconds delay{0};
    for (const size_t id : active_)
      if (const auto& each = faults_[id - 1]; each.what.kind == fault_kind::slow_disk
                                              && std::ranges::count(each.nodes, node.id, &dev_node::id) > 0)
        delay = std::max(delay, each.what.delay);
    disk->disk_delay_ms = static_cast<uint32_t>(delay.count());
    disk->disk_hangs = nodes_under({fault_kind::hung_disk}).contains(node.id);
    disk->disk_is_limited = nodes_under({fault_kind::full_disk}).contains(node.id);
  }
}

std::set<int> injector::nodes_under(std::initializer_list<fault_kind> kinds) const {
  std::set<int> out;
  for (const size_t id : active_)
    if (std::ranges::count(kinds, faults_[id - 1].what.kind) > 0)
      for (auto& node : faults_[id - 1].nodes)
        out.insert(node.id);
  return out;
}

program::json injector::describe(size_t id) const {
  const auto& one = faults_[id - 1];
  const auto hits = one.hits + (one.ended ? 0 : counted_for(one));
  program::json out{{"id", id}};
  out.update(keys_of(one.what));
  out["nodes"] = program::json::array();
  for (auto& node : one.nodes)
    out["nodes"].push_back(node.id);
  out.update({{"active", !one.ended}, {"struck", hits > 0}, {"hits", hits}});
  return out;
}

std::vector<fault_step> injector::timeline() const {
  using std::chrono::milliseconds;
  std::vector<fault_step> out;
  for (auto& each : faults_) {
    auto what = each.what;
    what.who = as_struck(what.who, each.nodes);
    what.to = as_struck(what.to, each.other_ends);
    const auto lasted = std::chrono::ceil<milliseconds>(each.ended.value_or(clock::now()) - each.began);
    // A fault that was healed early ends as early again; one that ended by its count does so by itself.
    if (!(each.acks && each.acks->is_spent()) && (!what.length || (each.ended && lasted < *what.length)))
      what.length = lasted;
    out.push_back({std::max(milliseconds{0}, std::chrono::floor<milliseconds>(each.began - began_)), what});
  }
  return out;
}

} // namespace pessoa::dev
