#include "simulations/run/restore_run.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "protocol/archive/catalog_format.hpp"
#include "schema/base/joined.hpp"
#include "simulations/run/bucket_run.hpp"
#include "simulations/run/faults.hpp"
#include "simulations/run/targets.hpp"
#include "simulations/workload/archive_restorer.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

class restore_run : bucket_run {
public:
  restore_run(const scenario& what, uint64_t seed) : bucket_run(what, seed) {}

  outcome go() {
    constexpr int16_t replicas[] = {1, 2, 3, 3};
    start_cluster(replicas[random().below(std::size(replicas))], {});
    if (!world_.failed()) work();
    if (!world_.failed() && chance(random(), 50)) come_to_rest();
    if (!world_.failed()) lose_cluster();
    if (!world_.failed()) restore();
    if (!world_.failed()) read_restored();
    auto out = summarize();
    if (bucket_.saw_eviction()) out.features.insert("eviction");
    return out;
  }

private:
  static constexpr world_time read_max = 30 * second;

  void work() {
    archive_ = world_.nodes().front().environment()->routes->load()->archive;
    begin_clients(25);
    const auto end = world_.now() + what_.seconds * second;
    run_a_while();
    constexpr void (restore_run::*incidents[])() = {&restore_run::spoil_uploads, &restore_run::harm_at_rest,
                                                    &restore_run::move_bucket, &restore_run::forget_mounts,
                                                    &restore_run::harm_behind_a_follower};
    while (world_.now() < end && !world_.failed()) {
      (this->*incidents[random().below(std::size(incidents))])();
      run_a_while(3);
      if (chance(random(), 50)) put_all_back();
    }
  }

  // -- objects ---

  // The keys on the path of one partition, the oldest first, with their ends.
  using object_ends = std::vector<std::pair<std::string, offset>>;
  object_ends path_of(const partition_key& key) {
    object_ends out;
    const auto objects = archived_partitions(world_.bucket())[key];
    for (const auto& [number, object] : objects)
      if (is_on_path(objects.rbegin()->second.header, number))
        out.emplace_back(protocol::object_key(archive_, key, number), object.header.end);
    return out;
  }

  partition_key any_partition() {
    return key_of(static_cast<int32_t>(between(random(), 0, what_.partitions - 1)));
  }

  void harm(const std::string& key, bool loses) {
    auto& bucket = world_.bucket();
    if (bucket.harmed().contains(key)) return;
    const auto size = bucket.objects().at(key).size();
    const auto left = chance(random(), 30) ? size - 1 : random().below(size);
    bucket.harm(key, loses ? std::nullopt : std::optional<uint64_t>{left});
    ++faults_[loses ? "object_lost" : "object_cut_short"];
    world_.say_fault(loses ? key + " is lost" : joined(key, " is cut to ", left, " of ", size, " bytes"));
  }

  // One whose records are still on a disk. A lost newest object would be written again, and its key stays taken here.
  void harm_unevicted_object() {
    const auto key = any_partition();
    auto path = path_of(key);
    offset local_start{INT64_MAX};
    for (const auto& node : world_.nodes())
      if (!node.disk().names_in(node.settings().data + "/topics/" + to_string(key)).empty())
        local_start = std::min(local_start, starts_on_disk(node, key).local_start);
    std::erase_if(path, [local_start](const auto& object) { return object.second <= local_start; });
    if (path.empty()) return;
    const auto index = random().below(path.size());
    harm(path[index].first, index + 1 < path.size() && chance(random(), 50));
  }

  void put_all_back() {
    auto& bucket = world_.bucket();
    if (!bucket.harmed().empty()) world_.say_fault("all objects are put back");
    while (!bucket.harmed().empty())
      bucket.put_back(std::string{bucket.harmed().begin()->first});
  }

  // -- incidents ---

