// A reader that starts far behind, on a node with a page cache budget and, in turn, on one that leaves the cache to the kernel
// (--page-cache 0). Both read the same files, which are evicted first. Each round measures the reader alone, then the p99 of
// `bench end-to-end` on another topic, without the reader and beside it. --share is the first node's --cold-read-share.
//
// The bars: with the budget the reader is at least as fast, and at most doubles the tail's p99.
#include "bench/support/command.hpp"
#include "bench/support/page_cache.hpp"
#include "bench/support/processes.hpp"

#include <array>
#include <stdexcept>

namespace {

using namespace pessoa::bench;

constexpr double gib = 1 << 30;
constexpr int record_bytes = 4096, tail_records_per_second = 2000;
constexpr double allowed_slowdown = 2;

struct arguments {
  double gibibytes = 20;
  int rounds = 3;
  int tail_seconds = 5;
  int share = 100;
};

struct contestant {
  const char* name;
  std::vector<std::string> flags;
  std::vector<double> megabytes_per_second = {}, quiet_p99 = {}, disturbed_p99 = {};
};

class experiment {
public:
  explicit experiment(const arguments& o)
      : options_(o), records_(std::to_string(static_cast<uint64_t>(o.gibibytes * gib / record_bytes))) {
    node_process node{home_.path()};
    for (const char* topic : {"old", "tail"})
      run(command(node, {"topic", "create", topic, "-p", "1"}), log_);
    run(bench(node, "produce", "old", {"--records", records_, "--record-size", std::to_string(record_bytes)}),
        log_);
    stop(node);
  }

  void round(contestant& who) {
    evict_files_below(home_.path());
    {
      node_process node{home_.path(), who.flags};
      const auto read = run(bench(node, "consume", "old", {"--records", records_}), log_);
      who.megabytes_per_second.push_back(options_.gibibytes * gib / 1e6 / json_number(read, "seconds"));
      stop(node);
    }
    evict_files_below(home_.path());
    node_process node{home_.path(), who.flags};
    who.quiet_p99.push_back(tail_p99(node));
    const child reader{bench(node, "consume", "old", {"--records", records_}), log_};
    const auto began = now_seconds();
    who.disturbed_p99.push_back(tail_p99(node));
    const auto read_bytes = node.metric("pessoa_bytes_out_total");
    const auto speed_beside = read_bytes / 1e6 / (now_seconds() - began);
    if (read_bytes >= options_.gibibytes * gib)
      throw std::runtime_error(
          "the reader ended before the tail was measured: raise --gib, or lower --tail-seconds");
    stop(node);
    std::fprintf(
        stderr,
        "%-10s %5.0f MB/s, %.0f beside the tail; the tail's p99 %.2f ms alone, %.2f ms beside the reader\n",
        who.name, who.megabytes_per_second.back(), speed_beside, who.quiet_p99.back(),
        who.disturbed_p99.back());
  }

private:
  static std::vector<std::string> command(const node_process& node, std::vector<std::string> words) {
    words.insert(words.begin(), pessoa_binary());
    words.insert(words.end(), {"-b", node.rpc});
    return words;
  }
  static std::vector<std::string> bench(const node_process& node, const std::string& kind,
                                        const std::string& topic, std::vector<std::string> flags) {
    flags.insert(flags.begin(), {"bench", kind, "--topic", topic, "--output", "json"});
    return command(node, std::move(flags));
  }
  static void stop(node_process& node) {
    if (node.stop().status != 0) throw std::runtime_error("the node did not stop cleanly");
  }
  [[nodiscard]] double tail_p99(const node_process& node) const {
    const std::vector<std::string> flags{"--rate", std::to_string(tail_records_per_second), "--records",
                                         std::to_string(tail_records_per_second * options_.tail_seconds)};
    return json_number(run(bench(node, "end-to-end", "tail", flags), log_), "p99");
  }

  const arguments& options_;
  const std::string records_;
  scratch_directory home_;
  const std::string log_ = home_.path() + "/client.log";
};

int measure(const arguments& o) {
  experiment files{o};
  std::array<contestant, 2> both{
      contestant{"budget", {"--page-cache", "256MiB", "--cold-read-share", std::to_string(o.share)}},
      contestant{"kernel", {"--page-cache", "0"}}};
  for (size_t round = 0; round < static_cast<size_t>(o.rounds); ++round)
    for (size_t turn = 0; turn < both.size(); ++turn)
      files.round(both[(round + turn) % both.size()]);
  const auto& [budget, kernel] = both;
  const auto speed = median(budget.megabytes_per_second) / median(kernel.megabytes_per_second);
  const auto slowdown = median(budget.disturbed_p99) / median(budget.quiet_p99);
  std::printf("the reader has %.2f of its speed without a budget, and raises the tail's p99 %.2f times\n",
              speed, slowdown);
  return speed >= 1 && slowdown <= allowed_slowdown ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--gib", "G", &o.gibibytes},
       {"--rounds", "N", &o.rounds},
       {"--tail-seconds", "S", &o.tail_seconds},
       {"--share", "PERCENT", &o.share}},
      [&] {
        return o.gibibytes > 0 && o.rounds >= 1 && o.tail_seconds >= 1 && o.share >= 1 && o.share <= 100;
      },
      [&] { return measure(o); });
}
