// How long does a partition take no record when a node dies? Three nodes with default settings, a producer that writes steadily to
// every partition with acks=all, and rounds of kill -9 and SIGSTOP that go through the roles: the victim leads the partition,
// follows it, is the cluster's controller, or both of the first and the last.
//
// A round's figure is the time from the blow to the acknowledgement of the first record that was sent after it, in the slowest
// partition for which the victim had the round's role. Then the node comes back, the cluster gets healthy and returns its partitions to it,
// and for as long as all that took nothing happens: the longest gap of these quiet times stands beside the figures, with the changes
// of leaders in them.
// At the end everything is read back: acknowledged records that are lost, records that are there twice.
//
// Exit status 1: something was lost or doubled, or the bar is missed: p99 below 300 ms for kill -9, below 1.5 s for SIGSTOP.
//
// With --client kafka the producer is librdkafka with its defaults, and the bar is p90 below 400 ms for kill -9. It is not
// idempotent, so doubled and reordered records are only counted. SIGSTOP is left out: it waits a minute for a silent broker.
//
// With --calm S no node is struck. For so many seconds every core is busy with other work, and whatever the cluster does about a
// node, all of which are well, is a false alarm: exit status 1.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/failover_witness.hpp"
#include "bench/support/percentile.hpp"
#include "schema/seams/process_posix.hpp"

#include <pessoa/admin.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <map>
#include <stdexcept>
#include <thread>

namespace {

using namespace pessoa::bench;
namespace client = pessoa::client;

constexpr double patience_seconds = 60; // for anything that a cluster should do by itself
constexpr double interval_seconds = 0.002;
constexpr double kafka_p90_max_ms = 400;

struct arguments {
  int nodes = 3;
  int rounds = 200; // of kill; a quarter as many of pause, unless only they are wanted
  std::string only;
  std::string client = "native";
  std::string librdkafka = "librdkafka.so.1";
  double calm_seconds = 0; // above 0: nothing else is done
  bool json = false;
  bool secured = false; // the native client has the secret
  bool indexed = false;
};

enum class role : size_t { leader, follower, controller, both };
constexpr std::array<const char*, 4> role_names = {"leader", "follower", "controller", "both"};

struct blow_kind {
  const char* name;
  double allowed_p99_ms;
  void (*strike)(node_group&, int);
  void (*mend)(node_group&, int);
};
const blow_kind kill_kind = {"kill", 300, [](node_group& g, int id) { g.kill(id); },
                             [](node_group& g, int id) { g.start(id); }};
const blow_kind pause_kind = {"pause", 1500, [](node_group& g, int id) { g.pause(id); },
                              [](node_group& g, int id) { g.resume(id); }};

struct figures {
  std::array<std::vector<double>, role_names.size()> by_role; // ms
  double return_gap_ms = 0; // the longest while a node came back and got its partitions again
  double quiet_seconds = 0, quiet_gap_ms = 0;
  int quiet_changes = 0; // of leaders, while nothing happened
  verdict read_back;

  [[nodiscard]] std::vector<double> all() const {
    std::vector<double> out;
    for (auto& some : by_role)
      out.insert(out.end(), some.begin(), some.end());
    return out;
  }
};

// Work that keeps every core busy, until it is destroyed.
class busy_cores {
public:
  busy_cores() {
    for (unsigned i = 0; i < pessoa::usable_cpus(); ++i)
      threads_.emplace_back([this] {
        while (!ending_) {
        }
      });
  }
  ~busy_cores() {
    ending_ = true;
    for (auto& thread : threads_)
      thread.join();
  }

private:
  std::atomic<bool> ending_{false};
  std::vector<std::thread> threads_;
};

struct false_alarms {
  double leaderships = 0; // begun by any node for any partition: what a fenced node led has others
  int controllers = 0, nodes_not_up = 0;
  double gap_ms = 0; // the longest without an acknowledgement
  verdict read_back;
};

class failover {
public:
  failover(node_group& nodes, const client::cluster& cluster, const blow_kind& kind, const arguments& options)
      : nodes_(nodes), cluster_(cluster), kind_(kind), options_(options),
        partitions_(static_cast<int>(nodes.ids().size())) {}

  figures run(int rounds) {
    make_topic();
    await_health("at the start");
    failover_witness witness{cluster_, make_producer(), kind_.name, partitions_, interval_seconds};
    await_all_partitions(witness, "before the first blow");
    for (int round = 1; round <= rounds; ++round)
      play(witness, round);
    out_.read_back = witness.judge();
    return std::move(out_);
  }

