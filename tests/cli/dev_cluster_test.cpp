#include "tests/cli/run.hpp"
#include "tools/dev/dev_cluster.hpp"
#include "tools/dev/dev_ports.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>

using namespace pessoa;
using namespace pessoa::cli;
using namespace pessoa::dev;
using Catch::Contains;

TEST_CASE("dev: the ready line is read whole", "[cli][dev]") {
  auto line =
      parse_ready_line("ready node=1 rpc=127.0.0.1:18880 peer=off kafka=off http=[::1]:18882").value();
  CHECK(line.id == 1);
  CHECK(line.at.rpc == "127.0.0.1:18880");
  CHECK_FALSE(line.at.peer.has_value());
  CHECK(line.at.http == "[::1]:18882");
  for (auto text : {"", "ready", "ready node=1", "ready rpc=a:1", "ready node=x rpc=a:1",
                    "steady node=1 rpc=a:1", "ready node=1 rpc"})
    CHECK_FALSE(parse_ready_line(text).ok());
}

TEST_CASE("dev: a cluster is remembered with its addresses and processes", "[cli][dev]") {
  scratch home;
  program::profile_store store{{{"HOME", home.path}}};
  dev_cluster cluster{"dev",
                      "/data/dev",
                      "prod",
                      {{1, {4711, 42}, {"127.0.0.1:1", std::nullopt, "127.0.0.1:2", std::nullopt}}},
                      "some-id"};
  save_dev_cluster(store, cluster).value();
  auto back = load_dev_cluster(store, "dev").value();
  CHECK(back.directory == "/data/dev");
  CHECK(back.former == "prod");
  REQUIRE(back.nodes.size() == 1);
  CHECK(back.nodes[0].runs == process{4711, 42});
  CHECK(back.nodes[0].at.kafka == "127.0.0.1:2");
  CHECK_FALSE(back.nodes[0].at.peer.has_value());
  CHECK(back.find(1) == &back.nodes[0]);
  CHECK(back.find(2) == nullptr);
  CHECK(back.id == "some-id");
  CHECK(store.load("dev").value().cluster_id == "some-id");
  CHECK(store.load("dev").value().bootstrap == std::vector<std::string>{"127.0.0.1:1"});
  CHECK(program::print(to_json(back))
        == "{\"nodes\":[{\"id\":1,\"state\":\"down\",\"pid\":null,\"rpc\":\"127.0.0.1:1\",\"peer\":null,"
           "\"kafka\":\"127.0.0.1:2\","
           "\"http\":null,\"data\":\"/data/dev/node-1/data\"}]}");
}

TEST_CASE("dev: a profile that is no development cluster is not taken for one", "[cli][dev]") {
  scratch home;
  program::environment env{{"HOME", home.path}};
  CHECK(run({"profile", "use", "dev", "-b", "127.0.0.1:1"}, env).status == 0);
  auto ended = run({"dev", "status"}, env);
  CHECK(ended.status == 2);
  CHECK_THAT(ended.err, Contains("no development cluster"));
  CHECK(run({"dev", "down", "--name", "nope"}, env).status == 4);
}

TEST_CASE("dev: a profile has the addresses of all nodes, and knows the directory of each", "[cli][dev]") {
  scratch home;
  program::profile_store store{{{"HOME", home.path}}};
  dev_cluster cluster{"dev", "/data/dev", "", {{1, {}, {"127.0.0.1:1", "127.0.0.1:2", {}, {}}}}, ""};
  dev_node second{3, {}, {"127.0.0.1:11", "127.0.0.1:12", {}, {}}, 2}; // the cluster left id 2 out
  cluster.nodes.push_back(second);
  save_dev_cluster(store, cluster).value();
  CHECK(store.load("dev").value().bootstrap == std::vector<std::string>{"127.0.0.1:1", "127.0.0.1:11"});
  auto back = load_dev_cluster(store, "dev").value();
  REQUIRE(back.find(3) != nullptr);
  CHECK(back.find(3)->at.peer == "127.0.0.1:12");
  CHECK(back.data_of(*back.find(3)) == "/data/dev/node-2/data");
  CHECK(back.data_of(*back.find(1)) == "/data/dev/node-1/data");
}

