// The cost of many partitions for three nodes, and the time until another node leads them. Topics with three replicas each are
// created, and with --first-records each partition gets a record. Then nothing happens: memory, processor time and open files
// are read from the processes. Then a node is killed that follows, and after it the one that is the cluster's controller,
// each leading a third:
//
//   leaders   until the cluster names another leader for every partition that the node led
//   records   until a record was acknowledged by each of a sample of them that was in use, with acks=all
//   ready     from the start of the killed node until it serves clients
//   healthy   and until all replicas are in sync, and the leaders are those of before
//
// --cpu-percent confines each node to that share of a core, by a cgroup, which needs root.
// Exit status 1: a bar is missed: 18 KiB for each replica, 5 % of a core for each node, 2 s for the records, 20 s for the leaders.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/cpu_limit.hpp"
#include "bench/support/in_sync.hpp"

#include <pessoa/admin.hpp>
#include <pessoa/producer.hpp>

#include <algorithm>
#include <cstdio>
#include <map>
#include <stdexcept>
#include <thread>

namespace {

using namespace pessoa::bench;
namespace client = pessoa::client;

constexpr int nodes_count = 3, replicas = 3;
constexpr double settle_seconds = 15; // then the last timer of the beginning has run out
constexpr double kib = 1024, mib = 1024 * kib;
constexpr double allowed_replica_kib = 18, allowed_core_percent = 5;
constexpr double allowed_records_seconds = 2, allowed_leaders_seconds = 20;

struct arguments {
  int partitions = 10'000, topics = 10;
  int first_records = 0;
  int cpu_percent = 0; // 0: no limit
  int sample = 100;    // of the partitions that a killed node led
  double seconds = 60; // of rest
  bool json = false;
};

struct place {
  std::string topic;
  int partition;
};

// The sum of all nodes; of file descriptors, the largest number of one node.
footprint sum_of(node_group& nodes) {
  footprint out;
  for (auto id : nodes.ids()) {
    auto one = footprint_of(nodes.at(id).process.pid());
    out.cpu_seconds += one.cpu_seconds;
    out.resident_bytes += one.resident_bytes;
    out.descriptors = std::max(out.descriptors, one.descriptors);
  }
  return out;
}

struct takeover {
  int led = 0;
  double leaders_seconds = 0, records_seconds = 0, ready_seconds = 0, healthy_seconds = 0;
};

class scale {
public:
  scale(node_group& nodes, const client::cluster& cluster, const arguments& options)
      : nodes_(nodes), cluster_(cluster), options_(options) {
    for (const auto id : nodes.ids())
      if (options.cpu_percent > 0)
        limits_.try_emplace(id, options.cpu_percent).first->second.add(nodes.at(id).process.pid());
  }

  void make_topics() {
    client::admin admin{cluster_};
    for (int i = 0; i < options_.topics; ++i) {
      client::new_topic topic;
      topic.name = "idle-" + std::to_string(i);
      topic.partitions = options_.partitions / options_.topics + (i < options_.partitions % options_.topics);
      topic.replicas = replicas;
      need(admin.create_topic(topic), topic.name + " cannot be created");
      for (int index = 0; index < topic.partitions; ++index)
        places_.push_back({topic.name, index});
      names_.push_back(topic.name);
    }
    await_in_sync(cluster_, names_);
  }

  void write_first_records() {
    auto producer = need(client::producer::create(cluster_), "the producer cannot begin");
    write(producer, places_);
    producer.close();
  }

  takeover kill(bool controller) {
    auto info = need(cluster_.info(), "nobody says who is the controller");
    auto ids = nodes_.ids();
    auto victim =
        *std::find_if(ids.begin(), ids.end(), [&](int id) { return (id == info.controller) == controller; });
    takeover out;
    auto sample = led_by(victim, out.led);
    auto producer = need(client::producer::create(cluster_), "the producer cannot begin");
    write(producer, sample); // so that it is connected to all nodes, like one that has run for a while

    auto begun = now_seconds();
    nodes_.kill(victim);
    std::thread names{[&] { out.leaders_seconds = await_leaders(victim) - begun; }};
    try {
      out.records_seconds = write(producer, sample) - begun;
    } catch (...) {
      names.join();
      throw;
    }
    names.join();
    producer.close();
    if (out.leaders_seconds > patience_seconds)
      throw std::runtime_error("some partitions have no other leader");
    begun = now_seconds();
    if (const auto limit = limits_.find(victim); limit != limits_.end())
      limit->second.start_inside([&] { nodes_.start(victim); });
    else
      nodes_.start(victim);
    out.ready_seconds = now_seconds() - begun;
    await_in_sync(cluster_, names_);
    out.healthy_seconds = now_seconds() - begun;
    std::fprintf(
        stderr,
        "kill -9 of the %s, which led %d: records %.2f s, leaders %.2f s, ready %.1f s, healthy %.1f s\n",
        controller ? "controller" : "follower", out.led, out.records_seconds, out.leaders_seconds,
        out.ready_seconds, out.healthy_seconds);
    return out;
  }

private:
  // Partitions that the node leads: their number, and a sample drawn evenly.
  std::vector<place> led_by(int node, int& count) const {
    std::vector<place> all, sample;
    for (auto& name : names_)
      for (auto& p : need(cluster_.topic(name), name).partitions)
        if (p.leader == node) all.push_back({name, p.index});
    count = static_cast<int>(all.size());
    auto wanted = std::min(all.size(), static_cast<size_t>(options_.sample));
    for (size_t i = 0; i < wanted; ++i)
      sample.push_back(all[i * all.size() / wanted]);
    return sample;
  }

