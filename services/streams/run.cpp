// Runs a worker on the calling thread, with the real disk unless the thread is simulated.
#include "pessoa/streams/run.hpp"

#include "client/cluster_state.hpp"
#include "pessoa/streams/topology.hpp"
#include "schema/base/printable.hpp"
#include "schema/error_reasons.hpp"
#include "schema/files/private_directory.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/settings_check.hpp"
#include "services/streams/simulated_host.hpp"
#include "services/streams/worker/start_failure.hpp"
#include "services/streams/worker/worker.hpp"

#include <cstdlib>

namespace pessoa::streams {

namespace {

using namespace std::chrono_literals;

result<worker_options> complete_options(const topology& app, const client::cluster& cluster,
                                        const settings& given, simulated_host* simulated) {
  PESSOA_CHECK(check_settings(given));
  PESSOA_TRY(auto of, plan::make(app.internals()));
  worker_options out{of, given, cluster.internals()->config};
  if (given.state_dir.empty() && simulated != nullptr) out.given.state_dir = "streams";
  PESSOA_TRY(out.given.state_dir, find_state_dir(out.given));
  if (!given.log)
    out.given.log = [name = of->application(), simulated](const std::string& line) {
      if (simulated != nullptr) return simulated->log(line);
      print_to_stderr(name + ": " + line);
    };
  // Readers of the output wait so long for the transaction of a dead worker that nobody replaces.
  if (!cluster.settings().changed().contains("transaction.timeout.ms")) out.client.transaction_timeout = 10s;
  return out;
}

} // namespace

result<std::string> find_state_dir(const settings& given) {
  if (!given.state_dir.empty()) return given.state_dir;
  for (const auto& [variable, below] : {std::pair{"XDG_STATE_HOME", ""}, {"HOME", "/.local/state"}})
    if (const char* value = std::getenv(variable); value != nullptr && *value != '\0')
      return joined(value, below, "/pessoa/streams");
  return application_error(ec::invalid_config,
                           "there is no place for local state: neither XDG_STATE_HOME nor HOME is set",
                           error_reason::no_state_directory);
}

result<void> run(const topology& app, const client::cluster& cluster, const settings& options,
                 const std::stop_token& stop) {
  const auto& home = *cluster.internals();
  PESSOA_CHECK(home.begin_call());
  if (home.on_loop()) return {ec::invalid_argument, "a blocking function was called from a callback"};
  auto* simulated = dynamic_cast<simulated_host*>(home.host.get());
  const auto fail_at_start = [&](const error& why) {
    report_start_failure(cluster, app.internals().application, options, why);
    return why;
  };
  auto complete = complete_options(app, cluster, options, simulated);
  if (!complete) return fail_at_start(complete.error());
  const auto real_disk = simulated != nullptr ? nullptr : persistence::make_posix_storage_env();
  auto& disk = simulated != nullptr ? simulated->disk() : *real_disk;
  if (const auto state = joined(complete->given.state_dir, '/', complete->of->application()); real_disk)
    if (const auto trouble = restrict_to_owner(state))
      complete->given.log("other users may be able to read " + state + ": " + trouble.message());
  const auto created = worker::create(home.core, disk, std::move(*complete));
  if (!created) return fail_at_start(created.error());
  const auto& running = *created;
  const std::stop_callback wake_on_stop{stop, running->waker()};
  for (auto report_at = home.core->now();; running->wait()) {
    PESSOA_CHECK(home.begin_call());
    if (stop.stop_requested()) running->stop();
    const auto ended = running->step();
    if (options.on_metrics && (ended || home.core->now() >= report_at)) {
      options.on_metrics(running->current_metrics());
      report_at = home.core->now() + 1s;
    }
    if (ended && !*ended && !running->was_member()) return fail_at_start(ended->error());
    if (ended) return *ended;
  }
}

} // namespace pessoa::streams
