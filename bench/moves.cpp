// Does a move keep to its budget, and what does it cost a producer? Three nodes; a topic with one replica moves from node 1
// to node 2. Before, during and after that, a producer writes 10 MB/s with acks=all to a topic on all three.
//
// The bars: the rate is within 10 % of the budget, and the producer's p99 during the move is at most twice that without.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"

#include <chrono>
#include <cmath>
#include <cstdio>
#include <future>

namespace {

using namespace pessoa::bench;

constexpr double mebibyte = 1 << 20;
constexpr int partitions = 4, quiet_rounds = 3;

struct arguments {
  int64_t mebibytes = 5120;
  int64_t rate = 64; // MiB/s
  int seconds = 10;  // of one round of the producer
};

class experiment {
public:
  explicit experiment(const arguments& o) : options_(o), nodes_(home_.path(), 3, {"--balance", "off"}) {
    command({"topic", "create", "due", "-p", "3", "-r", "3"});
    command({"topic", "create", "bulk", "-p", std::to_string(partitions), "-r", "1"});
    command({"cluster", "moves", "--rate", std::to_string(o.rate) + "MiB"});
    move_to(1);
    command({"bench", "produce", "--topic", "bulk", "--record-size", "65536", "--records",
             std::to_string(o.mebibytes * 16), "--partitions-touched", std::to_string(partitions)});
  }

  // Returns the seconds until the controller has nothing left to do.
  double move_to(int node) {
    const auto began = now_seconds();
    for (int partition = 0; partition < partitions; ++partition)
      command({"topic", "move", "bulk", "-p", std::to_string(partition), "--to", std::to_string(node)});
    command({"cluster", "moves", "-w"});
    return now_seconds() - began;
  }

  double produce_p99(const char* phase) {
    auto text = command({"bench", "produce", "--topic", "due", "--record-size", "1000", "--rate", "10000",
                         "--records", std::to_string(10'000 * options_.seconds), "--output", "json"});
    const auto p99 = json_number(text, "p99");
    std::fprintf(stderr, "%-6s  p99 %7.2f ms\n", phase, p99);
    return p99;
  }

  double bytes_received(int node) { return nodes_.at(node).metric("pessoa_move_bytes_in_total"); }

private:
  std::string command(std::vector<std::string> words) {
    words.insert(words.begin(), pessoa_binary());
    words.insert(words.end(), {"-b", nodes_.bootstrap()});
    return run(words, home_.path() + "/client.log");
  }

  const arguments& options_;
  scratch_directory home_;
  node_group nodes_;
};

int measure(const arguments& o) {
  experiment cluster{o};
  std::vector<double> quiet, moving;
  auto measure_quiet = [&](const char* phase) {
    for (int round = 0; round < quiet_rounds; ++round)
      quiet.push_back(cluster.produce_p99(phase));
  };
  measure_quiet("before");
  auto move = std::async(std::launch::async, [&] { return cluster.move_to(2); });
  do {
    moving.push_back(cluster.produce_p99("during"));
  } while (move.wait_for(std::chrono::seconds{0}) != std::future_status::ready);
  if (moving.size() > 1) moving.pop_back(); // the move ended within it
  const auto moved = cluster.bytes_received(2) / mebibyte;
  const auto rate = moved / move.get();
  measure_quiet("after");
  const auto of_budget = rate / static_cast<double>(o.rate), slowdown = median(moving) / median(quiet);
  std::printf("moved %.0f MiB at %.1f MiB/s: %.2f of the budget\n", moved, rate, of_budget);
  std::printf("p99 %.2f ms during the move, %.2f ms without: %.2f times\n", median(moving), median(quiet),
              slowdown);
  return std::abs(of_budget - 1) <= 0.1 && slowdown <= 2 ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--mebibytes", "N", &o.mebibytes}, {"--rate", "MIB", &o.rate}, {"--seconds", "S", &o.seconds}},
      [&] { return o.mebibytes >= 1 && o.rate >= 1 && o.seconds >= 1; }, [&] { return measure(o); });
}
