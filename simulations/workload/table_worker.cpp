#include "simulations/workload/table_worker.hpp"

#include "services/streams/worker/worker.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace pessoa::sim {

namespace {

class hosted_table_worker final : public hosted_worker {
public:
  hosted_table_worker(const table_deployment& of, client_process& in, sim_disk& disk,
                      std::function<void(const std::string&)> log)
      : of_(of), world_(in.of()), query_(of.query) {
    if (world_.now() < of_.outage_until) return;
    streams::worker_options options{
        streams::plan::make(table_graph(query_, of_.on_read)).value(), {}, in.config()};
    options.given.state_dir = worker_hosts::state_dir;
    options.given.commit_interval = std::chrono::milliseconds{between(of_.random, 100, 800)};
    options.given.memory_bytes = chance(of_.random, 50) ? 16 << 10 : 4 << 20;
    options.given.on_bad_record = streams::bad_record_policy::skip;
    options.given.log = std::move(log);
    // Commits and kills then interrupt rereads and sweeps. Between distant sites it would not keep up.
    if (world_.net().sites().round_trip == 0 && chance(of_.random, 60))
      options.steps_per_turn = static_cast<size_t>(between(of_.random, 2, 8));
    worker_ = streams::worker::create(in.core(), disk.env(), std::move(options)).value();
  }

  // To the host, a worker that ends without an error is one to kill and start again.
  std::optional<client::result<void>> step() override {
    const bool has_outage = world_.now() < of_.outage_until;
    if (!worker_ || query_ != of_.query || (has_outage && of_.outage_kills)) return client::result<void>{};
    if (has_outage) worker_->stop();
    const auto ended = worker_->step();
    return ended && !*ended && is_expected(ended->error()) ? client::result<void>{} : ended;
  }

  void stop() override {
    if (worker_) worker_->stop();
  }

private:
  // A node that has just started may not know the input yet, and a killed worker's session outlasts its statement.
  [[nodiscard]] bool is_expected(const client::error& why) const {
    return why.message.starts_with("the input topic")
           || (query_.statement > 0 && why.message.find("another statement") != std::string::npos);
  }

  const table_deployment& of_;
  world& world_;
  table_query query_;
  std::unique_ptr<streams::worker> worker_; // null: it was launched during an outage
};

} // namespace

std::unique_ptr<hosted_worker> launch_table_worker(const table_deployment& of, client_process& in,
                                                   sim_disk& disk,
                                                   std::function<void(const std::string&)> log) {
  return std::make_unique<hosted_table_worker>(of, in, disk, std::move(log));
}

} // namespace pessoa::sim
