#include "simulations/run/loss_run.hpp"

#include "actors/archive/bucket_command.hpp"
#include "actors/archive/bucket_status.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/type_ids.hpp"
#include "schema/base/joined.hpp"
#include "simulations/check/bucket_checks.hpp"
#include "simulations/check/progress.hpp"
#include "simulations/run/injector.hpp"
#include "simulations/run/knobs.hpp"
#include "simulations/run/operator_actions.hpp"
#include "simulations/run/targets.hpp"
#include "simulations/workload/administrator.hpp"
#include "simulations/workload/reader.hpp"
#include "simulations/workload/surviving_reader.hpp"
#include "simulations/workload/writer.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::sim {

namespace {

class loss_run {
public:
  loss_run(const scenario& what, uint64_t seed) : what_(what), knobs_(what, seed), world_(seed) {}
  ~loss_run() { end_clients(); }
  loss_run(const loss_run&) = delete;
  loss_run& operator=(const loss_run&) = delete;

  outcome go() {
    set_up();
    if (!world_.failed()) lose_records();
    if (!world_.failed()) go_on();
    if (!world_.failed()) read_everything();
    if (!world_.failed() && survivor_) check_survivor();
    return summarize();
  }

private:
  static constexpr const char* topic = "t1";
  static constexpr world_time wait_max = 150 * second;

  random_source& random() { return world_.random().faults; }
  node_place& any_node() {
    return *std::next(world_.nodes().begin(), static_cast<ptrdiff_t>(random().below(world_.nodes().size())));
  }
  [[nodiscard]] partition_key key_of(int32_t partition) const { return {id_, partition_id{partition}}; }
  // Up to an eighth of the scenario's time.
  void run_a_while(int64_t eighths = 1) {
    world_.run_until(world_.now()
                     + between(random(), 300 * millisecond, eighths * what_.seconds * second / 8));
  }
  void await(const std::string& what, const std::function<bool()>& done) {
    const auto deadline = world_.now() + wait_max;
    while (!world_.failed() && !done() && world_.now() < deadline)
      world_.run_until(world_.now() + 50 * millisecond);
    if (!world_.failed() && !done()) world_.fail("the_cluster_heals", "in vain the run waits until " + what);
  }
  void strike(fault_action action, const target& who, world_time span = 0) {
    ++faults_[std::string{to_string(action)}];
    injector_.apply({action, who, span}).value();
  }

  // -- nodes ---

  void set_up() {
    for (int32_t i = 1; i <= what_.nodes; ++i) {
      auto& machine = world_.add_machine(joined("10.0.0.", i));
      world_.add_node(machine, knobs_.of_node(machine.address(), i == 1 ? "" : "10.0.0.1"),
                      sim_disk_options::draw(world_.random().disk));
    }
    supervise();
    await_uploads_allowed();
    await("all nodes vote",
          [this] { return world_.nodes().front().environment()->routes->load()->voters.size() == 3; });
    create_topic();
    auto& bucket = world_.bucket();
    bucket.struck = [this](const char* kind) { ++faults_[kind]; };
    bucket.faults().late_percent = static_cast<uint32_t>(4 * random().below(3));
    bucket.faults().error_percent = static_cast<uint32_t>(4 * random().below(3));
    begin_clients();
    // Older disks use epochs again, so clients must not outlive them.
    if (what_.loss != loss_kind::older_disks)
      survivor_ =
          std::make_unique<surviving_reader>(make_client("survivor"), client::topic_partition{topic, 0}, id_);
  }

  void supervise() {
    for (auto& node : world_.nodes())
      node.start();
    world_.time().after(100 * millisecond, [this] { supervise(); });
  }

  // Then the bucket has a catalog of the nodes' present lives.
  void await_uploads_allowed() {
    await("all nodes may upload", [this] {
      return std::ranges::all_of(world_.nodes(), [](const node_place& node) {
        return node.ready() && node.environment()->bucket->access().may_upload;
      });
    });
  }

  void ask_controller(const controller_request& request) {
    auto& node = any_node();
    if (takes_requests(node) && &node != deposed_) send_to_controller(node, request);
  }

  // -- clients ---

  std::unique_ptr<client_process> make_client(const std::string& role) {
    std::string bootstrap;
    for (const auto& node : world_.nodes())
      if (&node != deposed_) bootstrap += joined(bootstrap.empty() ? "" : ",", node.on().address(), ":18880");
    const auto name = joined(role, ++clients_);
    auto& on = world_.add_machine(joined("10.0.1.", clients_));
    return std::make_unique<client_process>(world_, on, name, knobs_.of_client(name, bootstrap));
  }
  client_process& add_client(const std::string& role) { return *processes_.emplace_back(make_client(role)); }

