// Each fault has its effect, on nodes and on programs.
#include "tests/testkit/programs.hpp"

#include <filesystem>
#include <fstream>
#include <unistd.h>

namespace pessoa::testkit::programs {

namespace {

// The longest time that a record of a steady writer takes while the fault lasts for three seconds.
duration longest_send(const fault& what) {
  duration longest{};
  world w;
  w.create_topic("t");
  w.spawn("writer", [&] {
    auto to = client::producer::create(connect_to(w)).value();
    for (;;) {
      const auto began = now();
      sleep_for(50ms);
      to.send("t", record{.value = std::string(5000, 'x')}).get().value();
      longest = std::max(longest, now() - began);
    }
  });
  w.at(1s, what, 3s);
  w.run_for(15s);
  return longest;
}

struct scenario_file {
  explicit scenario_file(const std::string& text) { std::ofstream{path} << text; }
  ~scenario_file() { std::filesystem::remove(path); }
  std::string path =
      std::filesystem::temp_directory_path() / ("timeline-" + std::to_string(::getpid()) + ".toml");
};

} // namespace

TEST_CASE("testkit: a write crosses the distance between sites, and survives the loss of one") {
  world w{{.nodes = 4, .sites = {"east", "west", "north"}, .round_trip = 80ms}};
  w.create_topic("t");
  auto to = client::producer::create(connect_to(w)).value();
  const auto send = [&] {
    const auto began = w.now();
    to.send("t", record{.value = "x"}).get().value();
    return w.now() - began;
  };
  send();
  const auto usual = send();
  CHECK(usual >= 80ms);
  CHECK(usual < 120ms);
  w.strike(cut_off(site("east")), 20s);
  CHECK(send() > 500ms);
  CHECK(w.now() < 15s);
  CHECK_THAT(w.story(), Catch::Contains("at site east, is cut off"));
}

TEST_CASE("testkit: faults hold up a writer") {
  const auto writer = program("writer"), first = leader("t", 0);
  CHECK(longest_send(kill(program("writer"))) < 100ms); // it starts again after the span
  for (const auto& what : {kill(all_nodes()), power(first), pause(first), cut_off(first),
                           hung_disk(all_nodes()), full_disk(all_nodes()), slow_disk(all_nodes(), 1s),
                           slow_link(first, all_nodes(), 1s), cut_link(first, all_nodes()), pause(writer),
                           cut_off(writer), one_way(cut_link(first, writer)), slow_link(writer, first, 1s)}) {
    INFO(what.action << " of " << what.who.text);
    CHECK(longest_send(what) > 500ms);
  }
}

TEST_CASE("testkit: a role is resolved when the fault strikes, and the story says so") {
  world w;
  w.create_topic("t");
  const auto leader_now = [&] { return w.cluster().topic("t")->partitions[0].leader; };
  const auto first = leader_now();
  const auto name = "node " + std::to_string(first);
  w.at(1s, kill(leader("t", 0)), 10s);
  w.run_for(10s);
  CHECK(leader_now() != first);
  w.note("a line of the test");
  CHECK(w.run_until([&] { return w.cluster().health()->healthy; }, 1min));
  CHECK_THAT(w.story(), Contains(" 1.000  " + name + ", leader of t/0, is killed\n")
                            && Contains("leads t/0, epoch 1") && Contains("11.000  " + name + " starts\n")
                            && Contains("a line of the test"));
  w.strike(stop(controller()));
  CHECK(w.run_until([&] { return w.story().find("has stopped") != std::string::npos; }, 1min));
  CHECK(w.run_until([&] { return w.cluster().health()->healthy; }, 1min));
}

TEST_CASE("testkit: a stopped program ends in order and starts again, until the test stops it") {
  world w{{.nodes = 1}};
  const auto polite = w.spawn("polite", idle, {.restart = 1s});
  const auto deaf = w.spawn("deaf", [] { sleep_for(1h); });
  w.at(1s, stop(program("polite")), 5s);
  w.at(1s, stop(program("deaf")));
  w.run_for(5s);
  CHECK((!polite.running() && !deaf.running()));
  w.run_for(2s);
  CHECK((polite.starts() == 2 && deaf.starts() == 1));
  polite.request_stop();
  w.run_for(5s);
  CHECK((polite.ended() && polite.starts() == 2));
  CHECK_THAT(w.story(), Contains("program polite has stopped") && Contains("program deaf is killed"));
}

TEST_CASE("testkit: a timeline file strikes nodes and programs") {
  world w;
  w.spawn("idle", idle);
  SECTION("valid") {
    const scenario_file file{R"(timeline = [
      { at = "1s", do = "cut_link", who = "program idle", to = "node 2", one_way = true, until = "3s" },
      { at = "2s", do = "pause", who = "node 1", for = "500ms" }])"};
    w.play(file.path);
    w.run_for(4s);
    CHECK_THAT(w.story(), Contains("3.000  the link from program idle to node 2 works again")
                              && Contains("2.500  node 1 resumes"));
  }
  SECTION("invalid") {
    const scenario_file file{"timeline = [\n{ at = '1s', do = 'kil', who = 'all' }]"};
    CHECK_THROWS_WITH(w.play(file.path), Contains("line 2: unknown fault") && Contains("did you mean kill?"));
    CHECK_THROWS_WITH(w.play(file.path + ".missing"), Contains(".missing: No such file"));
    const scenario_file broken{"\n[.timeline]"};
    CHECK_THROWS_WITH(w.play(broken.path), Contains("line 2: not TOML"));
  }
}

} // namespace pessoa::testkit::programs
