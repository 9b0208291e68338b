// Keeps the parts of a file running, each on a thread of its own. A part that fails starts again, and stops no other.
#pragma once

#include "tools/run/metrics_board.hpp"
#include "tools/run/pipeline_file.hpp"

#include <atomic>
#include <thread>

namespace pessoa::run {

class supervisor {
public:
  // Both outlive it.
  supervisor(program::console& term, metrics_board& board) : term_(term), board_(board) {}

  // Starts the new parts, stops those that the file lacks, and restarts those that have changed or ended. It waits for none.
  void follow(const pipeline& file);
  // Waits for all parts. Returns the names of those whose last attempt has failed.
  std::vector<std::string> stop();

private:
  struct running {
    part of;
    std::shared_ptr<const surroundings> around;
    std::atomic<bool> is_waiting = true, has_ended = false, has_failed = false;
    std::jthread thread = {};
  };

  void keep_running(running& own, const std::stop_token& stop);

  program::console& term_;
  metrics_board& board_;
  // With those that the file no longer has, so that a part which returns can wait for its former self.
  std::map<std::string, std::unique_ptr<running>> parts_;
};

// Whether a topic exists, or one that fits the pattern. It blocks.
client::result<bool> has_topic_like(const client::cluster& cluster, const std::string& name);

} // namespace pessoa::run
