// Mistakes in a test get a message that names the cause. reports_test.py has those that only a process can show.
#include "tests/testkit/programs.hpp"

#include <thread>

namespace pessoa::testkit::programs {

TEST_CASE("testkit: the exception of a program reaches the test") {
  world w{{.nodes = 1}};
  w.spawn("thrower",
          [] { const thread inner{[] { sleep_for(2s), throw std::out_of_range{"no such order"}; }}; });
  CHECK_THROWS_AS(w.run_for(1min), std::out_of_range);
  CHECK_THAT(w.story(), Contains("2.000  program thrower throws: no such order"));
}

TEST_CASE("testkit: a test that polls for the records of a failed program gets its exception") {
  world w{{.nodes = 1}};
  w.create_topic("t");
  auto from = client::consumer::create(w.cluster()).value();
  from.assign("t").value();
  w.spawn("thrower", [] { sleep_for(2s), throw std::out_of_range{"no records"}; });
  const auto poll = [&] {
    while (w.now() < 1min)
      from.poll(1s).value();
  };
  CHECK_THROWS_AS(poll(), std::out_of_range);
}

TEST_CASE("testkit: an error that a program does not handle fails the test") {
  world w{{.nodes = 1}};
  w.spawn("returns", [] { return result<void>{ec::denied, "no"}; });
  CHECK_THROWS_WITH(w.run_for(1s), Contains("program returns has failed: no"));
  w.spawn("takes", [&] { connect_to(w).topic("missing").value(); });
  CHECK_THROWS_WITH(sleep_for(1s), Contains("program takes calls value()") && Contains("unknown_topic"));
}

TEST_CASE("testkit: a fault without a target fails the test") {
  world w;
  w.create_topic("orders");
  w.spawn("billing", idle);
  const auto [who, why] =
      GENERATE(table<target, std::string>({{leader("order", 0), "did you mean orders?"},
                                           {follower("orders", 1), "last partition of orders is 0"},
                                           {node(4), "the nodes of the cluster are"},
                                           {coordinator("g"), "no consumer group has joined"},
                                           {program("biling"), "did you mean billing?"}}));
  w.at(1s, kill(who));
  CHECK_THROWS_WITH(w.run_for(2s), Contains("at 1.000 s: the fault kill of " + who.text + " has no target")
                                       && Contains(why));
}

TEST_CASE("testkit: wrong arguments are refused at once") {
  CHECK_THROWS_WITH(world{{.nodes = 0}}, Contains("1 to 7 nodes"));
  CHECK_THROWS_WITH((world{{.node_settings = {{"no-such", "1"}}}}), Contains("no-such"));
  CHECK_THROWS_WITH((world{{.node_settings = {{"listen", "off"}}}}), Contains("itself"));
  world w{{.nodes = 1}};
  CHECK_THROWS_WITH(world{}, Contains("there is a world already"));
  w.spawn("p", idle);
  CHECK_THROWS_WITH(w.spawn("p", idle), Contains("already"));
  CHECK_THROWS_WITH(w.at(1s, pause(node(1))), Contains("needs a span"));
  CHECK_THROWS_WITH(w.at(1s, kill({"leader"})), Contains("unknown target") && Contains("program NAME"));
  CHECK_THROWS_WITH(w.at(1s, hung_disk(program("p")), 1s), Contains("nodes only"));
  CHECK_THROWS_WITH(w.at(1s, one_way(cut_off(node(1))), 1s), Contains("only cut_link and slow_link"));
  CHECK_THROWS_WITH(w.create_topic("a b"), Contains("creating topic"));
  CHECK_THROWS_WITH(w.read("missing"), Contains("reading topic"));
}

TEST_CASE("testkit: a call from the wrong thread is refused") {
  world w{{.nodes = 1}};
  w.create_topic("t");
  const auto& shared = w.cluster();
  SECTION("a program runs the world") {
    w.spawn("p", [&] { w.run_for(1s); });
    CHECK_THROWS_WITH(w.run_for(1s), Contains("is for the test's own thread"));
  }
  SECTION("a program uses the test's connection") {
    w.spawn("p", [&] { shared.topics().value(); });
    CHECK_THROWS_WITH(w.run_for(1s), Contains("the connection belongs to the test"));
  }
  SECTION("a thread of the system uses a connection") {
    std::string hint;
    std::thread{[&] { hint = shared.topics().error().hint; }}.join();
    CHECK_THAT(hint, Contains("pessoa::thread"));
  }
  SECTION("a callback sleeps") {
    w.spawn("p", [&] {
      auto to = client::producer::create(connect_to(w)).value();
      to.send("t", record{}, [](const auto&) { sleep_for(1s); }).value();
    });
    CHECK_THROWS_WITH(w.run_for(1s), Contains("a callback of program p waits"));
  }
}

TEST_CASE("testkit: the second run of a seed finds the program that is not deterministic") {
  const auto series = seeds(1);
  if (series.size() == 1) return; // PESSOA_SEED
  int leftover = 0;
  const auto run = [&](const seed& of, bool in_bytes) {
    world w{{.seed = of}};
    w.create_topic("t");
    w.spawn("steady", [&] { return write_numbers(w, "t", 100, 1ms); });
    w.spawn("moody", [&] {
      auto to = client::producer::create(connect_to(w)).value();
      sleep_for(in_bytes ? 20ms : ++leftover * 20ms);
      to.send("t", record{.value = std::to_string(in_bytes ? ++leftover : 0)});
    });
    w.run_for(1s);
  };
  const bool in_bytes = GENERATE(true, false);
  run(series[0], in_bytes);
  CHECK_THROWS_WITH(run(series[1], in_bytes),
                    Contains("not deterministic")
                        && Contains(in_bytes ? "program moody sends" : "program moody makes"));
}

} // namespace pessoa::testkit::programs
