// How an empty directory is let into a cluster.
#include "node/peer/join_cluster.hpp"
#include "tests/node/peer_fixture.hpp"

using namespace pessoa;
using namespace pessoa::node;
using namespace std::chrono_literals;

namespace {

struct joiner : peer_world {
  std::shared_ptr<io_loop> loop = net.make_loop("join");
  std::optional<result<cluster_entry>> outcome;
  std::shared_ptr<void> attempt;

  void ask(std::vector<std::string> addresses, duration patience = 30s) {
    join_request request;
    for (auto& address : addresses)
      request.addresses.push_back(*parse_host_port(address));
    request.process = 99;
    request.patience = patience;
    attempt =
        join_cluster(*loop, random, request, [this](result<cluster_entry> r) { outcome = std::move(r); });
    settle();
  }
};

} // namespace

TEST_CASE("peer join: an empty directory gets cluster, id and addresses, and can use them", "[peer]") {
  joiner w;
  auto& a = w.add({node_id{1}});
  auto& b = w.add({node_id{2}});
  a.links->set_address(node_id{2}, b.self.address);
  w.ask({a.self.address});
  REQUIRE(a.asked_for_ids.size() == 1);
  CHECK_FALSE(w.outcome);
  w.pass(5s); // an election
  a.asked_for_ids[0](node_id{3});
  w.settle();
  REQUIRE(w.outcome);
  REQUIRE(w.outcome->ok());
  CHECK((*w.outcome)->cluster == w.cluster);
  CHECK((*w.outcome)->node == node_id{3});
  CHECK((*w.outcome)->peers
        == std::map<node_id, std::string>{{node_id{1}, a.self.address}, {node_id{2}, b.self.address}});
  CHECK(a.logged("joins as node 3"));

  auto& c = w.add({(*w.outcome)->node});
  for (auto& [node, address] : (*w.outcome)->peers)
    c.links->set_address(node, address);
  CHECK(w.until([&] { return c.is_up(node_id{1}) && c.is_up(node_id{2}) && b.is_up(node_id{3}); }));
}

TEST_CASE("peer join: an address that does not answer gives way to the next, and comes again", "[peer]") {
  joiner w;
  auto hole = *w.net.listen("127.0.0.1", 0);
  auto& a = w.add({node_id{1}});
  w.ask({"127.0.0.1:1", a.self.address});
  REQUIRE(a.asked_for_ids.size() == 1);
  a.asked_for_ids[0](error{ec::leader_not_available, "an election is under way"});
  REQUIRE(w.until([&] { return a.asked_for_ids.size() == 2; }));
  a.asked_for_ids[1](node_id{2});
  w.settle();
  REQUIRE(w.outcome);
  CHECK(w.outcome->ok());
}

TEST_CASE("peer join: who finds nobody hears what each address said", "[peer]") {
  joiner w;
  w.ask({"127.0.0.1:1", "127.0.0.1:2"}, 5s);
  w.pass(4s);
  CHECK_FALSE(w.outcome);
  REQUIRE(w.until([&] { return w.outcome.has_value(); }));
  REQUIRE_FALSE(w.outcome->ok());
  auto& why = w.outcome->error();
  CHECK(why.code == ec::timed_out);
  CHECK(why.message.find("127.0.0.1:1 said: ") != std::string::npos);
  CHECK(why.message.find("127.0.0.1:2 said: ") != std::string::npos);
}

TEST_CASE("peer join: a refusal for good ends the attempt at once", "[peer]") {
  joiner w;
  auto& a = w.add({node_id{1}});
  w.ask({a.self.address});
  a.asked_for_ids.at(0)(error{ec::denied, "this cluster takes no more nodes"});
  w.settle();
  REQUIRE(w.outcome);
  CHECK(w.outcome->error().code == ec::denied);
  CHECK(w.outcome->error().message.find("takes no more nodes") != std::string::npos);
}

TEST_CASE("peer join: an answer for a caller that has gone is dropped", "[peer]") {
  joiner w;
  auto& a = w.add({node_id{1}});
  w.ask({a.self.address});
  REQUIRE(a.asked_for_ids.size() == 1);
  w.pass(10s); // it gives up, and asks again
  REQUIRE(w.until([&] { return a.asked_for_ids.size() == 2; }));
  a.asked_for_ids[0](node_id{2});
  w.settle();
  CHECK_FALSE(w.outcome);
  a.asked_for_ids[1](node_id{3});
  w.settle();
  REQUIRE(w.outcome);
  CHECK((*w.outcome)->node == node_id{3});
}

TEST_CASE("peer join: a node before release 0.4 is named, with the remedy", "[peer]") {
  joiner w;
  auto& older = w.add({node_id{1}, {}, {}, 0, {}, {}, "127.0.0.1", 3});
  w.ask({older.self.address});
  REQUIRE(w.outcome);
  REQUIRE_FALSE(w.outcome->ok());
  CHECK_THAT(w.outcome->error().message, Catch::Contains(older.self.address + " runs a release before 0.6")
                                             && Catch::Contains("stop all older nodes"));
}
