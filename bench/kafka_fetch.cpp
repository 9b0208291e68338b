// The cost of reading a topic for a Kafka client, compared with a native one. One node, one topic of one
// partition, filled once; then, in alternating rounds,
//   (a) `pessoa bench consume`, the native client: whole records,
//   (b) a bare client of Kafka's Fetch (version 11) on one blocking socket, a child of this program: it checks each batch's
//       place and CRC and opens none; what it shows is the node's side,
//   (c) kcat into /dev/null, a whole foreign client, if it is installed.
// For each: bytes of values per second, and the node's processor time per GiB. Then (b) reads a topic of 100 partitions with
// batches of 1 MB, all partitions in each request, as a consumer that has fallen behind does: beside the throughput it shows
// how full the answers are. Then what the node's own metrics say of
// batches that were changed on their way to a client: none should be. The last line is `ratio: X`, the median over the
// rounds of (b)'s throughput over (a)'s.
#include "bench/support/command.hpp"
#include "bench/support/kafka_wire.hpp"
#include "bench/support/processes.hpp"
#include "kafka/codec/frame.hpp"
#include "kafka/messages/fetch.hpp"
#include "schema/batch/record_batch.hpp"

#include <cstdio>
#include <cstring>
#include <map>
#include <stdexcept>
#include <unistd.h>

namespace {

using namespace pessoa;
using namespace pessoa::bench;

constexpr double gib = 1024.0 * 1024 * 1024;
constexpr size_t record_bytes = 1024;
const std::string topic = "fetched", wide_topic = "wide";
constexpr int32_t wide_partitions = 100;
constexpr size_t wide_record_bytes = 1'000'000; // a batch each
// Counts the bytes of batches that did not go out from where the log was read to: copied, rebuilt or compressed anew.
const std::string changed_metric = R"(pessoa_kafka_record_bytes_total{api="fetch",how="moved"})";

struct arguments {
  int rounds = 5;
  double gibibytes = 1;
  std::string codec = "none";
  bool json = false;
};

// -- (b), run as a child of this binary ---

struct place {
  int32_t partition = 0;
  int64_t next = 0;
};

kafka::fetch_request ask_from(const std::string& of, const std::vector<place>& places) {
  kafka::fetch_request ask;
  ask.max_wait_ms = 500;
  ask.min_bytes = 1;
  ask.max_bytes = 50 << 20;
  auto& wanted = ask.topics.emplace_back();
  wanted.topic = of;
  for (auto& at : places) {
    auto& partition = wanted.partitions.emplace_back();
    partition.partition = at.partition;
    partition.fetch_offset = at.next;
    partition.partition_max_bytes = 1 << 20; // what Kafka's clients ask for
  }
  return ask;
}

// Goes on behind the batches, and counts them. Returns their bytes.
size_t take(place& at, byte_view rest, int64_t& records) {
  size_t size = 0;
  while (rest.size() >= batch_header_size) {
    auto header = parse_batch_header(rest).value();
    if (header.size() > rest.size()) break; // the last may be cut off
    auto batch = rest.first(header.size());
    if (!batch_crc_matches(batch) || header.last_offset().value() < at.next)
      throw std::runtime_error("a batch that is damaged or out of place");
    records += header.next_offset().value() - std::max(at.next, header.base_offset.value());
    at.next = header.next_offset().value();
    size += header.size();
    rest = rest.subspan(header.size());
  }
  return size;
}

// Reads so many records of all partitions; prints {"records":N,"bytes":N,"answers":N,"seconds":S}, the bytes being those of
// batches. Partitions that gave something go to the end of the next request, as Kafka's clients do it.
int fetch(const std::string& address, const std::string& of, int32_t partitions, int64_t records) {
  kafka_wire node{address};
  double began = now_seconds();
  std::vector<place> places;
  for (int32_t i = 0; i < partitions; ++i)
    places.push_back({i});
  int64_t had = 0;
  uint64_t size = 0;
  int32_t answers = 0;
  while (had < records) {
    node.send(kafka::encode_request(ask_from(of, places), 11, ++answers, "kafka_fetch").value().joined());
    auto answer = kafka::decode_response<kafka::fetch_response>(node.receive(), 11, answers).value();
    std::vector<place> hungry, served;
    for (size_t i = 0; i < places.size(); ++i) {
      auto& got = answer.topics.at(0).partitions.at(i);
      if (answer.error_code != 0 || got.error_code != 0)
        throw std::runtime_error("Kafka's error " + std::to_string(answer.error_code + got.error_code));
      auto bytes = take(places[i], got.records ? got.records->view() : byte_view{}, had);
      size += bytes;
      (bytes > 0 ? served : hungry).push_back(places[i]);
    }
    places = std::move(hungry);
    places.insert(places.end(), served.begin(), served.end());
  }
  std::printf("{\"records\":%lld,\"bytes\":%llu,\"answers\":%d,\"seconds\":%.6f}\n",
              static_cast<long long>(had), static_cast<unsigned long long>(size), answers,
              now_seconds() - began);
  return 0;
}

// -- rounds ---

struct reading {
  std::vector<double> rate, node_cpu, client_cpu; // MB/s; CPU seconds per GiB
};

struct contest {
  const arguments& options;
  std::string directory;
  node_process& node;
  int64_t records;
  double bytes;
  std::map<std::string, reading> readings{};

