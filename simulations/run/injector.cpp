#include "simulations/run/injector.hpp"

#include "schema/base/joined.hpp"
#include "simulations/run/targets.hpp"

#include <algorithm>

namespace pessoa::sim {

result<void> injector::apply(const fault& what) {
  PESSOA_TRY(auto struck, resolve(world_, what.who));
  PESSOA_TRY(auto ends, resolve(world_, what.to));
  if (is_between_nodes(what.action) && struck.size() == 1 && struck == ends)
    return error{ec::not_found, "both ends of the link are " + struck.front()->name()};
  const bool of_site = what.who.is == target::kind::site;
  // The nodes of a site still reach each other.
  if (of_site && struck != ends)
    std::erase_if(ends, [&](auto* end) { return std::ranges::count(struck, end) > 0; });
  if (of_site && is_between_nodes(what.action) && ends.empty())
    return error{ec::not_found, "both ends of the link are at " + to_string(what.who)};
  if (of_site) applied_.push_back({world_.now() - began_, what});
  for (auto* node : struck) {
    switch (what.action) {
    case fault_action::kill:
    case fault_action::stop:
    case fault_action::power:
      end_process(what, *node);
      break;
    case fault_action::pause:
      pause(what, *node);
      break;
    case fault_action::cut_off:
    case fault_action::cut_link:
    case fault_action::slow_link: {
      auto others = ends;
      std::erase(others, node);
      if (!others.empty()) impair_links(what, *node, others);
      break;
    }
    case fault_action::slow_disk:
    case fault_action::hung_disk:
    case fault_action::full_disk:
      impair_disk(what, *node);
      break;
    case fault_action::bucket_down:
      if (node->settings().bucket.empty()) return error{ec::not_found, "the cluster has no bucket"};
      cut_off_bucket(what, *node);
      break;
    }
  }
  return {};
}

void injector::end_process(const fault& what, node_place& node) {
  const bool stops = what.action == fault_action::stop, power = what.action == fault_action::power;
  report(what, node,
         power                    ? "loses power"
         : node.life() == nullptr ? "is down already"
         : stops                  ? "is told to stop"
                                  : "is killed");
  ends_.erase({fault_action::pause, &node, nullptr});
  if (stops)
    node.stop();
  else
    node.kill(power);
  if (scripted_) node.hold_until(std::max(node.held_until(), world_.now() + what.span));
  auto revive = [this, &node, stops] {
    if (!stops) node.power_on();
    if (scripted_) node.start();
  };
  if (what.span == 0) return revive();
  heal_later(what, node, "", revive); // the node reports its start
}

void injector::pause(const fault& what, node_place& node) {
  if (node.life() == nullptr) return report(what, node, "is down, and cannot be paused");
  report(what, node, "is paused");
  node.life()->pause_until(heal_later(what, node, node.name() + " resumes", nullptr));
}

void injector::impair_links(const fault& what, node_place& node, const nodes& others) {
  const bool slow = what.action == fault_action::slow_link;
  auto* other = others.size() == 1 && what.action != fault_action::cut_off ? others.front() : nullptr;
  const auto several = what.to.is == target::kind::site ? to_string(what.to) : "the other nodes";
  const auto peer = other != nullptr ? other->name() : several;
  auto direction = what.one_way ? " (one way)" : "";
  std::string healed;
  if (what.action == fault_action::cut_off) {
    report(what, node, "is cut off");
    healed = " is reconnected";
  } else if (slow) {
    report(what, node,
           joined("reaches ", peer, " with a delay of ", what.delay / millisecond, " ms", direction), other);
    healed = " reaches " + peer + " without delay again";
  } else {
    report(what, node, joined("is cut off from ", peer, direction), other);
    healed = " is reconnected to " + peer;
  }
  auto until = heal_later(what, node, node.name() + healed, nullptr, other);
  auto impair = [&](const node_place& from, const node_place& to) {
    if (slow) return world_.net().slow(from.on().address(), to.on().address(), what.delay, until);
    world_.net().block(from.on().address(), to.on().address(), until);
  };
  for (auto* end : others) {
    impair(node, *end);
    if (!what.one_way) impair(*end, node);
  }
}

void injector::impair_disk(const fault& what, node_place& node) {
  auto healed = node.name() + " has a working disk again";
  auto speed = node.speed();
  if (what.action == fault_action::full_disk) {
    report(what, node, joined("has a full disk: ", what.free_bytes, " bytes are free"));
    node.disk().set_capacity(node.disk().bytes_used() + what.free_bytes);
    heal_later(what, node, node.name() + " has disk space again",
               [&node] { node.disk().set_capacity(sim_disk_options{}.capacity_bytes); });
  } else if (what.action == fault_action::hung_disk) {
    report(what, node, "has a hung disk");
    speed.stuck_until = heal_later(what, node, healed, nullptr);
  } else {
    report(what, node, joined("has a slow disk: ", what.delay / millisecond, " ms an operation"));
    speed.work_mean = what.delay;
    heal_later(what, node, healed, [&node] {
      auto normal = node.speed();
      normal.work_mean = io_speed{}.work_mean;
      node.set_speed(normal);
    });
  }
  node.set_speed(speed);
}

void injector::cut_off_bucket(const fault& what, node_place& node) {
  report(what, node, "cannot reach the bucket");
  world_.bucket().cut_off(node.on().address(),
                          heal_later(what, node, node.name() + " reaches the bucket again", nullptr));
}

void injector::report(const fault& what, node_place& node, const std::string& rest, node_place* other) {
  auto role = role_of(world_, node, what.who);
  world_.say_fault(node.name() + (role.empty() ? " " : ", " + role + ", ") + rest);
  if (what.who.is == target::kind::site) return; // one step stands for all its nodes
  auto resolved = what;
  resolved.who = {target::kind::node, node.id().value()};
  if (what.to.is != target::kind::site)
    resolved.to = other != nullptr ? target{target::kind::node, other->id().value()} : target{};
  // A timeline cannot name a node that has not joined.
  if (resolved.who.number > 0 && resolved.to.number >= 0)
    applied_.push_back({world_.now() - began_, resolved});
}

world_time injector::heal_later(const fault& what, const node_place& node, std::string line,
                                std::function<void()> undo, const node_place* other) {
  const std::tuple key{what.action, &node, other};
  const auto own_end = world_.now() + what.span;
  const auto latest = ends_[key] = std::max(ends_[key], own_end);
  world_.time().at(own_end, [this, key, line = std::move(line), undo = std::move(undo)] {
    auto end = ends_.find(key);
    const bool is_last = end != ends_.end() && end->second == world_.now();
    if (!is_last && (scripted_ || !undo)) return;
    if (end != ends_.end() && !calm_ && !line.empty()) world_.say_fault(line);
    if (is_last) ends_.erase(end);
    if (undo) undo();
  });
  return scripted_ ? latest : own_end;
}

} // namespace pessoa::sim
