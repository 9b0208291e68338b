// How old is a record when a consumer has it? `bench end-to-end` at 10 MB/s, from when each record was due, acks=all: on three nodes
// with three replicas, and in turn on one node with one, because the disk of the hour is part of both.
//
// The last line is `p99: X ms`, the median over the rounds with three replicas. The bar: below 10 ms on a machine that does
// nothing else.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"

#include <cstdio>

namespace {

using namespace pessoa::bench;

constexpr double allowed_ms = 10;
constexpr int record_size = 1000;

struct arguments {
  int rounds = 5;
  double seconds = 20;
  double megabytes = 10; // a second
  int partitions = 3;
  bool json = false;
};

struct figures {
  std::vector<double> p50, p99, p999; // ms, a round each
};

class contestant {
public:
  contestant(const std::string& directory, int replicas, const arguments& o)
      : options_(o), log_(directory + "/client.log"), nodes_(directory, replicas), replicas_(replicas) {
    command({"topic", "create", "due", "-p", std::to_string(o.partitions), "-r", std::to_string(replicas)});
    command({"cluster", "health", "-e"});
  }

  void round(int number) {
    auto rate = options_.megabytes * 1e6 / record_size;
    auto text =
        command({"bench", "end-to-end", "--topic", "due", "--record-size", std::to_string(record_size),
                 "--rate", std::to_string(static_cast<int64_t>(rate)), "--records",
                 std::to_string(static_cast<int64_t>(rate * options_.seconds)), "--output", "json"});
    auto take = [&](std::vector<double>& into, const char* name) { into.push_back(json_number(text, name)); };
    take(all_.p50, "p50");
    take(all_.p99, "p99");
    take(all_.p999, "p999");
    std::fprintf(stderr, "round %d  %d replicas  p50 %7.2f ms  p99 %7.2f ms  p99.9 %7.2f ms\n", number,
                 replicas_, all_.p50.back(), all_.p99.back(), all_.p999.back());
  }
  figures end() {
    nodes_.stop();
    return all_;
  }

private:
  std::string command(std::vector<std::string> words) {
    words.insert(words.begin(), pessoa_binary());
    words.insert(words.end(), {"-b", nodes_.bootstrap()});
    return run(words, log_);
  }

  const arguments& options_;
  std::string log_;
  node_group nodes_;
  int replicas_;
  figures all_;
};

int measure(const arguments& o) {
  scratch_directory three_home, one_home;
  contestant three{three_home.path(), 3, o}, one{one_home.path(), 1, o};
  for (int round = 1; round <= o.rounds; ++round) {
    three.round(round);
    one.round(round);
  }
  auto replicated = three.end(), single = one.end();
  auto p99 = median(replicated.p99);
  if (o.json) {
    std::printf("{\"p50Ms\":%.3f,\"p99Ms\":%.3f,\"p999Ms\":%.3f,\"oneReplicaP99Ms\":%.3f,\"rounds\":%d}\n",
                median(replicated.p50), p99, median(replicated.p999), median(single.p99), o.rounds);
  } else {
    for (auto& [name, f] : {std::pair{"three replicas", replicated}, std::pair{"one replica", single}})
      std::printf("%-14s  p50 %.2f ms  p99 %.2f ms  p99.9 %.2f ms\n", name, median(f.p50), median(f.p99),
                  median(f.p999));
    std::printf("p99: %.2f ms\n", p99);
  }
  return p99 < allowed_ms ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--rounds", "N", &o.rounds},
       {"--seconds", "S", &o.seconds},
       {"--megabytes", "M", &o.megabytes},
       {"--partitions", "N", &o.partitions},
       {"--output", "json", &o.json}},
      [&] { return o.rounds >= 1 && o.seconds > 0 && o.megabytes > 0 && o.partitions >= 1; },
      [&] { return measure(o); });
}
