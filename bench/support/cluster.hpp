// Several nodes that are one cluster, as child processes on loopback: started, struck, and started again on the same
// directory and ports. All of them end with the benchmark.
#pragma once

#include "bench/support/processes.hpp"

#include <memory>
#include <string>
#include <vector>

namespace pessoa::bench {

class node_group {
public:
  // Starts `count` nodes with default settings below `directory`, the first as a new cluster, the others joining it. `extra`
  // goes to each. Throws when one is not ready in time.
  node_group(std::string directory, int count, std::vector<std::string> extra = {});

  [[nodiscard]] std::vector<int> ids() const;
  [[nodiscard]] std::string bootstrap() const; // the addresses of all
  [[nodiscard]] std::string kafka_bootstrap() const;
  // Requires: the node runs.
  [[nodiscard]] node_process& at(int id);

  void kill(int id);  // SIGKILL; returns when the process is gone
  void pause(int id); // SIGSTOP; returns when it stands still
  void resume(int id);
  void start(int id); // after kill(); returns when it is ready
  // SIGTERM to all; throws when one does not end in order. The processor time of all.
  double stop();

private:
  struct member {
    int id = 0;
    int port = 0; // of four: clients, peers, HTTP, Kafka
    std::string directory;
    std::unique_ptr<node_process> runs; // null: killed
  };
  member& find(int id);
  void start(member& m);

  std::vector<std::string> extra_;
  std::vector<member> members_;
};

} // namespace pessoa::bench
