// The common steps of the runs in worker_loss_run.hpp.
#pragma once

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "client/worker/record_writer.hpp"
#include "client/worker/topic_access.hpp"
#include "schema/base/joined.hpp"
#include "simulations/run/knobs.hpp"
#include "simulations/run/operator_actions.hpp"
#include "simulations/run/run.hpp"
#include "simulations/run/targets.hpp"
#include "simulations/world/client_process.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

// A client process that takes steps until it has an outcome. Its destruction kills it.
class stepping_client {
public:
  using stepper = std::function<std::optional<client::result<void>>()>;
  using launcher = std::function<stepper(client_process&)>;

  stepping_client(world& of, machine& on, const std::string& name,
                  const std::map<std::string, std::string>& settings, const launcher& launch)
      : process_(of, on, name, settings) {
    process_.connect([this, launch] {
      stepper_ = launch(process_);
      step();
    });
  }
  stepping_client(const stepping_client&) = delete;
  stepping_client& operator=(const stepping_client&) = delete;
  ~stepping_client() {
    process_.end();
    process_.loop().enter([this] { stepper_ = nullptr; });
  }

  [[nodiscard]] const std::optional<client::result<void>>& ended() const { return ended_; }

private:
  void step() {
    ended_ = stepper_();
    if (!ended_) process_.after(10 * millisecond, [this] { step(); });
  }

  client_process process_;
  stepper stepper_;
  std::optional<client::result<void>> ended_;
};

// Three nodes, and the means to write and read topics of one partition.
class worker_story {
public:
  worker_story(const worker_story&) = delete;
  worker_story& operator=(const worker_story&) = delete;

protected:
  static constexpr world_time wait_max = 150 * second;

  worker_story(const scenario& what, uint64_t seed) : what_(what), knobs_(what, seed), world_(seed) {}
  ~worker_story() = default;

  random_source& random() { return world_.random().faults; }
  void pass(world_time least, world_time most) {
    world_.run_until(world_.now() + between(random(), least, most));
  }

  void await(const std::string& what, const std::function<bool()>& done) {
    const auto deadline = world_.now() + wait_max;
    while (!world_.failed() && !done() && world_.now() < deadline)
      world_.run_until(world_.now() + 50 * millisecond);
    if (!world_.failed() && world_.now() >= deadline)
      world_.fail("the_cluster_heals", "in vain the run waits until " + what);
  }

  void start_cluster() {
    for (int32_t i = 1; i <= what_.nodes; ++i) {
      auto& on = world_.add_machine(joined("10.0.0.", i));
      world_.add_node(on, knobs_.of_node(on.address(), i == 1 ? "" : "10.0.0.1"));
    }
    supervise();
    await("all nodes vote", [this] {
      const auto& first = world_.nodes().front();
      return first.ready() && first.environment()->routes->load()->voters.size() == 3;
    });
  }

  void kill(node_place& node) {
    world_.say_fault(node.name() + " is killed");
    ++faults_["kill"];
    node.kill(false);
  }

  std::unique_ptr<stepping_client> launch(const std::string& name, const stepping_client::launcher& start) {
    auto& on = machines_[name];
    if (on == nullptr) on = &world_.add_machine(joined("10.0.1.", machines_.size()));
    auto settings = knobs_.of_client(name, "10.0.0.1:18880,10.0.0.2:18880,10.0.0.3:18880");
    settings["session.timeout.ms"] = "2000";
    return std::make_unique<stepping_client>(world_, *on, name, settings, start);
  }

  client::known_topic create(const client::new_topic& wanted) {
    client::known_topic made;
    perform("topic " + wanted.name + " is created", [&](helper& by) {
      return steps_of(client::ensure_topic(by.cluster, wanted),
                      [&made](const auto& found) { made = found->topic; });
    });
    return made;
  }

  // At least once.
  void write(const client::known_topic& to, const std::vector<client::record>& records) {
    perform("topic " + to.info.name + " is written",
            [&](helper& by) { return steps_of(by.writer.write(to.info.name, records), [](const auto&) {}); });
    acknowledged_ += records.size();
  }

