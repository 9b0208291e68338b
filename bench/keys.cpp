// Lookups and conditional appends on three nodes with three replicas, with values of 100 bytes:
//
//   rates    with 64 requests in flight on 1,024 keys; with --nats, in turn with the key-value store of that nats-server
//   writes   a producer's rate into a topic with index.keys, against one without
//   size     one lookup at a time among --keys keys, against ten thousand; then the nodes' memory
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/in_sync.hpp"
#include "bench/support/nats_store.hpp"

#include <pessoa/client.hpp>

#include <atomic>
#include <latch>
#include <random>

namespace {

using namespace pessoa::bench;
namespace client = pessoa::client;

constexpr size_t in_flight = 64, busy_keys = 1024, few_keys = 10'000;
const std::string value(100, 'v');

struct arguments {
  std::string nats;
  int64_t keys = 10'000'000;
  int partitions = 3, rounds = 5;
  double seconds = 3;
};

std::string key_of(size_t number) { return "key" + std::to_string(number); }

void create(const client::cluster& cluster, const std::string& name, int partitions, bool is_indexed) {
  need(client::admin{cluster}.create_topic(
           {name, partitions, 3, {{"index.keys", is_indexed ? "true" : "false"}, {"retention.ms", "-1"}}}),
       name);
  await_in_sync(cluster, {name});
}

class keyed_load {
public:
  explicit keyed_load(client::keyed_topic topic) : topic_(std::move(topic)) {}

  double rate(bool appends, double seconds) {
    std::latch done{in_flight};
    const auto begun = now_seconds();
    appends_ = appends;
    end_ = begun + seconds;
    answers_ = 0;
    for (size_t slot = 0; slot < in_flight; ++slot)
      request(slot, done);
    done.wait();
    if (has_failed_) throw std::runtime_error("a request has failed");
    return static_cast<double>(answers_) / (now_seconds() - begun);
  }

private:
  void request(size_t key, std::latch& done) {
    if (!appends_)
      return topic_.get(key_of(key),
                        [this, key, &done](const auto& found) { answered(key, found && *found, done); });
    topic_.append_if(key_of(key), offsets_[key], {{.value = value}},
                     [this, key, &done](const client::result<client::delivery>& stored) {
                       if (stored) offsets_[key] = stored->offset;
                       answered(key, stored.ok(), done);
                     });
  }

  void answered(size_t key, bool has_succeeded, std::latch& done) {
    ++answers_;
    has_failed_ = has_failed_ || !has_succeeded;
    now_seconds() < end_ && !has_failed_ ? request((key + in_flight) % busy_keys, done) : done.count_down();
  }

  client::keyed_topic topic_;
  std::vector<std::optional<int64_t>> offsets_ = decltype(offsets_)(busy_keys);
  bool appends_ = false, has_failed_ = false;
  double end_ = 0;
  size_t answers_ = 0;
};

void measure_rates(const client::cluster& cluster, const std::string& directory, const arguments& o) {
  create(cluster, "busy", o.partitions, true);
  keyed_load ours{need(client::keyed_topic::open(cluster, "busy"), "busy")};
  std::optional<nats_store> nats;
  if (!o.nats.empty()) nats.emplace(o.nats, directory, busy_keys, value);
  std::map<std::string, std::vector<double>> rates;
  for (int round = 0; round < o.rounds; ++round) {
    rates["conditional appends"].push_back(ours.rate(true, o.seconds));
    if (nats)
      rates["NATS updates"].push_back(nats->rate(nats_store::operation::update, in_flight, o.seconds));
    rates["lookups"].push_back(ours.rate(false, o.seconds));
    if (nats)
      rates["NATS reads from the leader"].push_back(
          nats->rate(nats_store::operation::get, in_flight, o.seconds));
    if (nats)
      rates["NATS direct reads"].push_back(
          nats->rate(nats_store::operation::direct_get, in_flight, o.seconds));
  }
  for (const auto& [name, each] : rates)
    std::printf("%-28s %8.0f a second\n", name.c_str(), median(each));
}

// Records in a second, until a lookup finds the last one.
double fill(const client::cluster& cluster, const std::string& name, size_t keys) {
  auto producer = need(client::producer::create(cluster), "no producer");
  const auto begun = now_seconds();
  for (size_t i = 0; i < keys; ++i)
    need(producer.send(name, client::record{.key = key_of(i), .value = value}, {}), name);
  need(producer.flush(std::chrono::minutes{10}), name);
  if (const auto topic = client::keyed_topic::open(cluster, name)) {
    std::vector<std::string> last;
    for (size_t i = keys - in_flight; i < keys; ++i)
      last.push_back(key_of(i));
    need(topic->get_many(last), name);
  }
  return static_cast<double>(keys) / (now_seconds() - begun);
}

// The keys are drawn anew for each seed, and read once before, so that their blocks are cached.
double lookup_micros(const client::keyed_topic& topic, size_t keys, int seed) {
  constexpr size_t lookups = 2000;
  std::vector<double> times;
  for (int pass = 0; pass < 2; ++pass) {
    std::mt19937_64 random{static_cast<uint64_t>(seed)};
    times.clear();
    while (times.size() < lookups) {
      const auto begun = now_seconds();
      if (!need(topic.get(key_of(random() % keys)), "a lookup")) throw std::runtime_error("a key is missing");
      times.push_back((now_seconds() - begun) * 1e6);
    }
  }
  return median(times);
}

void measure_size(const client::cluster& cluster, node_group& nodes, const arguments& o) {
  const auto keys = static_cast<size_t>(o.keys);
  for (const auto* name : {"plain", "few", "many"})
    create(cluster, name, o.partitions, name != std::string_view{"plain"});
  fill(cluster, "few", few_keys);
  const auto plain = fill(cluster, "plain", keys), indexed = fill(cluster, "many", keys);
  std::printf("writing %zu keys: %.0f a second without an index, %.0f with one (%.2f)\n", keys, plain,
              indexed, indexed / plain);
  const auto few = need(client::keyed_topic::open(cluster, "few"), "few"),
             many = need(client::keyed_topic::open(cluster, "many"), "many");
  std::vector<double> among_few, among_many;
  for (int round = 0; round < o.rounds; ++round) {
    among_few.push_back(lookup_micros(few, few_keys, round));
    among_many.push_back(lookup_micros(many, keys, round));
  }
  double resident = 0;
  for (const auto id : nodes.ids())
    resident = std::max(resident, footprint_of(nodes.at(id).process.pid()).resident_bytes);
  std::printf("a lookup: %.0f us among %zu keys, %.0f us among %zu (%.2f); a node has at most %.0f MiB\n",
              median(among_few), few_keys, median(among_many), keys, median(among_many) / median(among_few),
              resident / (1U << 20U));
}

int measure(const arguments& o) {
  const scratch_directory home;
  node_group nodes{home.path(), 3};
  client::settings settings;
  settings.set("bootstrap.servers", nodes.bootstrap()).value();
  settings.set("default.api.timeout.ms", "600000").value();
  const auto cluster = need(client::cluster::connect(settings), "cannot connect");
  if (o.seconds > 0) measure_rates(cluster, home.path(), o);
  if (o.keys > 0) measure_size(cluster, nodes, o);
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--nats", "PROGRAM", &o.nats},
       {"--keys", "N", &o.keys},
       {"--partitions", "N", &o.partitions},
       {"--rounds", "N", &o.rounds},
       {"--seconds", "S", &o.seconds}},
      [&] {
        return o.rounds > 0 && o.partitions > 0 && (o.keys == 0 || std::cmp_greater_equal(o.keys, few_keys));
      },
      [&] { return measure(o); });
}