  void create_topic() {
    client::new_topic wanted{topic, what_.partitions, what_.loss == loss_kind::unclean_election ? 2 : 3,
                             knobs_.of_topic(topic, false)};
    wanted.config["min.insync.replicas"] = "1";
    if (what_.loss == loss_kind::unsynced_writes)
      wanted.config["flush.messages"] = wanted.config["flush.ms"] = "5000";
    auto& in = add_client("admin");
    in.connect([&in, wanted] { in.run(client::create_topic(*in.core(), wanted).ignoreResult()); });
    await("the topic is there", [this] {
      const auto routes = world_.nodes().front().environment()->routes->load();
      const auto* found = routes->find(std::string_view{topic});
      if (found != nullptr) id_ = found->id;
      return found != nullptr;
    });
  }

  void begin_clients() {
    auto& writes = add_client("writer");
    writer_ = std::make_unique<writer>(writes, history_, writes.name(), writer_options{{topic}, {}});
    writes.connect([this] { writer_->start(); });
    if (chance(random(), 25)) return;
    administrator_options options;
    options.kept = {topic};
    options.partitions = what_.partitions;
    options.adds_partitions = false;
    options.fixed_settings = {""};
    options.removes = true;
    options.remove_mean = (200 * millisecond) << random().below(4);
    options.empties_until = chance(random(), 60) ? INT64_MAX : 0;
    auto& removes = add_client("administrator");
    administrator_ = std::make_unique<administrator>(removes, history_, std::move(options));
    removes.connect([this] { administrator_->start(); });
  }

  void end_clients() {
    for (const auto& process : processes_)
      process->end();
    reader_.reset();
    writer_.reset();
    administrator_.reset();
    processes_.clear();
  }

  // -- the loss ---

  void lose_records() {
    run_a_while(2);
    ++faults_[std::string{loss_kinds[static_cast<size_t>(*what_.loss)]}];
    if (what_.loss == loss_kind::older_disks) return return_to_older_disks();
    if (what_.loss == loss_kind::unclean_election) return elect_a_stale_replica();
    run_a_while(2);
    end_clients();
    strike(fault_action::power, {});
  }

  void return_to_older_disks() {
    strike(fault_action::kill, {});
    world_.say_fault("the directories of all nodes are copied");
    std::vector<sim_disk::backup> copies;
    for (auto& node : world_.nodes())
      copies.push_back(node.disk().back_up(node.settings().data));
    await_uploads_allowed();
    run_a_while(2);
    if (chance(random(), 40)) { // epochs that the copies will not reach at once
      strike(fault_action::kill, target_of(any_node()));
      run_a_while();
    }
    end_clients();
    strike(fault_action::kill, {});
    world_.say_fault("the directories of all nodes go back to their copies");
    auto copy = copies.begin();
    for (auto& node : world_.nodes())
      node.disk().restore(node.settings().data, *copy++);
    bucket_.disks_went_back();
  }

  // The second replica of the first partition is away for a while, and then the only one that can be elected.
  void elect_a_stale_replica() {
    const auto leader = resolve(world_, {target::kind::leader, 0, topic});
    const auto follower = resolve(world_, {target::kind::follower, 0, topic});
    if (!leader || !follower) return world_.fail("peace_is_served", "the first partition lacks a replica");
    auto& stale = *follower->front();
    stale.hold_until(INT64_MAX);
    strike(fault_action::kill, target_of(stale));
    run_a_while(2);
    // Its last records may still wait for their upload when it is deposed.
    if (chance(random(), 50))
      strike(fault_action::bucket_down, target_of(*leader->front()), between(random(), 3, 12) * second);
    world_.run_until(world_.now() + second);
    end_clients();
    deposed_ = leader->front();
    for (const auto& other : world_.nodes())
      if (&other != deposed_) {
        world_.net().block(other.on().address(), deposed_->on().address(), world_.now() + 2 * wait_max);
        world_.net().block(deposed_->on().address(), other.on().address(), world_.now() + 2 * wait_max);
      }
    world_.say_fault(deposed_->name() + " is cut off, and " + stale.name() + " returns");
    stale.hold_until(0);
  }

  // -- the second history ---

  [[nodiscard]] bool is_led(int32_t partition) {
    const auto* leader = bucket_.newest_leader(key_of(partition)).node;
    if (leader == nullptr || leader == deposed_ || !leader->ready()) return false;
    const auto routes = leader->environment()->routes->load();
    const auto* route = routes->find_partition(key_of(partition));
    return route != nullptr && route->local != nullptr;
  }

  void await_leaders() {
    const auto operator_acts = world_.now() + 3 * second;
    await("all partitions have leaders", [&] {
      bool all = true;
      for (int32_t i = 0; i < what_.partitions; ++i) {
        if (is_led(i)) continue;
        all = false;
        if (world_.now() > operator_acts) ask_controller(elect_leader_request{topic, partition_id{i}, true});
      }
      return all;
    });
  }

