#include "simulations/run/bucket_run.hpp"

#include "actors/archive/node_bucket.hpp"
#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

node_place& bucket_run::any_node() {
  return *std::next(world_.nodes().begin(), static_cast<ptrdiff_t>(random().below(world_.nodes().size())));
}

void bucket_run::run_a_while(int64_t eighths) {
  world_.run_until(world_.now() + between(random(), 300 * millisecond, eighths * what_.seconds * second / 8));
}

void bucket_run::await(const std::string& what, const std::function<bool()>& done) {
  const auto deadline = world_.now() + wait_max;
  while (!world_.failed() && !done() && world_.now() < deadline)
    world_.run_until(world_.now() + 50 * millisecond);
  if (!world_.failed() && !done()) world_.fail("the_cluster_heals", "in vain the run waits until " + what);
}

void bucket_run::strike(fault_action action, const target& who, world_time span) {
  ++faults_[std::string{to_string(action)}];
  injector_.apply({action, who, span}).value();
}

// -- nodes ---

void bucket_run::start_cluster(int16_t replicas, const std::map<std::string, std::string>& topic_config) {
  for (int32_t i = 1; i <= what_.nodes; ++i) {
    auto& machine = world_.add_machine(joined("10.0.0.", i));
    world_.add_node(machine, knobs_.of_node(machine.address(), i == 1 ? "" : "10.0.0.1"),
                    sim_disk_options::draw(world_.random().disk));
  }
  supervise();
  await_uploads_allowed();
  await("all nodes vote",
        [this] { return world_.nodes().front().environment()->routes->load()->voters.size() == 3; });
  create_topic(replicas, topic_config);
  auto& bucket = world_.bucket();
  bucket.struck = [this](const char* kind) { ++faults_[kind]; };
  bucket.faults().late_percent = static_cast<uint32_t>(4 * random().below(3));
  bucket.faults().error_percent = static_cast<uint32_t>(4 * random().below(3));
}

void bucket_run::supervise() {
  for (auto& node : world_.nodes())
    node.start();
  world_.time().after(100 * millisecond, [this] { supervise(); });
}

void bucket_run::await_uploads_allowed() {
  await("all nodes may upload", [this] {
    return std::ranges::all_of(world_.nodes(), [](const node_place& node) {
      return node.retired() || (node.ready() && node.environment()->bucket->access().may_upload);
    });
  });
}

// -- clients ---

std::unique_ptr<client_process> bucket_run::make_client(const std::string& role) {
  std::string bootstrap;
  for (const auto& node : world_.nodes())
    if (&node != deposed_ && !node.retired())
      bootstrap += joined(bootstrap.empty() ? "" : ",", node.on().address(), ":18880");
  const auto name = joined(role, ++clients_);
  auto& on = world_.add_machine(joined("10.0.1.", clients_));
  return std::make_unique<client_process>(world_, on, name, knobs_.of_client(name, bootstrap));
}

void bucket_run::create_topic(int16_t replicas, const std::map<std::string, std::string>& config) {
  client::new_topic wanted{topic, what_.partitions, replicas, knobs_.of_topic(topic, false)};
  wanted.config["min.insync.replicas"] = "1";
  for (const auto& [name, value] : config)
    wanted.config[name] = value;
  auto& in = add_client("admin");
  in.connect([&in, wanted] { in.run(client::create_topic(*in.core(), wanted).ignoreResult()); });
  await("the topic is there", [this] {
    const auto routes = world_.nodes().front().environment()->routes->load();
    const auto* found = routes->find(std::string_view{topic});
    if (found != nullptr) id_ = found->id;
    return found != nullptr;
  });
}

void bucket_run::begin_clients(uint32_t removing_percent) {
  auto& writes = add_client("writer");
  writer_ = std::make_unique<writer>(writes, history_, writes.name(), writer_options{{topic}, {}});
  writes.connect([this] { writer_->start(); });
  if (chance(random(), 100 - removing_percent)) return;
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

void bucket_run::calm() {
  world_.say_fault("calm: all faults are over");
  injector_.calm();
  world_.bucket().calm();
  writer_->stop();
  if (administrator_) administrator_->stop();
  await("all requests are answered",
        [this] { return writer_->open() == 0 && (!administrator_ || administrator_->open() == 0); });
}

void bucket_run::end_clients() {
  for (const auto& process : processes_)
    process->end();
  reader_.reset();
  writer_.reset();
  administrator_.reset();
  processes_.clear();
}

void bucket_run::read_everything() {
  auto& in = add_client("reader");
  reader_ = std::make_unique<reader>(in, history_, reader_options{{topic}});
  in.connect([this] { reader_->read_everything([this] { has_read_ = true; }); });
  if (!world_.run_while_not([this] { return has_read_; }, world_.now() + wait_max))
    world_.fail("calm_is_served", "the topic could not be read to its end");
}

outcome bucket_run::summarize() {
  auto out = outcome_of(world_, what_.name);
  out.faults = faults_;
  out.acknowledged = history_.acknowledged_count();
  out.read = history_.read_count();
  out.settings = knobs_.drawn();
  return out;
}

} // namespace pessoa::sim
