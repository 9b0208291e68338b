#include "simulations/run/loss_run.hpp"

#include "actors/archive/bucket_command.hpp"
#include "actors/archive/bucket_status.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/type_ids.hpp"
#include "schema/base/joined.hpp"
#include "simulations/run/bucket_run.hpp"
#include "simulations/run/operator_actions.hpp"
#include "simulations/run/targets.hpp"
#include "simulations/workload/surviving_reader.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <functional>

namespace pessoa::sim {

namespace {

class loss_run : bucket_run {
public:
  loss_run(const scenario& what, uint64_t seed) : bucket_run(what, seed) {}

  outcome go() {
    set_up();
    if (!world_.failed()) lose_records();
    if (!world_.failed()) go_on();
    if (!world_.failed()) read_everything();
    if (!world_.failed() && survivor_) check_survivor();
    return summarize();
  }

private:
  void set_up() {
    std::map<std::string, std::string> config;
    if (what_.loss == loss_kind::unsynced_writes) config = {{"flush.messages", "5000"}, {"flush.ms", "5000"}};
    start_cluster(what_.loss == loss_kind::unclean_election ? 2 : 3, config);
    begin_clients();
    // Older disks use epochs again, so clients must not outlive them.
    if (what_.loss != loss_kind::older_disks)
      survivor_ =
          std::make_unique<surviving_reader>(make_client("survivor"), client::topic_partition{topic, 0}, id_);
  }

  void ask_controller(const controller_request& request) {
    auto& node = any_node();
    if (takes_requests(node) && &node != deposed_) send_to_controller(node, request);
  }

  // In these seeds the newest object of the first partition lies below the log start, so that only its higher epoch shows that it
  // is of the lost history. Independent draws would lead there in about one seed of a hundred.
  [[nodiscard]] bool meets_higher_epoch() const {
    return what_.loss == loss_kind::older_disks && world_.seed() % 4 == 0;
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
    if (meets_higher_epoch()) {
      upload_in_a_higher_epoch();
    } else if (chance(random(), 40)) { // epochs that the copies will not reach at once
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

  void upload_in_a_higher_epoch() {
    const auto leader = resolve(world_, {target::kind::leader, 0, topic});
    if (!leader || !leader->front()->ready()) return;
    auto routes = leader->front()->environment()->routes->load();
    const auto* route = routes->find_partition(key_of(0));
    if (route == nullptr) return;
    const auto epoch = route->epoch;
    routes.reset(); // they must not outlive their process
    strike(fault_action::kill, target_of(*leader->front()));
    wait_for_newest_object([epoch](const auto& newest) { return newest.writer_epoch > epoch; });
  }

  // Of the first partition. The run also goes on if it waits in vain.
  void wait_for_newest_object(const std::function<bool(const protocol::object_header&)>& is_wanted) {
    for (const auto deadline = world_.now() + 15 * second; !world_.failed() && world_.now() < deadline;) {
      const auto all = archived_partitions(world_.bucket());
      if (const auto found = all.find(key_of(0));
          found != all.end() && is_wanted(found->second.rbegin()->second.header))
        return;
      world_.run_until(world_.now() + 250 * millisecond);
    }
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
    if (meets_higher_epoch()) // only records that the log has can be deleted
      wait_for_newest_object([this](const auto& newest) {
        return newest.end <= bucket_.newest_leader(key_of(0)).high_watermark;
      });
    // The next leaders cannot tell by its epoch which history an object has.
    if (what_.loss == loss_kind::older_disks && chance(random(), 50) && !meets_higher_epoch())
      strike(fault_action::kill, {});
    if (chance(random(), 30) || meets_higher_epoch()) remove_up_to_the_newest_objects();
    world_.net().unblock_all();
    deposed_ = nullptr;
    if (what_.loss == loss_kind::older_disks) claim();
    run_a_while(3);
    calm();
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

  std::unique_ptr<surviving_reader> survivor_;
};

} // namespace

outcome run_loss(const scenario& what, uint64_t seed) { return loss_run{what, seed}.go(); }

} // namespace pessoa::sim
