// A view in a run: the real workers of a source and of the view, and readers that check the view at its cuts.
//
//   bank -> source -> accounts, commits -> view -> totals -> reader
#pragma once

#include "simulations/workload/memory_bank.hpp"
#include "simulations/workload/worker_hosts.hpp"

namespace pessoa::sim {

class view_application {
public:
  static constexpr const char* exact = "views_show_commits";
  static constexpr const char* exact_about = "each cut of a view is its statement's answer at a commit of "
                                             "the database, and no earlier one than the cut before";
  static constexpr const char* complete = "views_catch_up";
  static constexpr const char* complete_about =
      "no failure ends the worker of a view, and after the faults the view reaches the last commit";

  view_application(world& of, client_settings_source settings, int32_t workers, int32_t partitions)
      : world_(of), settings_(std::move(settings)), worker_count_(workers), bank_(of, partitions) {}

  void start();
  // The bank closes, and the workers are left in peace.
  void stop();
  // The part that has not finished since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  void end() { hosts_.clear(); }
  // Those of the commits that the view has shown. Each changes two accounts, and the count of commits.
  [[nodiscard]] uint64_t shown_records() const { return 3 * static_cast<uint64_t>(shown_commit_); }

private:
  class reader;

  void check(std::map<int64_t, int64_t> results, int64_t commit_before);
  [[nodiscard]] bool has_caught_up() const {
    return shown_commit_ > 0 && shown_commit_ == bank_.last_commit();
  }
  void await_completion(world_time deadline);

  world& world_;
  client_settings_source settings_;
  int32_t worker_count_;
  memory_bank bank_;
  std::list<worker_hosts> hosts_;
  int64_t shown_commit_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim
