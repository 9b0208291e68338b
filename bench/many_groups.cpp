// The cost of many consumer groups without members for three nodes, and the time until another node has taken over the
// groups of a killed one. Memory of all nodes for each group, the time to list them, and after kill -9 of a coordinator
// the time until each of a sample of its groups has committed again, and until that was read back. First the node is one
// that follows the cluster's controller, then the controller.
//
// Exit status 1: commits took 1 s or more to work again, or, from 100,000 groups on, a group costs 200 bytes or more.
// With fewer groups the fixed memory of the nodes hides that figure.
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

constexpr double allowed_seconds = 1, allowed_group_bytes = 200;
constexpr int groups_for_memory_bar = 100'000;
constexpr size_t callers = 16; // requests under way
constexpr double kib = 1024;

struct arguments {
  int groups = 10'000;
  int offsets = 1;  // of each group
  int sample = 300; // of those that the killed node coordinated
  std::string binary;
  bool json = false;
};

struct failover {
  double commit_seconds = 0, read_seconds = 0; // both since the kill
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
    topic.name = topics_.front();
    topic.partitions = o.offsets;
    need(admin_.create_topic(topic), "the topic cannot be created");
    auto producer = need(client::producer::create(cluster), "the producer cannot begin");
    client::record_ref record;
    record.value = "one";
    for (int i = 0; i < o.offsets; ++i) {
      record.partition = i;
      need(producer.send(topic.name, record).get(), "the topic takes no record");
    }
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

  failover kill(bool controller) {
    auto leads = need(cluster_.info(), "nobody says who is the controller").controller;
    int victim = -1;
    for (auto id : nodes_.ids())
      if ((id == leads) == controller) victim = id;
    auto sample = coordinated_by(victim);
    auto begun = now_seconds();
    nodes_.kill(victim);
    failover out;
    for_each_group(sample, [&](auto& group) { commit(group, 1); });
    out.commit_seconds = now_seconds() - begun;
    for_each_group(sample, [&](auto& group) {
      auto described = need(admin_.describe_group(group), group);
      auto is_new = [](auto& offset) { return offset.committed == 1; };
      if (std::count_if(described.offsets.begin(), described.offsets.end(), is_new) != options_.offsets)
        throw std::runtime_error("the offsets that " + group + " has committed are not there");
    });
    out.read_seconds = now_seconds() - begun;
    nodes_.start(victim);
    await_in_sync(cluster_, topics_);
    list(); // all are still there
    return out;
  }

private:
  void commit(const std::string& group, int64_t at) {
    std::map<client::topic_partition, int64_t> offsets;
    for (int i = 0; i < options_.offsets; ++i)
      offsets[{topics_.front(), i}] = at;
    for (auto end = now_seconds() + patience_seconds;;) {
      auto done = admin_.seek_group(group, offsets);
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
  std::vector<std::string> topics_{"read", std::string{pessoa::offsets_topic}};
  std::vector<std::string> groups_;
};

int measure(const arguments& o) {
  if (!o.binary.empty()) use_pessoa_binary(o.binary);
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
  auto group_bytes = (resident_bytes(nodes) - empty) / o.groups;
  std::vector<double> listed;
  for (int i = 0; i < 5; ++i)
    listed.push_back(work.list());
  auto follower = work.kill(false), controller = work.kill(true);
  cluster.close();
  nodes.stop();

  if (o.json) {
    std::printf("{\"groups\":%d,\"offsets\":%d,\"groupKib\":%.2f,\"groupBytes\":%.0f,\"listSeconds\":%.3f,"
                "\"commitSeconds\":%.3f,\"controllerCommitSeconds\":%.3f,\"failoverSeconds\":%.3f,"
                "\"controllerFailoverSeconds\":%.3f}\n",
                o.groups, o.offsets, group_bytes / kib, group_bytes, median(listed), follower.commit_seconds,
                controller.commit_seconds, follower.read_seconds, controller.read_seconds);
  } else {
    std::printf("%d groups without members, %d offsets each, on three nodes\n", o.groups, o.offsets);
    std::printf("memory     %.0f bytes a group, all nodes together (bar: %.0f, from %d groups on)\n",
                group_bytes, allowed_group_bytes, groups_for_memory_bar);
    std::printf("list       %.0f ms\n", median(listed) * 1e3);
    std::printf("commits    %.2f s after the kill; of the controller's node %.2f s (bar: %.0f s)\n",
                follower.commit_seconds, controller.commit_seconds, allowed_seconds);
    std::printf("read back  %.2f s; %.2f s\n", follower.read_seconds, controller.read_seconds);
  }
  const bool too_large = o.groups >= groups_for_memory_bar && group_bytes >= allowed_group_bytes;
  return too_large || std::max(follower.commit_seconds, controller.commit_seconds) >= allowed_seconds ? 1 : 0;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--groups", "N", &o.groups},
       {"--offsets", "N", &o.offsets},
       {"--sample", "N", &o.sample},
       {"--pessoa", "PATH", &o.binary},
       {"--output", "json", &o.json}},
      [&] { return o.groups >= 1 && o.offsets >= 1 && o.sample >= 1; }, [&] { return measure(o); });
}