  false_alarms stay_calm(double seconds) {
    make_topic();
    failover_witness witness{cluster_, make_producer(), kind_.name, partitions_, interval_seconds};
    await_health("at the start");
    false_alarms out;
    auto before = leaderships();
    {
      busy_cores others;
      (void)witness.longest_gap();
      int controller = -1;
      for (auto end = now_seconds() + seconds; now_seconds() < end;
           std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
        auto info = cluster_.info();
        if (!info) throw std::runtime_error("nobody says how the nodes are: " + explain(info.error()));
        out.controllers += controller != -1 && info->controller != controller;
        controller = info->controller;
        out.nodes_not_up += std::any_of(info->nodes.begin(), info->nodes.end(),
                                        [](auto& node) { return node.state != "up"; });
      }
      out.gap_ms = witness.longest_gap() * 1e3;
    }
    out.leaderships = leaderships() - before;
    out.read_back = witness.judge();
    return out;
  }

private:
  struct plan {
    int victim = 0;
    role as = role::both;
    std::vector<int> partitions; // in which the victim has that role
  };

  void make_topic() {
    client::new_topic topic;
    topic.name = kind_.name;
    topic.partitions = partitions_;
    topic.replicas = std::min(3, static_cast<int>(nodes_.ids().size()));
    if (options_.indexed) topic.config = {{"index.keys", "true"}, {"retention.ms", "-1"}};
    if (auto made = client::admin{cluster_}.create_topic(topic); !made)
      throw std::runtime_error("the topic cannot be created: " + explain(made.error()));
  }

  [[nodiscard]] std::unique_ptr<failover_producer> make_producer() const {
    if (options_.client == "native") return native_producer(cluster_, kind_.name);
    return librdkafka_producer(options_.librdkafka, nodes_.kafka_bootstrap(), kind_.name);
  }

  void await_all_partitions(failover_witness& witness, const std::string& when) {
    witness.mark_blow();
    for (int p = 0; p < partitions_; ++p)
      await_record(witness, p, when);
  }

  double leaderships() {
    double sum = 0;
    for (auto id : nodes_.ids())
      sum += nodes_.at(id).metric("pessoa_partition_leaderships_total");
    return sum;
  }

  void play(failover_witness& witness, int round) {
    auto next = choose();
    auto victim = std::to_string(next.victim);
    auto begun = now_seconds();
    kind_.strike(nodes_, next.victim);
    witness.mark_blow();
    // With one or two nodes no other can take over: the restart is part of the time.
    bool alone = nodes_.ids().size() < 3;
    if (alone) kind_.mend(nodes_, next.victim);
    double slowest = 0;
    for (int p : next.partitions)
      slowest = std::max(slowest,
                         await_record(witness, p, "after " + std::string{kind_.name} + " of node " + victim)
                             - begun);
    out_.by_role[static_cast<size_t>(next.as)].push_back(slowest * 1e3);
    ++struck_[next.victim];
    await_all_partitions(witness, "without node " + victim);
    (void)witness.longest_gap();
    if (!alone) kind_.mend(nodes_, next.victim);
    await_health("after node " + victim + " came back");
    auto quiet = std::max(0.2, now_seconds() - begun);
    await_all_partitions(witness, "after node " + victim + " came back");
    out_.return_gap_ms = std::max(out_.return_gap_ms, witness.longest_gap() * 1e3);

    auto before = leaders();
    (void)witness.longest_gap();
    std::this_thread::sleep_for(std::chrono::duration<double>(quiet));
    auto gap = witness.longest_gap() * 1e3;
    auto after = leaders();
    out_.quiet_seconds += quiet;
    out_.quiet_gap_ms = std::max(out_.quiet_gap_ms, gap);
    for (size_t i = 0; i < before.size(); ++i)
      out_.quiet_changes += before[i] != after[i];
    std::fprintf(stderr, "%s %d: node %s, %s: %.1f ms; then %.1f s of quiet, longest gap %.1f ms\n",
                 kind_.name, round, victim.c_str(), role_names[static_cast<size_t>(next.as)], slowest * 1e3,
                 quiet, gap);
  }

