// How costs grow with the number of partitions and topics. The same work over ten times as many partitions or
// topics, up to 10,000, through the command and the client as people use them. One series a row; behind each
// figure, how many times the one before it took.
//
//   make     one topic with 100, 1,000 and 10,000 partitions, until they can be written
//   write    the same number of records, over all of them
//   read     `consume -e` of them
//   create   as many topics, one request each
//   at once  as many topics in one request, of Kafka's
//   list     `topic list` of all of them
//
// The bar: ten times the work takes at most twelve times as long. The last line is `growth: X`, the steepest step; exit status 1
// when it is above the bar. Steps from figures below 50 ms are not judged: there, starting a process counts.
#include "bench/support/command.hpp"
#include "bench/support/kafka_wire.hpp"
#include "bench/support/processes.hpp"
#include "kafka/codec/frame.hpp"
#include "kafka/messages/create_topics.hpp"
#include "pessoa/client.hpp"

#include <algorithm>
#include <cstdio>
#include <deque>
#include <functional>
#include <stdexcept>

namespace {

using namespace pessoa::bench;

constexpr double allowed = 12, judged_seconds = 0.05;

struct arguments {
  int most = 10'000; // partitions, and topics
  int records = 100'000;
  bool json = false;
};

// Data directories, which stay until the end: ext4 without a journal is slow to make files where many were just removed, and that
// would count.
using scratch_directories = std::deque<scratch_directory>;

struct step {
  int count;
  double seconds;
};
using series = std::vector<step>;

double time_of(const std::function<void()>& work) {
  auto began = now_seconds();
  work();
  return now_seconds() - began;
}

struct record_series {
  series made, written, read;
};

record_series records(const node_process& node, const arguments& o, const std::string& home) {
  auto log = home + "/client.log";
  series made, written, read;
  for (int count = 100; count <= o.most; count *= 10) {
    auto topic = "read-" + std::to_string(count), partitions = std::to_string(count);
    made.push_back({count, time_of([&] {
                      run({pessoa_binary(), "topic", "create", topic, "-b", node.rpc, "-p", partitions}, log);
                    })});
    written.push_back({count, time_of([&] {
                         run({pessoa_binary(), "bench", "produce", "-b", node.rpc, "--topic", topic,
                              "--records", std::to_string(o.records), "--record-size", "100",
                              "--partitions-touched", partitions, "--output", "json"},
                             log);
                       })});
    std::string text;
    auto seconds = time_of([&] {
      text = run({pessoa_binary(), "consume", topic, "-b", node.rpc, "-e", "-f", "%p\\n"}, log);
    });
    if (std::count(text.begin(), text.end(), '\n') != o.records)
      throw std::runtime_error("of " + std::to_string(o.records) + " records in " + topic + ", "
                               + std::to_string(std::count(text.begin(), text.end(), '\n')) + " were read");
    read.push_back({count, seconds});
  }
  return {made, written, read};
}

series topics_at_once(const arguments& o, scratch_directories& homes) {
  series created;
  for (int count = 100; count <= o.most; count *= 10) {
    auto& home = homes.emplace_back();
    node_process node{home.path(), {"--kafka-listen", "127.0.0.1:0"}};
    pessoa::kafka::create_topics_request ask;
    ask.timeout_ms = 600'000;
    for (int i = 0; i < count; ++i)
      ask.topics.push_back({"topic-" + std::to_string(i), 1, 1, {}, {}});
    constexpr int16_t version = 5;
    kafka_wire wire{node.kafka};
    created.push_back(
        {count, time_of([&] {
           wire.send(pessoa::kafka::encode_request(ask, version, 1, "growth").value().joined());
           auto told = pessoa::kafka::decode_response<pessoa::kafka::create_topics_response>(wire.receive(),
                                                                                             version, 1)
                           .value();
           for (auto& topic : told.topics)
             if (topic.error_code != 0)
               throw std::runtime_error(topic.name + ": " + topic.error_message.value_or("no reason"));
         })});
  }
  return created;
}

std::pair<series, series> topics(const arguments& o, scratch_directories& homes) {
  series created, listed;
  for (int count = 100; count <= o.most; count *= 10) {
    auto& home = homes.emplace_back(); // a cluster of its own: what is there already would count
    node_process node{home.path()};
    auto cluster = pessoa::client::cluster::connect(node.rpc).value();
    pessoa::client::admin admin{cluster};
    created.push_back({count, time_of([&] {
                         for (int i = 0; i < count; ++i)
                           admin.create_topic({"topic-" + std::to_string(i), 1, {}, {}}).value();
                       })});
    auto log = home.path() + "/client.log";
    std::string text;
    listed.push_back(
        {count, time_of([&] {
           text = run({pessoa_binary(), "topic", "list", "-b", node.rpc, "--output", "json"}, log);
         })});
    if (json_sum(text, "partitions") != count) throw std::runtime_error("not every topic is in the list");
  }
  return {created, listed};
}

// Prints the row, and returns its steepest step.
double print(const char* name, const char* of, const series& found, const arguments& o) {
  double steepest = 0;
  std::fprintf(stderr, "%-8s", name);
  for (size_t i = 0; i < found.size(); ++i) {
    std::fprintf(stderr, "  %d %s: %.2f s", found[i].count, of, found[i].seconds);
    if (i == 0) continue;
    auto times = found[i].seconds / found[i - 1].seconds;
    std::fprintf(stderr, " (x %.1f)", times);
    if (found[i - 1].seconds >= judged_seconds) steepest = std::max(steepest, times);
  }
  std::fprintf(stderr, "\n");
  if (o.json)
    for (auto& at : found)
      std::printf("{\"series\":\"%s\",\"%s\":%d,\"seconds\":%.3f}\n", name, of, at.count, at.seconds);
  return steepest;
}

int measure(const arguments& o) {
  double steepest = 0;
  scratch_directories homes;
  {
    auto& home = homes.emplace_back();
    node_process node{home.path()};
    auto [made, written, read] = records(node, o, home.path());
    steepest = print("make", "partitions", made, o);
    steepest = std::max(steepest, print("write", "partitions", written, o));
    steepest = std::max(steepest, print("read", "partitions", read, o));
  }
  auto [created, listed] = topics(o, homes);
  steepest =
      std::max({steepest, print("create", "topics", created, o),
                print("at once", "topics", topics_at_once(o, homes), o), print("list", "topics", listed, o)});
  if (o.json)
    std::printf("{\"growth\":%.2f,\"allowed\":%.0f}\n", steepest, allowed);
  else
    std::printf("growth: %.1f\n", steepest);
  return steepest <= allowed ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv, {{"--most", "N", &o.most}, {"--records", "N", &o.records}, {"--output", "json", &o.json}},
      [&] { return o.most >= 100 && o.records >= 1; }, [&] { return measure(o); });
}