  void spoil_uploads() {
    auto& shares = world_.bucket().faults();
    world_.say_fault("new objects are cut short or lost");
    shares.cut_percent = shares.drop_percent = 25;
    run_a_while(2);
    shares.cut_percent = shares.drop_percent = 0;
  }

  void harm_at_rest() {
    harm_unevicted_object();
    run_a_while(3);
  }

  // The others evict meanwhile, so this node may have the last copy.
  void harm_behind_a_follower() {
    auto& away = any_node();
    away.hold_until(INT64_MAX);
    strike(fault_action::kill, target_of(away));
    run_a_while(3);
    harm_unevicted_object();
    world_.run_until(world_.now() + 300 * millisecond);
    away.hold_until(0);
  }

  void move_bucket() {
    for (auto& node : world_.nodes())
      node.hold_until(INT64_MAX);
    strike(chance(random(), 50) ? fault_action::stop : fault_action::kill, {});
    await("all nodes are down", [this] {
      return std::ranges::none_of(world_.nodes(),
                                  [](const node_place& node) { return node.life() != nullptr; });
    });
    const auto address = joined(sim_bucket::address, ++faults_["bucket_moved"]);
    world_.say_fault("the bucket moves to " + address);
    if (chance(random(), 50)) harm_unevicted_object();
    world_.run_until(world_.now() + 300 * millisecond);
    const auto careless_for = chance(random(), 60) ? between(random(), 3, 8) * second : 0;
    if (careless_for > 0) ++faults_["bucket_careless"];
    for (auto& node : world_.nodes()) {
      auto settings = node.settings();
      settings.bucket = address;
      node.configure(std::move(settings));
      if (careless_for > 0) redirect_to_server(world_, node, bucket_server::careless, careless_for);
      node.hold_until(0);
    }
    run_a_while(3);
  }

  void forget_mounts() {
    ++faults_["bucket_unseen"];
    const auto* mounted = &any_node();
    const auto span = between(random(), 3, 8) * second;
    for (auto& node : world_.nodes()) {
      if (&node == mounted || chance(random(), 25)) continue;
      strike(fault_action::kill, target_of(node));
      redirect_to_server(world_, node, bucket_server::empty, span);
    }
    run_a_while(3);
  }

  void come_to_rest() {
    calm();
    if (!world_.failed()) bucket_.await_rest();
    if (!what_.topic.contains("local.retention.ms")) return;
    const auto deadline = world_.now() + wait_max;
    while (!world_.failed() && unevicted() && world_.now() < deadline)
      world_.run_until(world_.now() + 200 * millisecond);
    if (const auto left = unevicted()) world_.fail(restore_promises::resumes, *left);
  }

  std::optional<std::string> unevicted() {
    for (int32_t i = 0; i < what_.partitions; ++i)
      for (const auto& node : world_.nodes()) {
        if (node.disk().names_in(node.settings().data + "/topics/" + to_string(key_of(i))).empty()) continue;
        const auto start = starts_on_disk(node, key_of(i)).local_start;
        if (const auto end = bucket_.newest_leader(key_of(i)).last_stable; start < end)
          return joined(node.name(), " still has the offsets ", start, " to ", end - 1, " of ", topic, "/",
                        i);
      }
    return std::nullopt;
  }

  // -- the restore ---

  void lose_cluster() {
    end_clients();
    ++faults_["all_disks"];
    world_.say_fault("all nodes are lost with their disks");
    for (auto& node : world_.nodes()) {
      node.retire();
      node.wipe();
    }
    world_.bucket().calm();
    await("late requests have arrived", [this] { return world_.bucket().changes_under_way() == 0; });
    bucket_.disks_went_back();
    for (const auto& [key, objects] : archived_partitions(world_.bucket())) {
      const auto& newest = objects.rbegin()->second.header;
      if (newest.start < newest.end)
        uploaded_[{topic, key.index.value()}] = {newest.start.value(), newest.end.value()};
    }
  }

