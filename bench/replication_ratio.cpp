// The cost of replication. `bench produce` with 1 KiB records, flat out, acks=all, over one partition: on
// three nodes with three replicas, and on one node with one. Beside them three bare pumps at once (pump.hpp),
// because three copies are three times the bytes for the same disk. Rounds alternate, all on the same file
// system, and each side ends with everything synced.
//
// The last line is `ratio: X`, the median over the rounds of three replicas' bytes per second over one's. The bar: at least 0.3 of
// one replica, or 0.6 of the pumps.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/pump.hpp"

#include <cstdio>
#include <cstdlib>
#include <stdexcept>

namespace {

using namespace pessoa::bench;

constexpr double gib = 1024.0 * 1024 * 1024;
constexpr double allowed_of_one = 0.3, allowed_of_pumps = 0.6;

struct arguments {
  int rounds = 3;
  double gibibytes = 1;
  bool json = false;
};

struct figures {
  double rate = 0; // MB/s
  double cpu = 0;  // seconds per GiB, clients included
};

figures produce(int replicas, const arguments& o) {
  scratch_directory home;
  node_group nodes{home.path(), replicas};
  auto log = home.path() + "/client.log";
  auto command = [&](std::vector<std::string> words, usage* used = nullptr) {
    words.insert(words.begin(), pessoa_binary());
    words.insert(words.end(), {"-b", nodes.bootstrap()});
    return run(words, log, used);
  };
  command({"topic", "create", "copied", "-p", "1", "-r", std::to_string(replicas)});
  command({"cluster", "health", "-e"});
  usage client;
  auto records = static_cast<uint64_t>(o.gibibytes * gib / 1024);
  auto printed = command({"bench", "produce", "--topic", "copied", "--records", std::to_string(records),
                          "--record-size", "1024", "--acks", "all", "--output", "json"},
                         &client);
  auto described = command({"topic", "describe", "copied", "--output", "json"});
  if (json_number(described, "highWatermark") < static_cast<double>(records))
    throw std::runtime_error("not every acknowledged record is below the high watermark: " + described);
  auto seconds = json_number(printed, "seconds");
  return {o.gibibytes * gib / seconds / 1e6, (nodes.stop() + client.cpu_seconds) / o.gibibytes};
}

int compare(const arguments& o) {
  std::vector<double> of_one, of_pumps;
  for (int round = 1; round <= o.rounds; ++round) {
    auto one = produce(1, o);
    auto three = produce(3, o);
    scratch_directory directory;
    auto pumped = run_pumps(3, directory.path(), static_cast<uint64_t>(o.gibibytes * gib));
    auto pumps = o.gibibytes * gib / pumped.seconds / 1e6;
    of_one.push_back(three.rate / one.rate);
    of_pumps.push_back(three.rate / pumps);
    std::fprintf(
        stderr,
        "round %d  one replica %.0f MB/s, %.2f CPU s/GiB   three %.0f MB/s, %.2f CPU s/GiB   three pumps "
        "%.0f MB/s each, %.2f CPU s/GiB   of one %.3f, of the pumps %.3f\n",
        round, one.rate, one.cpu, three.rate, three.cpu, pumps, pumped.cpu_seconds / o.gibibytes,
        of_one.back(), of_pumps.back());
  }
  auto ratio = median(of_one), pumps = median(of_pumps);
  if (o.json)
    std::printf("{\"ratio\":%.4f,\"pumpsRatio\":%.4f,\"rounds\":%d,\"gibibytes\":%.3f}\n", ratio, pumps,
                o.rounds, o.gibibytes);
  else
    std::printf("of three pumps: %.3f\nratio: %.3f\n", pumps, ratio);
  return ratio >= allowed_of_one || pumps >= allowed_of_pumps ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  if (auto status = pump_main(argc, argv)) return *status;
  arguments o;
  return run(
      argc, argv, {{"--rounds", "N", &o.rounds}, {"--gib", "G", &o.gibibytes}, {"--output", "json", &o.json}},
      [&] { return o.rounds >= 1 && o.gibibytes > 0; }, [&] { return compare(o); });
}