  // A record to each, and when the last was acknowledged.
  static double write(client::producer& producer, const std::vector<place>& places) {
    client::record_ref record;
    record.value = "one";
    for (auto& at : places) {
      record.partition = at.partition;
      need(producer.send(at.topic, record, {}), at.topic);
    }
    need(producer.flush(std::chrono::seconds{600}), "not every partition took its record");
    return now_seconds();
  }

  // When every partition has a leader, and it is not that node.
  double await_leaders(int gone) const {
    auto end = now_seconds() + patience_seconds;
    for (auto& name : names_)
      while (now_seconds() < end) {
        auto topic = cluster_.topic(name);
        if (topic && std::none_of(topic->partitions.begin(), topic->partitions.end(), [&](auto& p) {
              return p.leader == gone || p.leader < 0;
            }))
          break;
        std::this_thread::sleep_for(std::chrono::milliseconds{1 + options_.partitions / 1000});
      }
    return now_seconds();
  }

  node_group& nodes_;
  client::cluster cluster_;
  const arguments& options_;
  std::vector<std::string> names_;
  std::vector<place> places_;
  std::map<int, cpu_limit> limits_;
};

int measure(const arguments& o) {
  scratch_directory home;
  std::vector<std::string> flags;
  if (o.cpu_percent > 0) flags = {"--cpus", std::to_string((o.cpu_percent + 99) / 100)};
  node_group nodes{home.path(), nodes_count, flags};
  client::settings settings;
  settings.set("bootstrap.servers", nodes.bootstrap()).value();
  settings.set("default.api.timeout.ms", "600000").value();
  settings.set("delivery.timeout.ms", "600000").value();
  auto cluster = need(client::cluster::connect(settings), "cannot connect");
  scale work{nodes, cluster, o};

  auto empty = sum_of(nodes);
  auto begun = now_seconds();
  work.make_topics();
  const auto created_seconds = now_seconds() - begun;
  std::fprintf(stderr, "%d partitions are in sync after %.1f s\n", o.partitions, created_seconds);
  std::this_thread::sleep_for(std::chrono::duration<double>(std::min(settle_seconds, o.seconds)));
  auto before = sum_of(nodes);
  std::this_thread::sleep_for(std::chrono::duration<double>(o.seconds));
  auto after = sum_of(nodes);
  auto replica_kib =
      (after.resident_bytes - empty.resident_bytes) / kib / (static_cast<double>(o.partitions) * replicas);
  auto core_percent = (after.cpu_seconds - before.cpu_seconds) / o.seconds * 100 / nodes_count;
  std::fprintf(
      stderr, "idle: %.1f KiB a replica (%.0f MiB in all), %.2f %% of a core for each node, %zu open files\n",
      replica_kib, after.resident_bytes / mib, core_percent, after.descriptors);

  double first_seconds = 0;
  if (o.first_records != 0) {
    begun = now_seconds();
    work.write_first_records();
    first_seconds = now_seconds() - begun;
    std::fprintf(stderr, "each partition has a record after %.1f s\n", first_seconds);
    std::this_thread::sleep_for(std::chrono::duration<double>(o.seconds));
  }

  const auto follower = work.kill(false), controller = work.kill(true);
  const auto records = std::max(follower.records_seconds, controller.records_seconds);
  const auto leaders = std::max(follower.leaders_seconds, controller.leaders_seconds);
  cluster.close();
  for (const auto id : nodes.ids())
    nodes.kill(id); // a clean stop would write a checkpoint for each replica

  if (o.json)
    std::printf("{\"partitions\":%d,\"replicaKib\":%.1f,\"corePercent\":%.2f,\"descriptors\":%zu,"
                "\"failoverSeconds\":%.3f,\"leadersSeconds\":%.3f,\"createdSeconds\":%.1f,"
                "\"firstRecordsSeconds\":%.1f,"
                "\"readySeconds\":%.1f}\n",
                o.partitions, replica_kib, core_percent, after.descriptors, records, leaders, created_seconds,
                first_seconds, std::max(follower.ready_seconds, controller.ready_seconds));
  std::fflush(stdout); // thousands of directories are removed now
  const bool good = replica_kib <= allowed_replica_kib && core_percent <= allowed_core_percent
                    && records <= allowed_records_seconds && leaders <= allowed_leaders_seconds;
  return good ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--partitions", "N", &o.partitions},
       {"--topics", "N", &o.topics},
       {"--sample", "N", &o.sample},
       {"--first-records", "0|1", &o.first_records},
       {"--cpu-percent", "N", &o.cpu_percent},
       {"--seconds", "S", &o.seconds},
       {"--output", "json", &o.json}},
      [&] { return o.topics >= 1 && o.partitions >= o.topics && o.sample >= 1 && o.seconds > 0; },
      [&] { return measure(o); });
}
