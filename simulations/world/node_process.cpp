#include "simulations/world/node_process.hpp"

#include "schema/base/assert.hpp"
#include "simulations/disk/sim_writer.hpp"
#include "simulations/world/bucket.hpp"

#include <caf/actor_cast.hpp>
#include <caf/exit_reason.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/send.hpp>
#include <caf/system_messages.hpp>

namespace pessoa::sim {

namespace {

constexpr size_t log_lines_max = 300;

} // namespace

node_process::node_process(timeline& time, machine& on, sim_net& net, sim_disk& disk, random_streams& random,
                           options options)
    : process(time, on, "node " + on.address()), net_(net), disk_(disk), random_(random),
      options_(std::move(options)), network_(net.at(on, shared_loop())) {}

node_process::~node_process() {
  PESSOA_ASSERT(!node_, "a process is destroyed that lives");
  loop().enter([this] { network_.reset(); });
}

void node_process::write(log_level level, std::string_view component, std::string_view line) {
  log_.push_back(std::to_string(static_cast<int>(level)) + " " + std::string{component} + ": "
                 + std::string{line});
  if (log_.size() > log_lines_max) log_.pop_front();
}

void node_process::begin() {
  PESSOA_ASSERT(!node_ && !ready_);
  node::node_seams seams;
  seams.time = &on();
  seams.random = &random_.process;
  seams.disk = &disk_.env();
  seams.net = network_.get();
  seams.log = this;
  seams.boot = on().boot();
  seams.make_pool = [this](size_t threads, const std::string&) -> std::unique_ptr<thread_pool> {
    auto made = std::make_unique<io_pool>(time(), random_.schedule, options_.speed, threads,
                                          [this](std::function<void()> work) { add_io(std::move(work)); });
    drop_pools_.push_back(made->dropper());
    return made;
  };
  if (options_.has_async_journal)
    seams.make_async_writer = [this, make_pool = seams.make_pool](io_loop& on, const std::string&,
                                                                  log_sink&) {
      const std::shared_ptr<thread_pool> disk = make_pool(1, "writer");
      auto schedule = [this, &on, disk](duration delay, std::function<void()> task) {
        if (delay == duration{0}) return on.post(std::move(task));
        // The writer owns the pool, and ends before this process.
        time().after(delay.count(), [this, writer = std::weak_ptr{disk}, task = std::move(task)] {
          if (!writer.expired()) add_io(task);
        });
      };
      return std::make_unique<sim_writer>(*disk, schedule);
    };
  seams.make_store = [this](const node::node_settings& settings) -> result<std::unique_ptr<object_store>> {
    auto made = options_.bucket->connect(
        on().address(), [this](std::function<void()> answer) { add_io(std::move(answer)); }, settings.bucket);
    drop_pools_.push_back(std::move(made.drop));
    return std::move(made.store);
  };
  seams.configure_actors = [](caf::actor_system_config& config) { coordinator::install(config); };
  seams.born = [this](const caf::actor_addr& who) { actors_.push_back(who); };
  seams.fatal = [this](const std::string& what) {
    if (!fatal_) fatal_ = what;
  };
  seams.direct_delivery = options_.direct_delivery;
  seams.roles_in_parallel = options_.roles_in_parallel;
  seams.ran_directly = [this](caf::abstract_actor& actor) { note_ran_directly(actor); };
  seams.release = options_.release;
  loop().enter([&] {
    auto started =
        node::running_node::start(options_.settings, std::move(seams), [this](result<void> outcome) {
          if (!ready_) ready_ = std::move(outcome);
        });
    if (!started.ok()) {
      ready_ = started.error();
      return;
    }
    node_ = std::move(*started);
    set_scheduler(&dynamic_cast<coordinator&>(node_->actor_system().scheduler()));
  });
}

std::optional<error> node_process::failed_start() const {
  // A node that is stopped while it starts is not ready, which is no failure (node.cpp).
  if (stopping_ || !ready_ || ready_->ok()) return std::nullopt;
  return ready_->error();
}

uint64_t node_process::batches() const {
  auto* services = service();
  if (services == nullptr || services->env == nullptr || services->env->counters == nullptr) return 0;
  return services->env->counters->batches_in.load(std::memory_order_relaxed);
}

void node_process::stop() {
  if (!node_ || std::exchange(stopping_, true)) return;
  loop().enter([this] { node_->stop([this](result<void> outcome) { stopped_ = std::move(outcome); }); });
}

void node_process::kill_actors() {
  if (scheduler() == nullptr) return;
  for (auto& addr : actors_)
    if (auto who = caf::actor_cast<caf::strong_actor_ptr>(addr))
      who->get()->eq_impl(caf::make_message_id(caf::message_priority::high), nullptr, nullptr,
                          caf::exit_msg{addr, caf::exit_reason::kill});
  while (scheduler()->try_run_once()) {
  }
}

void node_process::die(bool power) {
  if (power) net_.power_lost(loop());
  disk_.crash(power ? crash_kind::power : crash_kind::kill);
  loop().enter([this] {
    auto drop_jobs = [this] {
      drop_io();
      for (auto& drop : drop_pools_)
        drop();
    };
    if (node_) {
      for (int i = 0; i < 3; ++i) { // actors that end may post and send
        drop_jobs();
        kill_actors();
      }
      if (scheduler() != nullptr) scheduler()->drop_all();
    }
    loop().drop_all();
    drop_jobs(); // what they hold may lean on parts of the node
    set_scheduler(nullptr);
    node_.reset();
    actors_.clear();
    loop().drop_all();
    drop_io();
  });
}

} // namespace pessoa::sim
