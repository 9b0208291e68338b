#include "simulations/run/worker_loss_run.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "client/worker/record_writer.hpp"
#include "client/worker/topic_access.hpp"
#include "pessoa/streams/topology.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/runtime/worker.hpp"
#include "services/streams/worker/worker.hpp"
#include "simulations/run/knobs.hpp"
#include "simulations/run/operator_actions.hpp"
#include "simulations/run/targets.hpp"
#include "simulations/world/client_process.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace pessoa::sim {

namespace {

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

// Worker A counts keys, and keeps its disk while the cluster goes back. Worker B takes the changelog on, and then A returns.
class changelog_loss final : worker_story {
public:
  changelog_loss(const scenario& what, uint64_t seed) : worker_story(what, seed) {}

  outcome go() {
    start_cluster();
    input_ = create({"events", 1, 3});
    output_ = create({"counts", 1, 3});
    count_on("stream worker A", disk_a_, between(random(), 1, 2));
    kill_all();
    world_.say_fault("the directories of all nodes are copied");
    std::vector<sim_disk::backup> copies;
    for (auto& node : world_.nodes())
      copies.push_back(node.disk().back_up(node.settings().data));
    count_on("stream worker A", disk_a_, between(random(), 1, 2));
    kill_all();
    world_.say_fault("the directories of all nodes go back to their copies");
    ++faults_["older_disks"];
    auto copy = copies.begin();
    for (auto& node : world_.nodes())
      node.disk().restore(node.settings().data, *copy++);
    count_on("stream worker B", disk_b_, between(random(), 1, 4));
    count_on("stream worker A", disk_a_, 2);
    return summarize();
  }

private:
  void kill_all() {
    for (auto& node : world_.nodes())
      kill(node);
  }

  void count_on(const std::string& name, sim_disk& disk, int64_t rounds) {
    // A worker ends if the node that it asks does not know its input yet.
    await("all nodes know the topics", [this] {
      return std::ranges::all_of(world_.nodes(), [this](const node_place& node) {
        return node.ready() && node.environment()->routes->load()->find(output_.id) != nullptr;
      });
    });
    if (world_.failed()) return;
    auto worker = launch(name, [this, name, &disk](client_process& in) -> stepping_client::stepper {
      streams::topology app{"app"};
      app.read<std::string, int64_t>("events").count("counts").updates().write("counts");
      streams::worker_options options{streams::plan::make(app.internals()).value(), {}, in.config()};
      options.given.state_dir = "/state";
      options.given.log = [this, name](const std::string& line) { world_.say(name + ": " + line); };
      const std::shared_ptr<streams::worker> running =
          streams::worker::create(in.core(), disk.env(), std::move(options)).value();
      return [running] { return running->step(); };
    });
    for (int64_t round = 0; round < rounds && !world_.failed(); ++round)
      count_more(*worker);
    worker.reset();
    disk.crash(crash_kind::kill);
  }

  void count_more(const stepping_client& worker) {
    std::vector<client::record> records;
    for (auto left = between(random(), 10, 40); left > 0; --left)
      records.push_back({.key = joined('k', random().below(20)), .value = "1"});
    const auto last = joined("last", ++rounds_);
    records.push_back({.key = last, .value = "1"});
    write(input_, records);
    std::map<std::string, int64_t> expected, totals;
    await("all records are counted", [&] {
      if (const auto& ended = worker.ended())
        world_.fail(state_check, "the worker has ended" + (*ended ? "" : ": " + to_string(ended->error())));
      expected.clear();
      for (const auto& record : read(input_))
        ++expected[record.key.value_or("")];
      for (const auto& record : read(output_))
        totals[record.key.value_or("")] = std::stoll(record.value.value_or("0"));
      return totals[last] > 0 && totals[last] >= expected[last];
    });
    for (const auto& [key, count] : expected)
      if (totals[key] != count)
        world_.fail(state_check,
                    joined("the total of ", key, " is ", totals[key], ", and the input has ", count));
  }

  sim_disk disk_a_{world_.random().disk}, disk_b_{world_.random().disk};
  client::known_topic input_, output_;
  int64_t rounds_ = 0;
};

// The numbers from 0 up to an end that the run moves on.
struct number_log {
  int64_t end = 0, committed = 0;
};

class number_source final : public connect::source {
public:
  explicit number_source(number_log& of) : of_(of) {}
  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }

  connect::result<void> open(const connect::source_task& /*task*/,
                             const connect::positions& committed) override {
    of_.committed = next_ = committed.contains("next") ? std::stol(committed.at("next")) : 0;
    return {};
  }

  connect::result<connect::source_batch> read(size_t /*bytes*/, std::chrono::milliseconds /*wait*/) override {
    connect::source_batch batch;
    batch.caught_up = next_ >= of_.end;
    for (; next_ < of_.end; ++next_)
      batch.add({"numbers", {.key = "source", .value = std::to_string(next_)}});
    if (!batch.caught_up) batch.positions["next"] = std::to_string(next_);
    return batch;
  }