  std::vector<client::record> read(const client::known_topic& from) {
    std::vector<client::record> all;
    const client::record_visitor keep = [&all](const client::received& record) {
      all.push_back(record.to_record());
      return client::result<void>{};
    };
    perform("topic " + from.info.name + " is read", [&](helper& by) {
      all.clear();
      return steps_of(client::read_up_to(by.cluster, from, 0, std::nullopt, keep), [](const auto&) {});
    });
    return all;
  }

  // The follower of a topic with two replicas is away for a while. Then its leader dies, in most seeds before the follower
  // has caught up. Returns whether it has.
  bool change_leader(const client::known_topic& of, const std::function<void()>& send_more,
                     const std::function<void()>& await_commit, std::unique_ptr<stepping_client>& worker) {
    // As this node knows it; 0 unless it leads.
    const auto in_sync_at = [&of](const node_place& node) -> size_t {
      const auto routes = node.ready() ? node.environment()->routes->load() : nullptr;
      const auto* route = routes ? routes->find_partition({of.id, partition_id{0}}) : nullptr;
      return route != nullptr && route->local != nullptr ? route->isr.size() : 0;
    };
    const auto leaders = resolve(world_, {target::kind::leader, 0, of.info.name});
    const auto followers = resolve(world_, {target::kind::follower, 0, of.info.name});
    if (!leaders || !followers) {
      world_.fail("peace_is_served", "topic " + of.info.name + " lacks a replica");
      return false;
    }
    auto &leader = *leaders->front(), &follower = *followers->front();
    // Sometimes in the middle of a transaction.
    send_more();
    pass(0, 250 * millisecond);
    follower.hold_until(INT64_MAX);
    kill(follower);
    if (chance(random(), 70)) send_more();
    await_commit();
    await("the leader is alone", [&] { return in_sync_at(leader) == 1; });
    const bool catches_up = chance(random(), 25);
    if (catches_up) {
      follower.hold_until(0);
      await("the follower is in sync", [&] { return in_sync_at(leader) == 2; });
    }
    if (chance(random(), 50)) worker.reset();
    leader.hold_until(INT64_MAX);
    kill(leader);
    follower.hold_until(0);
    const auto operator_acts = world_.now() + 5 * second;
    await("the follower leads", [&] {
      if (world_.now() > operator_acts && takes_requests(follower))
        send_to_controller(follower, elect_leader_request{of.info.name, partition_id{0}, true});
      return in_sync_at(follower) > 0;
    });
    if (chance(random(), 50)) leader.hold_until(0);
    return catches_up;
  }

  outcome summarize() {
    auto out = outcome_of(world_, what_.name);
    out.faults = faults_;
    out.acknowledged = acknowledged_;
    out.settings = knobs_.drawn();
    return out;
  }

  const scenario& what_;
  knobs knobs_;
  world world_;
  std::map<std::string, uint64_t> faults_;
  uint64_t acknowledged_ = 0;

private:
  struct helper {
    explicit helper(client_process& in) : cluster(in.core(), in.config()), writer(cluster) {}
    client::cluster_access cluster;
    client::record_writer writer;
    stepping_client::stepper work;
  };

  template <class T, class Use>
  static stepping_client::stepper steps_of(client::routine<T> work, Use use) {
    return [work = std::make_shared<client::routine<T>>(std::move(work)),
            use]() -> std::optional<client::result<void>> {
      if (!work->poll()) return std::nullopt;
      const auto done = work->take();
      if (!done) return client::result<void>{done.error()};
      use(done);
      return client::result<void>{};
    };
  }

  // In a new process for each attempt, because no client may outlive a return to older disks.
  void perform(const std::string& what, const std::function<stepping_client::stepper(helper&)>& begin) {
    await(what, [&] {
      const auto attempt = launch("helper", [&begin](client_process& in) -> stepping_client::stepper {
        const auto by = std::make_shared<helper>(in);
        by->work = begin(*by);
        return [by] { return by->work(); };
      });
      world_.run_while_not([&attempt] { return attempt->ended().has_value(); }, world_.now() + wait_max);
      return attempt->ended() && attempt->ended()->ok();
    });
  }

  void supervise() {
    for (auto& node : world_.nodes())
      node.start();
    world_.time().after(100 * millisecond, [this] { supervise(); });
  }

  std::map<std::string, machine*> machines_; // by the name of a process
};

} // namespace pessoa::sim
