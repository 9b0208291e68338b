#include "simulations/world/world.hpp"

#include "schema/base/assert.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::sim {

// -- a node's place ---

node_place::node_place(world& of, machine& on, node::node_settings settings, sim_disk_options disk)
    : world_(of), on_(on), settings_(std::move(settings)), disk_(of.random().disk, disk) {}

node_place::~node_place() {
  if (life_) end_life(false);
}

std::string node_place::name() const {
  return "node " + (id_ == node_id{-1} ? on_.address() : std::to_string(id_.value()));
}

const actors::environment* node_place::environment() const {
  auto* services = life_ ? life_->service() : nullptr;
  return services != nullptr ? services->env : nullptr;
}

node_process::options node_place::process_options() {
  // The other seeds have more orders of messages.
  const bool direct_delivery = seeded_random{world_.seed() ^ 0x646972656374}.below(3) == 0;
  // The ring and the thread that replaces it in containers are the same to a simulated node. Other file systems have neither.
  const bool has_async_journal = direct_delivery || seeded_random{world_.seed() ^ 0x6173796e63}.below(8) < 4;
  // A quarter of the seeds pace their few roles as a node does with many.
  const auto draw = seeded_random{world_.seed() ^ 0x726f6c6573}.below(8);
  const size_t roles_in_parallel = draw < 2 ? draw + 1 : 256;
  return {settings_,         speed_,           release_, &world_.bucket(), direct_delivery,
          has_async_journal, roles_in_parallel};
}

void node_place::start() {
  if (life_ || stranger_ || retired_ || !powered_ || world_.now() < held_until_) return;
  ++lives_;
  troubles_before_ = disk_.troubles();
  events_read_ = 0;
  world_.say(name() + " starts");
  life_ = std::make_unique<node_process>(world_.time(), on_, world_.net(), disk_, world_.random(),
                                         process_options());
  life_->begin();
}

std::optional<error> node_place::start_twice() {
  node_process second{world_.time(), on_, world_.net(), disk_, world_.random(), process_options()};
  second.begin();
  auto why = second.failed_start();
  if (!why) second.die(false);
  return why;
}

void node_place::lend(world_time until) {
  if (stranger_) return;
  kill(false);
  world_.say_fault(name() + " is killed, and a node of another cluster takes its address");
  strange_disk_ = std::make_unique<sim_disk>(world_.random().disk);
  node_process::options options;
  options.settings = settings_;
  options.settings.begin_new = true;
  options.settings.join.clear();
  options.settings.bucket.clear();
  options.settings.kafka_listen
      .reset(); // Kafka's clients would believe it: they do not check the cluster's id
  stranger_ = std::make_unique<node_process>(world_.time(), on_, world_.net(), *strange_disk_,
                                             world_.random(), std::move(options));
  world_.add(*stranger_);
  stranger_->begin();
  world_.time().at(until, [this] { take_back(); });
}

void node_place::take_back() {
  if (!stranger_) return;
  world_.say_fault("the node of another cluster gives up the address of " + name());
  stranger_->die(false);
  world_.remove(*stranger_);
  stranger_.reset();
  strange_disk_.reset();
}

void node_place::stop() {
  if (life_) life_->stop();
}

void node_place::kill(bool power) {
  if (power) ++power_losses_;
  if (power) on_.lose_power();
  if (life_) {
    end_life(power);
  } else if (power && powered_) {
    disk_.crash(crash_kind::power);
  }
  if (power && std::exchange(powered_, false)) world_.net().set_power(on_.address(), false);
}

void node_place::wipe() {
  kill(false);
  disk_.remove(settings_.data);
  id_ = node_id{-1};
}

void node_place::power_on() {
  if (!std::exchange(powered_, true)) world_.net().set_power(on_.address(), true);
}

void node_place::end_life(bool power) {
  if (!life_->ready() && lives_ > 1) PESSOA_PROBE("recovery_interrupted");
  batches_ += life_->batches();
  life_->die(power);
  life_.reset();
}

void node_place::collect_events() {
  auto* env = environment();
  if (env == nullptr) return;
  id_ = env->self;
  if (env->events->last() == events_read_) return;
  for (auto& event : env->events->read(events_read_)) {
    events_read_ = event.sequence;
    world_.story().add(world_.now(), std::move(event), id_);
  }
}