  // `seconds` reads from the output how long it took; without it the whole life of the process counts.
  void round(const std::string& name, const std::vector<std::string>& command, bool tells_seconds) {
    auto before = footprint_of(node.process.pid()).cpu_seconds;
    usage used;
    auto printed = run(command, directory + "/" + name + ".log", &used);
    auto seconds = tells_seconds ? json_number(printed, "seconds") : used.wall_seconds;
    if (tells_seconds && static_cast<int64_t>(json_number(printed, "records")) != records)
      throw std::runtime_error(name + " read another number of records: " + printed);
    auto& into = readings[name];
    into.rate.push_back(bytes / seconds / 1e6);
    into.node_cpu.push_back((footprint_of(node.process.pid()).cpu_seconds - before) / (bytes / gib));
    into.client_cpu.push_back(used.cpu_seconds / (bytes / gib));
  }
};

std::string own_path() {
  char own[4096] = {};
  if (readlink("/proc/self/exe", own, sizeof own - 1) < 0) throw std::runtime_error("readlink");
  return own;
}

struct wide_reading {
  std::vector<double> rate, answer_bytes; // MB/s; of batches in an answer
};

wide_reading read_wide(const arguments& o, const std::string& directory, const node_process& node) {
  auto log = directory + "/wide.log";
  auto records = static_cast<int64_t>(o.gibibytes * gib / wide_record_bytes);
  run({pessoa_binary(), "topic", "create", wide_topic, "-b", node.rpc, "-p", std::to_string(wide_partitions)},
      log);
  run({pessoa_binary(), "bench", "produce", "-b", node.rpc, "--topic", wide_topic, "--records",
       std::to_string(records), "--record-size", std::to_string(wide_record_bytes), "-z", o.codec, "--output",
       "json"},
      log);
  wide_reading out;
  for (int round = 0; round < o.rounds; ++round) {
    auto printed = run({own_path(), "--fetch", node.kafka, wide_topic, std::to_string(wide_partitions),
                        std::to_string(records)},
                       log);
    out.rate.push_back(static_cast<double>(records) * wide_record_bytes / json_number(printed, "seconds")
                       / 1e6);
    out.answer_bytes.push_back(json_number(printed, "bytes") / json_number(printed, "answers"));
  }
  return out;
}

int compare(const arguments& o) {
  scratch_directory directory;
  node_process node{directory.path(), {"--kafka-listen", "127.0.0.1:0"}};
  if (node.kafka == "off") throw std::runtime_error("this node has no Kafka listener");
  (void)node.metric(changed_metric); // it is there, before minutes are spent
  auto records = static_cast<int64_t>(o.gibibytes * gib / record_bytes);
  contest all{o, directory.path(), node, records, static_cast<double>(records) * record_bytes};
  auto log = directory.path() + "/client.log";
  run({pessoa_binary(), "topic", "create", topic, "-b", node.rpc, "-p", "1"}, log);
  run({pessoa_binary(), "bench", "produce", "-b", node.rpc, "--topic", topic, "--records",
       std::to_string(records), "--record-size", std::to_string(record_bytes), "-z", o.codec, "--output",
       "json"},
      log);
  bool has_kcat = std::system("command -v kcat >/dev/null 2>&1") == 0;
  std::fprintf(stderr, "%.2f GiB in records of 1 KiB, codec %s; node's CPU s per GiB in brackets%s\n",
               o.gibibytes, o.codec.c_str(), has_kcat ? "" : "; kcat is not installed");
  for (int round = 1; round <= o.rounds; ++round) {
    all.round("native",
              {pessoa_binary(), "bench", "consume", "-b", node.rpc, "--topic", topic, "--records",
               std::to_string(records), "--output", "json"},
              true);
    all.round("fetch", {own_path(), "--fetch", node.kafka, topic, "1", std::to_string(records)}, true);
    if (has_kcat)
      all.round(
          "kcat",
          {"sh", "-c", "exec kcat -b " + node.kafka + " -C -t " + topic + " -o beginning -e -q >/dev/null"},
          false);
    std::fprintf(stderr, "round %d", round);
    for (auto& [name, r] : all.readings)
      std::fprintf(stderr, "   %s %.0f MB/s (%.2f)", name.c_str(), r.rate.back(), r.node_cpu.back());
    std::fprintf(stderr, "\n");
  }
  auto ratio = [&](const std::string& over) {
    std::vector<double> ratios;
    for (size_t i = 0; i < all.readings["native"].rate.size(); ++i)
      ratios.push_back(all.readings[over].rate[i] / all.readings["native"].rate[i]);
    return median(ratios);
  };
  auto wide = read_wide(o, directory.path(), node);
  std::fprintf(stderr, "%d partitions, batches of 1 MB: %.0f MB/s, %.1f MB in an answer\n", wide_partitions,
               median(wide.rate), median(wide.answer_bytes) / 1e6);
  auto changed = node.metric(changed_metric);
  for (auto& [name, r] : all.readings)
    std::fprintf(stderr, "%-8s %6.0f MB/s   CPU s/GiB: node %.2f, client %.2f   of native %.3f\n",
                 name.c_str(), median(r.rate), median(r.node_cpu), median(r.client_cpu), ratio(name));
  std::fprintf(stderr, "%s: %.0f\n", changed_metric.c_str(), changed);
  if (node.stop().status != 0) throw std::runtime_error("the node failed");
  if (o.json)
    std::printf("{\"ratio\":%.4f,\"kcat\":%.4f,\"wide_mb_s\":%.0f,\"changed\":%.0f,\"rounds\":%d,"
                "\"gibibytes\":%.3f}\n",
                ratio("fetch"), has_kcat ? ratio("kcat") : 0, median(wide.rate), changed, o.rounds,
                o.gibibytes);
  else
    std::printf("ratio: %.3f\n", ratio("fetch"));
  return changed == 0 ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  if (argc == 6 && std::strcmp(argv[1], "--fetch") == 0)
    return run_guarded("kafka_fetch",
                       [&] { return fetch(argv[2], argv[3], std::atoi(argv[4]), std::atoll(argv[5])); });
  arguments o;
  return run(
      argc, argv,
      {{"--rounds", "N", &o.rounds},
       {"--gib", "G", &o.gibibytes},
       {"--codec", "C", &o.codec},
       {"--output", "json", &o.json}},
      [&] { return o.rounds >= 1 && o.gibibytes > 0; }, [&] { return compare(o); });
}
