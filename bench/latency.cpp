// How old is a record when a consumer has it? `bench end-to-end` at 10 MB/s, from when each record was due, acks=all: on three nodes
// with three replicas, and in turn on one node with one and in a bare loop that writes and syncs the same records, because
// the disk of the hour is part of all.
//
// The last line is `p99: X ms`, the median over the rounds with three replicas. The bar: below 10 ms on a machine that does
// nothing else.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/percentile.hpp"

#include <cstdio>
#include <thread>

#include <fcntl.h>
#include <unistd.h>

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
  std::vector<double> cpu_percent;    // of a core, for each node
};

// Each pass appends the records that are due, and syncs them.
double bare_p99_ms(const std::string& path, const arguments& o) {
  const int file = open(path.c_str(), O_CREAT | O_TRUNC | O_WRONLY, 0644);
  if (file < 0) throw std::runtime_error("cannot open " + path);
  const auto interval = record_size / (o.megabytes * 1e6), began = now_seconds();
  std::vector<double> ages;
  const auto next_due = [&] { return began + static_cast<double>(ages.size()) * interval; };
  while (next_due() < began + o.seconds) {
    std::this_thread::sleep_for(std::chrono::duration<double>{next_due() - now_seconds()});
    const auto count = 1 + static_cast<size_t>(std::max(0.0, now_seconds() - next_due()) / interval);
    const std::string records(count * record_size, 'r');
    if (write(file, records.data(), records.size()) != std::ssize(records) || fdatasync(file) != 0)
      throw std::runtime_error("cannot write " + path);
    const auto synced = now_seconds();
    for (size_t i = 0; i < count; ++i)
      ages.push_back((synced - next_due()) * 1e3);
  }
  close(file);
  return percentile(std::move(ages), 0.99);
}

class contestant {
public:
  contestant(const std::string& directory, int replicas, const arguments& o)
      : options_(o), log_(directory + "/client.log"), nodes_(directory, replicas), replicas_(replicas) {
    command({"topic", "create", "due", "-p", std::to_string(o.partitions), "-r", std::to_string(replicas)});
    command({"cluster", "health", "-e"});
  }

  void round(int number) {
    auto rate = options_.megabytes * 1e6 / record_size;
    const auto cpu_before = cpu_seconds();
    auto text =
        command({"bench", "end-to-end", "--topic", "due", "--record-size", std::to_string(record_size),
                 "--rate", std::to_string(static_cast<int64_t>(rate)), "--records",
                 std::to_string(static_cast<int64_t>(rate * options_.seconds)), "--output", "json"});
    auto take = [&](std::vector<double>& into, const char* name) { into.push_back(json_number(text, name)); };
    take(all_.p50, "p50");
    take(all_.p99, "p99");
    take(all_.p999, "p999");
    all_.cpu_percent.push_back(100 * (cpu_seconds() - cpu_before) / options_.seconds / replicas_);
    std::fprintf(stderr, "round %d  %d replicas  p50 %7.2f ms  p99 %7.2f ms  p99.9 %7.2f ms\n", number,
                 replicas_, all_.p50.back(), all_.p99.back(), all_.p999.back());
  }
  figures end() {
    nodes_.stop();
    return all_;
  }

private:
  double cpu_seconds() {
    double sum = 0;
    for (const int id : nodes_.ids())
      sum += footprint_of(nodes_.at(id).process.pid()).cpu_seconds;
    return sum;
  }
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
  std::vector<double> bare;
  for (int round = 1; round <= o.rounds; ++round) {
    three.round(round);
    one.round(round);
    bare.push_back(bare_p99_ms(one_home.path() + "/bare" + std::to_string(round), o));
    std::fprintf(stderr, "round %d  bare loop   p99 %7.2f ms\n", round, bare.back());
  }
  auto replicated = three.end(), single = one.end();
  auto p99 = median(replicated.p99);
  if (o.json) {
    std::printf("{\"p50Ms\":%.3f,\"p99Ms\":%.3f,\"p999Ms\":%.3f,\"oneReplicaP99Ms\":%.3f,\"rounds\":%d,"
                "\"oneNodeCpuPercent\":%.1f,\"bareP99Ms\":%.3f}\n",
                median(replicated.p50), p99, median(replicated.p999), median(single.p99), o.rounds,
                median(single.cpu_percent), median(bare));
  } else {
    for (auto& [name, f] : {std::pair{"three replicas", replicated}, std::pair{"one replica", single}})
      std::printf("%-14s  p50 %.2f ms  p99 %.2f ms  p99.9 %.2f ms  each node %.0f %% of a core\n", name,
                  median(f.p50), median(f.p99), median(f.p999), median(f.cpu_percent));
    std::printf("bare loop       p99 %.2f ms\n", median(bare));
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
