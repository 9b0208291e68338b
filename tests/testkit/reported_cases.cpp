// Hidden cases, most of which fail. reports_test.py runs them and reads what they print.
#include "tests/testkit/programs.hpp"

#include <iostream>
#include <unistd.h>

namespace pessoa::testkit::programs {

TEST_CASE("never yields", "[.]") {
  world w{{.nodes = 1, .yield_timeout = 2s}};
  w.spawn("stuck", [] { ::pause(); });
  w.run_for(1s);
}

TEST_CASE("fails a check from seed 2 on", "[.]") {
  world w{{.nodes = 1, .seed = GENERATE(from_range(seeds(3)))}};
  w.note("the note of seed " + std::to_string(w.seed()));
  CHECK(w.seed() < 2);
}

TEST_CASE("fails a requirement in a program", "[.]") {
  world w{{.nodes = 1, .seed = 7}};
  w.spawn("asserting", [] { REQUIRE(1 + 1 == 3); });
  w.run_for(1s);
  FAIL("the test has gone on");
}

TEST_CASE("fails unseen", "[.]") {
  world w{{.nodes = 1}};
  w.spawn("thrower", [] { throw std::runtime_error{"nobody has asked"}; });
  (void)w.cluster().topics();
}

TEST_CASE("ignores the end", "[.]") {
  world w{{.nodes = 1, .seed = GENERATE(from_range(seeds(3)))}};
  w.spawn("stubborn", [] {
    for (;;)
      sleep_for(1s);
  });
  w.run_for(5s);
  CHECK(w.now() == 5s);
}

TEST_CASE("prints traces", "[.]") {
  world w{{.seed = GENERATE(from_range(seeds(3)))}};
  CHECK(copy_under_chaos(w).size() == 200);
  std::cout << "trace " << w.seed() << ' ' << w.trace() << '\n';
}

TEST_CASE("a quiet hour", "[.]") {
  int read = 0;
  world w;
  w.create_topic("t", 4);
  w.spawn("writer", [&] { return write_numbers(w, "t", 60, 1min); });
  w.spawn("reader", [&] {
    auto from =
        client::consumer::create(connect_to(w, {{"group.id", "g"}, {"session.timeout.ms", "45000"}})).value();
    from.subscribe({"t"}).value();
    for (const auto& each : from.follow())
      read += each.value ? 1 : 0;
  });
  w.run_for(1h);
  CHECK(read == 60);
}

} // namespace pessoa::testkit::programs