  // The role that was struck least of those that some node has now, and of these nodes the one that was struck least.
  plan choose() {
    auto info = cluster_.info();
    auto topic = cluster_.topic(kind_.name);
    if (!info || !topic)
      throw std::runtime_error("the cluster does not say who leads: "
                               + explain(info ? topic.error() : info.error()));
    std::map<std::pair<int, role>, std::vector<int>> possible;
    for (auto id : nodes_.ids())
      for (auto& p : topic->partitions) {
        bool leads = p.leader == id, controls = info->controller == id;
        auto as = leads && controls ? role::both
                  : leads           ? role::leader
                  : controls        ? role::controller
                                    : role::follower;
        possible[{id, as}].push_back(p.index);
      }
    auto cost = [&](const auto& entry) {
      auto [id, as] = entry.first;
      return std::pair{out_.by_role[static_cast<size_t>(as)].size(), struck_[id]};
    };
    auto best = std::min_element(possible.begin(), possible.end(),
                                 [&](auto& a, auto& b) { return cost(a) < cost(b); });
    return {best->first.first, best->first.second, best->second};
  }

  std::vector<std::pair<int, int>> leaders() {
    auto topic = cluster_.topic(kind_.name);
    if (!topic) throw std::runtime_error("the cluster does not say who leads: " + explain(topic.error()));
    std::vector<std::pair<int, int>> out;
    for (auto& p : topic->partitions)
      out.emplace_back(p.leader, p.epoch);
    return out;
  }

  double await_record(failover_witness& witness, int partition, const std::string& when) {
    if (auto at = witness.acknowledged_after_blow(partition, patience_seconds)) return *at;
    auto trouble = witness.trouble();
    throw std::runtime_error("cannot go on: partition " + std::to_string(partition) + " took no record "
                             + (trouble.empty()
                                    ? "for " + std::to_string(static_cast<int>(patience_seconds)) + " s "
                                    : std::string{})
                             + when + (trouble.empty() ? "; " + health_text() : ": " + trouble));
  }

  // Healthy, every replica of the topic in sync, and the preferred ones leading. The controller returns a
  // partition up to a second after its replica is in sync, which would otherwise fall into the quiet time.
  void await_health(const std::string& when) {
    for (auto end = now_seconds() + patience_seconds; now_seconds() < end;
         std::this_thread::sleep_for(std::chrono::milliseconds{20})) {
      auto health = cluster_.health();
      if (!health || !health->healthy) continue;
      auto topic = cluster_.topic(kind_.name);
      if (topic && std::all_of(topic->partitions.begin(), topic->partitions.end(), [](auto& p) {
            return p.leader == p.replicas.front() && p.isr.size() == p.replicas.size();
          }))
        return;
    }
    throw std::runtime_error("cannot go on: the cluster is not healthy "
                             + std::to_string(static_cast<int>(patience_seconds)) + " s " + when + "; "
                             + health_text());
  }

  std::string health_text() {
    auto health = cluster_.health();
    if (!health) return "nobody says why: " + explain(health.error());
    std::string out = health->healthy ? "health says: healthy" : "health says:";
    for (auto& reason : health->reasons)
      out += " " + reason + ";";
    return out;
  }

