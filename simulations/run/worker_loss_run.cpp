#include "simulations/run/worker_loss_run.hpp"

#include "pessoa/streams/topology.hpp"
#include "services/connect/runtime/worker.hpp"
#include "services/streams/worker/worker.hpp"
#include "simulations/run/worker_story.hpp"

#include <algorithm>
#include <set>

namespace pessoa::sim {

namespace {

client::new_topic topic_for_election(const std::string& name, const char* cleanup_policy) {
  return {name, 1, 2, {{"min.insync.replicas", "1"}, {"cleanup.policy", cleanup_policy}}};
}

// Workers A and B count keys in turn, each with a disk of its own.
class changelog_loss final : worker_story {
public:
  changelog_loss(const scenario& what, uint64_t seed) : worker_story(what, seed) {}

  outcome go() {
    start_cluster();
    input_ = create({"events", 1, 3});
    output_ = create({"counts", 1, 3});
    if (what_.loss == loss_kind::changelog)
      return_to_older_disks();
    else
      elect_uncleanly();
    return summarize();
  }

private:
  // A keeps its disk while the cluster goes back. B takes the changelog on, and then A returns.
  void return_to_older_disks() {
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
  }

  // Only the changelog loses records. A may run on, and B has nothing but the changelog.
  void elect_uncleanly() {
    const auto changelog = create(topic_for_election(streams::changelog_topic("app", "counts"), "compact"));
    start_worker("stream worker A", disk_a_);
    send_more();
    await_totals();
    if (world_.failed()) return;
    may_stop_ = !change_leader(
        changelog, [this] { send_more(); }, [this] { await_totals(); }, worker_);
    faults_["unclean_election"] += may_stop_ ? 1 : 0;
    if (worker_ && !world_.failed()) {
      send_more();
      await_totals();
    }
    worker_.reset();
    for (auto& node : world_.nodes())
      node.hold_until(0);
    count_on("stream worker B", disk_b_, 2);
  }

  void kill_all() {
    for (auto& node : world_.nodes())
      kill(node);
  }

  void count_on(const std::string& name, sim_disk& disk, int64_t rounds) {
    start_worker(name, disk);
    for (int64_t round = 0; round < rounds && !world_.failed(); ++round) {
      send_more();
      await_totals();
    }
    worker_.reset();
    disk.crash(crash_kind::kill);
  }

  void start_worker(const std::string& name, sim_disk& disk) {
    // A worker ends if the node that it asks does not know its input yet.
    await("all nodes know the topics", [this] {
      return std::ranges::all_of(world_.nodes(), [this](const node_place& node) {
        return node.ready() && node.environment()->routes->load()->find(output_.id) != nullptr;
      });
    });
    worker_ = launch(name, [this, name, &disk](client_process& in) -> stepping_client::stepper {
      streams::topology app{"app"};
      app.read<std::string, int64_t>("events").count("counts").updates().write("counts");
      streams::worker_options options{streams::plan::make(app.internals()).value(), {}, in.config()};
      options.given.state_dir = "/state";
      options.given.log = [this, name](const std::string& line) { world_.say(name + ": " + line); };
      const std::shared_ptr<streams::worker> running =
          streams::worker::create(in.core(), disk.env(), std::move(options)).value();
      return [running] { return running->step(); };
    });
  }

  void send_more() {
    std::vector<client::record> records;
    for (auto left = between(random(), 10, 40); left > 0; --left)
      records.push_back({.key = joined('k', random().below(20)), .value = "1"});
    records.push_back({.key = joined("last", ++rounds_), .value = "1"});
    write(input_, records);
  }

  void await_totals() {
    const auto* check = what_.loss == loss_kind::changelog ? state_check : proof_check;
    const auto last = joined("last", rounds_);
    std::map<std::string, int64_t> expected, totals;
    await("all records are counted", [&] {
      expected.clear();
      if (const auto& ended = worker_->ended()) {
        if (!may_stop_ || *ended || ended->error().code != ec::offset_out_of_range)
          world_.fail(check, "the worker has ended" + (*ended ? "" : ": " + to_string(ended->error())));
        return true;
      }
      for (const auto& record : read(input_))
        ++expected[record.key.value_or("")];
      for (const auto& record : read(output_))
        totals[record.key.value_or("")] = std::stoll(record.value.value_or("0"));
      return totals[last] > 0 && totals[last] >= expected[last];
    });
    for (const auto& [key, count] : expected)
      if (totals[key] != count)
        world_.fail(check, joined("the total of ", key, " is ", totals[key], ", and the input has ", count));
  }

