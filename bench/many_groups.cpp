// The cost of 10,000 consumer groups with committed offsets for three nodes, and the time until another node
// has taken over the groups of a killed one. Memory of all nodes for each group, the time to list them, and
// after kill -9 of a coordinator the time until it was possible to commit again for each of a sample of its
// groups, and until that was read back. First the node is one that follows the cluster's controller, then the
// controller.
//
// Exit status 1: a coordinator's failover took 2 s or more.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/in_sync.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/records/group_records.hpp"

#include <pessoa/admin.hpp>
#include <pessoa/producer.hpp>

#include <atomic>
#include <cstdio>
#include <exception>
#include <mutex>

namespace {

using namespace pessoa::bench;
namespace client = pessoa::client;

constexpr double allowed_seconds = 2;
constexpr size_t callers = 16; // requests under way
constexpr double kib = 1024;

struct arguments {
  int groups = 10'000;
  int sample = 300; // of those that the killed node coordinated
  bool json = false;
};

// Calls `work` for each group, several at a time; throws what one of them has thrown.
template <class Work>
void for_each_group(const std::vector<std::string>& groups, Work work) {
  std::atomic<size_t> next{0};
  std::mutex guard;
  std::exception_ptr trouble;
  std::vector<std::thread> threads;
  for (size_t i = 0; i < callers; ++i)
    threads.emplace_back([&] {
      try {
        for (size_t at = 0; (at = next.fetch_add(1)) < groups.size();)
          work(groups[at]);
      } catch (...) {
        std::lock_guard held{guard};
        trouble = std::current_exception();
        next = groups.size();
      }
    });
  for (auto& thread : threads)
    thread.join();
  if (trouble) std::rethrow_exception(trouble);
}

double resident_bytes(node_group& nodes) {
  double sum = 0;
  for (auto id : nodes.ids())
    sum += footprint_of(nodes.at(id).process.pid()).resident_bytes;
  return sum;
}

class many_groups {
public:
  many_groups(node_group& nodes, const client::cluster& cluster, const arguments& o)
      : nodes_(nodes), cluster_(cluster), admin_(cluster), options_(o) {
    client::new_topic topic;
    topic.name = read_.topic;
    topic.partitions = 1;
    need(admin_.create_topic(topic), "the topic cannot be created");
    auto producer = need(client::producer::create(cluster), "the producer cannot begin");
    client::record_ref record;
    record.value = "one";
    need(producer.send(read_.topic, record).get(), "the topic takes no record");
    commit("first", 0); // makes the topic of the offsets
    await_in_sync(cluster, topics_);
  }

  void make() {
    for (int i = 1; i < options_.groups; ++i)
      groups_.push_back("group-" + std::to_string(i));
    for_each_group(groups_, [&](auto& group) { commit(group, 0); });
    groups_.emplace_back("first");
  }

  double list() {
    auto begun = now_seconds();
    auto found = need(admin_.list_groups(), "the groups cannot be listed");
    if (found.size() != groups_.size())
      throw std::runtime_error(std::to_string(found.size()) + " groups are in the list, not "
                               + std::to_string(groups_.size()));
    return now_seconds() - begun;
  }

  double kill(bool controller) {
    auto leads = need(cluster_.info(), "nobody says who is the controller").controller;
    int victim = -1;
    for (auto id : nodes_.ids())
      if ((id == leads) == controller) victim = id;
    auto sample = coordinated_by(victim);
    auto begun = now_seconds();
    nodes_.kill(victim);
    for_each_group(sample, [&](auto& group) {
      commit(group, 1);
      auto described = need(admin_.describe_group(group), group);
      if (described.offsets.size() != 1 || described.offsets.front().committed != 1)
        throw std::runtime_error("the offset that " + group + " has committed is not there");
    });
    auto seconds = now_seconds() - begun;
    nodes_.start(victim);
    await_in_sync(cluster_, topics_);
    list(); // all are still there
    return seconds;
  }

private:
  void commit(const std::string& group, int64_t at) {
    for (auto end = now_seconds() + patience_seconds;;) {
      auto done = admin_.seek_group(group, {{read_, at}});
      if (done) return;
      // It may have been done, and is done again: that changes nothing.
      if (done.error().code != client::ec::unknown_result || now_seconds() >= end) need(done, group);
    }
  }

  std::vector<std::string> coordinated_by(int node) {
    auto offsets = need(cluster_.topic(pessoa::offsets_topic), "nobody coordinates");
    std::vector<std::string> all, sample;
    for (auto& group : groups_) {
      auto index =
          pessoa::partition_of_key(pessoa::as_bytes(group), static_cast<int32_t>(offsets.partitions.size()));
      if (offsets.partitions[static_cast<size_t>(index.value())].leader == node) all.push_back(group);
    }
    auto wanted = std::min(all.size(), static_cast<size_t>(options_.sample));
    for (size_t i = 0; i < wanted; ++i)
      sample.push_back(all[i * all.size() / wanted]);
    std::fprintf(stderr, "node %d coordinates %zu groups\n", node, all.size());
    return sample;
  }

  node_group& nodes_;
  client::cluster cluster_;
  client::admin admin_;
  const arguments& options_;
  client::topic_partition read_{"read", 0};
  std::vector<std::string> topics_{"read", std::string{pessoa::offsets_topic}};
  std::vector<std::string> groups_;
};

int measure(const arguments& o) {
  scratch_directory home;
  node_group nodes{home.path(), 3};
  client::settings settings;
  settings.set("bootstrap.servers", nodes.bootstrap()).value();
  auto cluster = need(client::cluster::connect(settings), "cannot connect");
  many_groups work{nodes, cluster, o};

  auto empty = resident_bytes(nodes);
  auto begun = now_seconds();
  work.make();
  std::fprintf(stderr, "%d groups have committed after %.1f s\n", o.groups, now_seconds() - begun);
  auto group_kib = (resident_bytes(nodes) - empty) / kib / o.groups;
  std::vector<double> listed;
  for (int i = 0; i < 5; ++i)
    listed.push_back(work.list());
  auto follower = work.kill(false), controller = work.kill(true);
  cluster.close();
  nodes.stop();

  if (o.json) {
    std::printf("{\"groups\":%d,\"groupKib\":%.2f,\"listSeconds\":%.3f,\"failoverSeconds\":%.3f,"
                "\"controllerFailoverSeconds\":%.3f}\n",
                o.groups, group_kib, median(listed), follower, controller);
  } else {
    std::printf("%d groups with committed offsets, on three nodes\n", o.groups);
    std::printf("memory    %.2f KiB a group, all nodes together\n", group_kib);
    std::printf("list      %.0f ms\n", median(listed) * 1e3);
    std::printf("failover  %.2f s; of the controller's node %.2f s\n", follower, controller);
  }
  return std::max(follower, controller) < allowed_seconds ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv, {{"--groups", "N", &o.groups}, {"--sample", "N", &o.sample}, {"--output", "json", &o.json}},
      [&] { return o.groups >= 1 && o.sample >= 1; }, [&] { return measure(o); });
}
