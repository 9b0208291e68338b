// Transactions, groups and stream applications keep their promises in a world.
#include "pessoa/streams.hpp"
#include "tests/testkit/programs.hpp"

namespace pessoa::testkit::programs {

TEST_CASE("testkit: transactions copy each record once under chaos") {
  world w{{.seed = GENERATE(from_range(seeds(10)))}};
  const auto copies = copy_under_chaos(w);
  CHECK(copies.size() == 200);
  CHECK(values_of(copies).size() == 200);
}

TEST_CASE("testkit: a stream application counts exactly through kills of its workers and of a node") {
  world w{{.seed = GENERATE(from_range(seeds(3)))}};
  w.create_topic("in", 2);
  w.create_topic("counts");
  const auto count = [&](const std::stop_token& stop) {
    streams::topology app{"count"};
    app.read<std::string, std::string>("in").count("per-key").updates().write("counts");
    return streams::run(app, connect_to(w), {}, stop);
  };
  const auto writer = w.spawn("writer", [&] { return write_numbers(w, "in", 500, 50ms); });
  const auto a = w.spawn("a", count, {.restart = 1s});
  const auto b = w.spawn("b", count, {.restart = 1s});
  w.at(6s, kill(program("a")));
  w.at(9s, kill(coordinator("count")), 3s);
  w.at(20s, power(program("b")));
  REQUIRE(w.run_until([&] { return writer.ended() && w.lag("count") == 0; }, 3min));
  std::map<std::string, std::string> last;
  for (const auto& update : w.read("counts"))
    last[*update.key] = *update.value;
  CHECK(last == decltype(last){{"k0", "100"}, {"k1", "100"}, {"k2", "100"}, {"k3", "100"}, {"k4", "100"}});
  CHECK((a.starts() == 2 && b.starts() == 2));
  a.request_stop();
  CHECK(w.run_until([&] { return a.ended(); }, 20s));
}

TEST_CASE("testkit: lag counts what a group has not committed, while its threads work") {
  int done = 0;
  world w;
  w.create_topic("t", 2);
  CHECK(w.lag("g") == world::unknown_lag);
  write_numbers(w, "t", 20, 0s).value();
  w.spawn("pool", [&] {
    auto from = client::consumer::create(connect_to(w, {{"group.id", "g"}})).value();
    from.subscribe({"t"}).value();
    std::vector<thread> workers;
    return from.process(4, [&](const client::consumer::task& each) {
      workers.emplace_back([&done, each] { sleep_for(10s), ++done, each.done(); });
    });
  });
  CHECK(w.run_until([&] { return w.lag("g") == 20; }, 10s));
  CHECK(w.run_until([&] { return w.lag("g") == 0; }, 2min));
  CHECK(done == 20);
}

} // namespace pessoa::testkit::programs
