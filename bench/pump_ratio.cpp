// How much of a bare pump does the node reach? Alternating rounds of
//   (a) a program that moves random bytes in 64 KiB reads and writes from a loopback socket into a file and syncs it
//       before the clock stops, and
//   (b) `pessoa bench produce`: one node, one partition, 1 KiB records, no codec, acks=all; the clock stops at the last
//       acknowledgement.
// Sender, pump, client and node are processes of their own; all files lie on the same file system. The last line is
// `ratio: X`, the median over the rounds of (b)'s bytes per second over (a)'s.
#include "bench/support/command.hpp"
#include "bench/support/processes.hpp"
#include "bench/support/pump.hpp"

#include <cstdio>
#include <stdexcept>

namespace {

using namespace pessoa::bench;

constexpr double gib = 1024.0 * 1024 * 1024;

struct arguments {
  int rounds = 5;
  double gibibytes = 4;
  bool json = false;
};

// -- rounds ---

struct figures {
  double seconds = 0, cpu = 0, syncs = 0;
};

figures pump_round(const std::string& directory, uint64_t bytes) {
  auto pumped = run_pumps(1, directory, bytes);
  return {pumped.seconds, pumped.cpu_seconds, 1};
}

figures node_round(const std::string& directory, uint64_t bytes) {
  scratch_directory home;
  node_process node{home.path()};
  auto log = directory + "/client.log";
  run({pessoa_binary(), "topic", "create", "pump", "-b", node.rpc, "-p", "1"}, log);
  usage client;
  auto printed =
      run({pessoa_binary(), "bench", "produce", "-b", node.rpc, "--topic", "pump", "--records",
           std::to_string(bytes / 1024), "--record-size", "1024", "--acks", "all", "--output", "json"},
          log, &client);
  figures out;
  out.seconds = json_number(printed, "seconds");
  out.syncs = node.metric("pessoa_storage_fsync_seconds_count");
  auto used = node.stop();
  if (used.status != 0) throw std::runtime_error("the node failed");
  out.cpu = client.cpu_seconds + used.cpu_seconds;
  return out;
}

int compare(const arguments& o) {
  scratch_directory directory;
  auto bytes = static_cast<uint64_t>(o.gibibytes * gib);
  std::vector<double> ratios;
  std::fprintf(
      stderr,
      "pump: 64 KiB socket reads to file, synced; node: bench produce, 1 KiB records; %.2f GiB each\n",
      o.gibibytes);
  for (int round = 1; round <= o.rounds; ++round) {
    auto a = pump_round(directory.path(), bytes);
    auto b = node_round(directory.path(), bytes);
    auto rate = [&](const figures& f) { return static_cast<double>(bytes) / f.seconds / 1e6; };
    ratios.push_back(rate(b) / rate(a));
    std::fprintf(stderr,
                 "round %d  pump %.0f MB/s, %.2f CPU s/GiB   node %.0f MB/s, %.2f CPU s/GiB, %.0f syncs   "
                 "ratio %.3f\n",
                 round, rate(a), a.cpu / o.gibibytes, rate(b), b.cpu / o.gibibytes, b.syncs, ratios.back());
  }
  if (o.json)
    std::printf("{\"ratio\":%.4f,\"rounds\":%d,\"gibibytes\":%.3f}\n", median(ratios), o.rounds, o.gibibytes);
  else
    std::printf("ratio: %.3f\n", median(ratios));
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  if (auto status = pump_main(argc, argv)) return *status;
  arguments o;
  return run(
      argc, argv, {{"--rounds", "N", &o.rounds}, {"--gib", "G", &o.gibibytes}, {"--output", "json", &o.json}},
      [&] { return o.rounds >= 1 && o.gibibytes > 0; }, [&] { return compare(o); });
}
