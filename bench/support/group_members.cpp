#include "bench/support/group_members.hpp"

#include <csignal>
#include <cstdio>
#include <stdexcept>

namespace pessoa::bench {

group_members::group_members(std::vector<std::string> command, std::string log_path, group_witness& witness)
    : command_(std::move(command)), log_path_(std::move(log_path)), witness_(witness) {}

group_members::~group_members() {
  for (auto& [number, m] : members_) {
    m->runs.signal(SIGKILL);
    m->reader.join();
  }
}

void group_members::start() {
  auto number = next_++;
  auto& m = *members_.emplace(number, std::make_unique<member>(command_, log_path_)).first->second;
  m.reader = std::thread{[this, &m, number] { follow(m, number); }};
  present_.insert(number);
}

void group_members::follow(member& m, int number) {
  for (;;) {
    std::string line;
    try {
      line = m.runs.line();
    } catch (const std::exception&) {
      return; // it has ended
    }
    int partition = 0;
    long long offset = 0;
    if (std::sscanf(line.c_str(), "%d %lld", &partition, &offset) == 2)
      witness_.saw(number, partition, offset);
    else
      std::fprintf(stderr, "member %d printed what is no record: %s\n", number, line.c_str());
  }
}

void group_members::pause(int member) {
  members_.at(member)->runs.signal(SIGSTOP);
  present_.erase(member);
}

void group_members::resume(int member) {
  members_.at(member)->runs.signal(SIGCONT);
  present_.insert(member);
}

void group_members::leave(int member) {
  witness_.ends(member);
  members_.at(member)->runs.signal(SIGTERM);
  present_.erase(member);
}

void group_members::kill(int member) {
  auto& m = *members_.at(member);
  m.killed = true;
  witness_.ends(member);
  m.runs.signal(SIGKILL);
  present_.erase(member);
}

void group_members::bury() {
  for (auto at = members_.begin(); at != members_.end();) {
    if (present_.contains(at->first)) {
      ++at;
      continue;
    }
    auto& m = *at->second;
    m.reader.join();
    auto status = m.runs.wait().status;
    auto killed = m.killed;
    auto number = at->first;
    at = members_.erase(at);
    if (!killed && status != 0)
      throw std::runtime_error("member " + std::to_string(number) + " left with status "
                               + std::to_string(status) + "; see " + log_path_);
  }
}

} // namespace pessoa::bench
