// The members of a consumer group as processes that can be ended, killed and paused. Each runs a command that prints a line
// "PARTITION OFFSET" for every record it reads; a witness hears of them.
#pragma once

#include "bench/support/group_witness.hpp"
#include "bench/support/processes.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace pessoa::bench {

class group_members {
public:
  // Their stderr goes to `log_path`.
  group_members(std::vector<std::string> command, std::string log_path, group_witness& witness);
  ~group_members(); // kills those that are left

  [[nodiscard]] const std::set<int>& present() const { return present_; }
  [[nodiscard]] int oldest() const { return *present_.begin(); }

  void start();
  void pause(int member); // SIGSTOP
  void resume(int member);
  void leave(int member); // SIGTERM; bury() says whether it ended in order
  void kill(int member);
  // Waits for those that left or were killed; throws when one that left did not end with 0.
  void bury();

private:
  struct member {
    member(const std::vector<std::string>& command, const std::string& log_path) : runs(command, log_path) {}
    child runs;
    std::thread reader;
    bool killed = false;
  };
  void follow(member& m, int number);

  std::vector<std::string> command_;
  std::string log_path_;
  group_witness& witness_;
  std::map<int, std::unique_ptr<member>> members_;
  std::set<int> present_; // neither paused nor on their way out
  int next_ = 1;
};

} // namespace pessoa::bench
