#include "simulations/workload/hosted_connectors.hpp"

#include "services/connect/runtime/worker.hpp"

namespace pessoa::sim {

namespace {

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

class hosted_connectors final : public hosted_worker {
public:
  hosted_connectors(world& of, client_process& in,
                    const std::vector<std::shared_ptr<const connect::definition>>& definitions,
                    const std::function<void(const std::string&)>& log) {
    auto& knobs = of.random().knobs;
    for (const auto& each : definitions) {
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

std::unique_ptr<hosted_worker>
host_connectors(world& of, client_process& in,
                const std::vector<std::shared_ptr<const connect::definition>>& definitions,
                const std::function<void(const std::string&)>& log) {
  return std::make_unique<hosted_connectors>(of, in, definitions, log);
}

} // namespace pessoa::sim
