#include "simulations/workload/connect_application.hpp"

#include "services/connect/runtime/worker.hpp"

namespace pessoa::sim {

namespace {

constexpr world_time arrival_wait_max = 140 * second;

// A connector's thread. A call takes effect at its end, and now and then takes long.
class slow_calls final : public connect::call_queue {
public:
  explicit slow_calls(world& of) : world_(of) {}

  void post(std::function<void()> call) override {
    auto& random = world_.random().workload;
    const auto time = (chance(random, 2) ? between(random, 100, 1500) : between(random, 0, 10)) * millisecond;
    calls_.emplace_back(std::max(world_.now(), calls_.empty() ? 0 : calls_.back().first) + time,
                        std::move(call));
  }

  void run_due() {
    for (; !calls_.empty() && calls_.front().first <= world_.now(); calls_.pop_front())
      calls_.front().second();
  }

private:
  world& world_;
  std::deque<std::pair<world_time, std::function<void()>>> calls_;
};

// One process of `pessoa connect run`.
class hosted_connectors final : public hosted_worker {
public:
  hosted_connectors(world& of, client_process& in, memory_systems& systems,
                    const std::function<void(const std::string&)>& log) {
    auto& knobs = of.random().knobs;
    for (const auto& each : systems.definitions()) {
      connect::worker_options options{
          each, in.config(), [log, name = each->name](const std::string& line) { log(name + ": " + line); }};
      options.memory_bytes = chance(knobs, 50) ? 256 << 10 : 4 << 20;
      options.commit_interval = std::chrono::milliseconds{between(knobs, 100, 800)};
      options.backoff.max = std::chrono::seconds{2};
      running_.emplace_back(of, in.core(), options);
    }
  }

  std::optional<client::result<void>> step() override {
    for (auto each = running_.begin(); each != running_.end();) {
      each->calls.run_due();
      auto ended = each->worker.step();
      if (ended && !*ended) return ended;
      each = ended ? running_.erase(each) : std::next(each);
    }
    return running_.empty() ? std::optional{client::result<void>{}} : std::nullopt;
  }

  void stop() override {
    for (auto& each : running_)
      each.worker.stop();
  }

private:
  struct connector {
    connector(world& of, const std::shared_ptr<client::engine>& core, const connect::worker_options& options)
        : calls(of), worker(core, calls, options) {}
    slow_calls calls;
    connect::worker worker;
  };
  std::list<connector> running_;
};

} // namespace

void connect_application::start() {
  auto launch = [this](client_process& in, sim_disk& /*disk*/,
                       const std::function<void(const std::string&)>& log) {
    return std::make_unique<hosted_connectors>(world_, in, systems_, log);
  };
  workers_.emplace(world_, settings_, worker_count_,
                   worker_kind{"connect worker", "10.0.8.", complete, launch});
}

void connect_application::stop() {
  systems_.calm();
  await_completion(world_.now() + arrival_wait_max);
}

void connect_application::await_completion(world_time deadline) {
  if (!workers_) return;
  workers_->calm();
  const auto missing = systems_.missing();
  if (!missing) return workers_->stop();
  if (world_.now() > deadline) return world_.fail(complete, *missing + " has not arrived");
  world_.time().after(200 * millisecond, [this, deadline, alive = std::weak_ptr{alive_}] {
    if (!alive.expired()) await_completion(deadline);
  });
}

std::optional<std::string> connect_application::open() const {
  if (const auto missing = systems_.missing()) return "the connectors have not moved " + *missing;
  if (workers_ && !workers_->stopped()) return "the connect workers have not stopped";
  return std::nullopt;
}

} // namespace pessoa::sim