  sim_disk disk_a_{world_.random().disk}, disk_b_{world_.random().disk};
  client::known_topic input_, output_;
  int64_t rounds_ = 0;
  bool may_stop_ = false; // the changelog may have lost records
  std::unique_ptr<stepping_client> worker_;
};

// The numbers from 0 up to an end that the run moves on.
struct number_log {
  int64_t end = 0, committed = 0;
};

// Each batch has a position of its own, as a file would, so a later commit does not make up for a lost one.
class number_source final : public connect::source {
public:
  explicit number_source(number_log& of) : of_(of) {}
  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }

  connect::result<void> open(const connect::source_task& /*task*/,
                             const connect::positions& committed) override {
    for (next_ = 0; committed.contains(std::to_string(next_));)
      next_ = std::stol(committed.at(std::to_string(next_)));
    of_.committed = next_;
    return {};
  }

  connect::result<connect::source_batch> read(size_t /*bytes*/, std::chrono::milliseconds /*wait*/) override {
    connect::source_batch batch;
    batch.caught_up = next_ >= of_.end;
    if (!batch.caught_up) batch.positions[std::to_string(next_)] = std::to_string(of_.end);
    for (; next_ < of_.end; ++next_)
      batch.add({"numbers", {.key = "source", .value = std::to_string(next_)}});
    return batch;
  }

  void committed(const connect::position_changes& stored) override {
    for (const auto& [begin, end] : stored)
      if (end && std::isdigit(begin.front()) != 0) of_.committed = std::max(of_.committed, std::stol(*end));
  }

private:
  number_log& of_;
  int64_t next_ = 0;
};

// An unclean election strikes the source's output, or the topic of its positions.
class source_loss final : worker_story {
public:
  source_loss(const scenario& what, uint64_t seed) : worker_story(what, seed) {}

  outcome go() {
    const bool strikes_output = what_.loss == loss_kind::source_output;
    start_cluster();
    output_ =
        create(strikes_output ? topic_for_election("numbers", "delete") : client::new_topic{"numbers", 1, 3});
    const auto struck = strikes_output ? output_ : create(topic_for_election("connect.numbers", "compact"));
    start_worker();
    send_more();
    await_commit();
    if (world_.failed()) return summarize();
    const bool is_clean = change_leader(
        struck, [this] { send_more(); }, [this] { await_commit(); }, worker_);
    if (!world_.failed()) go_on();
    if (!world_.failed() && strikes_output) judge_output();
    if (!world_.failed() && !strikes_output) judge_positions(is_clean);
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

  void go_on() {
    // Another producer's records take the offsets of the lost ones.
    if (chance(random(), 50))
      write(output_, std::vector<client::record>(100, {.key = "other", .value = "0"}));
    if (chance(random(), 70)) send_more();
    if (!worker_) start_worker();
    world_.run_until(world_.now() + 30 * second);
    await_commit();
  }

  void judge_positions(bool is_clean) {
    faults_["unclean_election"] += is_clean ? 0 : 1;
    worker_.reset();
    go_on();
    if (is_clean && is_blocked_) world_.fail(proof_check, "the source is blocked, although nothing is lost");
    std::set<std::string> present;
    for (const auto& record : read(output_))
      if (record.key == "source" && !present.insert(record.value.value_or("")).second)
        return world_.fail(proof_check, "the source has sent an entry again: " + record.value.value_or(""));
    acknowledged_ += present.size();
  }

  void judge_output() {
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
  if (what.loss == loss_kind::changelog || what.loss == loss_kind::changelog_election)
    return changelog_loss{what, seed}.go();
  return source_loss{what, seed}.go();
}

} // namespace pessoa::sim