  void go_on() {
    if (survivor_) survivor_->pause();
    // Meanwhile the new history may pass the end of the lost one.
    const auto outage = chance(random(), 60) ? between(random(), 1, 12) * second : 0;
    for (auto& node : world_.nodes())
      if (outage > 0 && &node != deposed_) strike(fault_action::bucket_down, target_of(node), outage);
    await_leaders();
    history_.begin_anew([this](const place& at) {
      const auto leader = bucket_.newest_leader(key_of(at.partition));
      return std::max(leader.begin, leader.high_watermark).value();
    });
    begin_clients();
    run_a_while(3);
    // The next leaders cannot tell by its epoch which history an object has.
    if (what_.loss == loss_kind::older_disks && chance(random(), 50)) strike(fault_action::kill, {});
    if (chance(random(), 30)) remove_up_to_the_newest_objects();
    world_.net().unblock_all();
    deposed_ = nullptr;
    if (what_.loss == loss_kind::older_disks) claim();
    run_a_while(3);
    world_.say_fault("calm: all faults are over");
    injector_.calm();
    world_.bucket().calm();
    writer_->stop();
    if (administrator_) administrator_->stop();
    await("all requests are answered",
          [this] { return writer_->open() == 0 && (!administrator_ || administrator_->open() == 0); });
    if (!world_.failed()) bucket_.await_rest();
  }

  // Such an object fits without a comparison, whichever history it has.
  void remove_up_to_the_newest_objects() {
    std::map<int32_t, int64_t> ends;
    for (const auto& [key, objects] : archived_partitions(world_.bucket())) {
      const auto end = ends[key.index.value()] = objects.rbegin()->second.header.end.value();
      history_.removed({topic, key.index.value()}, end);
    }
    auto& in = add_client("remover");
    in.connect([&in, ends] {
      for (const auto& [partition, end] : ends)
        in.run(client::delete_records(*in.core(), {topic, partition}, end).ignoreResult());
    });
    run_a_while(2);
  }

  void claim() {
    world_.say("an operator claims the bucket");
    bucket_.claimed();
    claim_until_permitted();
  }

  // A late catalog of the lost history may come at any time.
  void claim_until_permitted() {
    const auto is_shared = [](const node_place& node) {
      const auto status = node.ready() ? node.environment()->bucket->status() : nullptr;
      return status != nullptr && !status->foreign_catalogs.empty();
    };
    if (auto& node = any_node(); takes_requests(node) && std::ranges::any_of(world_.nodes(), is_shared)) {
      auto command = std::make_shared<actors::bucket_command>();
      command->what = actors::bucket_command::action::claim;
      command->reply = actors::make_responder<actors::bucket_outcome>([](const auto&) {});
      node.life()->loop().enter([&] { caf::anon_send(node.life()->service()->bucket, std::move(command)); });
    }
    world_.time().after(second, [this] { claim_until_permitted(); });
  }

  void read_everything() {
    auto& in = add_client("reader");
    reader_ = std::make_unique<reader>(in, history_, reader_options{{topic}});
    in.connect([this] { reader_->read_everything([this] { has_read_ = true; }); });
    if (!world_.run_while_not([this] { return has_read_; }, world_.now() + wait_max))
      world_.fail("calm_is_served", "the topic could not be read to its end");
  }

  void check_survivor() {
    survivor_->resume();
    world_.run_until(world_.now() + 3 * second);
    for (const auto deadline = world_.now() + wait_max;
         !world_.failed() && survivor_->first_missed() && world_.now() < deadline;)
      world_.run_until(world_.now() + second);
    if (const auto missed = survivor_->first_missed())
      world_.fail("readers_notice_truncation",
                  joined("a reader from before the loss has skipped the record at offset ", *missed));
  }

  outcome summarize() {
    auto out = outcome_of(world_, what_.name);
    out.faults = faults_;
    out.acknowledged = history_.acknowledged_count();
    out.read = history_.read_count();
    out.settings = knobs_.drawn();
    return out;
  }

  const scenario& what_;
  knobs knobs_;
  world world_;
  history history_{world_};
  progress_check progress_{world_};
  injector injector_{world_, false};
  bucket_checks bucket_{world_, [](const topic_id&) { return true; },
                        [](const partition_key&) { return false; }};
  topic_id id_;
  const node_place* deposed_ = nullptr; // cut off from the others, with the lost history
  std::vector<std::unique_ptr<client_process>> processes_;
  std::unique_ptr<writer> writer_;
  std::unique_ptr<administrator> administrator_;
  std::unique_ptr<reader> reader_;
  std::unique_ptr<surviving_reader> survivor_;
  int clients_ = 0; // so far
  bool has_read_ = false;
  std::map<std::string, uint64_t> faults_;
};

} // namespace

outcome run_loss(const scenario& what, uint64_t seed) { return loss_run{what, seed}.go(); }

} // namespace pessoa::sim