void node_place::look_after() {
  if (!life_) return;
  collect_events();
  if (disk_.is_cut()) {
    PESSOA_PROBE("power_cut_in_write");
    world_.say_fault(name() + " loses power in the middle of a write");
    return kill(true);
  }
  if (auto& why = life_->fatal()) return end_by_itself(" ends its process: ", *why);
  if (auto why = life_->failed_start()) {
    PESSOA_PROBE("start_failed");
    if (why->code == ec::node_removed) {
      world_.say(name() + " refuses to start: " + why->message);
      return retire();
    }
    return end_by_itself(" could not start: ", to_string(*why));
  }
  if (auto& stopped = life_->stopped()) {
    world_.say(name() + (stopped->ok() ? " has stopped" : " has stopped: " + to_string(stopped->error())));
    return end_life(false);
  }
}

void node_place::end_by_itself(const char* how, std::string why) {
  ++own_ends_;
  last_end_troubles_ = disk_.troubles() - troubles_before_;
  last_end_ = std::move(why);
  world_.say(name() + how + *last_end_);
  end_life(false);
}

// -- the world ---

world::world(uint64_t seed)
    : seed_(seed), random_(seed),
      scheduling_(random_.knobs.below(2) == 0 ? scheduling::policy::uniform : scheduling::policy::priorities,
                  random_.schedule),
      net_(time_, random_, trace_) {}

world::~world() {
  for (auto& node : nodes_)
    node.take_back();
  PESSOA_ASSERT(others_.empty(), "clients must go before their world");
  nodes_.clear();
}

machine& world::add_machine(std::string address) { return machines_.emplace_back(time_, std::move(address)); }

node_place& world::add_node(machine& on, node::node_settings settings, sim_disk_options disk) {
  return nodes_.emplace_back(*this, on, std::move(settings), disk);
}

machine& world::any_machine(random_source& random) {
  return *std::next(machines_.begin(), static_cast<ptrdiff_t>(random.below(machines_.size())));
}

std::vector<std::string> world::addresses() const {
  std::vector<std::string> out;
  for (auto& one : machines_)
    out.push_back(one.address());
  return out;
}

void world::remove(process& client) { std::erase(others_, &client); }

void world::fail(std::string check, std::string why) {
  if (failure_ || (!only_.empty() && !only_.contains(check))) return;
  failure_ = failure{std::move(check), std::move(why), now()};
}

void world::count_step(const process& by) {
  ++steps_;
  auto [at, fresh] = steps_of_.try_emplace(by.label());
  if (fresh) at->second.first = by.name();
  ++at->second.second;
}

std::map<std::string, uint64_t> world::steps_of() const {
  std::map<std::string, uint64_t> out;
  for (auto& [label, of] : steps_of_)
    out.insert(of);
  return out;
}

bool world::step(world_time end) {
  if (time_.run_one()) {
    for (auto& node : nodes_)
      node.look_after();
    return true;
  }
  items_.clear();
  for (auto& node : nodes_)
    if (node.life_) node.life_->collect(items_);
  for (auto* other : others_)
    other->collect(items_);
  if (!items_.empty()) {
    auto chosen = items_[scheduling_.pick(items_)];
    count_step(*chosen.of);
    trace_.mix(chosen.identity);
    trace_.mix(static_cast<uint64_t>(time_.now()));
    trace_.mix(chosen.of->label());
    auto& ran = *chosen.of;
    ran.run(chosen);
    if (ran.ran_actor() == nullptr) ran.next_ran_actor();
    do {
      for (auto& check : after_step)
        check(ran);
    } while (ran.next_ran_actor());
    for (auto& node : nodes_)
      node.look_after();
    return true;
  }
  auto next = time_.next();
  auto earlier = [&](std::optional<world_time> when) {
    if (when && (!next || *when < *next)) next = when;
  };
  for (auto& node : nodes_)
    if (node.life_) earlier(node.life_->next_deadline());
  for (auto* other : others_)
    earlier(other->next_deadline());
  if (!next || *next > end) {
    if (end > now()) time_.advance_to(end);
    return false;
  }
  if (*next > now()) time_.advance_to(*next);
  for (auto& node : nodes_)
    if (node.life_) node.life_->fire_timers();
  for (auto* other : others_)
    other->fire_timers();
  return true;
}

void world::run_until(world_time end) {
  while (!failure_ && step(end)) {
  }
}

bool world::run_while_not(const std::function<bool()>& done, world_time limit) {
  while (!failure_ && !done())
    if (!step(limit)) return done();
  return !failure_ && done();
}

} // namespace pessoa::sim