  void harm_archive() {
    const auto key = any_partition();
    const auto path = path_of(key);
    if (path.empty()) return;
    // Only the receipt can tell that the newest object is missing.
    const auto& objects = world_.bucket().objects();
    const auto receipt = objects.find(protocol::receipt_key(archive_, key));
    const bool names_newest =
        receipt != objects.end()
        && protocol::object_key(archive_, key, protocol::decode_receipt(receipt->second).value().object)
               == path.back().first;
    const auto index = chance(random(), 25) ? path.size() - 1 : random().below(path.size());
    harm(path[index].first, (names_newest || index + 1 < path.size()) && chance(random(), 50));
    // A copy in the order of the keys was interrupted.
    if (chance(random(), 20))
      for (size_t older = 0; older < index; ++older)
        harm(path[older].first, true);
  }

  void watch_rehearsal() {
    auto& sent = world_.bucket().sent;
    sent = [this, checks = sent](const bucket_change& change) {
      if (change.key.starts_with(protocol::archive_folder(archive_)))
        world_.fail(restore_promises::harmless, "a rehearsal writes or deletes " + change.key);
      checks(change);
    };
  }

  void restore() {
    if (chance(random(), 70)) harm_archive();
    const bool rehearsal = chance(random(), 30);
    if (rehearsal) watch_rehearsal();
    auto& machine = world_.add_machine("10.0.0.9");
    world_.add_node(machine, knobs_.of_node(machine.address(), ""));
    await_uploads_allowed();
    auto& in = add_client("restorer");
    in.connect([this] { is_connected_ = true; });
    await("the restore has connected", [this] { return is_connected_; });
    world_.say(rehearsal ? "an operator rehearses a restore" : "an operator restores");
    auto done = restore_archive(in, archive_, rehearsal);
    if (!done && !world_.bucket().harmed().empty()) {
      world_.say("the restore is refused: " + done.error().message);
      put_all_back();
      done = restore_archive(in, archive_, rehearsal);
    }
    if (!done)
      world_.fail(restore_promises::whole, "a whole archive is not restored: " + done.error().message);
  }

  // The former cluster may only be cut off, so its objects must stay.
  void delete_restored() {
    if (uploaded_.empty()) return;
    auto& in = add_client("cleaner");
    in.connect([&in, first = *uploaded_.begin()] {
      in.run(
          client::delete_records(*in.core(), {first.first.topic, first.first.partition}, first.second.second)
              .ignoreResult());
    });
  }

  // The history compares each record with what was acknowledged.
  void read_restored() {
    const auto read_before = history_.read_count();
    auto& in = add_client("reader");
    reader_options options{{topic}};
    options.rewind_per_mille = 0;
    reader_ = std::make_unique<reader>(in, history_, std::move(options));
    in.connect([this] { reader_->start(); });
    const auto is_read = [this](const auto& range) {
      const auto next = reader_->next().find(range.first);
      return next != reader_->next().end() && next->second == range.second.second;
    };
    world_.run_while_not([&] { return std::ranges::all_of(uploaded_, is_read); }, world_.now() + read_max);
    if (!world_.failed()) delete_restored();
    // Time for the permit, and for what follows from it.
    world_.run_until(world_.now() + 3 * second);
    uint64_t records = 0;
    for (const auto& [at, range] : uploaded_)
      records += static_cast<uint64_t>(range.second - range.first);
    if (const auto read = history_.read_count() - read_before;
        read != records || !std::ranges::all_of(uploaded_, is_read))
      world_.fail(restore_promises::whole, joined("the restore has succeeded, and a reader gets ", read,
                                                  " of the ", records, " uploaded records"));
  }

  archive_id archive_;
  std::map<place, std::pair<int64_t, int64_t>> uploaded_; // start and end, unless they are equal
  bool is_connected_ = false;
};

} // namespace

outcome run_restore(const scenario& what, uint64_t seed) { return restore_run{what, seed}.go(); }

} // namespace pessoa::sim
