// A client that asks for the offsets of times. Each answer is compared with the times of the records that readers have seen.
#pragma once

#include "simulations/workload/history.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

// Requires: the process has ended before this goes.
class time_searcher {
public:
  static constexpr const char* check = "times_are_found";
  static constexpr const char* about = "a search by time finds the first record that is not older";

  time_searcher(client_process& in, history& past, std::vector<std::string> topics)
      : process_(in), history_(past), topics_(std::move(topics)) {}

  void start(); // inside the loop

private:
  void search();
  void judge(const place& at, int64_t time, std::optional<int64_t> found, int64_t read_end);

  client_process& process_;
  history& history_;
  std::vector<std::string> topics_;
};

} // namespace pessoa::sim
