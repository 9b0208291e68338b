// The cost of keeping only the newest record of each key. Records over a few keys, written first and
// compacted then, by a node that has nothing else to do: size before and after, the node's processor time per
// GiB of log, and whether the newest record of every key is where it was written. Then the same again beside
// a producer that writes to another topic at a fixed rate, whose p99 is compared with that of a quiet time.
//
// The last line is `compacted: X GiB to Y MiB, Z s of processor time per GiB`. Exit status 1 when a record is missing.
#include "bench/support/command.hpp"
#include "bench/support/processes.hpp"
#include "pessoa/client.hpp"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <thread>
#include <vector>

namespace {

using namespace pessoa::bench;
using namespace pessoa;

constexpr double mib = 1 << 20, gib = 1 << 30;
constexpr double patience_seconds = 600;

struct arguments {
  int64_t records = 1'000'000;
  int keys = 10'000;
  int record_size = 1000;
  int rate = 2000; // records a second of the other producer
  int seconds = 10;
  bool json = false;
};

struct figures {
  double before = 0, after = 0; // bytes of log
  double seconds = 0, cpu_seconds = 0;
  double quiet_p99 = 0, busy_p99 = 0; // ms
};

template <class T>
T taken(client::result<T> outcome) {
  if (!outcome) throw std::runtime_error(client::explain(outcome.error()));
  return std::move(*outcome);
}
void taken(const client::result<void>& outcome) {
  if (!outcome) throw std::runtime_error(client::explain(outcome.error()));
}

std::string value_of(int64_t record, int size) {
  auto text = std::to_string(record) + ' ';
  text.resize(std::max(text.size(), static_cast<size_t>(size)), 'x');
  return text;
}

// Its number is what the record's offset will be.
void write(const client::cluster& cluster, const std::string& topic, const arguments& o) {
  auto producer = taken(client::producer::create(cluster));
  for (int64_t i = 0; i < o.records; ++i) {
    client::record record;
    record.key = std::to_string(i % o.keys);
    record.value = value_of(i, o.record_size);
    taken(producer.send(topic, record, client::delivery_callback{}));
  }
  taken(producer.flush(std::chrono::minutes{5}));
}

// Returns how many records are left.
int64_t check(const client::cluster& cluster, const std::string& topic, const arguments& o) {
  auto consumer = taken(client::consumer::create(cluster));
  taken(consumer.assign(topic));
  taken(consumer.seek_to_start());
  int64_t there = 0, newest = 0;
  const auto first =
      std::max<int64_t>(0, o.records - o.keys); // from here on each record is the newest of its key
  for (auto& record : consumer.until_end()) {
    ++there;
    if (record.key != std::to_string(record.offset % o.keys)
        || record.value != value_of(record.offset, o.record_size))
      throw std::runtime_error("offset " + std::to_string(record.offset)
                               + " holds another record than was written");
    newest += record.offset >= first;
  }
  if (consumer.error()) throw std::runtime_error(client::explain(*consumer.error()));
  if (newest != o.records - first)
    throw std::runtime_error("of " + std::to_string(o.records - first) + " keys only "
                             + std::to_string(newest) + " have their newest record");
  return there;
}

// Of its files: the directory is TOPICID-0.
double size_of(const node_process& node, const std::string& home, const std::string& topic) {
  auto told = run({pessoa_binary(), "topic", "describe", topic, "-b", node.rpc, "--output", "json"},
                  home + "/client.log");
  const std::string before = "\"id\":\"";
  auto begin = told.find(before) + before.size();
  auto id = told.substr(begin, told.find('"', begin) - begin);
  double size = 0;
  for (auto& file : std::filesystem::directory_iterator{home + "/data/topics/" + id + "-0"})
    if (file.is_regular_file()) size += static_cast<double>(file.file_size());
  return size;
}

// From the change of its settings to the end of the first round.
void compact(const node_process& node, const std::string& topic, const std::string& log) {
  auto rounds = node.metric("pessoa_compactions_total");
  run({pessoa_binary(), "topic", "alter", topic, "-b", node.rpc, "-c", "cleanup.policy=compact"}, log);
  for (auto end = now_seconds() + patience_seconds; node.metric("pessoa_compactions_total") == rounds;) {
    if (now_seconds() > end) throw std::runtime_error("no round comes to its end; see " + log);
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

std::vector<std::string> steady_producer(const node_process& node, const arguments& o) {
  return {pessoa_binary(),
          "bench",
          "produce",
          "-b",
          node.rpc,
          "--topic",
          "steady",
          "--rate",
          std::to_string(o.rate),
          "--record-size",
          "1000",
          "--duration",
          std::to_string(o.seconds) + "s",
          "--output",
          "json"};
}

int measure(const arguments& o) {
  scratch_directory home;
  auto log = home.path() + "/client.log";
  node_process node{home.path(), {"--upkeep-interval", "200ms"}};
  auto cluster = taken(client::cluster::connect(node.rpc));
  auto create = [&](const std::string& topic) {
    run({pessoa_binary(), "topic", "create", topic, "-b", node.rpc, "-p", "1", "-c",
         "segment.bytes=67108864"},
        log);
  };
  for (auto* topic : {"alone", "beside", "steady"})
    create(topic);
  for (auto* topic : {"alone", "beside"})
    write(cluster, topic, o);

  figures f;
  f.before = size_of(node, home.path(), "alone");
  auto cpu = node.metric("pessoa_cpu_seconds_total");
  auto began = now_seconds();
  compact(node, "alone", log);
  f.seconds = now_seconds() - began;
  f.cpu_seconds = node.metric("pessoa_cpu_seconds_total") - cpu;
  f.after = size_of(node, home.path(), "alone");
  auto left = check(cluster, "alone", o);
  std::fprintf(stderr,
               "alone    %.1f MiB to %.1f MiB, %lld records left, in %.1f s, %.2f s of processor time\n",
               f.before / mib, f.after / mib, static_cast<long long>(left), f.seconds, f.cpu_seconds);

  f.quiet_p99 = json_number(run(steady_producer(node, o), log), "p99");
  {
    child producer{steady_producer(node, o), log};
    std::this_thread::sleep_for(std::chrono::milliseconds{500});
    compact(node, "beside", log);
    auto told = producer.rest();
    if (producer.wait().status != 0) throw std::runtime_error("the producer failed; see " + log);
    f.busy_p99 = json_number(told, "p99");
  }
  check(cluster, "beside", o);
  std::fprintf(stderr, "beside   a producer of %d records a second: p99 %.2f ms, %.2f ms in a quiet time\n",
               o.rate, f.busy_p99, f.quiet_p99);

  auto per_gib = f.cpu_seconds / (f.before / gib);
  if (o.json)
    std::printf("{\"beforeMiB\":%.2f,\"afterMiB\":%.2f,\"recordsLeft\":%lld,\"seconds\":%.2f,"
                "\"cpuSecondsPerGiB\":%.3f,"
                "\"quietP99Ms\":%.3f,\"busyP99Ms\":%.3f}\n",
                f.before / mib, f.after / mib, static_cast<long long>(left), f.seconds, per_gib, f.quiet_p99,
                f.busy_p99);
  else
    std::printf("compacted: %.2f GiB to %.1f MiB, %.2f s of processor time per GiB\n", f.before / gib,
                f.after / mib, per_gib);
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--records", "N", &o.records},
       {"--keys", "N", &o.keys},
       {"--record-size", "B", &o.record_size},
       {"--rate", "R", &o.rate},
       {"--seconds", "S", &o.seconds},
       {"--output", "json", &o.json}},
      [&] { return o.records >= 1 && o.keys >= 1 && o.record_size >= 0 && o.rate >= 1 && o.seconds >= 1; },
      [&] { return measure(o); });
}
