#include "tools/cli/view_check.hpp"

#include <thread>

namespace pessoa::cli {

namespace {

// An ordinary election must not fail a script.
client::result<bool> await_controller(const client::cluster& cluster) {
  constexpr std::chrono::milliseconds election_wait_max{2000}, pause{50};
  const auto deadline = std::chrono::steady_clock::now() + election_wait_max;
  for (;; std::this_thread::sleep_for(pause)) {
    PESSOA_TRY(const auto found, cluster.info());
    if (found.controller >= 0 || std::chrono::steady_clock::now() >= deadline) return found.controller >= 0;
  }
}

} // namespace

int show_checked_view(program::console& term, const client::cluster& cluster,
                      const std::function<int()>& show) {
  const auto has_controller = await_controller(cluster);
  if (!has_controller) return program::fail(term, has_controller.error());
  const int status = show();
  if (*has_controller) return status;
  client::error stale{ec::timed_out,
                      "the node that answered has no controller, so its answer may be outdated"};
  stale.hint = "ask another node with -b; 'pessoa cluster health' says why";
  return program::fail(term, stale);
}

} // namespace pessoa::cli
