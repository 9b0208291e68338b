// The supervision tree of a whole node: its listing, and the end of the process when a part of it is lost.
#include "actors/route_handles.hpp"
#include "actors/type_ids.hpp"
#include "api/actor_tree.hpp"
#include "tests/node/rpc_fixture.hpp"
#include "tests/support/one_thread_node.hpp"

#include <caf/send.hpp>
#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::test;

namespace {

std::vector<std::string> roles_of(const api::actor_page& page) {
  std::vector<std::string> out;
  for (const auto& actor : page.actors)
    out.push_back(std::string(actor.depth, ' ') + actor.role
                  + (actor.topic.empty() ? "" : " " + actor.topic));
  return out;
}

} // namespace

TEST_CASE("supervision: an actor that ends unexpectedly ends the process", "[node][supervision]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session{n}.create("t");
  const auto& services = n.node->service();
  std::string expected;
  {
    auto routes = services.env->routes->load();
    const auto& route = routes->find("t")->partitions[0];
    auto end = [&](const auto& actor, std::string name) {
      caf::anon_send_exit(actor, caf::exit_reason::kill);
      expected = std::move(name);
    };
    SECTION("the gateway") { end(services.gateway, "the gateway"); }
    SECTION("the controller") { end(services.controller, "the controller"); }
    SECTION("the broker") { end(services.broker, "the broker"); }
    SECTION("a replica") { end(route.hosted->actor, "a replica"); }
    SECTION("a leader") { end(route.local->actor, "the leader of"); }
  }
  n.settle();
  REQUIRE(!n.fatal.empty());
  CHECK_THAT(n.fatal.front(), Catch::StartsWith(expected) && Catch::Contains("ended unexpectedly"));
}

TEST_CASE("supervision: the tree is listed in pages, each actor before its children", "[node][supervision]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session client{n};
  client.create("b");
  client.create("a");
  auto routes = n.node->service().env->routes->load();
  auto first = api::list_actors(*routes, node_id{1}, {}, {}, 5);
  CHECK(roles_of(first)
        == std::vector<std::string>{"supervisor", " gateway", " controller", " broker", "  replica a",
                                    "   leader a"});
  REQUIRE(first.next);
  auto second = api::list_actors(*routes, node_id{1}, {}, *first.next, 5);
  CHECK(roles_of(second) == std::vector<std::string>{"  replica b", "   leader b"});
  CHECK(!second.next);
}