TEST_CASE("dev: the first node begins a cluster, another one enters it", "[cli][dev]") {
  auto has = [](const std::vector<std::string>& all, const std::string& word) {
    return std::find(all.begin(), all.end(), word) != all.end();
  };
  node_addresses at{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", std::nullopt};
  auto first = start_arguments("/d", at, {});
  CHECK(has(first, "--new"));
  CHECK_FALSE(has(first, "--join"));
  CHECK(*std::next(std::find(first.begin(), first.end(), "--peer-listen")) == "127.0.0.1:2");
  CHECK(*std::next(std::find(first.begin(), first.end(), "--http-listen")) == "off");
  auto second = start_arguments("/d", at, {"127.0.0.1:12"});
  CHECK_FALSE(has(second, "--new"));
  CHECK(*std::next(std::find(second.begin(), second.end(), "--join")) == "127.0.0.1:12");
}

namespace {

// A listener of somebody else's, on a port that the system chose.
struct stranger {
  stranger() {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    REQUIRE(::bind(descriptor, reinterpret_cast<sockaddr*>(&at), size) == 0);
    REQUIRE(::listen(descriptor, 1) == 0);
    REQUIRE(::getsockname(descriptor, reinterpret_cast<sockaddr*>(&at), &size) == 0);
    port = ntohs(at.sin_port);
  }
  stranger(const stranger&) = delete;
  stranger& operator=(const stranger&) = delete;
  ~stranger() { ::close(descriptor); }
  int descriptor = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  uint16_t port = 0;
};

} // namespace

TEST_CASE("dev: other ports are chosen below those of outgoing connections", "[cli][dev]") {
  auto limit = outgoing_ports_begin();
  std::set<uint16_t> spoken_for{18880};
  for (unsigned turn : {0u, 7u, 12345u}) {
    auto port = choose_port(18880, spoken_for, turn);
    CHECK(port > 18880);
    CHECK(port < limit);
    spoken_for.insert(port); // the next one is another
  }
  CHECK(spoken_for.size() == 4);
}

TEST_CASE("dev: a node keeps its ports as long as nobody else listens there", "[cli][dev]") {
  scratch home;
  program::console term{::open("/dev/null", O_RDWR),
                        ::open("/dev/null", O_RDWR),
                        ::open("/dev/null", O_RDWR),
                        {{"HOME", home.path}}};
  auto free = [] { return "127.0.0.1:" + std::to_string(stranger{}.port); };
  dev_cluster cluster{"dev", home.path, "", {{1, {}, {free(), free(), free(), free()}}}, ""};
  auto before = cluster.nodes[0].at;
  choose_ports(term, cluster, cluster.nodes[0], 0);
  CHECK(cluster.nodes[0].at.rpc == before.rpc);
  CHECK(cluster.nodes[0].at.kafka == before.kafka);
  stranger taken;
  cluster.nodes[0].at.rpc = "127.0.0.1:" + std::to_string(taken.port);
  choose_ports(term, cluster, cluster.nodes[0], 0);
  CHECK(cluster.nodes[0].at.rpc != "127.0.0.1:" + std::to_string(taken.port));
  CHECK(cluster.nodes[0].at.peer == before.peer);
}

TEST_CASE("dev: what a stopped cluster has is not given to another one", "[cli][dev]") {
  scratch home;
  program::environment env{{"HOME", home.path}};
  program::profile_store store{env};
  save_dev_cluster(store, {"first", "/a", "", {{1, {}, {"127.0.0.1:18880", "127.0.0.1:18881", {}, {}}}}, ""})
      .value();
  dev_cluster second{"second", "/b", "", {{1, {}, {}}, {2, {}, {"127.0.0.1:18990", {}, {}, {}}}}, ""};
  auto others = ports_of_others(store, second, second.nodes[0]);
  CHECK(others == std::set<uint16_t>{18880, 18881, 18990});
}