  node_group& nodes_;
  client::cluster cluster_;
  const blow_kind& kind_;
  const arguments& options_;
  int partitions_;
  std::map<int, int> struck_;
  figures out_;
};

void print_table(const blow_kind& kind, const figures& f) {
  auto row = [&](const char* name, const std::vector<double>& ms) {
    if (!ms.empty())
      std::printf("%-6s %-11s %4zu rounds  p50 %7.1f ms  p90 %7.1f ms  p99 %7.1f ms  max %7.1f ms\n",
                  kind.name, name, ms.size(), percentile(ms, 0.5), percentile(ms, 0.9), percentile(ms, 0.99),
                  percentile(ms, 1));
  };
  for (size_t i = 0; i < role_names.size(); ++i)
    row(role_names[i], f.by_role[i]);
  row("all", f.all());
  std::printf("%-6s while nodes came back: longest gap %.1f ms\n", kind.name, f.return_gap_ms);
  std::printf("%-6s undisturbed for %.0f s: longest gap %.1f ms, %d changes of leaders\n", kind.name,
              f.quiet_seconds, f.quiet_gap_ms, f.quiet_changes);
  auto& v = f.read_back;
  std::printf("%-6s sent %lu, acknowledged %lu, read %lu, lost %lu, doubled %lu, out of order %lu\n",
              kind.name, v.sent, v.acknowledged, v.read, v.lost, v.doubled, v.disordered);
}

std::string to_json(const figures& f) {
  char text[512];
  auto all = f.all();
  auto& v = f.read_back;
  std::snprintf(text, sizeof text,
                "{\"p50Ms\":%.2f,\"p90Ms\":%.2f,\"p99Ms\":%.2f,\"maxMs\":%.2f,\"lost\":%lu,\"doubled\":%lu,"
                "\"disordered\":%"
                "lu,\"rounds\":%zu,"
                "\"undisturbedMaxMs\":%.2f,\"undisturbedSeconds\":%.1f,\"undisturbedLeaderChanges\":%d,"
                "\"acknowledged\":%lu,\"returnMaxMs\":%.2f}",
                percentile(all, 0.5), percentile(all, 0.9), percentile(all, 0.99), percentile(all, 1), v.lost,
                v.doubled, v.disordered, all.size(), f.quiet_gap_ms, f.quiet_seconds, f.quiet_changes,
                v.acknowledged, f.return_gap_ms);
  return text;
}

int judge_calm(const false_alarms& found, const arguments& o) {
  auto& v = found.read_back;
  if (o.json)
    std::printf("{\"seconds\":%.0f,\"leaderChanges\":%.0f,\"controllerChanges\":%d,\"timesNotUp\":%d,"
                "\"longestGapMs\":%.1f,\"lost\":%lu,\"doubled\":%lu}\n",
                o.calm_seconds, found.leaderships, found.controllers, found.nodes_not_up, found.gap_ms,
                v.lost, v.doubled);
  else
    std::printf(
        "%.0f s with every core busy: %.0f changes of leaders, %d of the controller, a node not up in "
        "%d looks; longest gap %.1f ms; acknowledged %lu, lost %lu, doubled %lu\n",
        o.calm_seconds, found.leaderships, found.controllers, found.nodes_not_up, found.gap_ms,
        v.acknowledged, v.lost, v.doubled);
  bool calm = found.leaderships == 0 && found.controllers == 0 && found.nodes_not_up == 0;
  return calm && v.lost + v.doubled + v.disordered == 0 ? 0 : 1;
}

int measure(const arguments& o) {
  scratch_directory home;
  const auto secret = home.path() + "/secret";
  node_group nodes{home.path(), o.nodes,
                   o.secured ? std::vector<std::string>{"--secret-file", secret, "--metrics-open=on"}
                             : std::vector<std::string>{}};
  client::settings settings;
  if (o.secured) settings.set("cluster.secret.file", secret).value();
  settings.set("bootstrap.servers", nodes.bootstrap()).value();
  auto cluster = client::cluster::connect(settings);
  if (!cluster) throw std::runtime_error("cannot connect: " + explain(cluster.error()));
  if (o.calm_seconds > 0) {
    auto found = failover{nodes, *cluster, kill_kind, o}.stay_calm(o.calm_seconds);
    cluster->close();
    nodes.stop();
    auto status = judge_calm(found, o);
    if (status != 0) home.keep();
    return status;
  }
  std::string json;
  bool good = true;
  const bool native = o.client == "native";
  for (auto* kind : {&kill_kind, &pause_kind}) {
    if ((!o.only.empty() && o.only != kind->name) || (!native && kind == &pause_kind)) continue;
    auto rounds = kind == &pause_kind && o.only.empty() ? std::max(1, o.rounds / 4) : o.rounds;
    auto f = failover{nodes, *cluster, *kind, o}.run(rounds);
    if (!o.json) print_table(*kind, f);
    json += (json.empty() ? "{\"" : ",\"") + std::string{kind->name} + "\":" + to_json(f);
    auto rank = native ? 99 : 90;
    auto allowed_ms = native ? kind->allowed_p99_ms : kafka_p90_max_ms;
    bool in_time = o.nodes < 3 || percentile(f.all(), rank / 100.0) < allowed_ms;
    if (!in_time)
      std::fprintf(stderr, "failover: p%d of %s is not below %.0f ms\n", rank, kind->name, allowed_ms);
    good = good && in_time && f.read_back.lost == 0
           && (!native || f.read_back.doubled + f.read_back.disordered == 0);
  }
  cluster->close();
  nodes.stop();
  if (o.json) std::printf("%s}\n", json.c_str());
  return good ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--nodes", "N", &o.nodes},
       {"--rounds", "N", &o.rounds},
       {"--only", "kill|pause", &o.only},
       {"--client", "native|kafka", &o.client},
       {"--librdkafka", "FILE", &o.librdkafka},
       {"--calm", "SECONDS", &o.calm_seconds},
       {"--security", "on", &o.secured},
       {"--index", "on", &o.indexed},
       {"--output", "json", &o.json}},
      [&] {
        return o.nodes >= 1 && o.rounds >= 1 && (o.only.empty() || o.only == "kill" || o.only == "pause")
               && (o.client == "native"
                   || (o.client == "kafka" && o.only != "pause" && !o.secured && !o.indexed));
      },
      [&] { return measure(o); });
}