  void committed(const connect::position_changes& stored) override {
    of_.committed = std::stol(stored.at("next").value_or("0"));
  }

private:
  number_log& of_;
  int64_t next_ = 0;
};

// The output's follower is away for a while. Then its leader dies, in most seeds before the follower has caught up.
class output_loss final : worker_story {
public:
  output_loss(const scenario& what, uint64_t seed) : worker_story(what, seed) {}

  outcome go() {
    start_cluster();
    output_ = create({"numbers", 1, 2, {{"min.insync.replicas", "1"}}});
    start_worker();
    send_more();
    await_commit();
    if (!world_.failed()) change_leader();
    if (!world_.failed()) go_on();
    if (!world_.failed()) judge();
    return summarize();
  }

private:
  struct hosted final : connect::call_queue {
    hosted(client_process& in, const connect::worker_options& options) : worker(in.core(), *this, options) {}
    void post(std::function<void()> call) override { call(); }
    connect::worker worker;
  };

  void start_worker() {
    worker_ = launch("connect worker", [this](client_process& in) -> stepping_client::stepper {
      const auto of = std::make_shared<connect::definition>(
          connect::definition{.name = "numbers", .type = "source numbers", .make_source = [this] {
                                return std::make_unique<number_source>(log_);
                              }});
      connect::worker_options options{
          of, in.config(), [this](const std::string& line) { world_.say("connect worker: " + line); }};
      options.backoff.max = std::chrono::seconds{2};
      return [this, running = std::make_shared<hosted>(in, options)] {
        auto ended = running->worker.step();
        is_blocked_ = running->worker.current_metrics().blocked_tasks > 0;
        return ended;
      };
    });
  }

  void send_more() { log_.end += between(random(), 1, 30); }
  void await_commit() {
    await("the source has committed or is blocked",
          [this] { return is_blocked_ || log_.committed == log_.end; });
  }

  // The number of in-sync replicas, as this node knows it; 0 unless it leads the output.
  [[nodiscard]] size_t in_sync_at(const node_place& node) const {
    const auto routes = node.ready() ? node.environment()->routes->load() : nullptr;
    const auto* route = routes ? routes->find_partition({output_.id, partition_id{0}}) : nullptr;
    return route != nullptr && route->local != nullptr ? route->isr.size() : 0;
  }

  void change_leader() {
    const auto leaders = resolve(world_, {target::kind::leader, 0, "numbers"});
    const auto followers = resolve(world_, {target::kind::follower, 0, "numbers"});
    if (!leaders || !followers) return world_.fail("peace_is_served", "the output lacks a replica");
    auto &leader = *leaders->front(), &follower = *followers->front();
    // Sometimes in the middle of a transaction.
    send_more();
    pass(0, 250 * millisecond);
    follower.hold_until(INT64_MAX);
    kill(follower);
    if (chance(random(), 70)) send_more();
    await_commit();
    await("the leader is alone", [&] { return in_sync_at(leader) == 1; });
    if (chance(random(), 25)) {
      follower.hold_until(0);
      await("the follower is in sync", [&] { return in_sync_at(leader) == 2; });
    }
    if (chance(random(), 50)) worker_.reset();
    leader.hold_until(INT64_MAX);
    kill(leader);
    follower.hold_until(0);
    const auto operator_acts = world_.now() + 5 * second;
    await("the follower leads", [&] {
      if (world_.now() > operator_acts && takes_requests(follower))
        send_to_controller(follower, elect_leader_request{"numbers", partition_id{0}, true});
      return in_sync_at(follower) > 0;
    });
    if (chance(random(), 50)) leader.hold_until(0);
  }

  void go_on() {
    // Another producer's records take the offsets of the lost ones.
    if (chance(random(), 50))
      write(output_, std::vector<client::record>(100, {.key = "other", .value = "0"}));
    if (chance(random(), 70)) send_more();
    if (!worker_) start_worker();
    world_.run_until(world_.now() + 30 * second);
    await_commit();
  }

  void judge() {
    std::set<int64_t> present;
    for (const auto& record : read(output_))
      if (record.key == "source") present.insert(std::stoll(record.value.value_or("")));
    acknowledged_ += present.size();
    int64_t missing = 0;
    while (present.contains(missing))
      ++missing;
    const bool has_loss = missing < log_.committed;
    if (has_loss) ++faults_["unclean_election"];
    if (has_loss && !is_blocked_)
      world_.fail(output_check, joined("the source goes on, although its output lacks entry ", missing));
    if (!has_loss && is_blocked_)
      world_.fail(output_check, "the source is blocked, although nothing is lost");
  }

  number_log log_;
  bool is_blocked_ = false;
  client::known_topic output_;
  std::unique_ptr<stepping_client> worker_;
};

} // namespace

outcome run_worker_loss(const scenario& what, uint64_t seed) {
  if (what.loss == loss_kind::changelog) return changelog_loss{what, seed}.go();
  return output_loss{what, seed}.go();
}

} // namespace pessoa::sim
